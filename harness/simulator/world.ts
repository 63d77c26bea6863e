/**
 * Virtual time and its events. Time stands still while code runs, and then jumps to the next event, so a simulated
 * second costs only the work of its events.
 *
 * Two rules make a run repeatable. First, all promise continuations that an event causes run before the next event,
 * however long their chains. Second, time passes only while the harness waits for something in the simulation, such as
 * a call or a sleep. So it does not matter how long the harness takes to load a module or write a file. Background
 * work, such as a repeating fault, waits with `doze`, which does not make time pass. So an abandoned world takes no
 * processor time.
 *
 * The first rule rests on Node.js: between two callbacks of `setImmediate` it runs all microtasks and reports all
 * unhandled rejections. A callback costs as much as a small event, so one callback runs many events, and between them
 * calls the function that Node.js would call (`drain`). An uncaught error ends its callback, and the next one goes on.
 */
import { NANOS_PER_MS, type Interruption, type ClusterTime } from '../base/time.ts';
import { createRandom, type Random } from '../base/random.ts';
import type { UsageError } from '../base/errors.ts';
import type { Activity, LostBytes } from '../cluster/cluster.ts';
import { beginEvent, holdErrors, releaseErrors, runForNobody } from './guard/blame.ts';
import { Checksum } from './checksum.ts';
import { EventQueue, subjectOf, type SimEvent, type Subject } from './event-queue.ts';
import { holdBuiltins, releaseBuiltins } from './builtins/install.ts';
import { drain, setRealImmediate } from './builtins/internals.ts';
import { MomentRandom, mixBits } from './moment-random.ts';
import type { SimEntry, SimObserver } from './observer.ts';
import { watchForRunAways } from './guard/run-away.ts';

/** Kinds of events. They are part of the checksum, so a number never changes. */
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

/** The content of those `boot` and `thaw` events that run a program. The harness waits for the others. */
export const TURN = 'turn';

/** The wall clock at virtual time 0, the same in every run: 2026-01-01T00:00:00Z. */
export const EPOCH_MS = Date.UTC(2026, 0, 1);

/** Bound on the rounding error of converting whole nanoseconds to milliseconds and back. */
const ROUNDING_NS = 0.01;

/** Callbacks in each iteration of Node's event loop, and events in each callback. */
const BATCH = drain === undefined ? { callbacks: 256, events: 1 } : { callbacks: 4, events: 256 };

/** A callback ends early after this much real time, so that real timers and signals get their turn. */
const CALLBACK_MS = 25;
/** One event in this many is counted for its subject, and reads the real clock. A prime, as programs loop. */
const SAMPLE_EVENTS = 13;
/** Taken before hosts get clocks of their own. */
const readRealMs = performance.now.bind(performance);

/** Nothing reaches an application's instances and databases but through these. */
const OF_PROGRAMS: readonly number[] = [EVENT.timer, EVENT.message, EVENT.request, EVENT.disk];

/** Events that concern no node. */
const HARNESS = subjectOf('harness');

/** Number of pending `standStill` calls. While there are any, time stops in all worlds of this thread. */
let stills = 0;
let lastStill: Promise<unknown> = Promise.resolve();

/**
 * Lets no virtual time pass until this work is done, even while callers wait. The result comes after all continuations
 * of the running event, and in the order of the calls. So it does not matter to a run how long the work really takes.
 */
export function standStill<T>(work: Promise<T>): Promise<T> {
  stills++;
  lastStill = Promise.allSettled([lastStill, work]).then(() => new Promise<void>(setRealImmediate));
  return lastStill.then(() => {
    stills--;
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

/** Another future of a run; see harness/explore/evaluate/future.ts. */
export interface SimFuture {
  /** The number of events that happen as they did. */
  readonly kept: number;
  /** Nanoseconds by which a later event comes late. */
  delay(event: SimEvent): number;
  /** Whether an application's faults stop breaking its statements and catching its steps. */
  readonly isSparing?: boolean;
  /** Call when the clients' work has ended. */
  calmDown(): void;
}

/** A machine with a clock of its own, whose time the world must not overtake (external/vm). */
export interface SimPeer {
  /** Runs towards this time, and schedules the events that it causes. Returns false if it is there already. */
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
   * The order of simultaneous events depends on their time and place, and not on the number of earlier draws. So a run
   * stays the same when a list replaces its generator, and mostly so when shrinking removes an operation.
   */
  readonly #tieKey: number;
  #now = 0;
  #events = 0;
  #sequence = 0;
  /** Number of outside callers that are waiting. */
  #waits = 0;
  #running = false;
  readonly #settled: (() => void)[] = [];
  #glance: { readonly look: () => void; readonly everyNs: number } | undefined;
  #glanceAt = Infinity;
  #breakAt = Infinity;
  #onBreak: (() => void) | undefined;
  #isFrozen = false;
  readonly #samples = new Map<Subject, number>();

  observer: SimObserver | undefined;

  /** What kills and power losses have destroyed. It is kept apart from logs and the history, which must not change. */
  readonly lostBytes: LostBytes[] = [];

  /** Set while the harness watches the nodes (`Cluster.watchActivity`). */
  onActivity: ((activity: Activity) => void) | undefined;

  /** Set to compare runs event by event. */
  journal: SimJournal | undefined;

  peer: SimPeer | undefined;

  future: SimFuture | undefined;
  /** The future, once it has begun. */
  #forked: SimFuture | undefined;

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

  /** Nanoseconds since the world began. */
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
    return [...this.#samples]
      .map(([{ name }, count]) => ({ name, share: Math.min(1, (count * SAMPLE_EVENTS) / this.#events) }))
      .sort((a, b) => b.share - a.share);
  }

  /** Whether a sparing future has begun. */
  get isSparing(): boolean {
    return this.#forked?.isSparing === true;
  }

  /** Checksum of all draws and events so far. */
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

  /** True time, in milliseconds since the epoch. The nodes' clocks may differ. */
  wall(): number {
    return EPOCH_MS + this.#now / NANOS_PER_MS;
  }

  /** A stream of draws for this purpose, from the world's seed. */
  random(purpose: string): Random {
    return this.#random.fork(`sim/${purpose}`);
  }

  /** The random stream of this place. Its draws depend on the moment (moment-random.ts). */
  place(purpose: string): MomentRandom {
    return new MomentRandom(this.random(purpose), this, this.#checksum);
  }

  /**
   * Tells the observer, if there is one. On hot paths, check `observer` first, because creating an entry costs time.
   */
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
    this.#settled.push(run);
  }

  /** Calls `look` between two events: now, and then at this interval. It is no event, so it changes no run. */
  glance(look: () => void, everyMs: number): void {
    this.#glance = { look, everyNs: everyMs * NANOS_PER_MS };
    this.glanceNow();
  }

  /** Brings the next glance forward to the end of the running event. */
  glanceNow(): void {
    this.#glanceAt = this.#now;
  }

  /** Calls `run` once, between the event with this number and the next. Only the earliest request counts. */
  breakAfter(events: number, run: () => void): void {
    if (events >= this.#breakAt) return;
    this.#breakAt = events;
    this.#onBreak = run;
  }

  /** From now on an application's programs get no events. The harness's waits run out, at hardly any cost. */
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
    const wait = Math.max(ms > 0 ? 1 : 0, Math.ceil(ms * NANOS_PER_MS - ROUNDING_NS));
    const time = this.#now + wait;
    const tie = mixBits(mixBits(this.#tieKey ^ time) + subject.bits + kind);
    const parent = this.#events;
    const event = { time, tie, sequence: this.#sequence++, parent, kind, subject, content, run, place: -1 };
    if (this.#forked !== undefined) event.time += this.#forked.delay(event);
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
      const isFirst = (): boolean => {
        if (settled) return false;
        settled = true;
        this.#waits--;
        return true;
      };
      begin({
        resolve: (value) => {
          if (isFirst()) resolve(value);
        },
        reject: (error) => {
          if (isFirst()) reject(error);
        },
      });
      this.#waits++;
      this.#run();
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
    const settled = (): number => this.#waits--;
    work.then(settled, settled);
    this.#waits++;
    this.#run();
    return work;
  }

  /** Runs events as long as a caller waits. */
  #run(): void {
    if (this.#running) return;
    this.#running = true;
    holdErrors();
    holdBuiltins();
    runForNobody(watchForRunAways);
    this.#scheduleBatch();
  }

  #scheduleBatch(): void {
    // Programs send stack traces. An arrow function would be in them, under a name that changes when its callback ends.
    const runEvents = this.#runEvents.bind(this);
    for (let callback = 0; callback < BATCH.callbacks; callback++) setRealImmediate(runEvents);
    setRealImmediate(() => {
      beginEvent();
      if (this.#waits > 0) {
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
    for (let left = BATCH.events; left > 0 && this.#step(); left--) {
      drain?.();
      const mayBeLate = this.#events % SAMPLE_EVENTS === 0 || this.peer !== undefined;
      if (mayBeLate && readRealMs() > endMs) return;
    }
  }

  /** Runs the next event or glance. Returns false if time stands still. */
  #step(): boolean {
    beginEvent();
    this.journal?.settled?.();
    if (this.#settled.length > 0) {
      for (let run; (run = this.#settled.shift()) !== undefined;) run();
      beginEvent();
    }
    if (this.#waits === 0 || stills > 0) return false;
    if (this.#now >= this.#glanceAt) {
      this.#glanceAt = this.#now + (this.#glance?.everyNs ?? Infinity);
      this.#glance?.look();
      // What follows from the glance belongs to the harness, so the next event must wait.
      return true;
    }
    if (this.#events >= this.#breakAt) {
      this.#breakAt = Infinity;
      this.#onBreak?.();
      return true;
    }
    if (this.future?.kept === this.#events) this.#fork(this.future);
    if (!this.#isFrozen && this.peer?.runUntil(this.#queue.nextTime) === true) return true;
    const event = this.#queue.pop();
    // Every wait has a deadline event, so an empty queue is a bug.
    if (event === undefined)
      throw new Error(
        'the simulation is deadlocked: the test is still waiting, but no more events are scheduled',
      );
    if (this.#isFrozen && OF_PROGRAMS.includes(event.kind)) return true;
    this.#now = event.time;
    if (++this.#events % SAMPLE_EVENTS === 0)
      this.#samples.set(event.subject, (this.#samples.get(event.subject) ?? 0) + 1);
    this.#checksum.fold(event.time);
    this.#checksum.fold(event.kind);
    this.#checksum.fold(event.subject.bits);
    this.journal?.event(event, this.#checksum.value);
    event.run();
    return true;
  }

  #fork(future: SimFuture): void {
    this.#forked = future;
    this.#queue.postpone((event) => future.delay(event));
  }
}
