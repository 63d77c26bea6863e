/**
 * Random streams, which make the random numbers of generators independent of each other. A stream counts the operations
 * that were taken from the generator inside. The numbers for each operation derive from the seed, the stream's label
 * and that count.
 *
 * So timing cannot shift the numbers: the k-th operation of the clients is the same whatever the nemesis does, and
 * whichever client is faster. Every combinator with several generators gives each its own stream.
 */
import { StreamContext } from './context.ts';
import { Draws, labelled } from './draws.ts';
import type { Generator, GeneratorContext, Step } from './generator.ts';
import { isOperation } from './step.ts';
import { Wrapper } from './wrapper.ts';

class Stream extends Wrapper {
  readonly #draws: Draws;
  readonly #taken: number;

  constructor(inner: Generator, draws: Draws, taken: number) {
    super(inner);
    this.#draws = draws;
    this.#taken = taken;
  }

  next(context: GeneratorContext): Step {
    const seed = this.#draws.seedIn(context.seed);
    const step = this.inner.next(new StreamContext(context, seed, this.#taken, this.#draws));
    if (!isOperation(step)) return this.rewrap(step);
    return { operation: step.operation, next: new Stream(step.next, this.#draws, this.#taken + 1) };
  }

  protected around(inner: Generator): Generator {
    return new Stream(inner, this.#draws, this.#taken);
  }
}

/**
 * Gives a generator a separate stream of random numbers, which other generators do not affect. The numbers depend only
 * on the test's seed, the label, and the number of operations taken from this generator.
 *
 * @example stream('writes', repeat(op('write', (random) => random.int(5))))
 */
export function stream(label: string | number, generator: Generator): Generator {
  return new Stream(generator, labelled(label), 0);
}

/**
 * Gives a generator random numbers from a fixed seed, independent of the test's seed.
 *
 * @example seeded('always the same', repeat(op('write', (random) => random.int(5))))
 */
export function seeded(seed: string | number, generator: Generator): Generator {
  return new Stream(generator, new Draws(() => String(seed)), 0);
}

export function streams(generators: readonly Generator[]): readonly Generator[] {
  return generators.map((generator, index) => stream(index, generator));
}
