/**
 * One generator after another. No combinator here is called `then`, because `import()` would mistake a module with such
 * an export for a promise.
 */
import type { Operation, ProcessId } from '../history/operation.ts';
import { nothing } from './basic.ts';
import type { Generator, GeneratorContext, Step, Thread } from './generator.ts';
import { isOperation, rewrap, updateAll } from './step.ts';
import { stream, streams } from './stream.ts';
import { Wrapper } from './wrapper.ts';

class Sequence extends Wrapper {
  readonly #generators: readonly Generator[];
  readonly #index: number;

  /** @param inner what remains of the generator at `index` */
  constructor(inner: Generator, generators: readonly Generator[], index: number) {
    super(inner);
    this.#generators = generators;
    this.#index = index;
  }

  next(context: GeneratorContext): Step {
    const step = this.inner.next(context);
    if (step !== undefined) return this.rewrap(step);
    const following = this.#generators.at(this.#index + 1);
    if (following === undefined) return undefined;
    return { change: new Sequence(following, this.#generators, this.#index + 1) };
  }

  protected around(inner: Generator): Generator {
    return new Sequence(inner, this.#generators, this.#index);
  }
}

/**
 * Generates all operations of the first generator, then all operations of the second generator, and so on. Operations
 * of one generator may still be running when the next one begins; `phases` waits for them.
 *
 * @example sequence(op('write', 1), op('read'))
 */
export function sequence(...generators: readonly Generator[]): Generator {
  const parts = streams(generators);
  return new Sequence(parts.at(0) ?? nothing, parts, 0);
}

class Synchronize extends Wrapper {
  next(context: GeneratorContext): Step {
    if (context.free.length < context.threads.length) return 'pending';
    return { change: this.inner };
  }

  protected around(inner: Generator): Generator {
    return new Synchronize(inner);
  }
}

/**
 * Waits until all threads are idle, and then continues as the given generator.
 *
 * @example sequence(limit(10, repeat(op('write', 1))), synchronize(op('read')))
 */
export function synchronize(generator: Generator): Generator {
  return new Synchronize(generator);
}

/**
 * Like `sequence`, but each generator waits until all earlier operations have completed.
 *
 * @example phases(limit(10, repeat(op('write', 1))), eachThread(op('read')))
 */
export function phases(...generators: readonly Generator[]): Generator {
  return sequence(...generators.map(synchronize));
}

class Cycle extends Wrapper {
  readonly #original: Generator;
  readonly #lap: number;
  readonly #lapHasOperations: boolean;

  constructor(inner: Generator, original: Generator, lap: number, lapHasOperations: boolean) {
    super(inner);
    this.#original = original;
    this.#lap = lap;
    this.#lapHasOperations = lapHasOperations;
  }

  next(context: GeneratorContext): Step {
    const step = this.inner.next(context);
    if (step === undefined) return this.#lapHasOperations ? { change: this.#nextLap() } : undefined;
    if (!isOperation(step)) return this.rewrap(step);
    return { operation: step.operation, next: new Cycle(step.next, this.#original, this.#lap, true) };
  }

  protected around(inner: Generator): Generator {
    return new Cycle(inner, this.#original, this.#lap, this.#lapHasOperations);
  }

  #nextLap(): Generator {
    const lap = this.#lap + 1;
    return new Cycle(stream(lap, this.#original), this.#original, lap, false);
  }
}

/**
 * Repeats all operations of a generator, with new random values each time. Ends after a round without operations.
 *
 * @example cycle(sequence(op('start'), sleep(5_000), op('stop'), sleep(5_000)))
 */
export function cycle(generator: Generator): Generator {
  return new Cycle(stream(0, generator), generator, 0, false);
}

class FlipFlop implements Generator {
  readonly #generators: readonly Generator[];
  readonly #turn: number;

  constructor(generators: readonly Generator[], turn: number) {
    this.#generators = generators;
    this.#turn = turn;
  }

  next(context: GeneratorContext): Step {
    const step = this.#generators.at(this.#turn)?.next(context);
    const turn = isOperation(step) ? (this.#turn + 1) % this.#generators.length : this.#turn;
    return rewrap(step, (next) => new FlipFlop(this.#generators.with(this.#turn, next), turn));
  }

  update(context: GeneratorContext, event: Operation, thread: Thread): Generator {
    const updated = updateAll(this.#generators, context, event, thread);
    return updated === this.#generators ? this : new FlipFlop(updated, this.#turn);
  }
}

/**
 * Takes one operation from each generator in turn. Ends when the generator whose turn it is has no more operations.
 *
 * @example flipFlop(repeat(op('write', 1)), repeat(op('read')))
 */
export function flipFlop(...generators: readonly Generator[]): Generator {
  return new FlipFlop(streams(generators), 0);
}

class UntilOk extends Wrapper {
  readonly #running: readonly ProcessId[];

  constructor(inner: Generator, running: readonly ProcessId[]) {
    super(inner);
    this.#running = running;
  }

  next(context: GeneratorContext): Step {
    const step = this.inner.next(context);
    if (!isOperation(step)) return this.rewrap(step);
    const { operation, next } = step;
    return { operation, next: new UntilOk(next, [...this.#running, context.processOf(operation.thread)]) };
  }

  override update(context: GeneratorContext, event: Operation, thread: Thread): Generator {
    const inner = this.inner.update(context, event, thread);
    if (event.type === 'invoke' || !this.#running.includes(event.process)) return this.replaceInner(inner);
    if (event.type === 'ok') return nothing;
    const running = this.#running.filter((process) => process !== event.process);
    return new UntilOk(inner, running);
  }

  protected around(inner: Generator): Generator {
    return new UntilOk(inner, this.#running);
  }
}

/**
 * Continues until one operation of the generator completes with `ok`. Operations that are running then may complete.
 * Use it for clients only: operations of the nemesis always complete with `info`.
 *
 * @example eachThread(untilOk(repeat(op('read'))))
 */
export function untilOk(generator: Generator): Generator {
  return new UntilOk(generator, []);
}
