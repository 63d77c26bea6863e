/** A running checksum of a simulation's events and random numbers. Tests use it to show that a seed repeats a run. */

export class Checksum {
  /** A signed 32-bit value, which V8 can store without allocating. */
  #state = 0x9747b28c | 0;

  /** Uses the low 32 bits of the number. */
  fold(value: number): void {
    // The multiplication carries bits up and the shift brings them down, so that every bit affects every other.
    const mixed = Math.imul(this.#state ^ value, 0x5bd1e995);
    this.#state = mixed ^ (mixed >>> 15);
  }

  get value(): number {
    return this.#state >>> 0;
  }

  get text(): string {
    return this.value.toString(16).padStart(8, '0');
  }
}

export function computeChecksum(text: string): number {
  const checksum = new Checksum();
  for (let index = 0; index < text.length; index++) checksum.fold(text.charCodeAt(index));
  return checksum.value;
}
