/**
 * Decides when a node handles an event: at once, unless it is paused or slow.
 *
 * The events of a paused node wait in two queues, as in a stopped process: timers that came due, and input from
 * outside. When the node resumes, it handles all of them at once, each queue in order. Which queue comes first varies
 * in a real event loop, so it is random here. A slow node takes events from the same queues one at a time, and each
 * event takes effect at the end of its busy time.
 */
import type { Random } from '../base/random.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import type { SimEvent, Subject } from './event-queue.ts';
import { Pace } from './guard/pace.ts';
import type { MomentRandom } from './moment-random.ts';
import { EVENT, TURN, type World } from './world.ts';

/** The source of an event: one of the program's timers, or input from outside. */
export type Cause = 'timer' | 'io';

interface Held {
  readonly cause: Cause;
  readonly code: () => void;
}

export interface EventLoopPlan {
  readonly world: World;
  readonly random: MomentRandom;
  /** Identifies the node in the world's events. */
  readonly subject: Subject;
  run(code: () => void): void;
}

/** Schedules the events of one node, across restarts. */
export class EventLoop {
  readonly pace = new Pace();
  readonly #plan: EventLoopPlan;
  readonly #held: Record<Cause, Held[]> = { timer: [], io: [] };
  /** The event that a slow node is working on, and its scheduled completion. */
  #work: { readonly held: Held; readonly end: SimEvent } | undefined;
  #paused = false;
  #busyMs = 0;
  /** Present while a synchronous call holds up the loop: the event that ends it. */
  #blocked: SimEvent | undefined;
  /** Counts calls of `forget`, so that events scheduled before the last one can be skipped. */
  #forgotten = 0;

  constructor(plan: EventLoopPlan) {
    this.#plan = plan;
  }

  get paused(): boolean {
    return this.#paused;
  }

  /** Runs the code at once, or queues it if the node is paused or slow. */
  take(cause: Cause, code: () => void): void {
    if (!this.#paused && this.#busyMs === 0 && this.#blocked === undefined) {
      this.#plan.run(code);
      return;
    }
    this.#held[cause].push({ cause, code });
    this.#begin();
  }

  /** Pauses the node. An event that a slow node was working on starts again when it resumes. */
  pause(): void {
    this.#paused = true;
    this.#putBack();
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#goOn();
  }

  /** From now on, each event takes this many milliseconds. */
  slow(busyMs: number): void {
    this.#busyMs = busyMs;
    this.#putBack();
    if (!this.#paused) this.#goOn();
  }

  /** The running event takes this much longer, so later events wait. */
  block(ms: number): void {
    const { world, subject } = this.#plan;
    const leftMs = ((this.#blocked?.time ?? world.now) - world.now) / NANOS_PER_MS;
    this.#unblock();
    const end = (): void => {
      this.#blocked = undefined;
      if (!this.#paused) this.#goOn();
    };
    this.#blocked = world.after(leftMs + ms, EVENT.thaw, end, subject);
  }

  #unblock(): void {
    if (this.#blocked !== undefined) this.#plan.world.cancel(this.#blocked);
    this.#blocked = undefined;
  }

  /** Call when the node dies. Drops all queued events, and ends a pause. */
  forget(): void {
    this.#forgotten++;
    this.pace.reset();
    this.#unblock();
    this.#paused = false;
    this.#putBack();
    this.#held.timer = [];
    this.#held.io = [];
  }

  #goOn(): void {
    if (this.#busyMs > 0) this.#begin();
    else this.#catchUp();
  }

  #catchUp(): void {
    const forgotten = this.#forgotten;
    const random = this.#plan.random.here();
    for (let late = 0; ; late++) {
      const next = this.#next(random);
      if (next === undefined) return;
      // Scheduled a nanosecond apart, to keep their order.
      const thaw = (): void => {
        if (this.#forgotten !== forgotten) return;
        // A backlog takes almost no simulated time, but it is finite, so its size does not show a run-away node.
        this.pace.reset();
        this.take(next.cause, next.code);
      };
      this.#plan.world.after(late / NANOS_PER_MS, EVENT.thaw, thaw, this.#plan.subject, TURN);
    }
  }

  /** Makes a slow node start on its next queued event. */
  #begin(): void {
    const { world, random, subject } = this.#plan;
    if (this.#paused || (this.#work ?? this.#blocked) !== undefined) return;
    const held = this.#next(random.here());
    if (held === undefined) return;
    const done = (): void => {
      this.#work = undefined;
      this.#plan.run(held.code);
      this.#begin();
    };
    this.#work = { held, end: world.after(this.#busyMs, EVENT.thaw, done, subject, TURN) };
  }

  /** Cancels the event in progress, and puts it back at the front of its queue. */
  #putBack(): void {
    if (this.#work === undefined) return;
    const { held, end } = this.#work;
    this.#work = undefined;
    this.#plan.world.cancel(end);
    this.#held[held.cause].unshift(held);
  }

  #next(random: Random): Held | undefined {
    const { timer, io } = this.#held;
    const cause = io.length === 0 || (timer.length > 0 && random.chance(0.5)) ? 'timer' : 'io';
    return this.#held[cause].shift();
  }
}
