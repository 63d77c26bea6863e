/**
 * Contexts: what a generator can see when it is asked for an operation. `Workers` makes the context of the whole test
 * at one moment. Combinators derive contexts with fewer threads or with other random numbers.
 *
 * A simulator asks hundreds of thousands of times per second. So lists of threads and random streams are made when a
 * generator first reads them, and most never are.
 */
import { HarnessError } from '../base/errors.ts';
import type { ProcessId } from '../history/operation.ts';
import type { Random } from '../base/random.ts';
import { requireCount } from './arguments.ts';
import { type Draws, randomAt } from './draws.ts';
import type { GeneratorContext, Thread } from './generator.ts';

/**
 * Tracks which process each thread of a test runs, and which threads are idle. Also counts the operations taken,
 * because random values depend on that number. Every program that runs a generator keeps one. The threads are the
 * clients 0 to n-1 and the nemesis. At first, client thread n runs process n.
 */
export class Workers {
  readonly threads: readonly Thread[];
  readonly seed: string;
  readonly #clients: number;
  readonly #processes = new Map<Thread, ProcessId>();
  #free: readonly Thread[];
  #taken = 0;

  /** All client threads are idle at first, and all draws follow from `seed`. Throws a UsageError without clients. */
  constructor(clients: number, seed: string) {
    requireCount('The number of client threads', clients, 1);
    this.#clients = clients;
    this.seed = seed;
    this.threads = [...Array(clients).keys(), 'nemesis'];
    this.#free = this.threads;
    for (const thread of this.threads) this.#processes.set(thread, thread);
  }

  /** Idle threads, in the order of `threads`. */
  get free(): readonly Thread[] {
    return this.#free;
  }

  get taken(): number {
    return this.#taken;
  }

  /** The context at this time, in nanoseconds since the start of the test. Make a new one after each change. */
  at(time: number): GeneratorContext {
    return new RootContext(this, time);
  }

  /** Marks a thread as busy with an operation that was just taken. */
  occupy(thread: Thread): void {
    const index = this.#free.indexOf(thread);
    if (index === -1)
      throw new HarnessError(
        `The generator assigned an operation to thread ${thread}, which is still busy. Choose a thread from ` +
          'context.free.',
      );
    this.#free = this.#free.toSpliced(index, 1);
    this.#taken++;
  }

  /** Marks a thread as idle after its operation completed. */
  release(thread: Thread): void {
    if (this.#free.includes(thread))
      throw new HarnessError(`Thread ${thread} completed an operation while it was idle.`);
    // The idle threads stay sorted, with the nemesis last.
    const nextIndex = this.#free.findIndex(
      (other) => other === 'nemesis' || (thread !== 'nemesis' && other > thread),
    );
    this.#free = this.#free.toSpliced(nextIndex === -1 ? this.#free.length : nextIndex, 0, thread);
  }

  /**
   * Gives a client thread a new process number after an operation ended in `info`, and returns that number. It was
   * never used before. The nemesis keeps its own.
   */
  retire(thread: Thread): ProcessId {
    const old = this.processOf(thread);
    if (old === 'nemesis') return old;
    this.#processes.set(thread, old + this.#clients);
    return old + this.#clients;
  }

  processOf(thread: Thread): ProcessId {
    const process = this.#processes.get(thread);
    if (process === undefined) throw new HarnessError(`There is no thread ${thread} in this test.`);
    return process;
  }
}

class RootContext implements GeneratorContext {
  readonly time: number;
  readonly threads: readonly Thread[];
  readonly free: readonly Thread[];
  readonly seed: string;
  readonly #workers: Workers;
  readonly #taken: number;
  #random: Random | undefined;

  constructor(workers: Workers, time: number) {
    this.#workers = workers;
    this.#taken = workers.taken;
    this.time = time;
    this.threads = workers.threads;
    this.free = workers.free;
    this.seed = workers.seed;
  }

  processOf(thread: Thread): ProcessId {
    return this.#workers.processOf(thread);
  }

  get random(): Random {
    return (this.#random ??= randomAt(this.seed, this.#taken));
  }
}

export type Selection = (threads: readonly Thread[]) => readonly Thread[];

/** Keeps its last result, because a generator is often asked again while the same threads are idle. */
export function selecting(includes: (thread: Thread) => boolean): Selection {
  let last: readonly Thread[] | undefined;
  let selected: Thread[] = [];
  return (threads) => {
    if (threads === last) return selected;
    last = threads;
    selected = [];
    for (const thread of threads) if (includes(thread)) selected.push(thread);
    return selected;
  };
}

/** Selects these threads. A group is usually a range of clients, which needs no lookup for each idle thread. */
export function selectingAll(group: readonly Thread[]): Selection {
  const [first] = group;
  if (typeof first === 'number' && group.every((thread, index) => thread === first + index)) {
    const end = first + group.length;
    return selecting((thread) => typeof thread === 'number' && thread >= first && thread < end);
  }
  const members = new Set(group);
  return selecting((thread) => members.has(thread));
}

export class RestrictedContext implements GeneratorContext {
  readonly time: number;
  readonly #parent: GeneratorContext;
  readonly #select: Selection;
  #threads: readonly Thread[] | undefined;
  #free: readonly Thread[] | undefined;

  constructor(parent: GeneratorContext, select: Selection, threads?: readonly Thread[]) {
    this.#parent = parent;
    this.#select = select;
    this.#threads = threads;
    this.time = parent.time;
  }

  get threads(): readonly Thread[] {
    return (this.#threads ??= this.#select(this.#parent.threads));
  }

  get free(): readonly Thread[] {
    return (this.#free ??= this.#select(this.#parent.free));
  }

  processOf(thread: Thread): ProcessId {
    return this.#parent.processOf(thread);
  }

  get random(): Random {
    return this.#parent.random;
  }

  get seed(): string {
    return this.#parent.seed;
  }
}

/** A context whose random draws depend only on a stream's seed and a position in that stream. */
export class StreamContext implements GeneratorContext {
  readonly time: number;
  readonly seed: string;
  readonly #parent: GeneratorContext;
  readonly #position: number;
  readonly #draws: Draws | undefined;
  #random: Random | undefined;

  /** @param draws a cache of the random numbers, for the next time that the generator is asked */
  constructor(parent: GeneratorContext, seed: string, position: number, draws?: Draws) {
    // Streams nest deeply and share their threads, so this context refers directly to the first that is not a stream.
    this.#parent = parent instanceof StreamContext ? parent.#parent : parent;
    this.#position = position;
    this.#draws = draws;
    this.time = parent.time;
    this.seed = seed;
  }

  get threads(): readonly Thread[] {
    return this.#parent.threads;
  }

  get free(): readonly Thread[] {
    return this.#parent.free;
  }

  processOf(thread: Thread): ProcessId {
    return this.#parent.processOf(thread);
  }

  get random(): Random {
    return (this.#random ??= this.draw());
  }

  protected draw(): Random {
    return this.#draws?.at(this.seed, this.#position) ?? randomAt(this.seed, this.#position);
  }
}

/** A context whose random numbers restart, so that asking a generator twice with one context gives the same step. */
export class QuestionContext extends StreamContext {
  readonly #asked: GeneratorContext;

  constructor(parent: GeneratorContext) {
    super(parent, parent.seed, 0);
    this.#asked = parent;
  }

  protected override draw(): Random {
    return this.#asked.random.fork('question');
  }
}
