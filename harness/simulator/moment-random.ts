/**
 * Random draws that depend on the place (a link, file or node) and the virtual time, not on the number of earlier
 * draws. At the same time, the same place draws the same numbers, whatever else the run did. So removing an operation
 * or a fault changes only the parts of the run that it affected. Shrinking (harness/explore) needs that: with ordinary
 * streams, every removal would give an entirely different run.
 *
 * The bits are mixed by the finalizer of splitmix32 (Steele, Lea and Flood, OOPSLA 2014, in the 32-bit constants of
 * Mulvey).
 */
import { RandomStream, type Random } from '../base/random.ts';
import type { Checksum } from './checksum.ts';

const HIGH_WORD = 0x1_0000_0000;

export class MomentRandom extends RandomStream {
  readonly #clock: { readonly now: number };
  readonly #checksum: Checksum;
  readonly #key: number;
  readonly #base: Random;
  /** Virtual time of the last call of `here`, and the number of earlier calls at that time. */
  #moment = -1;
  #asked = 0;
  #state = 0;

  /** `base` seeds the place. Every draw goes into `checksum`. */
  constructor(base: Random, clock: { readonly now: number }, checksum: Checksum) {
    super();
    this.#base = base;
    this.#key = base.int(HIGH_WORD) | 0;
    this.#clock = clock;
    this.#checksum = checksum;
  }

  /** The random stream for the current moment. A second call in the same moment gets different numbers. */
  here(): Random {
    const { now } = this.#clock;
    this.#asked = now === this.#moment ? this.#asked + 1 : 0;
    this.#moment = now;
    const high = Math.floor(now / HIGH_WORD);
    this.#state = Math.imul(this.#key ^ now, 0x85ebca6b) ^ Math.imul(high + 0x632be5ab, 0xc2b2ae35);
    this.#state = (this.#state + Math.imul(this.#asked, 0x27d4eb2f)) | 0;
    return this;
  }

  /** Depends on the place, not on the moment. */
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

export function mixBits(state: number): number {
  let word = state ^ (state >>> 16);
  word = Math.imul(word, 0x21f0aaad);
  word ^= word >>> 15;
  word = Math.imul(word, 0x735a2d97);
  return word ^ (word >>> 15);
}
