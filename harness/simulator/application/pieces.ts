/**
 * TCP carries bytes, not messages: a read may have a part of a write, or several writes. On a quiet network that is
 * rare, so programs get away with assuming otherwise. The settings `splits` and `joins` make it common.
 */
import type { Random } from '../../base/random.ts';
import type { MomentRandom } from '../moment-random.ts';
import type { SimSettings } from '../options.ts';

/** The usual size of a length prefix or a header. */
const HEAD_BYTES = 8;
const SPLIT_AGAIN_CHANCE = 0.3;
/** The longest wait for further writes, which is that of a delayed ACK on Linux. */
const HELD_MS_MAX = 40;

export class Pieces {
  readonly #settings: SimSettings;
  readonly #random: MomentRandom;

  constructor(settings: SimSettings, random: MomentRandom) {
    this.#settings = settings;
    this.#random = random;
  }

  split(bytes: Buffer): Buffer[] {
    const random = this.#random.here();
    const pieces: Buffer[] = [];
    let rest = bytes;
    let chance = this.#settings.splits ?? 0;
    while (rest.length > 1 && random.chance(chance)) {
      const at = pickCut(rest.length, random);
      pieces.push(rest.subarray(0, at));
      rest = rest.subarray(at);
      chance = SPLIT_AGAIN_CHANCE;
    }
    return [...pieces, rest];
  }

  /** How long a write waits for the following ones. Mostly 0. */
  pickHoldMs(): number {
    const random = this.#random.here();
    return random.chance(this.#settings.joins ?? 0) ? HELD_MS_MAX * random.next() ** 2 : 0;
  }

  /** How many bytes of its last write a joined read has. */
  pickJoinedBytes(length: number): number {
    const random = this.#random.here();
    return length > 1 && random.chance(0.5) ? pickCut(length, random) : length;
  }
}

/** Parsers break most often inside a header, and before a final delimiter. */
function pickCut(length: number, random: Random): number {
  const inHead = 1 + random.int(Math.min(HEAD_BYTES, length - 1));
  const anywhere = 1 + random.int(length - 1);
  return random.pick([inHead, inHead, length - 1, anywhere, anywhere]);
}
