/**
 * One start of the application, on which trials run. A trial sends one or two requests by a plan, reads what they have
 * changed, and takes that back. The instances and their pools keep running, so a trial takes milliseconds.
 */
import assert from 'node:assert/strict';
import { HarnessError, UsageError } from '../base/errors.ts';
import { describeThrown } from '../base/mistake.ts';
import { settleAll } from '../base/settle.ts';
import type { SystemAccess } from '../cluster/access.ts';
import type { Application } from '../cluster/application.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { ChangeLog } from '../external/databases/change-log.ts';
import type { DataInvariant } from '../external/invariants/invariant.ts';
import type { RequestOutcome } from '../history/external/races.ts';
import type { Reading } from '../history/external/statement.ts';
import { Invariants, type Violation } from './invariants.ts';
import type { Noise } from './judge/noise.ts';
import type { Traced } from './points.ts';
import type { Scene } from './requests.ts';
import type { Redirect, Response, Success } from './send.ts';
import { Traffic } from './traffic.ts';
import { type Plan, Sending, type Sendings, isBreak } from './sending.ts';

/** Work that begins later than this after a response, or after the work before it, goes unnoticed. */
export const PATIENT_MS = 1500;
/** Longer than a second, so that times in whole seconds differ. */
export const GAP_MS = 1100;
/** How long work may go on after a response. */
const SETTLE_LIMIT_MS = 5000;
/** A scheduler may run each of its jobs once, at a random time soon after its start. */
const SCHEDULER = { quietMs: 7000, limitMs: 30_000 };
const START_QUIET_MS = 100;
const LAG_MIN_MS = 25;
const LEAK_TRIES = 3;
/** A request's deadline is set a moment before it begins. */
const TIMEOUT_SHARE = 0.9;

export const USUAL_CAUSES =
  'The usual causes are background work, and files or other stores that splitbrain cannot take back';
const CAUSES_IN_TESTS = 'The usual causes are a cache, a rate limit, and a mock that responds only once';

/** What the search has learned about the application. It holds for all its starts. */
export class Habits {
  /** See `Traffic.learnRoutine`. */
  readonly routine = new Set<string>();
  /** The longest pause in the routine. A worker may take that long to notice a job. */
  routineGapMs = 0;
  /** Whether anything has been seen to happen outside a request. */
  hasBackground = false;
  /** Whether work other than the routine keeps coming after a start. */
  hasScheduler = false;
  /** For each request that goes on after its response: the silence after which it is done. */
  readonly lags = new Map<string, number>();
  /** The requests that repeat only on instances that have just started. */
  readonly restarts = new Set<string>();
  /** The requests that have been watched for late work. A recording has them in many starting states. */
  readonly watched = new Set<string>();
  /** For each request that does its work: where it redirects to then, or an empty text if it does not. */
  readonly redirects = new Map<string, string>();
  /** Whether a request has ignored the instance that it was given. */
  isPinned = false;
}

export interface StageOptions {
  readonly invariants: readonly (readonly [string, DataInvariant])[];
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  readonly habits: Habits;
  readonly noise: Noise;
  /** Whether the application runs inside the user's tests. It then has one process, which cannot be restarted. */
  readonly isInTests?: boolean;
  /** Called before each trial. Throws to end the search. */
  readonly checkTime: () => void;
}

/** More care than `Habits` ask for. */
export interface Care {
  readonly isPatient?: boolean;
  /** Patient only with requests that are known to go on after their responses. A busy machine delays that work. */
  readonly isCareful?: boolean;
  readonly restarts?: boolean;
}

export interface Trial
  extends Traced, Pick<Sendings, 'hold' | 'tookMs' | 'isSettled' | 'statements' | 'instances'> {
  /** One for each request. */
  readonly redirects: readonly (Redirect | undefined)[];
  readonly source: Scene['source'];
  readonly hasCrashed: boolean;
  readonly hasTimedOut: boolean;
  readonly violations: readonly Violation[];
}

export class Stage {
  readonly cluster: Cluster;
  readonly system: SystemAccess;
  readonly application: Application;
  readonly log: ChangeLog;
  readonly traffic: Traffic;
  readonly #options: StageOptions;
  readonly #invariants: Invariants;
  /** When the tracing of statements began. */
  readonly #openedMs: number;
  #scene: Scene | undefined;
  #successes: readonly Success[] = [];
  #violatedAtStart: Violation[] = [];
  /** Whether no request has run since the instances were restarted. */
  #isFresh = false;

  private constructor(cluster: Cluster, log: ChangeLog, openedMs: number, options: StageOptions) {
    const { system } = cluster;
    assert(system?.application !== undefined, 'the cluster is that of an application');
    const databases = system.databases?.() ?? [];
    const wires = system.application.services.map(
      (id) => databases.find(({ address }) => address === cluster.endpoint(id))?.wire ?? 'bytes',
    );
    this.cluster = cluster;
    this.system = system;
    this.application = system.application;
    this.log = log;
    this.#openedMs = openedMs;
    this.traffic = new Traffic(system.application, wires, options.habits.routine);
    this.#options = options;
    this.#invariants = new Invariants(options.invariants, databases);
  }

  /** From now on, changes are logged. */
  static async open(cluster: Cluster, options: StageOptions): Promise<Stage> {
    await cluster.system?.application?.steer();
    const openedMs = performance.now();
    const log = await ChangeLog.open(cluster.system?.databases?.() ?? [], {
      hasShortNames: options.isInTests === true,
    });
    return new Stage(cluster, log, openedMs, options);
  }

  get isInTests(): boolean {
    return this.#options.isInTests === true;
  }

  /** Says that something does not repeat, with the usual causes. */
  explainUnrepeated(lead: string, difference = ''): string {
    const how = difference && `: ${difference}`;
    return this.isInTests
      ? `${lead}${how}. ${CAUSES_IN_TESTS}`
      : `${lead}, even after a restart${how}. ${USUAL_CAUSES}`;
  }

  async close(): Promise<void> {
    this.#invariants.close();
    await this.log.close();
  }

  /** Waits until no time in the data that is there now can be taken for the present. */
  async letStateAge(): Promise<void> {
    await this.traffic.until(() => this.#options.signal.aborted, this.#openedMs + GAP_MS - performance.now());
  }

  /** Watches the application while no request runs, to tell its routine from the work of requests. */
  async watchIdle(): Promise<void> {
    const { habits, noise } = this.#options;
    await this.letStateAge();
    if (this.traffic.statements.length === 0) return;
    habits.hasBackground = true;
    if (await this.traffic.settle(PATIENT_MS, PATIENT_MS)) return;
    await this.staysSilent(2 * PATIENT_MS);
    const times = this.traffic.statements.map(({ atMs }) => atMs).sort((a, b) => a - b);
    habits.routineGapMs = Math.max(0, ...times.slice(1).map((atMs, at) => atMs - times[at]));
    this.traffic.learnRoutine();
    let since = await this.log.mark();
    if (!(await this.staysSilent(PATIENT_MS))) {
      habits.hasScheduler = true;
      await this.awaitCalm();
      since = await this.log.mark();
      await this.staysSilent(2 * PATIENT_MS);
    }
    noise.learnTimers(await this.log.read(since));
  }

  /** Waits for the work that follows a start of the application. */
  async awaitCalm(): Promise<void> {
    const { hasBackground, hasScheduler } = this.#options.habits;
    if (hasScheduler) await this.settle(SCHEDULER.quietMs, SCHEDULER.limitMs);
    else await this.settle(hasBackground ? PATIENT_MS : START_QUIET_MS);
  }

  /** Waits, and returns whether nothing but the routine has come meanwhile. */
  async staysSilent(ms: number): Promise<boolean> {
    await this.traffic.poll();
    this.traffic.clear();
    await this.traffic.until(() => this.#options.signal.aborted, ms);
    return this.traffic.statements.length === 0;
  }

  /** Waits for the work of requests that were sent outside a trial, and returns what their statements say. */
  async settle(quietMs: number, limitMs = SETTLE_LIMIT_MS): Promise<Reading[]> {
    await this.traffic.settle(quietMs, limitMs);
    const { statements } = this.traffic;
    this.traffic.clear();
    return statements.map(({ reading }) => reading);
  }

  /** Takes the data to the scene's starting state. Returns the invariants that are violated there. */
  async enter(scene: Scene, successes: readonly Success[] = []): Promise<Violation[]> {
    this.#scene = scene;
    this.#successes = successes;
    await this.log.undo(scene.start);
    this.#violatedAtStart = await this.#invariants.check(successes);
    return this.#violatedAtStart;
  }

  undo(): Promise<void> {
    return this.log.undo(this.#currentScene.start);
  }

  /** Empties the memory of the instances. Inside tests, it can only end their transactions. */
  async restart(): Promise<void> {
    if (this.#isFresh) return;
    const { cluster, log } = this;
    const { signal } = this.#options;
    const { instances } = this.application;
    const { start } = this.#currentScene;
    await settleAll(instances.map((instance) => cluster.kill(instance)));
    if (this.isInTests && this.traffic.hasUncommitted)
      await this.application.resetConnections(this.system.entries[0]);
    await log.undo(start);
    await settleAll(instances.map((instance) => cluster.restart(instance)));
    const trouble = await cluster.awaitReady?.(signal);
    signal.throwIfAborted();
    if (trouble !== undefined) throw new HarnessError(`the application did not start again: ${trouble}`);
    await this.awaitCalm();
    await log.undo(start);
    this.#isFresh = true;
  }

  /** Runs a trial, and repeats it if some of its work came only after its data was read. */
  async run(names: readonly string[], plan: Plan, care: Care = {}): Promise<Trial> {
    const { lags } = this.#options.habits;
    for (let tries = 1; ; tries++) {
      const trial = await this.#runOnce(names, plan, care);
      await this.traffic.poll();
      if (this.traffic.statements.length === 0) return trial;
      for (const name of names) lags.set(name, Math.min(PATIENT_MS, LAG_MIN_MS + 2 * (lags.get(name) ?? 0)));
      await this.settle(this.#findLag(names));
      await this.undo();
      if (tries === LEAK_TRIES) return { ...trial, isSettled: false };
    }
  }

  async #runOnce(names: readonly string[], plan: Plan, care: Care): Promise<Trial> {
    const { habits, timeoutMs, checkTime } = this.#options;
    const { start, requests, source } = this.#currentScene;
    checkTime();
    if (care.restarts === true || names.some((name) => habits.restarts.has(name))) await this.restart();
    this.#isFresh = false;
    const lagMs = this.#findLag(names);
    const isPatient = care.isPatient === true || (care.isCareful === true && lagMs > 0);
    const sending = new Sending(this, plan, {
      requests: names.map((name) => [name, requests[name]]),
      timeoutMs,
      quietMs: Math.max(lagMs, isPatient ? PATIENT_MS : 0),
      settleLimitMs: SETTLE_LIMIT_MS,
    });
    await this.log.skipIds(plan.skips ?? []);
    const begunMs = Date.now();
    const { responses, lateGapMs, isPinned, isStuck, ...performed } = await sending.run();
    const span = [begunMs, Date.now()] as const;
    const wrong = responses.findIndex(({ bug }) => bug !== undefined);
    if (wrong >= 0 && names.length === 1 && plan.point === undefined)
      throw new UsageError(`the request "${names[wrong]}": ${describeThrown(responses[wrong].bug)}`);
    habits.isPinned ||= isPinned;
    if (lateGapMs !== undefined && plan.point === undefined) this.#learnLag(names, lateGapMs);

    const isLost = responses.some((response) => response.isLost);
    const hasCrashed = (isLost || isBreak(plan)) && (await this.#hasCrashed(isLost));
    const hasTimedOut = isLost && performed.tookMs >= TIMEOUT_SHARE * timeoutMs;
    const changes = await this.log.read(start);
    const ids = this.log.listIds(start);
    const violated = await this.#invariants.check([
      ...this.#successes,
      ...responses.flatMap((one) => one.successes),
    ]);
    const violations = violated.filter(
      (one) => !this.#violatedAtStart.some(({ invariant }) => invariant === one.invariant),
    );
    // A request that is still at work would spoil the next trial, and its locks would block the undo.
    if (hasCrashed || isStuck || hasTimedOut) await this.restart();
    else await this.log.undo(start);
    return {
      requests: names,
      source,
      outcomes: responses.map((response, at) => findOutcome(response, habits.redirects.get(names[at]))),
      results: responses.map(({ result = '' }) => result),
      redirects: responses.map(({ redirect }) => redirect),
      changes,
      ids,
      span,
      violations,
      hasCrashed,
      hasTimedOut,
      ...performed,
    };
  }

  /** @param isLikely whether to wait a moment, because the sockets of a process close before its exit is noticed */
  async #hasCrashed(isLikely: boolean): Promise<boolean> {
    const isAnyDown = async (): Promise<boolean> =>
      (await Promise.all(this.application.instances.map((one) => this.cluster.state(one)))).includes('down');
    return this.traffic.until(isAnyDown, isLikely ? 4 * LAG_MIN_MS : 0);
  }

  #findLag(names: readonly string[]): number {
    return Math.max(...names.map((name) => this.#options.habits.lags.get(name) ?? 0));
  }

  /** In a pair, the late work is that of a request that is known for it, if there is one. */
  #learnLag(names: readonly string[], gapMs: number): void {
    const { lags, routineGapMs } = this.#options.habits;
    const lagMs = Math.min(2 * PATIENT_MS, LAG_MIN_MS + 2 * Math.max(gapMs, routineGapMs));
    const known = names.filter((name) => lags.has(name));
    for (const name of known.length > 0 ? known : names) lags.set(name, Math.max(lagMs, lags.get(name) ?? 0));
  }

  get #currentScene(): Scene {
    assert(this.#scene !== undefined, 'a scene has been entered');
    return this.#scene;
  }
}

/** A form tells of an error by the page that it leads to, or by showing itself again. */
function findOutcome({ outcome, redirect }: Response, usual: string | undefined): RequestOutcome {
  if (outcome.type !== 'ok' || usual === undefined || usual === (redirect?.route ?? '')) return outcome;
  const message =
    redirect === undefined ? `it did not redirect to ${usual}` : `it redirected to ${redirect.route}`;
  return { type: 'refused', message };
}
