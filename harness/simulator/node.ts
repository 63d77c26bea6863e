/** One simulated node, across restarts: its disk, log and clock, and its current incarnation if any. */
import { inspect } from 'node:util';
import { HarnessError, messageOf, type UsageError } from '../base/errors.ts';
import { defined, received, type Json, type JsonObject } from '../base/json.ts';
import { unreachable } from '../cluster/node-group.ts';
import type { NodeId, NodeStatus } from '../node/program.ts';
import { NodeAssertions } from '../node/assertions.ts';
import { lineOf } from '../node/log.ts';
import { Ambushes } from '../node/ambushes.ts';
import { DIED_AT_MOMENT, type ArmedCrash } from '../node/fault-state.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import type { Random } from '../base/random.ts';
import type { ClockSkew, CrashPoint, DiskTrouble, NodeState, Reply } from '../cluster/cluster.ts';
import { notStarted } from '../cluster/not-started.ts';
import { beginEvent, runFor, type Culprit } from './guard/blame.ts';
import { WallClock } from './clock.ts';
import { SimDisk } from './disk.ts';
import { subjectOf, type SimEvent, type Subject } from './event-queue.ts';
import type { Host } from './guard/host.ts';
import { isInEventOf } from './guard/own-event.ts';
import type { Instantiate } from './instances.ts';
import { Incarnation, type SimNodePlan } from './incarnation.ts';
import type { Parcel, Receiver } from './network.ts';
import type { MomentRandom } from './moment-random.ts';
import { isSameStatus, type SimEntry } from './observer.ts';
import { drawMs, type Distribution } from './options.ts';
import { EventLoop, type Cause } from './event-loop.ts';
import { Visits } from './visits.ts';
import { EVENT, TURN, type Settle } from './world.ts';

/** Timeout for a program to start. */
const START_MS_MAX = 10_000;
/** Time in which a node uses up its memory. */
const EATING_MS: Distribution = { uniform: [50, 500] };
/** Processor time of a typical event on a real node; computing takes no virtual time here. */
const EVENT_CPU_MS = 0.5;

const UNHEARD = new NodeAssertions({ log: () => undefined, wall: () => 0 });

type LifecycleChange = Extract<SimEntry, { readonly what: 'life' }>['change'];

export class SimNode implements Receiver, Culprit {
  readonly id: NodeId;
  /** Identifies the node in the world's events. */
  readonly subject: Subject;
  readonly disk: SimDisk;
  /** That of the latest incarnation. */
  programHost: Host | undefined;
  readonly #assertions: NodeAssertions;
  readonly #plan: SimNodePlan;
  /** Seeds the program's draws in each incarnation. */
  readonly #seed: Random;
  readonly #random: MomentRandom;
  /** Draws how late the node's timers fire. */
  readonly #lateness: MomentRandom;
  readonly #entries: JsonObject[] = [];
  readonly #visits: Visits;
  readonly #clock: WallClock;
  readonly #loop: EventLoop;
  #incarnation: Incarnation | undefined;
  #incarnations = 0;
  #crashes = 0;
  /** The point at which the node is to die, in this incarnation or a later one. */
  #armed: ArmedCrash | undefined;
  readonly ambushes = new Ambushes({
    now: () => this.now / NANOS_PER_MS,
    die: (moment, torn) => {
      this.#dieAfter(moment, torn);
      this.#plan.world.reportActivity({ node: this.id, what: 'died' });
    },
    defer: (report) => this.#plan.world.after(0, EVENT.boot, report, this.subject),
  });
  #busyMs = 0;
  #processorShare = 1;
  /** The status last reported to the observer. */
  #stateSeen: NodeStatus | undefined;
  /** Called if the node dies while it is starting. */
  #startFailed: ((reason: string) => void) | undefined;

  constructor(plan: SimNodePlan) {
    this.#plan = plan;
    this.id = plan.id;
    this.subject = subjectOf(plan.id);
    this.#seed = plan.world.random(`node/${plan.id}`);
    this.#random = plan.world.place(`node/${plan.id}`);
    this.#lateness = plan.world.place(`lateness/${plan.id}`);
    this.disk = new SimDisk({ node: plan.id, world: plan.world, settings: plan.settings });
    this.#assertions = this.#newAssertions();
    const { latencyMs } = plan.settings;
    this.#visits = new Visits({ world: plan.world, subject: this.subject, random: this.#random, latencyMs });
    this.#clock = new WallClock(plan.world);
    this.#loop = new EventLoop({
      world: plan.world,
      random: this.#random,
      subject: this.subject,
      run: (code) => this.#runEvent(code),
    });
  }

  get now(): number {
    return this.#plan.world.now;
  }

  get state(): NodeState {
    if (this.#incarnation === undefined) return 'down';
    return this.#loop.paused ? 'paused' : 'running';
  }

  /** A dead incarnation's code may still run to the end of its event, but its assertions count for nothing. */
  get assertions(): NodeAssertions {
    return this.#incarnation === undefined ? UNHEARD : this.#assertions;
  }

  /** The first `always` that failed in any incarnation. */
  get failure(): NodeAssertions['failure'] {
    return this.#assertions.failure;
  }

  /** The program's status; undefined unless it has started. Call it between events. */
  status(): NodeStatus | undefined {
    let status: NodeStatus | undefined;
    runFor(this, () => (status = this.#incarnation?.status));
    beginEvent();
    return status;
  }

  #newAssertions(): NodeAssertions {
    const { id, world, rarePaths } = this.#plan;
    // Making a place draws a number, so a run without rare paths must not make one.
    const place = rarePaths && world.place(`rare/${id}`);
    return new NodeAssertions({
      log: (level, event, fields) => {
        this.#incarnation?.log[level](event, fields);
        if (level === 'error') world.glanceNow();
      },
      wall: () => world.time.wall(),
      rare: rarePaths && place && { ...rarePaths, random: () => place.here() },
    });
  }

  /** Whether the node was ever started; a spare may not have been. */
  get wasStarted(): boolean {
    return this.#incarnations > 0;
  }

  /** The whole log, one JSON line per entry. */
  get log(): string {
    return this.#entries.map(lineOf).join('');
  }

  /** The entries of the log, as they would be read from its text. */
  get entries(): readonly JsonObject[] {
    return this.#entries;
  }

  /** Starts a new incarnation on the old disk; resolves when the program has started. */
  start(instantiate: Instantiate): Promise<unknown> {
    const { world, settings } = this.#plan;
    if (this.#incarnation !== undefined)
      return Promise.reject(
        new HarnessError(`cannot restart ${this.id}: the node is ${this.state}, and must be down`),
      );
    const incarnation = this.#begin();
    return world.wait(({ resolve, reject }: Settle<undefined>) => {
      const failed = (reason: string): void => {
        world.cancel(late);
        reject(notStarted({ node: this.id, seen: reason, log: this.log, isFirst: this.#incarnations === 1 }));
      };
      const after = (ms: number, run: () => void): SimEvent => world.after(ms, EVENT.boot, run, this.subject);
      const late = after(START_MS_MAX, () => {
        incarnation.log.warn('unstarted', { message: incarnation.whyUnstarted });
        failed(`it took longer than ${START_MS_MAX} ms`);
      });
      // The harness must not continue in the middle of a node's event, so it is notified in a separate event.
      const up = (): void => {
        this.#startFailed = undefined;
        this.#noteChange('up');
        after(0, () => {
          world.cancel(late);
          resolve(undefined);
        });
      };
      this.#startFailed = (reason) => {
        after(0, () => failed(reason));
      };
      const start = (): void => this.#run(incarnation, () => incarnation.start(instantiate), up);
      world.after(drawMs(settings.bootMs, this.#random.here()), EVENT.boot, start, this.subject, TURN);
    });
  }

  #run(incarnation: Incarnation, start: () => Promise<void>, up: () => void): void {
    if (this.#incarnation !== incarnation) return;
    this.perform('io', () => {
      start().then(
        () => this.#incarnation === incarnation && up(),
        (error: unknown) => this.#incarnation === incarnation && this.crash(error),
      );
    });
  }

  /** Ends the current incarnation, if any. Unsynced appends are lost, but a sync under way may leave a part. */
  kill(reason = 'it was killed'): void {
    this.#die(reason, false);
  }

  /** As `kill`, but a part of the unsynced data may be left, torn. */
  cutPower(): void {
    this.#die('its power failed', true);
  }

  /** Makes the node die at this fail point; undefined disarms. */
  armCrash(crash: CrashPoint | undefined): void {
    this.#armed = crash === undefined ? undefined : { ...crash, id: ++this.#crashes };
    this.#incarnation?.arm(this.#armed);
  }

  /** Uses up the node's memory; resolves when it is down. */
  exhaustMemory(): Promise<void> {
    const { world } = this.#plan;
    if (this.state !== 'running')
      return Promise.reject(
        new HarnessError(
          `cannot make ${this.id} run out of memory: the node is ${this.state}, and must be running`,
        ),
      );
    const incarnation = this.#incarnation;
    return world.wait(({ resolve }: Settle<void>) => {
      const die = (): void => {
        if (this.#incarnation === incarnation) this.kill('it ran out of memory');
        resolve();
      };
      world.after(drawMs(EATING_MS, this.#random.here()), EVENT.thaw, die, this.subject);
    });
  }

  #die(reason: string, byPowerFailure: boolean, isFault = true): void {
    const { network } = this.#plan;
    if (this.#incarnation === undefined) return;
    this.#incarnation.end();
    this.#incarnation = undefined;
    this.ambushes.end();
    this.#loop.forget();
    const unsynced = this.disk.describeUnsynced();
    const lost = this.disk.crash(byPowerFailure);
    const undone = lost.flatMap(({ file }) => unsynced.get(file) ?? []);
    this.#noteChange('down', reason, undone.length === 0 ? undefined : undone);
    if (isFault) this.#plan.world.lostBytes.push(...lost);
    network.breakOff(this.id);
    this.#visits.breakOff();
    this.#startFailed?.(reason);
    this.#startFailed = undefined;
  }

  /** The program did something that makes its runs unrepeatable. */
  refuse(error: UsageError): void {
    this.#plan.world.refuse(error);
  }

  /** The program threw, and nothing caught it: the node ends and logs the error. */
  crash(error: unknown): void {
    const stack = error instanceof Error ? inspect(error) : '';
    this.#incarnation?.log.error('crashed', { message: messageOf(error), stack });
    this.#die('it crashed', false, false);
  }

  pause(): void {
    this.#requireUp();
    if (!this.#loop.paused) this.#noteChange('pause');
    this.#loop.pause();
  }

  resume(): void {
    this.#requireUp();
    if (this.#loop.paused) this.#noteChange('resume');
    this.#loop.resume();
  }

  skew(skew: ClockSkew): void {
    this.#noteChange('clock', JSON.stringify(skew));
    this.#clock.set(skew);
  }

  breakDisk(trouble: DiskTrouble): void {
    this.#noteChange('disk', JSON.stringify(trouble));
    this.disk.trouble = trouble;
  }

  slow(busyMs: number): void {
    this.#noteChange('slow', `${busyMs} ms`);
    this.#busyMs = busyMs;
    this.#setPace();
  }

  throttle(share: number): void {
    this.#noteChange('slow', `${Math.round(100 * share)}% of a processor`);
    this.#processorShare = share;
    this.#setPace();
  }

  /** With a smaller share of a processor, everything that takes processor time takes longer. */
  #setPace(): void {
    this.#loop.slow(this.#busyMs + EVENT_CPU_MS * (1 / this.#processorShare - 1));
  }

  limitDescriptors(limited: boolean): void {
    this.#noteChange('descriptors', limited ? 'none left' : 'enough');
    this.disk.limited = limited;
    this.#plan.network.limit(this.id, limited);
  }

  /** Schedules the program's code on the node's event loop. Does nothing if the node is down. */
  perform(cause: Cause, run: () => void): void {
    if (this.#incarnation !== undefined) this.#loop.take(cause, run);
  }

  #runEvent(code: () => void): void {
    const { world } = this.#plan;
    if (world.observer !== undefined) world.whenSettled(this.#observeState);
    if (this.#keepPace() === undefined) runFor(this, code);
  }

  /** Counts the node's actions. If they exceed the rate limit (guard/pace.ts), ends the node and returns the error. */
  #keepPace(): Error | undefined {
    const exceeded = this.#loop.pace.exceeds(this.now);
    if (exceeded === undefined) return undefined;
    const error = new Error(`run-away: more than ${exceeded}; a node like this is never done`);
    this.crash(error);
    return error;
  }

  #send(to: NodeId, parcel: Parcel): void {
    const error = this.#keepPace();
    // Throwing breaks out of the program's send loop.
    if (error !== undefined) throw error;
    this.#plan.network.send(this.id, to, parcel);
  }

  arrive(take: () => void): boolean {
    this.perform('io', take);
    return this.#incarnation !== undefined;
  }

  deliver(from: NodeId, parcel: Parcel): void {
    this.#incarnation?.deliver(from, parcel);
  }

  /** Handles a client's request. */
  visit(path: string, body: JsonObject, done: (reply: Reply) => void): void {
    const incarnation = this.#incarnation;
    if (incarnation === undefined) {
      done(unreachable(`${this.id} is down`));
      return;
    }
    const visit = this.#visits.add(path, done);
    this.perform('io', () => {
      this.#visits.begin(visit, body);
      void incarnation.answer(path, body).then((reply) => {
        if (this.#visits.answer(visit, reply) && reply.kind === 'answer')
          this.ambushes.moments?.answered(path);
      });
    });
  }

  /** The status comes from the program's own code. */
  readonly #observeState = (): void => runFor(this, this.#noteState);

  /** Tells the observer of a changed status. */
  readonly #noteState = (): void => {
    const { world } = this.#plan;
    const whole = this.#incarnation?.status;
    if (whole === undefined) return;
    const status =
      world.observer?.rolesOnly === true ? { role: whole.role ?? '', epoch: whole.epoch ?? 0 } : whole;
    if (isSameStatus(status, this.#stateSeen)) return;
    this.#stateSeen = received(status as Json) as NodeStatus;
    world.note({ time: this.now, what: 'state', node: this.id, status });
  };

  #noteChange(change: LifecycleChange, reason?: string, lost?: readonly string[]): void {
    this.#plan.world.note({
      time: this.now,
      what: 'life',
      node: this.id,
      change,
      ...defined({ reason, lost }),
    });
  }

  #begin(): Incarnation {
    const { id } = this.#plan;
    this.#incarnations++;
    this.#stateSeen = undefined;
    this.#noteChange('boot');
    const moments = this.ambushes.begin();
    const incarnation = new Incarnation(
      {
        ...this.#plan,
        subject: this.subject,
        disk: this.disk,
        moments,
        random: this.#seed.fork(`life/${this.#incarnations}`),
        lateness: this.#lateness,
        send: (to, parcel) => this.#send(to, parcel),
        die: (crash) => this.#dieAt(crash),
        processorShare: () => this.#processorShare,
        isInOwnEvent: () => isInEventOf(this),
        wall: () => this.#clock.now(),
        write: (entry) => void this.#entries.push(received(entry) as JsonObject),
        perform: (cause, run) => this.perform(cause, run),
      },
      this.#incarnations,
    );
    incarnation.arm(this.#armed);
    this.#incarnation = incarnation;
    this.programHost = incarnation.host;
    this.#plan.network.attach(id);
    return incarnation;
  }

  /** An armed crash fires only once. */
  #dieAt({ name }: ArmedCrash): void {
    this.#armed = undefined;
    this.#incarnation?.log.info('died-at-fail-point', { point: name });
    this.kill(`it died at the point ${name}`);
  }

  /** Unlike any other death, this one lets the answers arrive that have left. */
  #dieAfter(moment: string, torn: boolean): void {
    this.#visits.spareAnswered();
    this.#incarnation?.log.info(DIED_AT_MOMENT, { moment });
    this.#die(`it died just after it ${moment}`, torn);
  }

  #requireUp(): void {
    if (this.#incarnation !== undefined) return;
    throw new HarnessError(`${this.id} is down: it cannot be paused or resumed`);
  }
}
