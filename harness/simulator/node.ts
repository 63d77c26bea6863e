/** One simulated node, across restarts: its disk, log and clock, and its current incarnation if any. */
import { inspect } from 'node:util';
import { HarnessError, messageOf, type UsageError } from '../base/errors.ts';
import { defined, received, type Json, type JsonObject } from '../base/json.ts';
import { unreachable } from '../cluster/node-group.ts';
import type { NodeId, NodeStatus } from '../node/program.ts';
import { NodeAssertions } from '../node/assertions.ts';
import { formatLogLine } from '../node/log.ts';
import { Ambushes } from '../node/ambushes.ts';
import { DIED_AT_MOMENT, type ArmedCrash } from '../node/fault-state.ts';
import { NANOS_PER_MS } from '../base/time.ts';
import type { Random } from '../base/random.ts';
import type { ClockSkew, CrashPoint, DiskTrouble, NodeState, Reply } from '../cluster/cluster.ts';
import { createStartError } from '../cluster/not-started.ts';
import { beginEvent, runFor, type EventOwner } from './guard/blame.ts';
import { WallClock } from './clock.ts';
import { SimDisk } from './disk.ts';
import { createSubject, type SimEvent, type Subject } from './event-queue.ts';
import type { Host } from './guard/host.ts';
import { isInEventOf } from './guard/own-event.ts';
import type { Instantiate } from './instances.ts';
import { Incarnation, type SimNodePlan } from './incarnation.ts';
import type { Parcel, Receiver } from './network.ts';
import type { MomentRandom } from './moment-random.ts';
import { isSameStatus, type SimEntry } from './observer.ts';
import { drawMs, type Distribution } from './options.ts';
import { EventLoop, type Cause } from './event-loop.ts';
import { ClientRequests } from './client-requests.ts';
import { EVENT, TURN, type Settle } from './world.ts';

const START_MS_MAX = 10_000;
const MEMORY_EXHAUSTION_MS: Distribution = { uniform: [50, 500] };
/** Processor time of a typical event on a real node; computing takes no virtual time here. */
const EVENT_CPU_MS = 0.5;

const IGNORED_ASSERTIONS = new NodeAssertions({ log: () => undefined, wall: () => 0 });

type LifecycleChange = Extract<SimEntry, { readonly what: 'life' }>['change'];

export class SimNode implements Receiver, EventOwner {
  readonly id: NodeId;
  readonly subject: Subject;
  readonly disk: SimDisk;
  programHost: Host | undefined;
  readonly #assertions: NodeAssertions;
  readonly #plan: SimNodePlan;
  readonly #programSeeds: Random;
  readonly #random: MomentRandom;
  readonly #timerRandom: MomentRandom;
  readonly #entries: JsonObject[] = [];
  readonly #requests: ClientRequests;
  readonly #clock: WallClock;
  readonly #loop: EventLoop;
  #incarnation: Incarnation | undefined;
  #incarnations = 0;
  #lastCrashId = 0;
  /** The point at which the node is to die, in this incarnation or a later one. */
  #armedCrash: ArmedCrash | undefined;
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
  #reportedStatus: NodeStatus | undefined;
  #onStartFailure: ((reason: string) => void) | undefined;

  constructor(plan: SimNodePlan) {
    this.#plan = plan;
    const { id, world, settings } = plan;
    this.id = id;
    this.subject = createSubject(id);
    this.#programSeeds = world.random(`node/${id}`);
    this.#random = world.place(`node/${id}`);
    this.#timerRandom = world.place(`lateness/${id}`);
    this.disk = new SimDisk({ node: id, world, settings });
    this.#assertions = this.#createAssertions();
    const { latencyMs } = settings;
    this.#requests = new ClientRequests({ world, node: this.subject, random: this.#random, latencyMs });
    this.#clock = new WallClock(world);
    const run = (code: () => void): void => this.#runEvent(code);
    this.#loop = new EventLoop({ world, random: this.#random, subject: this.subject, run });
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
    return this.#incarnation === undefined ? IGNORED_ASSERTIONS : this.#assertions;
  }

  get failure(): NodeAssertions['failure'] {
    return this.#assertions.failure;
  }

  /** The program's status; undefined unless it has started. Call it between events. */
  status(): NodeStatus | undefined {
    let status: NodeStatus | undefined;
    // An error in `status` crashes the node. `beginEvent` then makes the harness the owner again.
    runFor(this, () => (status = this.#incarnation?.status));
    beginEvent();
    return status;
  }

  #createAssertions(): NodeAssertions {
    const { id, world, rarePaths } = this.#plan;
    // `world.place` draws a random number, so a run without rare paths must not call it.
    const place = rarePaths && world.place(`rare/${id}`);
    return new NodeAssertions({
      log: (level, event, fields) => {
        this.#incarnation?.log[level](event, fields);
        if (level === 'error') world.inspectSoon();
      },
      wall: () => world.time.wall(),
      rare: rarePaths && place && { ...rarePaths, random: () => place.here() },
    });
  }

  get wasStarted(): boolean {
    return this.#incarnations > 0;
  }

  get log(): string {
    return this.#entries.map(formatLogLine).join('');
  }

  /** The entries of the log, as they would be read from its text. */
  get entries(): readonly JsonObject[] {
    return this.#entries;
  }

  start(instantiate: Instantiate): Promise<unknown> {
    const { world, settings } = this.#plan;
    if (this.#incarnation !== undefined)
      return Promise.reject(
        new HarnessError(`cannot restart ${this.id}: the node is ${this.state}, and must be down`),
      );
    const incarnation = this.#createIncarnation();
    return world.wait(({ resolve, reject }: Settle<undefined>) => {
      const rejectStart = (reason: string): void => {
        world.cancel(timeout);
        const isFirst = this.#incarnations === 1;
        reject(createStartError({ node: this.id, seen: reason, log: this.log, isFirst }));
      };
      const after = (ms: number, run: () => void): SimEvent => world.after(ms, EVENT.boot, run, this.subject);
      const timeout = after(START_MS_MAX, () => {
        incarnation.log.warn('unstarted', { message: incarnation.whyUnstarted });
        rejectStart(`it took longer than ${START_MS_MAX} ms`);
      });
      // The harness must not continue in the middle of a node's event, so it is notified in a separate event.
      const onStarted = (): void => {
        this.#onStartFailure = undefined;
        this.#noteChange('up');
        after(0, () => {
          world.cancel(timeout);
          resolve(undefined);
        });
      };
      this.#onStartFailure = (reason) => {
        after(0, () => rejectStart(reason));
      };
      const start = (): void => this.#boot(incarnation, instantiate, onStarted);
      world.after(drawMs(settings.bootMs, this.#random.here()), EVENT.boot, start, this.subject, TURN);
    });
  }

  #boot(incarnation: Incarnation, instantiate: Instantiate, onStarted: () => void): void {
    const isAlive = (): boolean => this.#incarnation === incarnation;
    if (!isAlive()) return;
    const onReady = (): void => {
      if (isAlive()) onStarted();
    };
    const onFailed = (error: unknown): void => {
      if (isAlive()) this.crash(error);
    };
    this.perform('io', () => void incarnation.start(instantiate).then(onReady, onFailed));
  }

  /** Ends the current incarnation, if any. Unsynced appends are lost, but a sync under way may leave a part. */
  kill(reason = 'it was killed'): void {
    this.#die(reason, 'kill');
  }

  /** As `kill`, but a part of the unsynced data may be left, torn. */
  cutPower(): void {
    this.#die('its power failed', 'power');
  }

  armCrash(crash: CrashPoint | undefined): void {
    this.#armedCrash = crash === undefined ? undefined : { ...crash, id: ++this.#lastCrashId };
    this.#incarnation?.arm(this.#armedCrash);
  }

  exhaustMemory(): Promise<void> {
    const { world } = this.#plan;
    if (this.state !== 'running') {
      const why = `the node is ${this.state}, and must be running`;
      return Promise.reject(new HarnessError(`cannot make ${this.id} run out of memory: ${why}`));
    }
    const incarnation = this.#incarnation;
    return world.wait(({ resolve }: Settle<void>) => {
      const die = (): void => {
        if (this.#incarnation === incarnation) this.kill('it ran out of memory');
        resolve();
      };
      world.after(drawMs(MEMORY_EXHAUSTION_MS, this.#random.here()), EVENT.thaw, die, this.subject);
    });
  }

  #die(reason: string, cause: 'kill' | 'power' | 'error'): void {
    if (this.#incarnation === undefined) return;
    this.#incarnation.end();
    this.#incarnation = undefined;
    this.ambushes.end();
    this.#loop.reset();
    const unsynced = this.disk.describeUnsynced();
    const lost = this.disk.crash({ byPowerFailure: cause === 'power' });
    const lostWrites = lost.flatMap(({ file }) => unsynced.get(file) ?? []);
    this.#noteChange('down', reason, lostWrites.length === 0 ? undefined : lostWrites);
    // `lostBytes` records only the damage of injected faults.
    if (cause !== 'error') this.#plan.world.lostBytes.push(...lost);
    this.#plan.network.detach(this.id);
    this.#requests.breakConnections();
    this.#onStartFailure?.(reason);
    this.#onStartFailure = undefined;
  }

  refuse(error: UsageError): void {
    this.#plan.world.refuse(error);
  }

  crash(error: unknown): void {
    const stack = error instanceof Error ? inspect(error) : '';
    this.#incarnation?.log.error('crashed', { message: messageOf(error), stack });
    this.#die('it crashed', 'error');
  }

  pause(): void {
    this.#assertUp();
    if (!this.#loop.paused) this.#noteChange('pause');
    this.#loop.pause();
  }

  resume(): void {
    this.#assertUp();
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
    this.#updateEventCost();
  }

  throttle(share: number): void {
    this.#noteChange('slow', `${Math.round(100 * share)}% of a processor`);
    this.#processorShare = share;
    this.#updateEventCost();
  }

  /** An event takes `EVENT_CPU_MS / share`, of which only the excess over a full processor counts as a delay. */
  #updateEventCost(): void {
    this.#loop.slow(this.#busyMs + EVENT_CPU_MS * (1 / this.#processorShare - 1));
  }

  limitDescriptors(limited: boolean): void {
    this.#noteChange('descriptors', limited ? 'none left' : 'enough');
    this.disk.isOutOfDescriptors = limited;
    this.#plan.network.limit(this.id, limited);
  }

  perform(cause: Cause, run: () => void): void {
    if (this.#incarnation !== undefined) this.#loop.take(cause, run);
  }

  #runEvent(code: () => void): void {
    const { world } = this.#plan;
    if (world.observer !== undefined) world.whenSettled(this.#observeState);
    if (this.#crashIfOverRateLimit() === undefined) runFor(this, code);
  }

  /** Counts an action against the limit of guard/pace.ts. Returns the error if the node has crashed. */
  #crashIfOverRateLimit(): Error | undefined {
    const exceeded = this.#loop.pace.exceeds(this.now);
    if (exceeded === undefined) return undefined;
    const error = new Error(`run-away: more than ${exceeded}; a node like this is never done`);
    this.crash(error);
    return error;
  }

  #send(to: NodeId, parcel: Parcel): void {
    const error = this.#crashIfOverRateLimit();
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

  handleRequest(path: string, body: JsonObject, done: (reply: Reply) => void): void {
    const incarnation = this.#incarnation;
    if (incarnation === undefined) {
      done(unreachable(`${this.id} is down`));
      return;
    }
    const request = this.#requests.accept(path, done);
    this.perform('io', () => {
      this.#requests.noteStart(request, body);
      void incarnation.answer(path, body).then((reply) => {
        this.#requests.sendReply(request, reply);
        if (request.state === 'replied' && reply.kind === 'answer') this.ambushes.moments?.answered(path);
      });
    });
  }

  /** `status` is the program's own code, so it must run as part of the node. */
  readonly #observeState = (): void => runFor(this, this.#noteState);

  readonly #noteState = (): void => {
    const { world } = this.#plan;
    const fullStatus = this.#incarnation?.status;
    if (fullStatus === undefined) return;
    const status =
      world.observer?.rolesOnly === true
        ? { role: fullStatus.role ?? '', epoch: fullStatus.epoch ?? 0 }
        : fullStatus;
    if (isSameStatus(status, this.#reportedStatus)) return;
    this.#reportedStatus = received(status as Json) as NodeStatus;
    world.note({ time: this.now, what: 'state', node: this.id, status });
  };

  #noteChange(change: LifecycleChange, reason?: string, lost?: readonly string[]): void {
    const details = defined({ reason, lost });
    this.#plan.world.note({ time: this.now, what: 'life', node: this.id, change, ...details });
  }

  #createIncarnation(): Incarnation {
    this.#incarnations++;
    this.#reportedStatus = undefined;
    this.#noteChange('boot');
    const moments = this.ambushes.begin();
    const incarnation = new Incarnation(
      {
        ...this.#plan,
        subject: this.subject,
        disk: this.disk,
        moments,
        random: this.#programSeeds.fork(`life/${this.#incarnations}`),
        timerRandom: this.#timerRandom,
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
    incarnation.arm(this.#armedCrash);
    this.#incarnation = incarnation;
    this.programHost = incarnation.host;
    this.#plan.network.attach(this.id);
    return incarnation;
  }

  /** An armed crash fires only once. */
  #dieAt({ name }: ArmedCrash): void {
    this.#armedCrash = undefined;
    this.#incarnation?.log.info('died-at-fail-point', { point: name });
    this.kill(`it died at the point ${name}`);
  }

  /** An ambush kills the node just after it has replied, so replies that are in transit must still arrive. */
  #dieAfter(moment: string, torn: boolean): void {
    this.#requests.keepSentReplies();
    this.#incarnation?.log.info(DIED_AT_MOMENT, { moment });
    this.#die(`it died just after it ${moment}`, torn ? 'power' : 'kill');
  }

  #assertUp(): void {
    if (this.#incarnation !== undefined) return;
    throw new HarnessError(`${this.id} is down: it cannot be paused or resumed`);
  }
}
