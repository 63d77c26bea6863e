/**
 * Turns the moves of a search into an order of calls. A search records only its own moves. This file replays them to
 * find their consequences: pure calls that took effect eagerly, and writes that were hidden behind others.
 */
import type { Calls } from '../calls.ts';
import type { StateMachine } from '../state-machine.ts';
import { Configuration } from './configuration.ts';
import { RelaxedAccounts } from './crashes.ts';
import { crashOf, PASSED_UNSEEN, type Via } from './moves.ts';
import { hasBit } from './open-calls.ts';
import { NO_CALL, Timeline, type TimelineOptions } from './timeline.ts';

/** A doubly linked list of calls, which can grow at its end and in its middle. */
class GrowingOrder {
  /**
   * For each place, its call, the next place, and the previous place. Place 0 is both before the first and after
   * the last.
   */
  readonly #calls: number[] = [NO_CALL];
  readonly #next: number[] = [0];
  readonly #previous: number[] = [0];

  /** Inserts the call before this place (before place 0: at the end), and returns its own place. */
  insert(call: number, before: number): number {
    const previous = this.#previous[before];
    const place = this.#calls.push(call) - 1;
    this.#next[place] = before;
    this.#previous[place] = previous;
    this.#next[previous] = place;
    this.#previous[before] = place;
    return place;
  }

  /** The last place, or 0 if the order is empty. */
  get last(): number {
    return this.#previous[0];
  }

  /** Inserts the call after this place (after place 0: at the beginning). */
  insertAfter(call: number, place: number): void {
    this.insert(call, this.#next[place]);
  }

  calls(): number[] {
    const calls: number[] = [];
    for (let place = this.#next[0]; place !== 0; place = this.#next[place]) {
      calls.push(this.#calls[place]);
    }
    return calls;
  }
}

const END = 0;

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
    if (via < PASSED_UNSEEN && !this.#hasCrashedCallLeft(crashOf(via))) return false;
    if (via === PASSED_UNSEEN) {
      this.#placeHidden(timeline.returning, timeline.slot);
      this.#pass();
    } else {
      const place = this.#order.insert(via >= 0 ? via : this.#takeCrashedCall(crashOf(via)), END);
      const hidden = configuration.hidden.slice();
      if (via >= 0) configuration.place(timeline.slotOf(via));
      else configuration.placeCrashed(crashOf(via));
      this.#noteHidden(hidden, place);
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

  /** Records that the call at `place` overwrote each call that is hidden now but not in the mask `before`. */
  #noteHidden(before: Int32Array, place: number): void {
    const { byReturn, count } = this.#timeline.open;
    for (let at = 0; at < count; at++) {
      const slot = byReturn[at];
      if (!hasBit(before, slot) && hasBit(this.#configuration.hidden, slot))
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
      const index = this.#timeline.slotOf(call);
      if (index === byIndex.length) byIndex.push([call]);
      else byIndex[index].push(call);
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
