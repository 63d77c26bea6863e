/**
 * Random numbers that depend on their purpose (a link, file or node) and on the virtual time, but not on how many
 * numbers were drawn before. So when shrinking removes an operation or a fault, the unaffected parts of the run stay
 * the same. With ordinary streams, every removal would give an entirely different run.
 */
import { RandomStream, type Random } from '../base/random.ts';
import type { Checksum } from './checksum.ts';

const HIGH_WORD = 0x1_0000_0000;

export class MomentRandom extends RandomStream {
  readonly #clock: { readonly now: number };
  readonly #checksum: Checksum;
  readonly #key: number;
  readonly #base: Random;
  #lastCallNs = -1;
  #callsAtSameTime = 0;
  #state = 0;

  /** `base` is the stream of this purpose. Every number that is drawn goes into `checksum`. */
  constructor(base: Random, clock: { readonly now: number }, checksum: Checksum) {
    super();
    this.#base = base;
    this.#key = base.int(HIGH_WORD) | 0;
    this.#clock = clock;
    this.#checksum = checksum;
  }

  /** Seeds the stream for the current virtual time. A second call at the same time gets different numbers. */
  here(): Random {
    const { now } = this.#clock;
    this.#callsAtSameTime = now === this.#lastCallNs ? this.#callsAtSameTime + 1 : 0;
    this.#lastCallNs = now;
    const high = Math.floor(now / HIGH_WORD);
    this.#state = Math.imul(this.#key ^ now, 0x85ebca6b) ^ Math.imul(high + 0x632be5ab, 0xc2b2ae35);
    this.#state = (this.#state + Math.imul(this.#callsAtSameTime, 0x27d4eb2f)) | 0;
    return this;
  }

  fork(label: string | number): Random {
    return this.#base.fork(label);
  }

  protected bits(): number {
    this.#state = (this.#state + 0x9e3779b9) | 0;
    const word = mixBits(this.#state);
    this.#checksum.fold(word);
    return word >>> 0;
  }
}

/** The finalizer of splitmix32 (Steele, Lea and Flood, OOPSLA 2014), with the 32-bit constants of Mulvey. */
export function mixBits(state: number): number {
  let word = state ^ (state >>> 16);
  word = Math.imul(word, 0x21f0aaad);
  word ^= word >>> 15;
  word = Math.imul(word, 0x735a2d97);
  return word ^ (word >>> 15);
}
