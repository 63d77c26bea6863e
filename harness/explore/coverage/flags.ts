/**
 * The form in which a run reports its code coverage: one flag for each point, which says whether the run has reached
 * it. The flags are packed because they are sent between processes, and a suite's journal stores them for every run.
 */

const BITS_PER_BYTE = 8;

/** Encodes one flag for each point of a program as base64. The first flag is the lowest bit of the first byte. */
export function packFlags(flags: readonly boolean[]): string {
  const bytes = Buffer.alloc(Math.ceil(flags.length / BITS_PER_BYTE));
  for (const [index, flag] of flags.entries())
    if (flag) bytes[Math.floor(index / BITS_PER_BYTE)] |= 1 << (index % BITS_PER_BYTE);
  return bytes.toString('base64');
}

/** The reverse of `packFlags`. The result is padded with false to a whole number of bytes. */
export function unpackFlags(packed: string): boolean[] {
  const bytes = Buffer.from(packed, 'base64');
  return Array.from({ length: bytes.length * BITS_PER_BYTE }, (_, index) => {
    const byte = bytes[Math.floor(index / BITS_PER_BYTE)];
    return (byte & (1 << (index % BITS_PER_BYTE))) !== 0;
  });
}
