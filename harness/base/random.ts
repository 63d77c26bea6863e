/**
 * Seeded random numbers. One seed determines all draws of a test. The generator is our own, so that it gives the same
 * numbers on every platform and Node version. It uses only integer arithmetic. Streams are cheap to fork by name, so
 * an additional draw in one place does not shift the draws in another.
 *
 * Generator: sfc32 (Chris Doty-Humphrey, PractRand). Seeding: 32-bit FNV-1a over the seed's text.
 */

/** A seeded random number generator. Not suitable for cryptography. */
export interface Random {
  /** A number in [0, 1), with 32 random bits. */
  next(): number;
  /** An integer in [0, bound). The bound must be at least 1. */
  int(bound: number): number;
  /** A number in [low, high). */
  between(low: number, high: number): number;
  /** Returns true with the given probability. */
  chance(probability: number): boolean;
  /** Returns one of the items at random. Throws a RangeError if the list is empty. */
  pick<T>(items: readonly T[]): T;
  /** Returns a copy of the items in random order. */
  shuffle<T>(items: readonly T[]): T[];
  /** A random number from the exponential distribution with this mean. */
  exponential(mean: number): number;
  /** Creates an independent generator. Its values depend only on this generator's seed and on the label. */
  fork(label: string | number): Random;
}

const FNV_PRIME = 0x01000193;
/** The standard FNV offset basis, and two more for the other two words of state. */
const FNV_BASES = { a: 0x811c9dc5 | 0, b: 0x9e3779b9 | 0, c: 0x85ebca6b | 0 };

export abstract class RandomStream implements Random {
  /** 32 random bits, as an unsigned integer. */
  protected abstract bits(): number;

  abstract fork(label: string | number): Random;

  next(): number {
    return this.bits() / 0x1_0000_0000;
  }

  int(bound: number): number {
    return Math.floor(this.next() * bound);
  }

  between(low: number, high: number): number {
    return low + this.next() * (high - low);
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  pick<T>(items: readonly T[]): T {
    if (items.length === 0) throw new RangeError('cannot pick from an empty array');
    return items[this.int(items.length)];
  }

  shuffle<T>(items: readonly T[]): T[] {
    const result = [...items];
    for (let last = result.length - 1; last > 0; last--) {
      const other = this.int(last + 1);
      [result[last], result[other]] = [result[other], result[last]];
    }
    return result;
  }

  exponential(mean: number): number {
    return -mean * Math.log(1 - this.next());
  }
}

/** Three hashes of a seed's text. FNV continues where it has stopped, so a longer seed costs only its further text. */
export class SeedHash {
  readonly a: number;
  readonly b: number;
  readonly c: number;

  constructor(text: string, { a, b, c }: SeedHash = FNV_BASES) {
    for (let index = 0; index < text.length; index++) {
      const unit = text.charCodeAt(index);
      a = Math.imul(a ^ unit, FNV_PRIME);
      b = Math.imul(b ^ unit, FNV_PRIME);
      c = Math.imul(c ^ unit, FNV_PRIME);
    }
    this.a = a;
    this.b = b;
    this.c = c;
  }
}

export class Sfc32 extends RandomStream {
  readonly #seed: SeedHash;
  readonly #watch: ((bits: number) => void) | undefined;
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  constructor(seed: SeedHash, watch?: (bits: number) => void) {
    super();
    this.#seed = seed;
    this.#a = seed.a;
    this.#b = seed.b;
    this.#c = seed.c;
    for (let round = 0; round < 12; round++) this.bits();
    // Set last, because the rounds above do not count as draws.
    this.#watch = watch;
  }

  protected bits(): number {
    const result = (((this.#a + this.#b) | 0) + this.#counter) | 0;
    this.#counter = (this.#counter + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + result) | 0;
    this.#watch?.(result);
    return result >>> 0;
  }

  fork(label: string | number): Random {
    return new Sfc32(new SeedHash(`/${label}`, this.#seed), this.#watch);
  }
}

/**
 * Makes a stream of draws. The same seed always gives the same draws, on every machine.
 *
 * @param watch receives 32 bits of every draw from this stream and its forks, so that the simulator can prove that
 * two runs drew the same
 */
export function createRandom(seed: string | number, watch?: (bits: number) => void): Random {
  return new Sfc32(new SeedHash(String(seed)), watch);
}

export type LogRange = Readonly<Record<'low' | 'high', number>>;

/**
 * A number in the range. Each order of magnitude is equally likely. Its last bit can differ between machines, because
 * Node.js leaves powers to the system's C library.
 */
export function logBetween(random: Random, { low, high }: LogRange): number {
  return low * (high / low) ** random.next();
}
