/** Choices between generators: at random, or the first that is ready. */
import type { Operation } from '../history/operation.ts';
import type { Random } from '../base/random.ts';
import { requireAmount } from './arguments.ts';
import type { Generator, GeneratorContext, OperationStep, Step, Thread, WaitStep } from './generator.ts';
import { isChange, rewrap, timeOf, updateAll } from './step.ts';
import { streams } from './stream.ts';

class Mix implements Generator {
  readonly #generators: readonly Generator[];
  readonly #weights: readonly number[];

  constructor(generators: readonly Generator[], weights: readonly number[]) {
    this.#generators = generators;
    this.#weights = weights;
  }

  next(context: GeneratorContext): Step {
    if (this.#generators.length === 0) return undefined;
    const chosen = pickWeighted(this.#weights, context.random);
    const step = this.#generators[chosen].next(context);
    if (step === undefined) return { change: this.#without(chosen) };
    return rewrap(step, (next) => new Mix(this.#generators.with(chosen, next), this.#weights));
  }

  update(context: GeneratorContext, event: Operation, thread: Thread): Generator {
    const updated = updateAll(this.#generators, context, event, thread);
    return updated === this.#generators ? this : new Mix(updated, this.#weights);
  }

  #without(index: number): Generator {
    return new Mix(this.#generators.toSpliced(index, 1), this.#weights.toSpliced(index, 1));
  }
}

function pickWeighted(weights: readonly number[], random: Random): number {
  let remaining = random.next() * weights.reduce((sum, weight) => sum + weight, 0);
  // The last generator takes whatever remains, including errors of rounding.
  for (let index = 0; index < weights.length - 1; index++) {
    remaining -= weights[index];
    if (remaining < 0) return index;
  }
  return weights.length - 1;
}

/**
 * Picks one of the generators at random for each operation, with equal probability. Exhausted generators are removed.
 * If the picked generator is not ready, the mix waits for it, so the operations depend on the seed and not on timing.
 *
 * @example mix(repeat(op('read')), repeat(op('write', 1)))
 */
export function mix(...generators: readonly Generator[]): Generator {
  return weightedMix(...generators.map((generator) => [1, generator] as const));
}

/**
 * Like `mix`, but the probability of each generator is proportional to its weight.
 *
 * @throws UsageError if a weight is not above zero.
 * @example weightedMix([3, repeat(op('read'))], [1, repeat(op('write', 1))])
 */
export function weightedMix(
  ...choices: readonly (readonly [weight: number, generator: Generator])[]
): Generator {
  for (const [weight] of choices)
    requireAmount('The weight of a choice in weightedMix', weight, 'above zero');
  return new Mix(
    streams(choices.map(([, generator]) => generator)),
    choices.map(([weight]) => weight),
  );
}

class Any implements Generator {
  readonly #generators: readonly Generator[];

  constructor(generators: readonly Generator[]) {
    this.#generators = generators;
  }

  next(context: GeneratorContext): Step {
    let soonest: OperationStep | WaitStep | undefined;
    let soonestIndex = 0;
    let tiedCount = 0;
    for (let index = 0; index < this.#generators.length; index++) {
      const step = this.#generators[index].next(context);
      if (step === 'pending') continue;
      if (step === undefined) return { change: new Any(this.#generators.toSpliced(index, 1)) };
      if (isChange(step)) return { change: this.#with(index, step.change) };
      if (soonest !== undefined && timeOf(step) > timeOf(soonest)) continue;
      const isTied = soonest !== undefined && timeOf(step) === timeOf(soonest);
      tiedCount = isTied ? tiedCount + 1 : 1;
      // Reservoir sampling: all generators that are ready at the same time have the same probability, so none starves.
      if (isTied && context.random.int(tiedCount) > 0) continue;
      soonest = step;
      soonestIndex = index;
    }
    if (soonest === undefined) return this.#generators.length === 0 ? undefined : 'pending';
    return rewrap(soonest, (next) => this.#with(soonestIndex, next));
  }

  update(context: GeneratorContext, event: Operation, thread: Thread): Generator {
    const updated = updateAll(this.#generators, context, event, thread);
    return updated === this.#generators ? this : new Any(updated);
  }

  #with(index: number, generator: Generator): Generator {
    return new Any(this.#generators.with(index, generator));
  }
}

/**
 * Runs several generators at once, and always takes the operation that is due first. If several are ready at the same
 * time, picks one at random.
 *
 * @example any(delay(1_000, repeat(op('compact'))), stagger(100, repeat(op('read'))))
 */
export function any(...generators: readonly Generator[]): Generator {
  return new Any(streams(generators));
}
