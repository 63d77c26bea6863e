/**
 * The Wing-Gong-Lowe search, as in Porcupine (Anish Athalye, porcupine/checker.go; Wing and Gong 1993; Lowe 2017).
 * It shares no search code with the frontier searches and serves as a second opinion.
 *
 * It works depth first. Among the calls that were invoked before the first return in the list, it takes the first
 * one that the model allows, places it next in the order, and takes it out of the list. When it reaches a return,
 * that call can no longer be placed, so it backtracks. It does not enter a configuration twice.
 *
 * Unlike Porcupine, it knows crashed calls. They have no return, so nothing forces them into the order. The search
 * succeeds when every *completed* call is placed.
 */
import type { Calls } from '../calls.ts';
import { throttled, type Decision, type Search } from '../search.ts';
import { ILLEGAL, type StateMachine } from '../state-machine.ts';
import { CallList } from './call-list.ts';
import { Configurations } from './configurations.ts';

/** The current order, with the state before each call, and the longest order so far. */
class Order {
  readonly #calls: Int32Array;
  readonly #states: Int32Array;
  readonly #longest: Int32Array;
  #depth = 0;
  #longestDepth = 0;
  #longestCompleted = -1;
  /** `#longest` and `#calls` are equal up to this depth. */
  #shared = 0;

  constructor(capacity: number) {
    this.#calls = new Int32Array(capacity);
    this.#states = new Int32Array(capacity);
    this.#longest = new Int32Array(capacity);
  }

  get isEmpty(): boolean {
    return this.#depth === 0;
  }

  push(call: number, state: number): void {
    this.#calls[this.#depth] = call;
    this.#states[this.#depth++] = state;
  }

  /** Removes the last call and returns it with the state before it. */
  pop(): { readonly call: number; readonly state: number } {
    this.#depth--;
    if (this.#depth < this.#shared) this.#shared = this.#depth;
    return { call: this.#calls[this.#depth], state: this.#states[this.#depth] };
  }

  /** Remembers the current order if it has more completed calls than any before. */
  keepIfLongest(completed: number): void {
    if (completed <= this.#longestCompleted) return;
    this.#longest.set(this.#calls.subarray(this.#shared, this.#depth), this.#shared);
    this.#shared = this.#longestDepth = this.#depth;
    this.#longestCompleted = completed;
  }

  longest(): number[] {
    return [...this.#longest.subarray(0, this.#longestDepth)];
  }
}

/** The bit of each call in the set of placed calls: completed calls first, each kind in order of invocation. */
function assignBits(calls: Calls, completed: number): Int32Array {
  const bits = new Int32Array(calls.length);
  let nextCompleted = 0;
  let nextCrashed = completed;
  for (let call = 0; call < calls.length; call++) {
    bits[call] = calls.hasCrashed(call) ? nextCrashed++ : nextCompleted++;
  }
  return bits;
}

/** Exponential in the number of concurrent calls in the worst case. */
export class WingGongLowe implements Search {
  readonly name = 'wgl';
  /** This search cannot tell at which return a history fails. */
  readonly failedAt = undefined;
  readonly #machine: StateMachine;
  readonly #list: CallList;
  readonly #classes: Int32Array;
  readonly #bitOfCall: Int32Array;
  readonly #completed: number;
  readonly #reached: Configurations;
  readonly #order: Order;
  #state: number;
  #placedCompleted = 0;
  /** The invocation or return in the list that the search looks at next. */
  #node: number;

  constructor(calls: Calls, machine: StateMachine) {
    const { completed } = calls;
    this.#machine = machine;
    this.#list = new CallList(calls);
    this.#classes = machine.classesOf(calls);
    this.#bitOfCall = assignBits(calls, completed);
    this.#completed = completed;
    this.#reached = new Configurations(completed, calls.length - completed);
    this.#order = new Order(calls.length);
    this.#state = machine.initial;
    this.#node = this.#list.first();
  }

  get configurations(): number {
    return this.#reached.size;
  }

  get position(): number {
    return this.#placedCompleted;
  }

  get bytes(): number {
    return this.#reached.bytes;
  }

  longest(): readonly number[] {
    this.#order.keepIfLongest(this.#placedCompleted);
    return this.#order.longest();
  }

  advance(paused: () => boolean): Decision | undefined {
    const isPaused = throttled(this.#machine, paused);
    while (this.#placedCompleted < this.#completed) {
      if (isPaused()) return undefined;
      const call = this.#list.invokedAt(this.#node);
      const isAtInvocation = call >= 0;
      if (isAtInvocation) this.#tryNext(call);
      else if (this.#order.isEmpty) return 'not-linearizable';
      else this.#goBack();
    }
    return 'linearizable';
  }

  /** Places the call next if the model allows it and the configuration is new. Otherwise moves on in the list. */
  #tryNext(call: number): void {
    const next = this.#machine.step(this.#state, this.#classes[call]);
    if (next !== ILLEGAL) {
      const bit = this.#bitOfCall[call];
      this.#reached.mark(bit);
      if (this.#reached.add(next)) {
        this.#order.push(call, this.#state);
        this.#state = next;
        this.#placedCompleted += this.#weightOf(bit);
        this.#list.lift(call);
        this.#node = this.#list.first();
        return;
      }
      this.#reached.unmark(bit);
    }
    this.#node = this.#list.after(this.#node);
  }

  #goBack(): void {
    this.#order.keepIfLongest(this.#placedCompleted);
    const last = this.#order.pop();
    const bit = this.#bitOfCall[last.call];
    this.#state = last.state;
    this.#placedCompleted -= this.#weightOf(bit);
    this.#reached.unmark(bit);
    this.#node = this.#list.after(this.#list.unlift(last.call));
  }

  /** 1 for a completed call and 0 for a crashed one, which the order does not need. */
  #weightOf(bit: number): number {
    return bit < this.#completed ? 1 : 0;
  }
}
