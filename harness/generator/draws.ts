/**
 * A cache for the random numbers of one stream (stream.ts). A generator is asked about three times before its operation
 * is taken, and must get the same numbers each time. Building a seed and hashing it costs more than the rest of such a
 * call, so the latest seed and numbers are kept. The numbers still depend only on the seed and the position.
 */
import { createRandom, type Random, RandomStream, SeedHash, Sfc32 } from '../base/random.ts';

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
  readonly #deriveSeed: (contextSeed: string) => string;
  #contextSeed: string | undefined;
  #seed = '';
  #tape: Tape | undefined;

  constructor(deriveSeed: (contextSeed: string) => string) {
    this.#deriveSeed = deriveSeed;
  }

  seedIn(contextSeed: string): string {
    if (contextSeed !== this.#contextSeed) {
      this.#contextSeed = contextSeed;
      this.#seed = this.#deriveSeed(contextSeed);
    }
    return this.#seed;
  }

  /** Gives the same numbers as `randomAt`. */
  at(seed: string, position: number): Random {
    if (this.#tape?.position !== position || this.#tape.seed !== seed) {
      const prefix = this.#tape?.seed === seed ? this.#tape.prefix : new SeedHash(`${seed}#`);
      const source = new Sfc32(new SeedHash(String(position), prefix));
      this.#tape = { seed, prefix, position, source, drawn: [] };
    }
    return new Replay(this.#tape);
  }
}

export function labelled(label: string | number): Draws {
  return new Draws((contextSeed) => `${contextSeed}/${label}`);
}

/** Reads a tape from its beginning, and extends it at its end. */
class Replay extends RandomStream {
  readonly #tape: Tape;
  #index = 0;

  constructor(tape: Tape) {
    super();
    this.#tape = tape;
  }

  protected bits(): number {
    const { source, drawn } = this.#tape;
    if (this.#index === drawn.length) drawn.push(source.next());
    return drawn[this.#index++] * 2 ** 32;
  }

  fork(label: string | number): Random {
    return this.#tape.source.fork(label);
  }
}
