/**
 * Turns the moves of a search into an order of calls. A search records only its own moves. This file replays them to
 * find their consequences: pure calls that took effect eagerly, and writes that were hidden behind others.
 */
import type { Calls } from '../calls.ts';
import type { StateMachine } from '../state-machine.ts';
import { Configuration } from './configuration.ts';
import { RelaxedAccounts } from './crashes.ts';
import { crashOf, isCrashMove, PASSED_UNSEEN, type Via } from './moves.ts';
import { hasBit } from './open-calls.ts';
import { NO_CALL, Timeline, type TimelineOptions } from './timeline.ts';

/** The place that comes both after the last call and before the first. */
const END = 0;

/** The calls of an order as a doubly linked ring, because hidden calls are inserted in the middle. */
class GrowingOrder {
  readonly #calls: number[] = [NO_CALL];
  readonly #next: number[] = [END];
  readonly #previous: number[] = [END];

  /** Returns the place of the inserted call. */
  insert(call: number, before: number): number {
    const previous = this.#previous[before];
    const place = this.#calls.push(call) - 1;
    this.#next[place] = before;
    this.#previous[place] = previous;
    this.#next[previous] = place;
    this.#previous[before] = place;
    return place;
  }

  get last(): number {
    return this.#previous[END];
  }

  insertAfter(call: number, place: number): void {
    this.insert(call, this.#next[place]);
  }

  calls(): number[] {
    const calls: number[] = [];
    for (let place = this.#next[END]; place !== END; place = this.#next[place]) {
      calls.push(this.#calls[place]);
    }
    return calls;
  }
}

class Replay {
  readonly #calls: Calls;
  readonly #timeline: Timeline;
  readonly #configuration: Configuration;
  readonly #order = new GrowingOrder();
  /**
   * For each hidden slot, where its call goes in the order: before the call that first overwrote it (`#hiddenBehind`),
   * or after the call from which on it changed nothing (`#idleAfter`).
   */
  readonly #hiddenBehind = new Map<number, number>();
  readonly #idleAfter = new Map<number, number>();
  /** For each class index: its crashed calls in order of invocation (`#crashed`), and how many were used (`#used`). */
  readonly #crashed: readonly (readonly number[])[];
  readonly #used: (number | undefined)[] = [];

  constructor(calls: Calls, machine: StateMachine, options: TimelineOptions) {
    this.#calls = calls;
    this.#timeline = new Timeline(calls, machine, options);
    this.#configuration = new Configuration(machine, this.#timeline.open, new RelaxedAccounts());
    this.#crashed = this.#groupCrashedCalls(calls);
    this.#configuration.onEager = (slot) => void this.#order.insert(this.#timeline.open.callAt[slot], END);
    this.#configuration.onIdle = (slot) => void this.#idleAfter.set(slot, this.#order.last);
    this.#configuration.enter(this.#timeline.entered);
    this.#passPlacedCalls();
  }

  /** Makes a move. False if it needs more crashed calls than there are, which can happen after a relaxed search. */
  make(via: Via): boolean {
    const timeline = this.#timeline;
    const configuration = this.#configuration;
    if (via === PASSED_UNSEEN) {
      this.#placeHidden(timeline.returning, timeline.slot);
      this.#pass();
    } else if (isCrashMove(via)) {
      const index = crashOf(via);
      if (!this.#hasCrashedCallLeft(index)) return false;
      this.#append(this.#takeCrashedCall(index), () => configuration.placeCrashed(index));
    } else {
      this.#append(via, () => configuration.place(timeline.slotOf(via)));
    }
    this.#passPlacedCalls();
    return true;
  }

  calls(): number[] {
    return this.#order.calls();
  }

  #placeHidden(call: number, slot: number): void {
    if (this.#calls.isOptional(call)) return;
    const idle = this.#idleAfter.get(slot);
    if (idle !== undefined) this.#order.insertAfter(call, idle);
    else this.#order.insert(call, this.#hiddenBehind.get(slot) ?? END);
  }

  /** Appends the call to the order, lets it take effect, and records which calls it has hidden. */
  #append(call: number, takeEffect: () => void): void {
    const place = this.#order.insert(call, END);
    const hiddenBefore = this.#configuration.hidden.slice();
    takeEffect();
    const { byReturn, count } = this.#timeline.open;
    for (let at = 0; at < count; at++) {
      const slot = byReturn[at];
      if (!hasBit(hiddenBefore, slot) && hasBit(this.#configuration.hidden, slot))
        this.#hiddenBehind.set(slot, place);
    }
  }

  #passPlacedCalls(): void {
    const timeline = this.#timeline;
    const configuration = this.#configuration;
    while (timeline.returning !== NO_CALL && hasBit(configuration.used, timeline.slot)) this.#pass();
  }

  #pass(): void {
    this.#idleAfter.delete(this.#timeline.slot);
    this.#hiddenBehind.delete(this.#timeline.slot);
    this.#configuration.pass(this.#timeline.slot);
    this.#timeline.forward();
    this.#configuration.enter(this.#timeline.entered);
  }

  #hasCrashedCallLeft(index: number): boolean {
    return (this.#used[index] ?? 0) < this.#timeline.open.crashCounts[index];
  }

  #takeCrashedCall(index: number): number {
    const used = this.#used[index] ?? 0;
    this.#used[index] = used + 1;
    return this.#crashed[index][used];
  }

  #groupCrashedCalls(calls: Calls): number[][] {
    const byIndex: number[][] = [];
    for (let call = 0; call < calls.length; call++) {
      if (!calls.hasCrashed(call)) continue;
      (byIndex[this.#timeline.crashIndexOf(call)] ??= []).push(call);
    }
    return byIndex;
  }
}

/** The order of calls that these moves produce. It ends before a move that needs more crashed calls than exist. */
export function replayMoves(
  vias: readonly Via[],
  calls: Calls,
  machine: StateMachine,
  options: TimelineOptions,
): readonly number[] {
  const replay = new Replay(calls, machine, options);
  for (const via of vias) if (!replay.make(via)) break;
  return replay.calls();
}
