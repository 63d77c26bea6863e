/**
 * The history of a part as a line of events. A search moves forward on it when it has passed a return, and back
 * when it resumes an earlier configuration. At each position the next event is a return, and the open calls are
 * known.
 */
import { type Calls, NEVER } from '../calls.ts';
import { orderBy } from '../monitors/order.ts';
import type { StateMachine } from '../state-machine.ts';
import { LookAhead } from './look-ahead.ts';
import { OpenCalls, type OpenCallsOptions } from './open-calls.ts';

export const NO_CALL = -1;

export interface TimelineOptions extends OpenCallsOptions {
  /** False: every crashed call has a class of its own. */
  readonly crashCounts: boolean;
  /** False: the search ignores later events. */
  readonly lookAhead: boolean;
}

/** The event of an invocation is the call's number. That of a return is its bitwise complement, which is negative. */
function isInvocation(event: number): boolean {
  return event >= 0;
}

export class Timeline {
  readonly open: OpenCalls;
  readonly ahead: LookAhead;
  /** Number of returns. Positions go from 0 to this number, where all returns are passed. */
  readonly returns: number;
  /** Number of returns passed. */
  position = 0;
  /** The call that returns next, or NO_CALL at the end, and its slot. */
  returning = NO_CALL;
  slot = 0;
  /** Slots of the calls invoked since the previous return. Valid only directly after a move forward. */
  entered: number[] = [];
  readonly #events: Int32Array;
  readonly #classes: Int32Array;
  /** For a completed call its slot. For a crashed call the index of its class. */
  readonly #slots: Int32Array;
  readonly #returned: Int32Array;
  readonly #calls: Calls;
  /** Index of the next event. */
  #next = 0;

  constructor(calls: Calls, machine: StateMachine, options: TimelineOptions) {
    this.#calls = calls;
    this.#returned = calls.columns.returned;
    const { events, ahead } = prepare(calls, machine, options.lookAhead);
    this.#events = events;
    this.returns = this.#events.length - calls.length;
    this.ahead = ahead;
    this.#classes = this.ahead.classes;
    this.open = new OpenCalls(machine, options, this.ahead);
    this.#slots = new Int32Array(calls.length);
    this.#assignSlots(options.crashCounts);
    this.#openUntilNextReturn();
  }

  forward(): void {
    this.open.remove(this.slot);
    this.#next++;
    this.open.position = ++this.position;
    this.#openUntilNextReturn();
  }

  moveTo(position: number): void {
    while (this.position > position) this.#back();
    while (this.position < position) this.forward();
  }

  classOf(call: number): number {
    return this.#classes[call];
  }

  /** The slot of a completed call while it is open. */
  slotOf(call: number): number {
    return this.#slots[call];
  }

  /** The index of a crashed call's class in `OpenCalls.crashClasses`. */
  crashIndexOf(call: number): number {
    return this.#slots[call];
  }

  #assignSlots(crashCounts: boolean): void {
    const free: number[] = [];
    const indices = new Map<number, number>();
    let slots = 0;
    let crashed = 0;
    for (let at = 0; at < this.#events.length; at++) {
      const event = this.#events[at];
      if (!isInvocation(event)) {
        free.push(this.#slots[~event]);
      } else if (this.#returned[event] !== NEVER) {
        this.#slots[event] = free.pop() ?? slots++;
      } else {
        const group = crashCounts ? this.classOf(event) : crashed++;
        const index = indices.get(group) ?? indices.size;
        indices.set(group, index);
        this.#slots[event] = index;
      }
    }
    this.open.reserve(Math.max(1, slots));
  }

  #openUntilNextReturn(): void {
    this.entered = [];
    const events = this.#events;
    for (; this.#next < events.length && isInvocation(events[this.#next]); this.#next++) {
      const call = events[this.#next];
      if (this.#returned[call] === NEVER) {
        this.open.addCrashed(this.crashIndexOf(call), this.classOf(call));
      } else {
        this.#openCall(call);
        this.entered.push(this.slotOf(call));
      }
    }
    this.#findReturningCall();
  }

  /** Undoes `forward`: closes the calls that were invoked since the previous return, and opens its call again. */
  #back(): void {
    let event = this.#events[--this.#next];
    for (; isInvocation(event); event = this.#events[--this.#next]) {
      if (this.#returned[event] === NEVER) this.open.removeCrashed(this.crashIndexOf(event));
      else this.open.remove(this.slotOf(event));
    }
    this.open.position = --this.position;
    this.#findReturningCall();
    this.#openCall(this.returning);
  }

  #openCall(call: number): void {
    this.open.add(this.slotOf(call), call, this.classOf(call), this.#returned[call]);
    if (this.#calls.isOptional(call)) this.open.makeOptional(this.slotOf(call));
  }

  #findReturningCall(): void {
    const isOver = this.#next === this.#events.length;
    this.returning = isOver ? NO_CALL : ~this.#events[this.#next];
    this.slot = isOver ? 0 : this.slotOf(this.returning);
  }
}

interface Prepared {
  readonly calls: Calls;
  readonly lookAhead: boolean;
  readonly events: Int32Array;
  readonly ahead: LookAhead;
}

/** Preparing costs as much as an easy search. So the searches of a race, and the replays of their orders, share it. */
const lastPrepared = new WeakMap<StateMachine, Prepared>();

function prepare(calls: Calls, machine: StateMachine, lookAhead: boolean): Prepared {
  const last = lastPrepared.get(machine);
  if (last?.calls === calls && last.lookAhead === lookAhead) return last;
  const events = eventsOf(calls);
  const prepared = { calls, lookAhead, events, ahead: new LookAhead(calls, machine, events, lookAhead) };
  lastPrepared.set(machine, prepared);
  return prepared;
}

/** In order of time: a call's number for its invocation, and the bitwise complement for its return. */
export function eventsOf({ columns: { invoked, returned }, length, completed }: Calls): Int32Array {
  const byReturn = orderBy(returned);
  const events = new Int32Array(length + completed);
  for (let at = 0, call = 0; at < events.length; at++) {
    // Merges two sorted lists. Of the `at` events so far, `call` were invocations and the rest were returns.
    const nextToReturn = byReturn[at - call];
    const isInvocationNext = call < length && invoked[call] <= returned[nextToReturn];
    events[at] = isInvocationNext ? call++ : ~nextToReturn;
  }
  return events;
}
