/**
 * Searches for an order that keeps every session's own order and that the model allows. The search is depth first
 * over configurations: the progress of each session and the state of each object. It enters no configuration twice.
 *
 * An operation that is allowed and never changes any state is taken at once, because an order that has it later may
 * as well have it now. Among the other operations, the one that was invoked first is tried first, because most
 * systems are better than they have to be. If reads identify their writes, an operation waits for all operations
 * that must come before it, and a value is not overwritten while some read still needs it, because the value would
 * never come back.
 */
import { ILLEGAL } from '../linearizable/state-machine.ts';
import { InternedTuple, Pairs } from './interned-tuple.ts';
import { INITIAL, NOTHING, type Saturation } from './saturation.ts';
import { isCompleted, sessionCount, type SequentialProblem } from './sequential-problem.ts';

export interface SequentialLimits {
  /** Milliseconds until the deadline. Called now and then. */
  readonly remainingMs: () => number;
  readonly memoryBytes: number;
}

export interface SequentialOutcome {
  readonly end: 'found' | 'none' | 'deadline' | 'memory';
  /** The order with the most completed calls among all that were tried. */
  readonly order: readonly number[];
  readonly configurations: number;
}

/** The number of attempts between checks of the clock. It is also checked after each step that the model computed. */
const ATTEMPTS_PER_TIME_CHECK = 1024;

/** The current order: the progress of each session, the states of the objects, and what is needed to backtrack. */
class Progress {
  readonly #problem: SequentialProblem;
  readonly #saturation: Saturation | undefined;
  readonly #sessions: number;
  readonly #pairs = new Pairs();
  readonly #configurations = new Pairs();
  readonly #positions: InternedTuple;
  readonly #states: InternedTuple;
  readonly #order: number[] = [];
  /** For each call of the order, the state and the version of its object before the call. */
  readonly #formerStates: number[] = [];
  readonly #formerVersions: number[] = [];
  /** For each object, the write whose value it has, as an index in `#unread`. */
  readonly #versions: Int32Array;
  /** Number of reads that still need each write. The initial values of the objects come after the writes. */
  readonly #unread: Int32Array;
  #completed = 0;
  #stepsAsked = 0;

  constructor(problem: SequentialProblem, saturation: Saturation | undefined) {
    const { calls, machines } = problem;
    this.#problem = problem;
    this.#saturation = saturation;
    this.#sessions = sessionCount(problem);
    this.#positions = new InternedTuple(new Int32Array(this.#sessions), this.#pairs);
    const initialStates = machines.map(({ initial }) => initial);
    this.#states = new InternedTuple(initialStates, this.#pairs);
    this.#versions = Int32Array.from(machines, (_, object) => calls.length + object);
    this.#unread = new Int32Array(calls.length + machines.length);
    for (let call = 0; call < calls.length; call++) this.#countRead(call, 1);
  }

  get depth(): number {
    return this.#order.length;
  }

  get completed(): number {
    return this.#completed;
  }

  get order(): readonly number[] {
    return this.#order;
  }

  get configurations(): number {
    return this.#configurations.size;
  }

  get bytes(): number {
    return this.#pairs.bytes + this.#configurations.bytes;
  }

  /** Number of steps that the models computed. */
  get stepsAsked(): number {
    return this.#stepsAsked;
  }

  /** Marks the current configuration as visited. True if it is new. */
  markVisited(): boolean {
    // Ids are given out in order, so a new configuration gets the former size as its id.
    const { size } = this.#configurations;
    return this.#configurations.idOf(this.#positions.id, this.#states.id) === size;
  }

  /**
   * Takes every call that is allowed and changes nothing. If a model leaves open which of several states it is in, a
   * pure call may narrow these down, so that call is searched like any other. Stops early when the time is up.
   */
  takePure(isOver: () => boolean): void {
    for (let session = 0; session < this.#sessions; session++) {
      for (let call = this.#next(session); this.#problem.pure[call] === 1; call = this.#next(session)) {
        if (this.#stateAfter(call) !== this.#stateOf(call) || isOver()) break;
        this.take(call);
      }
    }
  }

  /** Calls that may come next, in descending order of invocation. */
  candidates(): number[] {
    const { calls } = this.#problem;
    const found: number[] = [];
    for (let session = 0; session < this.#sessions; session++) {
      const call = this.#next(session);
      if (call !== NOTHING && this.#mayCome(call)) found.push(call);
    }
    return found.sort((a, b) => calls[b].invoked - calls[a].invoked);
  }

  /** Adds the call to the order. False if the model does not allow it. */
  take(call: number): boolean {
    const session = this.#problem.session[call];
    const object = this.#problem.object[call];
    const state = this.#stateOf(call);
    const next = this.#stateAfter(call);
    if (next === ILLEGAL) return false;
    this.#order.push(call);
    this.#formerStates.push(state);
    this.#formerVersions.push(this.#versions[object]);
    this.#positions.set(session, this.#positions.get(session) + 1);
    if (next !== state) this.#states.set(object, next);
    if (this.#saturation?.readsFrom.writes[call] === 1) this.#versions[object] = call;
    this.#countRead(call, -1);
    if (isCompleted(this.#problem, call)) this.#completed++;
    return true;
  }

  backTo(depth: number): void {
    while (this.#order.length > depth) {
      const call = this.#order.pop() ?? 0;
      const session = this.#problem.session[call];
      const object = this.#problem.object[call];
      this.#positions.set(session, this.#positions.get(session) - 1);
      const state = this.#formerStates.pop() ?? 0;
      if (state !== this.#states.get(object)) this.#states.set(object, state);
      this.#versions[object] = this.#formerVersions.pop() ?? 0;
      this.#countRead(call, 1);
      if (isCompleted(this.#problem, call)) this.#completed--;
    }
  }

  #stateOf(call: number): number {
    return this.#states.get(this.#problem.object[call]);
  }

  /** The state of the object after the call, or ILLEGAL. */
  #stateAfter(call: number): number {
    const { object, classes, machines } = this.#problem;
    const machine = machines[object[call]];
    const asked = machine.stepsAsked;
    const next = machine.step(this.#stateOf(call), classes[call]);
    this.#stepsAsked += machine.stepsAsked - asked;
    return next;
  }

  #next(session: number): number {
    const { starts } = this.#problem;
    const call = starts[session] + this.#positions.get(session);
    return call < starts[session + 1] ? call : NOTHING;
  }

  #mayCome(call: number): boolean {
    if (this.#saturation === undefined) return true;
    const { before, readsFrom } = this.#saturation;
    for (let session = 0; session < this.#sessions; session++) {
      if (this.#positions.get(session) < before[call * this.#sessions + session]) return false;
    }
    if (readsFrom.writes[call] !== 1) return true;
    // A write must wait until no other call needs the current value. A compare-and-set may itself be one that does.
    const version = this.#versions[this.#problem.object[call]];
    const readsByCall = this.#sourceOf(call) === version ? 1 : 0;
    return this.#unread[version] === readsByCall;
  }

  #countRead(call: number, change: 1 | -1): void {
    const source = this.#sourceOf(call);
    if (source !== NOTHING) this.#unread[source] += change;
  }

  /** The version that the call saw, as an index in `#unread`, or NOTHING. */
  #sourceOf(call: number): number {
    const source = this.#saturation?.readsFrom.source[call] ?? NOTHING;
    return source === INITIAL ? this.#problem.calls.length + this.#problem.object[call] : source;
  }
}

/** A configuration whose next calls are being tried. */
interface Frame {
  /** Number of calls in the order before the call that led here. */
  readonly depth: number;
  readonly candidates: number[];
}

class Search {
  readonly #progress: Progress;
  readonly #goal: number;
  readonly #frames: Frame[] = [];
  readonly #problem: SequentialProblem;
  readonly #limits: SequentialLimits;
  #exceededLimit: 'deadline' | 'memory' | undefined;
  #attempts = 0;
  #stepsAtLastCheck = -1;
  #longest: readonly number[] = [];
  #longestCompleted = -1;

  constructor(problem: SequentialProblem, saturation: Saturation | undefined, limits: SequentialLimits) {
    this.#progress = new Progress(problem, saturation);
    this.#goal = problem.calls.filter(({ returned }) => returned !== undefined).length;
    this.#problem = problem;
    this.#limits = limits;
  }

  run(): SequentialOutcome {
    this.#enter(0);
    while (this.#progress.completed < this.#goal) {
      const frame = this.#frames.at(-1);
      if (frame === undefined) return this.#outcome('none');
      const end = this.#checkLimits();
      if (end !== undefined) return this.#outcome(end);
      const call = frame.candidates.pop();
      const { depth } = this.#progress;
      if (call === undefined) {
        this.#frames.pop();
        this.#backTo(frame.depth);
      } else if (this.#progress.take(call)) {
        this.#enter(depth);
      }
    }
    return this.#outcome('found');
  }

  /** Queues the next calls of the current configuration. If it was visited before, backtracks to `depth` instead. */
  #enter(depth: number): void {
    this.#progress.takePure(() => this.#checkLimits() !== undefined);
    if (this.#progress.markVisited()) this.#frames.push({ depth, candidates: this.#progress.candidates() });
    else if (this.#progress.completed < this.#goal) this.#backTo(depth);
  }

  /** Returns the limit that was exceeded, if any. Measuring costs time, so most calls skip it. */
  #checkLimits(): 'deadline' | 'memory' | undefined {
    const { stepsAsked } = this.#progress;
    const isDue = ++this.#attempts % ATTEMPTS_PER_TIME_CHECK === 0;
    if (this.#exceededLimit === undefined && (isDue || stepsAsked !== this.#stepsAtLastCheck)) {
      this.#stepsAtLastCheck = stepsAsked;
      if (this.#limits.remainingMs() < 0) this.#exceededLimit = 'deadline';
      else if (isDue && this.#countBytes() > this.#limits.memoryBytes) this.#exceededLimit = 'memory';
    }
    return this.#exceededLimit;
  }

  #countBytes(): number {
    return this.#problem.machines.reduce((sum, machine) => sum + machine.bytes, this.#progress.bytes);
  }

  #backTo(depth: number): void {
    this.#rememberLongest();
    this.#progress.backTo(depth);
  }

  #rememberLongest(): void {
    const { completed, order } = this.#progress;
    if (completed <= this.#longestCompleted) return;
    this.#longest = [...order];
    this.#longestCompleted = completed;
  }

  #outcome(end: SequentialOutcome['end']): SequentialOutcome {
    this.#rememberLongest();
    return { end, order: this.#longest, configurations: this.#progress.configurations };
  }
}

/** Searches for an order of all completed calls. It may use crashed calls or not. Throws a ModelError. */
export function searchSequential(
  problem: SequentialProblem,
  saturation: Saturation | undefined,
  limits: SequentialLimits,
): SequentialOutcome {
  return new Search(problem, saturation, limits).run();
}
