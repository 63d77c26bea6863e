/** Packs a run's coverage into one bit for each point, because a suite's journal stores it for every run. */

const BITS_PER_BYTE = 8;

/** Encodes one flag for each point of a program as base64. The first flag is the lowest bit of the first byte. */
export function packFlags(flags: readonly boolean[]): string {
  const bytes = Buffer.alloc(Math.ceil(flags.length / BITS_PER_BYTE));
  for (const [index, flag] of flags.entries())
    if (flag) bytes[Math.floor(index / BITS_PER_BYTE)] |= 1 << (index % BITS_PER_BYTE);
  return bytes.toString('base64');
}

export function unpackFlags(packed: string): boolean[] {
  const bytes = Buffer.from(packed, 'base64');
  return Array.from({ length: bytes.length * BITS_PER_BYTE }, (_, index) => {
    const byte = bytes[Math.floor(index / BITS_PER_BYTE)];
    return (byte & (1 << (index % BITS_PER_BYTE))) !== 0;
  });
}
