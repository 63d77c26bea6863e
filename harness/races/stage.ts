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
import type { Habits } from './habits.ts';
import { Invariants, type Violation } from './invariants.ts';
import { Background, GAP_MS, SETTLE_LIMIT_MS } from './jobs/background.ts';
import { PATIENT_MS } from './jobs/idle.ts';
import type { Jobs } from './jobs/jobs.ts';
import type { Noise } from './judge/noise.ts';
import type { Seen, Traced } from './statements/statement.ts';
import type { Scene } from './requests.ts';
import type { Redirect, Response, Success } from './send.ts';
import { Traffic } from './statements/traffic.ts';
import { type Plan, Sending, type Sendings } from './sending.ts';

const EXIT_MS = 100;
const LEAK_TRIES = 3;
/** A request's deadline is set a moment before it begins. */
const TIMEOUT_SHARE = 0.9;

export const USUAL_CAUSES =
  'The usual causes are background work, and files or other stores that splitbrain cannot take back';
const CAUSES_IN_TESTS = 'The usual causes are a cache, a rate limit, and a mock that responds only once';

/** No further trial can run on the stage, but what the search has found still holds. */
export class FailedRestart extends HarnessError {}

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
  readonly say?: (line: string, kind: 'routine') => void;
}

/** More care than `Habits` ask for. */
export interface Care {
  readonly isPatient?: boolean;
  /** Patient only with requests that are known to go on after their responses. A busy machine delays that work. */
  readonly isCareful?: boolean;
  readonly restarts?: boolean;
}

export interface Trial extends Traced, Omit<Sendings, 'responses' | 'isPinned' | 'isStuck' | 'hasRebooted'> {
  /** One for each request. */
  readonly redirects: readonly (Redirect | undefined)[];
  readonly source: Scene['source'];
  /** Whether a queue may deliver its unfinished job again, later than the trial has waited. */
  readonly awaitsRedelivery: boolean;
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
  readonly jobs: Jobs;
  readonly background: Background;
  readonly #options: StageOptions;
  readonly #invariants: Invariants;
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
    this.jobs = options.habits.jobs;
    this.traffic = new Traffic(system.application, wires, log, this.jobs);
    const { application, traffic, jobs } = this;
    this.background = new Background({ ...options, system, application, log, traffic, jobs, openedMs });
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
    const { instances } = this.application;
    const { start } = this.#currentScene;
    await settleAll(instances.map((instance) => cluster.kill(instance)));
    if (this.isInTests && this.traffic.hasUncommitted)
      await this.application.resetConnections(this.system.entries[0]);
    await log.undo(start);
    await this.#start(instances);
    await this.background.awaitCalm();
    await log.undo(start);
    this.#isFresh = true;
  }

  /** Kills an instance in the middle of a trial, and starts it again on the data that it has left. */
  async reboot(instance: string, onDown: () => Promise<void>): Promise<void> {
    await this.cluster.kill(instance);
    await this.application.drop(instance);
    await onDown();
    await this.#start([instance]);
    await this.background.awaitPolls([instance]);
  }

  async listDown(): Promise<string[]> {
    const { instances } = this.application;
    const states = await Promise.all(instances.map((one) => this.cluster.state(one)));
    return instances.filter((_, at) => states[at] === 'down');
  }

  async #start(instances: readonly string[]): Promise<void> {
    const { signal } = this.#options;
    await settleAll(instances.map((instance) => this.cluster.restart(instance)));
    const trouble = await this.cluster.awaitReady?.(signal);
    signal.throwIfAborted();
    if (trouble !== undefined) throw new FailedRestart(trouble);
  }

  /** Runs a trial, and repeats it if some of its work came only after its data was read. */
  async run(names: readonly string[], plan: Plan, care: Care = {}): Promise<Trial> {
    const { habits, noise } = this.#options;
    for (let tries = 1; ; tries++) {
      const trial = await this.#runOnce(names, plan, care);
      if (plan.point === undefined) habits.learn(trial, noise);
      await this.traffic.poll();
      const isChore = (one: Seen): boolean => one.role === 'work' && this.jobs.queues.owns(one);
      if (this.traffic.statements.every(isChore)) return trial;
      habits.lengthenLags(names);
      await this.background.settle(habits.findLag(names));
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
    const lagMs = habits.findLag(names);
    const { isPatient = false, isCareful = false } = care;
    // Where a worker takes the job, its polls tell more than silence does.
    const isTimed = (name: string): boolean => habits.lags.has(name) && !this.jobs.find(name)?.polls.length;
    const waits = isPatient || (isCareful && (plan.fault === 'kill' || names.some(isTimed)));
    const sending = new Sending(this, plan, {
      names,
      requests: names.map((name) => requests[name]),
      lagMs,
      isPatient,
      isCareful,
      timeoutMs,
      quietMs: waits ? PATIENT_MS : 0,
      signal: this.#options.signal,
      settleLimitMs: SETTLE_LIMIT_MS,
    });
    await this.log.skipIds(plan.skips ?? []);
    const begunMs = Date.now();
    const { responses, isPinned, isStuck, hasRebooted, ...performed } = await sending.run();
    const span = [begunMs, Date.now()] as const;
    const wrong = responses.findIndex(({ bug }) => bug !== undefined);
    if (wrong >= 0 && names.length === 1 && plan.point === undefined)
      throw new UsageError(`the request "${names[wrong]}": ${describeThrown(responses[wrong].bug)}`);
    habits.isPinned ||= isPinned;

    const isLost = responses.some((response) => response.isLost);
    const hasCrashed = (isLost || plan.fault !== undefined) && (await this.#hasCrashed(isLost));
    const hasTimedOut = isLost && performed.tookMs >= TIMEOUT_SHARE * timeoutMs;
    const changes = await this.log.read(start);
    const ids = this.log.listIds(start);
    const { unfinished } = performed;
    // The statements of a start look like the report of a failure.
    const afterMs = unfinished?.hasFailed === true && plan.fault !== 'kill' ? span[1] - GAP_MS : 0;
    const awaitsRedelivery =
      unfinished !== undefined && (unfinished.isSwept || this.jobs.queues.hasDeadline(changes, afterMs));
    const violations = await this.#findViolations(plan, responses, awaitsRedelivery);
    // A request that is still at work would spoil the next trial, and its locks would block the undo.
    if (hasCrashed || isStuck || hasTimedOut || performed.hasLostWorker) await this.restart();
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
      awaitsRedelivery,
      hasCrashed: hasCrashed || hasRebooted,
      hasTimedOut,
      ...performed,
    };
  }

  /** After a lost reply or a kill, a request that has failed may still have done its work. */
  async #findViolations(
    { fault, usual = [] }: Plan,
    responses: readonly Response[],
    awaitsRedelivery: boolean,
  ): Promise<Violation[]> {
    const check = (runs: readonly Pick<Response, 'successes'>[]): Promise<Violation[]> =>
      this.#invariants.check(
        [...this.#successes, ...runs.flatMap((one) => one.successes)],
        !awaitsRedelivery,
      );
    const isAmong = (all: readonly Violation[], one: Violation): boolean =>
      all.some(({ invariant }) => invariant === one.invariant);
    const violations = (await check(responses)).filter((one) => !isAmong(this.#violatedAtStart, one));
    const isIndefinite = (fault === 'lose' || fault === 'kill') && responses[0].outcome.type !== 'ok';
    if (violations.length === 0 || !isIndefinite) return violations;
    const otherwise = await check(usual);
    return violations.filter((one) => isAmong(otherwise, one));
  }

  /** @param isLikely whether to wait a moment, because the sockets of a process close before its exit is noticed */
  async #hasCrashed(isLikely: boolean): Promise<boolean> {
    const isAnyDown = async (): Promise<boolean> => (await this.listDown()).length > 0;
    return this.traffic.until(isAnyDown, isLikely ? EXIT_MS : 0);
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
