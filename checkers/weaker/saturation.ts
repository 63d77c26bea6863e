/**
 * Finds constraints that hold in every sequentially consistent order of a register's operations, as far as they
 * follow in polynomial time. If every value was written once, each read identifies the write that it saw, and two
 * rules hold for each key:
 *
 *   if a write w comes before a read of another write w', then w comes before w';
 *   if w' comes before a write w, then every read of w' comes before w.
 *
 * The rules start from the order within each session and from writes before their reads, and are applied until
 * nothing new follows. A cycle proves that there is no order. The absence of a cycle proves nothing, because the
 * question is NP-complete (Gibbons and Korach 1997), but the search can skip what the constraints rule out.
 *
 * Each call has a vector clock: for each session, the number of its first calls that come before this call. So a
 * rule needs only the latest write of each session. The earlier ones follow from the session's own order.
 */
import { addTo } from '../../harness/base/collections.ts';
import { lowerBound } from '../../harness/base/searching.ts';
import { canonical, type Json } from '../../harness/base/json.ts';
import { ILLEGAL } from '../linearizable/state-machine.ts';
import { casRegister } from '../models/cas-register.ts';
import { kv } from '../models/kv.ts';
import type { Model } from '../models/model.ts';
import { register } from '../models/register.ts';
import { ConstraintGraph, type Constraint } from '../common/constraint-graph.ts';
import { isCompleted, sessionCount, type SequentialProblem } from './sequential-problem.ts';
import { accessOf, type Access } from './versions.ts';

/** The reason why one operation must come before another operation. */
export type OrderReason = 'session order' | 'reads from' | 'version order';

/** An `OrderReason`, with the read from which the order of two writes follows. */
interface Reason {
  readonly why: OrderReason;
  readonly read?: number;
}

const SESSION_ORDER: Reason = { why: 'session order' };
const READS_FROM: Reason = { why: 'reads from' };
const VERSION_ORDER: Reason = { why: 'version order' };

export interface Saturation {
  /** A cycle of calls, each of which must come before the next. Undefined if none was found. */
  readonly cycle: readonly Constraint<Reason>[] | undefined;
  /** A read of a value that no client wrote. */
  readonly garbage: number | undefined;
  /** Vector clocks. Entry `call * sessions + session` is how many of the session's first calls come before the call. */
  readonly before: Int32Array;
  readonly readsFrom: ReadsFrom;
}

export interface ReadsFrom {
  /**
   * For each call, the position of the write that it saw, or INITIAL. NOTHING if the call is not a read, or if its
   * write is uncertain.
   */
  readonly source: Int32Array;
  /** For each call 1 if it writes to an object whose reads all identify their writes. */
  readonly writes: Uint8Array;
}

/** The source of a read that saw the initial value. */
export const INITIAL = -1;
/** The source of a call that is not a read. */
export const NOTHING = -2;

/** The most entries in the vector clocks (a quarter of a gigabyte). Larger ones cost more time than they save. */
const CLOCKS_MAX = 2 ** 26;

const CALLS_PER_TIME_CHECK = 1024;

const REGISTERS: readonly Model[] = [register, casRegister, kv];

const nameOf = (object: number, value: Json): string => `${object} ${canonical(value)}`;

/** The values of all objects, by `nameOf`. */
interface Values {
  readonly writers: ReadonlyMap<string, number>;
  readonly seen: ReadonlySet<string>;
  /** The objects on which some read does not identify its write. */
  readonly ambiguous: Set<number>;
}

function indexValues(problem: SequentialProblem, accesses: readonly (Access | undefined)[]): Values {
  const writers = new Map<string, number>();
  const writtenTwice = new Set<string>();
  const seen = new Set<string>();
  const ambiguous = new Set<number>();
  for (const [call, access] of accesses.entries()) {
    const object = problem.object[call];
    if (access === undefined) ambiguous.add(object);
    if (access?.reads !== undefined && isCompleted(problem, call)) seen.add(nameOf(object, access.reads));
    if (access?.writes === undefined) continue;
    const name = nameOf(object, access.writes);
    if (writers.has(name)) writtenTwice.add(name);
    writers.set(name, call);
  }
  for (const [call, access] of accesses.entries()) {
    const object = problem.object[call];
    if (access?.reads === undefined) continue;
    const name = nameOf(object, access.reads);
    if (writtenTwice.has(name) || (writers.has(name) && isInitialValue(problem, call, access.reads)))
      ambiguous.add(object);
  }
  return { writers, seen, ambiguous };
}

function isInitialValue({ calls, object, machines }: SequentialProblem, call: number, value: Json): boolean {
  const machine = machines[object[call]];
  const key = calls[call].key;
  const read = { f: 'read', argument: null, result: value, ...(key === undefined ? {} : { key }) };
  return machine.step(machine.initial, machine.classOf(read)) !== ILLEGAL;
}

/** Matches reads with writes, as far as this is certain. */
function matchReads(problem: SequentialProblem): Pick<Saturation, 'readsFrom' | 'garbage'> {
  const { calls, object } = problem;
  const accesses = calls.map(accessOf);
  const { writers, seen, ambiguous } = indexValues(problem, accesses);
  const known = { source: new Int32Array(calls.length).fill(NOTHING), writes: new Uint8Array(calls.length) };
  let garbage: number | undefined;
  for (const [call, access] of accesses.entries()) {
    if (access === undefined || ambiguous.has(object[call])) continue;
    const { reads, writes } = access;
    if (writes !== undefined) known.writes[call] = 1;
    const wasSeen = writes !== undefined && seen.has(nameOf(object[call], writes));
    // A crashed compare-and-set has certainly read its expected value only if some call saw what it wrote.
    if (reads === undefined || !(isCompleted(problem, call) || wasSeen)) continue;
    const writer = writers.get(nameOf(object[call], reads));
    if (writer === undefined && !isInitialValue(problem, call, reads)) garbage ??= call;
    known.source[call] = writer ?? INITIAL;
  }
  return { readsFrom: known, garbage };
}

class Saturator {
  readonly #problem: SequentialProblem;
  readonly #known: ReadsFrom;
  readonly #sessions: number;
  readonly #graph: ConstraintGraph<Reason>;
  /** For each object, the positions of its writes by session, ascending. */
  readonly #writes: readonly Map<number, number[]>[];
  /** For each write, its last read in each session. */
  readonly #lastReads = new Map<number, Map<number, number>>();
  /** For each object, the last read of its initial value in each session. */
  readonly #lastInitialReads = new Map<number, Map<number, number>>();
  /** 1 for each call whose constraints were propagated to all later calls, with both rules applied. */
  readonly #settled: Uint8Array;
  readonly before: Int32Array;

  constructor(problem: SequentialProblem, known: ReadsFrom) {
    const { calls, machines } = problem;
    this.#problem = problem;
    this.#known = known;
    this.#sessions = sessionCount(problem);
    this.#graph = new ConstraintGraph(calls.length);
    this.#writes = machines.map(() => new Map<number, number[]>());
    this.#settled = new Uint8Array(calls.length);
    this.before = new Int32Array(calls.length * this.#sessions);
    for (let call = 0; call < calls.length; call++) this.#addCall(call);
    for (const [object, reads] of this.#lastInitialReads) this.#orderInitialReads(object, reads);
  }

  /** Returns a cycle. Undefined if nothing new follows, or if the time is up. */
  run(remainingMs: () => number): readonly Constraint<Reason>[] | undefined {
    while (remainingMs() > 0) {
      const order = this.#graph.order();
      if (order.length < this.#problem.calls.length)
        return this.#graph.cycle({ free: ({ why }) => why === 'session order' });
      if (order.every((call) => this.#settled[call] === 1)) return undefined;
      for (const [place, call] of order.entries()) {
        if (this.#settled[call] === 0) this.#settle(call);
        if (place % CALLS_PER_TIME_CHECK === 0 && remainingMs() < 0) return undefined;
      }
    }
    return undefined;
  }

  #settle(call: number): void {
    // A rule may raise this call's own clock, which clears the flag again.
    while (this.#settled[call] === 0) {
      this.#settled[call] = 1;
      this.#applyRules(call);
    }
    for (const { after } of this.#graph.outgoing(call)) this.#inherit(after, call);
  }

  #addCall(call: number): void {
    const { starts, session, object } = this.#problem;
    const callSession = session[call];
    this.before[call * this.#sessions + callSession] = call - starts[callSession];
    if (starts[callSession] !== call) this.#graph.add(call - 1, call, SESSION_ORDER);
    if (this.#known.writes[call] === 1) addTo(this.#writes[object[call]], callSession, call);
    const source = this.#known.source[call];
    if (source === INITIAL) {
      this.#lastInitialReads.getOrInsertComputed(object[call], () => new Map()).set(callSession, call);
    } else if (source !== NOTHING) {
      this.#graph.add(source, call, READS_FROM);
      this.#lastReads.getOrInsertComputed(source, () => new Map()).set(callSession, call);
    }
  }

  /** Reads of an object's initial value come before all writes to it. */
  #orderInitialReads(object: number, reads: ReadonlyMap<number, number>): void {
    for (const writes of this.#writes[object].values()) {
      const [first] = writes;
      if (!this.#happened(first)) continue;
      for (const read of reads.values()) if (first !== read) this.#graph.add(read, first, VERSION_ORDER);
    }
  }

  /** Crashed writes that no read saw may be left out of an order. */
  #happened(write: number): boolean {
    return isCompleted(this.#problem, write) || this.#lastReads.has(write);
  }

  /** Records that `earlier`, and all calls before it, come before `call`. */
  #inherit(call: number, earlier: number): void {
    const { session, starts } = this.#problem;
    const to = call * this.#sessions;
    const from = earlier * this.#sessions;
    const earlierSession = session[earlier];
    let hasChanged = this.#raise(to + earlierSession, earlier - starts[earlierSession] + 1);
    for (let place = 0; place < this.#sessions; place++) {
      if (this.#raise(to + place, this.before[from + place])) hasChanged = true;
    }
    if (hasChanged) this.#settled[call] = 0;
  }

  #raise(place: number, value: number): boolean {
    if (value <= this.before[place]) return false;
    this.before[place] = value;
    return true;
  }

  #applyRules(call: number): void {
    const source = this.#known.source[call];
    const writes = this.#known.writes[call] === 1 && this.#happened(call);
    const readsWrite = source !== INITIAL && source !== NOTHING;
    if (!readsWrite && !writes) return;
    for (const [session, places] of this.#writes[this.#problem.object[call]]) {
      const write = this.#lastBefore(call, session, places);
      if (write === undefined) continue;
      // First rule: a write that precedes this read also precedes the write that it saw.
      if (readsWrite && write !== source) this.#require(write, source, { why: 'version order', read: call });
      // Second rule: the reads of a write that precedes this write also precede it.
      const reads = writes ? this.#lastReads.get(write) : undefined;
      for (const read of reads?.values() ?? []) this.#require(read, call, VERSION_ORDER);
    }
  }

  /** Among `places`, which are calls of one session, the last one that must come before `call`. */
  #lastBefore(call: number, session: number, places: readonly number[]): number | undefined {
    const known = this.before[call * this.#sessions + session];
    const end = this.#problem.starts[session] + known;
    const before = lowerBound(places, end);
    return before === 0 ? undefined : places[before - 1];
  }

  #require(earlier: number, call: number, reason: Reason): void {
    const earlierSession = this.#problem.session[earlier];
    const place = earlier - this.#problem.starts[earlierSession];
    if (earlier === call || this.before[call * this.#sessions + earlierSession] > place) return;
    this.#graph.add(earlier, call, reason);
    this.#inherit(call, earlier);
  }
}

/**
 * The conclusions from the values that were read. Undefined if the model is not a register. Keys whose reads do not
 * identify their writes are left out.
 */
export function saturate(problem: SequentialProblem, remainingMs: () => number): Saturation | undefined {
  if (!REGISTERS.includes(problem.model)) return undefined;
  if (problem.calls.length * sessionCount(problem) > CLOCKS_MAX) return undefined;
  const { readsFrom, garbage } = matchReads(problem);
  const saturator = new Saturator(problem, readsFrom);
  const cycle = garbage === undefined ? saturator.run(remainingMs) : undefined;
  return { cycle, garbage, before: saturator.before, readsFrom };
}
