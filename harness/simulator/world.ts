/**
 * Virtual time and its events. Time stands still while code runs, and then jumps to the next event. It passes only
 * while the harness waits for something in the simulation. Background work waits with `doze`, which does not make time
 * pass, so an abandoned world uses no CPU time.
 *
 * All promise continuations of an event must run before the next event. Node.js does that between two callbacks of
 * `setImmediate`, but a callback costs as much as a small event. So one callback runs many events, and calls Node's own
 * `drain` between them. An uncaught error ends its callback, and the next callback continues.
 */
import { NANOS_PER_MS, type Interruption, type ClusterTime } from '../base/time.ts';
import { createRandom, type Random } from '../base/random.ts';
import type { UsageError } from '../base/errors.ts';
import type { Activity, LostBytes } from '../cluster/cluster.ts';
import { beginEvent, holdErrors, releaseErrors, runForNobody } from './guard/blame.ts';
import { Checksum } from './checksum.ts';
import { EventQueue, createSubject, type SimEvent, type Subject } from './event-queue.ts';
import { holdBuiltins, releaseBuiltins } from './builtins/install.ts';
import { drain, setRealImmediate } from './builtins/internals.ts';
import { MomentRandom, mixBits } from './moment-random.ts';
import type { SimEntry, SimObserver } from './observer.ts';
import { watchForRunAways } from './guard/run-away.ts';

/** The kinds of events. The numbers are part of the checksum. `thaw` is work that a slow or paused node has put off. */
export const EVENT = {
  wait: 1,
  boot: 2,
  timer: 3,
  message: 4,
  request: 5,
  reply: 6,
  disk: 7,
  thaw: 8,
} as const;

/** The content of the `boot` and `thaw` events that run program code, as opposed to waking the harness. */
export const TURN = 'turn';

/** The wall clock at virtual time 0, the same in every run: 2026-01-01T00:00:00Z. */
export const EPOCH_MS = Date.UTC(2026, 0, 1);

/** Bound on the rounding error of converting whole nanoseconds to milliseconds and back. */
const ROUNDING_NS = 0.01;

/** Callbacks in each iteration of Node's event loop, and events in each callback. */
const BATCH = drain === undefined ? { callbacks: 256, events: 1 } : { callbacks: 4, events: 256 };

/** A callback ends early after this much real time, so that real timers and signals get their turn. */
const CALLBACK_MS = 25;
/** Every nth event is counted for `load`, and checks the real clock. A prime does not align with periodic programs. */
const SAMPLE_EVENTS = 13;
/** Captured before the simulator replaces `performance.now`. */
const readRealMs = performance.now.bind(performance);

/** The kinds of events that can run the code of an application's instances and databases. */
const PROGRAM_EVENT_KINDS: readonly number[] = [EVENT.timer, EVENT.message, EVENT.request, EVENT.disk];

const HARNESS = createSubject('harness');

/** Number of pending `standStill` calls. While there are any, time stops in all worlds of this thread. */
let pendingStandStills = 0;
let lastStandStill: Promise<unknown> = Promise.resolve();

/**
 * Lets no virtual time pass until this work is done, even while callers wait. The result comes after all continuations
 * of the running event, and in the order of the calls. So it does not matter to a run how long the work really takes.
 */
export function standStill<T>(work: Promise<T>): Promise<T> {
  pendingStandStills++;
  lastStandStill = Promise.allSettled([lastStandStill, work]).then(() => new Promise<void>(setRealImmediate));
  return lastStandStill.then(() => {
    pendingStandStills--;
    return work;
  });
}

/** Records every event as it begins; see harness/explore/evaluate/journal.ts. */
export interface SimJournal {
  /** The checksum covers everything before, and this event's time, kind and subject. */
  event(event: SimEvent, checksum: number): void;
  /** Everything that the last event has caused has run. May be called several times for one event. */
  settled?(): void;
}

/** An alternative continuation of a run, with other timing (harness/explore/evaluate/future.ts). */
export interface SimFuture {
  /** The number of events that stay as in the original run. */
  readonly kept: number;
  delay(event: SimEvent): number;
  /** If true, faults no longer break an application's statements or interrupt its calls of `step()`. */
  readonly isSparing?: boolean;
  /** Call when the clients' work has ended. */
  calmDown(): void;
}

/** A machine with a clock of its own, whose time the world must not overtake (external/vm). */
export interface SimPeer {
  /** Runs the machine towards this time, and schedules the events that it causes. False if it had reached it. */
  runUntil(dueNs: number): boolean;
}

/** Ends a wait with a value or an error. Later calls are ignored. */
export interface Settle<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: Error) => void;
}

export class World {
  readonly time: ClusterTime;
  readonly #queue = new EventQueue();
  readonly #checksum = new Checksum();
  readonly #random: Random;
  /**
   * Seeds the order of simultaneous events. The order depends on their time and subject, and not on earlier random
   * numbers, so it mostly stays the same when shrinking removes an operation.
   */
  readonly #tieKey: number;
  #now = 0;
  #events = 0;
  #sequence = 0;
  #waitingCallers = 0;
  #running = false;
  readonly #settledCallbacks: (() => void)[] = [];
  #inspector: { readonly inspect: () => void; readonly everyNs: number } | undefined;
  #inspectAtNs = Infinity;
  #breakAtEvent = Infinity;
  #onBreak: (() => void) | undefined;
  #isFrozen = false;
  readonly #loadSamples = new Map<Subject, number>();

  observer: SimObserver | undefined;

  /** The bytes that kills and power failures have destroyed. They are not logged, which would change the history. */
  readonly lostBytes: LostBytes[] = [];

  /** Set while the harness watches the nodes (`Cluster.watchActivity`). */
  onActivity: ((activity: Activity) => void) | undefined;

  /** Set to compare runs event by event. */
  journal: SimJournal | undefined;

  peer: SimPeer | undefined;

  future: SimFuture | undefined;
  #activeFuture: SimFuture | undefined;

  #refusal: UsageError | undefined;

  constructor(seed: string) {
    this.#random = createRandom(seed, (bits) => this.#checksum.fold(bits));
    this.#tieKey = this.random('order').int(2 ** 32);
    this.time = {
      now: () => this.#now,
      wall: () => this.wall(),
      sleep: (ms, signal) => this.#sleep(ms, signal),
      doze: (ms, signal) => this.#doze(ms, signal),
      until: (work) => this.#until(work),
    };
  }

  get now(): number {
    return this.#now;
  }

  get events(): number {
    return this.#events;
  }

  get isRunning(): boolean {
    return this.#running;
  }

  /** The nodes and links with the share of the events that each has had, the busiest first. */
  get load(): { readonly name: string; readonly share: number }[] {
    return [...this.#loadSamples]
      .map(([{ name }, count]) => ({ name, share: Math.min(1, (count * SAMPLE_EVENTS) / this.#events) }))
      .sort((a, b) => b.share - a.share);
  }

  get isSparing(): boolean {
    return this.#activeFuture?.isSparing === true;
  }

  get checksum(): string {
    return this.#checksum.text;
  }

  /** The reason why this run is invalid: its program did something that makes runs unrepeatable. */
  get refusal(): UsageError | undefined {
    return this.#refusal;
  }

  /** Marks the run as invalid. The first reason counts. */
  refuse(error: UsageError): void {
    this.#refusal ??= error;
  }

  wall(): number {
    return EPOCH_MS + this.#now / NANOS_PER_MS;
  }

  /** An ordinary random stream for this purpose, derived from the world's seed. */
  random(purpose: string): Random {
    return this.#random.fork(`sim/${purpose}`);
  }

  /** A random stream for this purpose whose numbers depend on the virtual time (moment-random.ts). */
  place(purpose: string): MomentRandom {
    return new MomentRandom(this.random(purpose), this, this.#checksum);
  }

  /** Tells the observer, if any. Hot paths check `observer` first, to save building the entry. */
  note(entry: SimEntry): void {
    const { observer } = this;
    if (observer !== undefined) runForNobody(() => observer.note(entry));
  }

  /** The listener runs in an event of its own, because the harness must not continue within a node's event. */
  reportActivity(activity: Activity): void {
    const listener = this.onActivity;
    if (listener !== undefined) this.after(0, EVENT.wait, () => listener(activity));
  }

  /** Runs this after everything that the running event has caused, and before time passes. */
  whenSettled(run: () => void): void {
    this.#settledCallbacks.push(run);
  }

  /** Calls `inspect` between two events: now, and then at this interval. That is not an event, so it changes no run. */
  setInspector(inspect: () => void, everyMs: number): void {
    this.#inspector = { inspect, everyNs: everyMs * NANOS_PER_MS };
    this.inspectSoon();
  }

  inspectSoon(): void {
    this.#inspectAtNs = this.#now;
  }

  /** Calls `run` once, between the event with this number and the next. Only the earliest request counts. */
  breakAfter(events: number, run: () => void): void {
    if (events >= this.#breakAtEvent) return;
    this.#breakAtEvent = events;
    this.#onBreak = run;
  }

  /** Drops all further events of an application's programs, so that the harness's waits time out quickly. */
  freeze(): void {
    this.#isFrozen = true;
  }

  /**
   * Schedules an event after this time. Throws a RangeError for an invalid time. `subject` and `content` describe the
   * event for the comparison of two runs.
   */
  after(ms: number, kind: number, run: () => void, subject: Subject = HARNESS, content?: unknown): SimEvent {
    if (!(ms >= 0)) throw new RangeError(`cannot schedule an event in ${ms} ms: the delay must be 0 or more`);
    // Rounded up, so that no timer fires early, and a positive delay always advances time.
    const waitNs = Math.max(ms > 0 ? 1 : 0, Math.ceil(ms * NANOS_PER_MS - ROUNDING_NS));
    const time = this.#now + waitNs;
    const tie = mixBits(mixBits(this.#tieKey ^ time) + subject.bits + kind);
    const parent = this.#events;
    const event = { time, tie, sequence: this.#sequence++, parent, kind, subject, content, run, place: -1 };
    if (this.#activeFuture !== undefined) event.time += this.#activeFuture.delay(event);
    this.#queue.push(event);
    return event;
  }

  cancel(event: SimEvent): void {
    this.#queue.remove(event);
  }

  /** Lets a caller outside the simulation wait for something that `begin` starts. Virtual time passes meanwhile. */
  wait<T>(begin: (settle: Settle<T>) => void): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      let settled = false;
      const finishOnce = (): boolean => {
        if (settled) return false;
        settled = true;
        this.#waitingCallers--;
        return true;
      };
      begin({
        resolve: (value) => {
          if (finishOnce()) resolve(value);
        },
        reject: (error) => {
          if (finishOnce()) reject(error);
        },
      });
      this.#waitingCallers++;
      this.#startRunning();
    });
  }

  #sleep(ms: number, signal?: Interruption): Promise<void> {
    if (signal?.aborted === true) return Promise.resolve();
    return this.wait(({ resolve }) => this.#wakeAfter(ms, signal, resolve));
  }

  #doze(ms: number, signal?: Interruption): Promise<void> {
    if (signal?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => this.#wakeAfter(ms, signal, resolve));
  }

  #wakeAfter(ms: number, signal: Interruption | undefined, resolve: () => void): void {
    if (signal === undefined) {
      this.after(ms, EVENT.wait, resolve);
      return;
    }
    const event = this.after(ms, EVENT.wait, () => {
      signal.removeEventListener('abort', wake);
      resolve();
    });
    const wake = (): void => {
      this.cancel(event);
      resolve();
    };
    signal.addEventListener('abort', wake, { once: true });
  }

  #until<T>(work: Promise<T>): Promise<T> {
    const stopWaiting = (): number => this.#waitingCallers--;
    work.then(stopWaiting, stopWaiting);
    this.#waitingCallers++;
    this.#startRunning();
    return work;
  }

  #startRunning(): void {
    if (this.#running) return;
    this.#running = true;
    holdErrors();
    holdBuiltins();
    runForNobody(watchForRunAways);
    this.#scheduleBatch();
  }

  #scheduleBatch(): void {
    // The stack traces that programs send include this frame. Unlike an arrow function, a bound method has a stable
    // name.
    const runEvents = this.#runEvents.bind(this);
    for (let callback = 0; callback < BATCH.callbacks; callback++) setRealImmediate(runEvents);
    setRealImmediate(() => {
      beginEvent();
      if (this.#waitingCallers > 0) {
        this.#scheduleBatch();
        return;
      }
      this.#running = false;
      releaseErrors();
      releaseBuiltins();
    });
  }

  #runEvents(): void {
    const endMs = readRealMs() + CALLBACK_MS;
    for (let count = 0; count < BATCH.events; count++) {
      if (!this.#step()) return;
      drain?.();
      const shouldCheckClock = this.#events % SAMPLE_EVENTS === 0 || this.peer !== undefined;
      if (shouldCheckClock && readRealMs() > endMs) return;
    }
  }

  /** Runs the next event, inspection or breakpoint. Returns false if time stands still. */
  #step(): boolean {
    beginEvent();
    this.journal?.settled?.();
    if (this.#settledCallbacks.length > 0) {
      while (this.#settledCallbacks.length > 0) this.#settledCallbacks.shift()?.();
      beginEvent();
    }
    if (this.#waitingCallers === 0 || pendingStandStills > 0) return false;
    if (this.#now >= this.#inspectAtNs) {
      this.#inspectAtNs = this.#now + (this.#inspector?.everyNs ?? Infinity);
      this.#inspector?.inspect();
      // The inspector's continuations belong to the harness, so they must run before the next event.
      return true;
    }
    if (this.#events >= this.#breakAtEvent) {
      this.#breakAtEvent = Infinity;
      this.#onBreak?.();
      return true;
    }
    if (this.future?.kept === this.#events) this.#startFuture(this.future);
    if (!this.#isFrozen && this.peer?.runUntil(this.#queue.nextTime) === true) return true;
    const event = this.#queue.pop();
    // Every wait has a deadline event, so an empty queue is a bug.
    if (event === undefined)
      throw new Error(
        'the simulation is deadlocked: the test is still waiting, but no more events are scheduled',
      );
    if (this.#isFrozen && PROGRAM_EVENT_KINDS.includes(event.kind)) return true;
    this.#now = event.time;
    this.#events++;
    if (this.#events % SAMPLE_EVENTS === 0)
      this.#loadSamples.set(event.subject, (this.#loadSamples.get(event.subject) ?? 0) + 1);
    this.#checksum.fold(event.time);
    this.#checksum.fold(event.kind);
    this.#checksum.fold(event.subject.bits);
    this.journal?.event(event, this.#checksum.value);
    event.run();
    return true;
  }

  #startFuture(future: SimFuture): void {
    this.#activeFuture = future;
    this.#queue.postpone((event) => future.delay(event));
  }
}
