/** Limits a generator to some threads or processes. */
import type { Operation, ProcessId } from '../history/operation.ts';
import { requireCount } from './arguments.ts';
import { any } from './choice.ts';
import { RestrictedContext, type Selection, selecting } from './context.ts';
import type { Generator, GeneratorContext, Step, Thread } from './generator.ts';
import { Wrapper } from './wrapper.ts';

class OnThreads extends Wrapper {
  readonly #includes: (thread: Thread) => boolean;
  readonly #select: Selection;

  constructor(inner: Generator, includes: (thread: Thread) => boolean, select: Selection) {
    super(inner);
    this.#includes = includes;
    this.#select = select;
  }

  next(context: GeneratorContext): Step {
    const step = this.inner.next(new RestrictedContext(context, this.#select));
    return this.rewrap(step);
  }

  override update(context: GeneratorContext, event: Operation, thread: Thread): Generator {
    if (!this.#includes(thread)) return this;
    return super.update(new RestrictedContext(context, this.#select), event, thread);
  }

  protected around(inner: Generator): Generator {
    return new OnThreads(inner, this.#includes, this.#select);
  }
}

/**
 * Runs the generator only on the threads that a pure function accepts. It does not see the other threads or their
 * events.
 *
 * @example onThreads((thread) => thread === 0, repeat(op('write', 1)))
 */
export function onThreads(includes: (thread: Thread) => boolean, generator: Generator): Generator {
  return new OnThreads(generator, includes, selecting(includes));
}

/**
 * Runs the generator on the client threads only.
 *
 * @example clients(repeat(op('read')))
 */
export function clients(generator: Generator): Generator {
  return onThreads((thread) => thread !== 'nemesis', generator);
}

/**
 * Runs the generator on the nemesis's thread only.
 *
 * @example nemesis(cycle(sequence(op('start'), sleep(5_000), op('stop'), sleep(5_000))))
 */
export function nemesis(generator: Generator): Generator {
  return onThreads((thread) => thread === 'nemesis', generator);
}

/**
 * Runs one generator on the clients and another generator on the nemesis, at the same time. For a test without a
 * nemesis, pass `nothing`: the clients' operations then stay the same.
 *
 * @example clientsAndNemesis(stagger(10, repeat(op('read'))), delay(5_000, repeat(op('kill'))))
 */
export function clientsAndNemesis(clientsDo: Generator, nemesisDoes: Generator): Generator {
  return any(clients(clientsDo), nemesis(nemesisDoes));
}

class ProcessLimit extends Wrapper {
  readonly #processes: number;
  readonly #seen: ReadonlySet<ProcessId>;

  constructor(inner: Generator, processes: number, seen: ReadonlySet<ProcessId>) {
    super(inner);
    this.#processes = processes;
    this.#seen = seen;
  }

  next(context: GeneratorContext): Step {
    const seen = this.#seenIn(context);
    if (seen.size > this.#processes) return undefined;
    const updated = seen === this.#seen ? this : new ProcessLimit(this.inner, this.#processes, seen);
    return updated.rewrap(this.inner.next(context));
  }

  protected around(inner: Generator): Generator {
    return new ProcessLimit(inner, this.#processes, this.#seen);
  }

  /** The processes so far, with those of this context. It is the same set if none is new. */
  #seenIn(context: GeneratorContext): ReadonlySet<ProcessId> {
    let seen: Set<ProcessId> | undefined;
    for (const thread of context.threads) {
      const process = context.processOf(thread);
      if (process === 'nemesis' || this.#seen.has(process)) continue;
      seen ??= new Set(this.#seen);
      seen.add(process);
    }
    return seen ?? this.#seen;
  }
}

/**
 * Stops the generator before more than `processes` client processes have been used. Every process that could have
 * received an operation counts. So a test does not end with a trickle of operations from the last threads that never
 * crashed (jepsen.generator/process-limit).
 *
 * @throws UsageError if the limit is not an integer of at least 0.
 * @example processLimit(20, repeat(op('read')))
 */
export function processLimit(processes: number, generator: Generator): Generator {
  requireCount('The process count of processLimit()', processes, 0);
  return new ProcessLimit(generator, processes, new Set());
}
