/**
 * Histories for the benchmarks of checkers, made from a seed. The objects are correct, or give one wrong answer.
 *
 * A client invokes its next operation as soon as it has an answer, unless the shape has a `rest`. Each operation takes
 * effect at a moment between its invocation and its return. A crashed operation may take effect or not, and never
 * returns; its client continues as another process.
 */
import type { History, Operation } from '../../../../harness/history/operation.ts';
import { addTo } from '../../../../harness/base/collections.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { createRandom, type Random } from '../../../../harness/base/random.ts';

export interface Request {
  readonly f: string;
  readonly argument: Json;
  readonly key?: Json;
}

/** An object with its state. */
export interface Subject {
  /** The client's next operation. */
  request(random: Random, client: number): Request;
  /** Lets the operation take effect and returns its result. Undefined if it must wait, like an acquire of a lock. */
  apply(request: Request): Json | undefined;
  /** Whether the client records this result as a failure without a value. */
  readonly isFailure?: (request: Request, result: Json) => boolean;
  /** A wrong answer instead of this one, or undefined if there is none. Called until it gives one. */
  readonly lie?: (request: Request, result: Json) => Json | undefined;
  /** Makes the object misbehave once and answer truthfully about it. Returns false if it cannot do so yet. */
  readonly misbehave?: () => boolean;
}

export interface Timeouts {
  /** The chance that an operation times out, among those that `crashes` selects. */
  readonly chance: number;
  /** One of these is picked for each: it takes effect at once, some operations later, or never. */
  readonly fates: readonly ('at once' | 'late' | 'never')[];
}

/** A late operation takes effect at most this many entries after its timeout. */
const LATE_ENTRIES_MAX = 200;

export interface HistoryShape {
  readonly operations: number;
  readonly clients: number;
  readonly seed: string;
  /** Share of the time that a client rests. Default 0. */
  readonly idle?: number;
  /** Number of crashed operations, spread over the first half. `crashes` selects those that may crash. Default 0. */
  readonly crashed?: number;
  readonly crashes?: (request: Request) => boolean;
  /** Operations that time out anywhere in the history, unlike those of `crashed`. Default: none. */
  readonly timeouts?: Timeouts;
  /** Place of the wrong answer, as a share of the history. Default: no wrong answer. */
  readonly wrongAt?: number;
}

interface Open {
  readonly request: Request;
  result: Json | undefined;
}

/** One history in the making. */
class Play {
  readonly #subject: Subject;
  readonly #shape: HistoryShape;
  readonly #take: (entry: Operation) => void;
  readonly #random: Random;
  readonly #open: (Open | undefined)[];
  readonly #processes: number[];
  /** The late operations, by the number of entries before their effect. */
  readonly #late = new Map<number, Request[]>();
  #entries = 0;
  #crashesLeft: number;
  #wrong: boolean;

  constructor(subject: Subject, shape: HistoryShape, take: (entry: Operation) => void) {
    this.#subject = subject;
    this.#shape = shape;
    this.#take = take;
    this.#random = createRandom(shape.seed);
    this.#open = Array.from({ length: shape.clients }, () => undefined);
    this.#processes = Array.from({ length: shape.clients }, (_, client) => client);
    this.#crashesLeft = shape.crashed ?? 0;
    this.#wrong = shape.wrongAt === undefined;
  }

  run(): void {
    const { operations, clients, idle = 0 } = this.#shape;
    for (let client = 0; client < clients && idle === 0; client++) this.#ask(client);
    for (let done = 0; done < operations;) {
      const client = this.#random.int(clients);
      const open = this.#open[client];
      if (open === undefined) {
        if (this.#random.chance(1 - idle)) this.#ask(client);
      } else if (open.result === undefined) {
        this.#happen(client, open);
      } else {
        done++;
        this.#answer(client, open.request, open.result);
        if (idle === 0) this.#ask(client);
      }
    }
  }

  #ask(client: number): void {
    const request = this.#subject.request(this.#random, client);
    this.#open[client] = { request, result: undefined };
    this.#record(client, 'invoke', request, request.argument);
  }

  #happen(client: number, open: Open): void {
    if (this.#timesOut(open.request)) return this.#crash(client);
    const crashes = this.#mayCrash(open.request);
    if (!crashes || this.#random.chance(0.5)) open.result = this.#subject.apply(open.request);
    if (crashes) this.#crash(client);
  }

  /** Decides whether the operation times out, and if so, when it takes effect. */
  #timesOut(request: Request): boolean {
    const { timeouts, crashes = () => true } = this.#shape;
    if (timeouts === undefined || !crashes(request) || !this.#random.chance(timeouts.chance)) return false;
    const fate = this.#random.pick(timeouts.fates);
    if (fate === 'at once') this.#subject.apply(request);
    if (fate === 'late') addTo(this.#late, this.#entries + this.#random.int(LATE_ENTRIES_MAX), request);
    return true;
  }

  #answer(client: number, request: Request, result: Json): void {
    this.#open[client] = undefined;
    const { isFailure } = this.#subject;
    const told = this.#possiblyWrong(request, result);
    if (isFailure?.(request, told) === true) this.#record(client, 'fail', request, request.argument);
    else this.#record(client, 'ok', request, told);
  }

  #possiblyWrong(request: Request, result: Json): Json {
    const { operations, wrongAt = 0 } = this.#shape;
    if (this.#wrong || this.#entries < 2 * operations * wrongAt) return result;
    const { lie, misbehave } = this.#subject;
    this.#wrong = misbehave?.() === true;
    const lied = lie?.(request, result);
    if (lied === undefined) return result;
    this.#wrong = true;
    return lied;
  }

  #mayCrash(request: Request): boolean {
    const { crashed = 0, operations, crashes = () => true } = this.#shape;
    const due = (crashed - this.#crashesLeft) * (operations / Math.max(1, crashed));
    return this.#crashesLeft > 0 && this.#entries >= due && crashes(request);
  }

  /** The operation stays open for ever, and its client continues as another process. */
  #crash(client: number): void {
    this.#crashesLeft--;
    this.#open[client] = undefined;
    this.#processes[client] += this.#shape.clients;
    if ((this.#shape.idle ?? 0) === 0) this.#ask(client);
  }

  #record(client: number, type: Operation['type'], { f, key }: Request, value: Json): void {
    const index = this.#entries++;
    for (const late of this.#late.get(index) ?? []) this.#subject.apply(late);
    const process = this.#processes[client];
    const entry = { index, time: index * 1000, process, type, f, value };
    this.#take(key === undefined ? entry : { ...entry, key });
  }
}

export function makeHistory(subject: Subject, shape: HistoryShape): History {
  const history: Operation[] = [];
  playHistory(subject, shape, (entry) => history.push(entry));
  return history;
}

/** Yields the history entry by entry, for histories that are too long to keep as objects. */
export function playHistory(subject: Subject, shape: HistoryShape, take: (entry: Operation) => void): void {
  new Play(subject, shape, take).run();
}
