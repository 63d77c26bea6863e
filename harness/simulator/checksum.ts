/**
 * A running checksum of everything that a simulation draws and does. Two runs with the same checksum did the same
 * things in the same order: this is how "the same seed gives the same run" is tested.
 */

/** Folds whole numbers into 32 bits, in a few nanoseconds each. Not for secrets. */
export class Checksum {
  /** With a sign, so that V8 keeps it as a small integer. */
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

  /** The checksum as eight hexadecimal digits. */
  get text(): string {
    return this.value.toString(16).padStart(8, '0');
  }
}

export function checksumOf(text: string): number {
  const checksum = new Checksum();
  for (let index = 0; index < text.length; index++) checksum.fold(text.charCodeAt(index));
  return checksum.value;
}
