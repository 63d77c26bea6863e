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

export type Cause = 'timer' | 'io';

interface QueuedEvent {
  readonly cause: Cause;
  readonly code: () => void;
}

export interface EventLoopPlan {
  readonly world: World;
  readonly random: MomentRandom;
  readonly subject: Subject;
  run(code: () => void): void;
}

export class EventLoop {
  readonly pace = new Pace();
  readonly #plan: EventLoopPlan;
  readonly #queues: Record<Cause, QueuedEvent[]> = { timer: [], io: [] };
  /** The event that a slow node is working on, and its scheduled completion. */
  #inProgress: { readonly queued: QueuedEvent; readonly end: SimEvent } | undefined;
  #paused = false;
  #busyMs = 0;
  /** While a synchronous call blocks the loop, the event that ends the call. */
  #blockEnd: SimEvent | undefined;
  /** Counts the node's deaths, so that a backlog that was scheduled before a death can be skipped. */
  #deaths = 0;

  constructor(plan: EventLoopPlan) {
    this.#plan = plan;
  }

  get paused(): boolean {
    return this.#paused;
  }

  take(cause: Cause, code: () => void): void {
    if (!this.#paused && this.#busyMs === 0 && this.#blockEnd === undefined) {
      this.#plan.run(code);
      return;
    }
    this.#queues[cause].push({ cause, code });
    this.#startNext();
  }

  /** Pauses the node. An event that a slow node was working on starts again when it resumes. */
  pause(): void {
    this.#paused = true;
    this.#requeueInProgress();
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#processQueues();
  }

  slow(busyMs: number): void {
    this.#busyMs = busyMs;
    this.#requeueInProgress();
    if (!this.#paused) this.#processQueues();
  }

  /** The running event takes this much longer, so later events wait. */
  block(ms: number): void {
    const { world, subject } = this.#plan;
    const leftMs = ((this.#blockEnd?.time ?? world.now) - world.now) / NANOS_PER_MS;
    this.#cancelBlock();
    const end = (): void => {
      this.#blockEnd = undefined;
      if (!this.#paused) this.#processQueues();
    };
    this.#blockEnd = world.after(leftMs + ms, EVENT.thaw, end, subject);
  }

  #cancelBlock(): void {
    if (this.#blockEnd !== undefined) this.#plan.world.cancel(this.#blockEnd);
    this.#blockEnd = undefined;
  }

  /** Call when the node dies. Drops all queued events, and ends a pause. */
  reset(): void {
    this.#deaths++;
    this.pace.reset();
    this.#cancelBlock();
    this.#paused = false;
    this.#requeueInProgress();
    this.#queues.timer = [];
    this.#queues.io = [];
  }

  #processQueues(): void {
    if (this.#busyMs > 0) this.#startNext();
    else this.#drainBacklog();
  }

  #drainBacklog(): void {
    const deaths = this.#deaths;
    const random = this.#plan.random.here();
    for (let delayNs = 0; ; delayNs++) {
      const next = this.#dequeue(random);
      if (next === undefined) return;
      const runQueued = (): void => {
        if (this.#deaths !== deaths) return;
        // A backlog runs in almost no virtual time, which the rate limit must not mistake for an endless loop.
        this.pace.reset();
        this.take(next.cause, next.code);
      };
      // The events are a nanosecond apart, which keeps their order.
      this.#plan.world.after(delayNs / NANOS_PER_MS, EVENT.thaw, runQueued, this.#plan.subject, TURN);
    }
  }

  #startNext(): void {
    const { world, random, subject } = this.#plan;
    if (this.#paused || this.#inProgress !== undefined || this.#blockEnd !== undefined) return;
    const queued = this.#dequeue(random.here());
    if (queued === undefined) return;
    const done = (): void => {
      this.#inProgress = undefined;
      this.#plan.run(queued.code);
      this.#startNext();
    };
    this.#inProgress = { queued, end: world.after(this.#busyMs, EVENT.thaw, done, subject, TURN) };
  }

  #requeueInProgress(): void {
    if (this.#inProgress === undefined) return;
    const { queued, end } = this.#inProgress;
    this.#inProgress = undefined;
    this.#plan.world.cancel(end);
    this.#queues[queued.cause].unshift(queued);
  }

  #dequeue(random: Random): QueuedEvent | undefined {
    const { timer, io } = this.#queues;
    if (timer.length === 0 || io.length === 0) return timer.shift() ?? io.shift();
    return random.chance(0.5) ? timer.shift() : io.shift();
  }
}
