/**
 * Groups of threads, each with its own generator. A thread belongs to at most one group. So the group of an idle
 * thread is asked first, and an event goes only to the group of its thread.
 */
import { UsageError } from '../base/errors.ts';
import type { Operation } from '../history/operation.ts';
import { requireCount } from './arguments.ts';
import { RestrictedContext, type Selection, selectingAll } from './context.ts';
import { defer } from './defer.ts';
import type { Generator, GeneratorContext, OperationStep, Step, Thread, WaitStep } from './generator.ts';
import { isChange, rewrap, timeOf } from './step.ts';
import { stream } from './stream.ts';

/** Supplies the next generator for a group that has no more operations, and the refill to use after that. */
export type Refill = () => { readonly generator: Generator; readonly rest: Refill } | undefined;

interface Division {
  readonly groups: readonly (readonly Thread[])[];
  readonly selections: readonly Selection[];
  readonly groupOf: ReadonlyMap<Thread, number>;
}

/** The generator of each group. Undefined for a group without more operations. */
type ByGroup = readonly (Generator | undefined)[];

class Groups implements Generator {
  readonly #division: Division;
  readonly #generators: ByGroup;
  readonly #refill: Refill;

  constructor(division: Division, generators: ByGroup, refill: Refill) {
    this.#division = division;
    this.#generators = generators;
    this.#refill = refill;
  }

  next(context: GeneratorContext): Step {
    const count = this.#generators.length;
    const first = this.#firstToAsk(context);
    let soonest: OperationStep | WaitStep | undefined;
    let soonestGroup = 0;
    let hasActiveGroup = false;
    for (let offset = 0; offset < count; offset++) {
      const group = (first + offset) % count;
      const generator = this.#generators[group];
      if (generator === undefined) continue;
      const step = generator.next(this.#restrictContext(group, context));
      if (step === undefined) return { change: this.#withRefill(group) };
      if (isChange(step)) return { change: this.#withGenerator(group, step.change, this.#refill) };
      hasActiveGroup = true;
      if (step === 'pending') continue;
      if (soonest !== undefined && timeOf(step) >= timeOf(soonest)) continue;
      soonest = step;
      soonestGroup = group;
      if (timeOf(step) <= context.time) break;
    }
    if (soonest === undefined) return hasActiveGroup ? 'pending' : undefined;
    return rewrap(soonest, (next) => this.#withGenerator(soonestGroup, next, this.#refill));
  }

  update(context: GeneratorContext, event: Operation, thread: Thread): Generator {
    const group = this.#division.groupOf.get(thread);
    const generator = group === undefined ? undefined : this.#generators[group];
    if (group === undefined || generator === undefined) return this;
    const updated = generator.update(this.#restrictContext(group, context), event, thread);
    return updated === generator ? this : this.#withGenerator(group, updated, this.#refill);
  }

  /** The group to ask first: that of a random idle thread. The order matters, because the first ready group wins. */
  #firstToAsk(context: GeneratorContext): number {
    if (context.free.length === 0 || this.#generators.length === 1) return 0;
    return this.#division.groupOf.get(context.random.pick(context.free)) ?? 0;
  }

  #restrictContext(group: number, context: GeneratorContext): GeneratorContext {
    const { groups, selections } = this.#division;
    return new RestrictedContext(context, selections[group], groups[group]);
  }

  #withRefill(group: number): Generator {
    const refill = this.#refill();
    return this.#withGenerator(group, refill?.generator, refill?.rest ?? this.#refill);
  }

  #withGenerator(group: number, generator: Generator | undefined, refill: Refill): Generator {
    return new Groups(this.#division, this.#generators.with(group, generator), refill);
  }
}

export function onGroups(
  members: readonly { readonly threads: readonly Thread[]; readonly generator: Generator | undefined }[],
  refill: Refill = () => undefined,
): Generator {
  const nonEmpty = members.filter(({ threads }) => threads.length > 0);
  const groups = nonEmpty.map(({ threads }) => threads);
  const groupOf = new Map(
    groups.flatMap((threads, group) => threads.map((thread) => [thread, group] as const)),
  );
  const selections = groups.map(selectingAll);
  const generators = nonEmpty.map(({ generator }) => generator);
  return new Groups({ groups, selections, groupOf }, generators, refill);
}

/**
 * Runs a copy of the generator on each thread. Each copy sees only its own thread.
 *
 * @example eachThread(sequence(op('open'), op('close')))
 */
export function eachThread(generator: Generator): Generator {
  return defer(({ threads }) =>
    onGroups(threads.map((thread) => ({ threads: [thread], generator: stream(thread, generator) }))),
  );
}

/**
 * Reserves a given number of threads for each generator in `groups`, and gives the remaining threads to `rest`. The
 * nemesis is the last thread, so use this within `clients`.
 *
 * @throws UsageError, when first asked, if there are too few threads.
 * @example clients(reserve([[2, repeat(op('write', 1))], [1, repeat(op('cas', [1, 2]))]], repeat(op('read'))))
 */
export function reserve(
  groups: readonly (readonly [threads: number, generator: Generator])[],
  rest: Generator,
): Generator {
  for (const [threads] of groups) requireCount('The number of threads to reserve', threads, 1);
  const needed = groups.reduce((sum, [threads]) => sum + threads, 0);
  return defer(({ threads }) => {
    if (threads.length < needed) {
      throw new UsageError(
        `The workload reserves ${needed} threads but the test has only ${threads.length}: raise --concurrency ` +
          `to at least ${needed}.`,
      );
    }
    let start = 0;
    const members = groups.map(([count, generator], index) => {
      const reserved = threads.slice(start, start + count);
      start += count;
      return { threads: reserved, generator: stream(index, generator) };
    });
    return onGroups([...members, { threads: threads.slice(start), generator: stream('rest', rest) }]);
  });
}
