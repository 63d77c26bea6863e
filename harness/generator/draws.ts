/**
 * The random draws of one stream (stream.ts). A generator is asked about three times before its operation is taken, and
 * must draw the same each time. Building a seed and hashing it costs more than the rest of a question, so the latest
 * seed and draws are kept. Callers cannot tell: the draws depend only on seed and position.
 */
import { createRandom, type Random, RandomStream, SeedHash, Sfc32 } from '../base/random.ts';

/** The draws at a position of the stream with this seed. */
export function randomAt(seed: string, position: number): Random {
  return createRandom(`${seed}#${position}`);
}

interface Tape {
  readonly seed: string;
  /** The hash of the text that precedes the position. */
  readonly prefix: SeedHash;
  readonly position: number;
  readonly source: Random;
  /** Everything that was drawn from the source so far. */
  readonly drawn: number[];
}

export class Draws {
  readonly #seedIn: (outer: string) => string;
  #outer: string | undefined;
  #seed = '';
  #tape: Tape | undefined;

  /** @param seedIn gives the stream's seed for the seed of its context */
  constructor(seedIn: (outer: string) => string) {
    this.#seedIn = seedIn;
  }

  seedIn(outer: string): string {
    if (outer !== this.#outer) {
      this.#outer = outer;
      this.#seed = this.#seedIn(outer);
    }
    return this.#seed;
  }

  /** Draws the same as `randomAt`. */
  at(seed: string, position: number): Random {
    if (this.#tape?.position !== position || this.#tape.seed !== seed) {
      const prefix = this.#tape?.seed === seed ? this.#tape.prefix : new SeedHash(`${seed}#`);
      this.#tape = {
        seed,
        prefix,
        position,
        source: new Sfc32(new SeedHash(String(position), prefix)),
        drawn: [],
      };
    }
    return new Replay(this.#tape);
  }
}

/** The draws of a stream whose seed is that of its context with this label. */
export function labelled(label: string | number): Draws {
  return new Draws((outer) => `${outer}/${label}`);
}

/** Reads a tape from its beginning, and extends it at its end. */
class Replay extends RandomStream {
  readonly #tape: Tape;
  #place = 0;

  constructor(tape: Tape) {
    super();
    this.#tape = tape;
  }

  protected bits(): number {
    const { source, drawn } = this.#tape;
    if (this.#place === drawn.length) drawn.push(source.next());
    return drawn[this.#place++] * 2 ** 32;
  }

  fork(label: string | number): Random {
    return this.#tape.source.fork(label);
  }
}
