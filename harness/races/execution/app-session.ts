/**
 * One start of the application, on which trials run. A trial sends one or two requests by a plan, reads what they have
 * changed, and takes that back. The instances and their pools keep running, so a trial takes milliseconds.
 */
import assert from 'node:assert/strict';
import { HarnessError, UsageError } from '../../base/errors.ts';
import { describeThrown } from '../../base/mistake.ts';
import { settleAll } from '../../base/settle.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import type { Application } from '../../cluster/application.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { ChangeLog } from '../../databases/change-log.ts';
import type { DataInvariant } from '../../external/invariants/invariant.ts';
import type { RequestOutcome } from '../../history/external/races.ts';
import { type ObservedTrial, type Violation, isOk } from '../observation/observation.ts';
import type { StartingState } from '../planning/starting-state.ts';
import { type AppProfile, PATIENT_MS } from '../profile/profile.ts';
import { Background, GAP_MS } from './background.ts';
import { Invariants } from './invariants.ts';
import type { WatchOptions } from './job-watch.ts';
import { LeakWatch } from './leak-watch.ts';
import type { RunningApp } from './running-app.ts';
import type { Redirect, Response, Success } from './send.ts';
import { Traffic } from './traffic.ts';
import { type TrialPlan, type TrialRecord, TrialRunner } from './trial-runner.ts';

const EXIT_MS = 100;
const LEAK_TRIES = 3;
/** A key of the starting state may expire during a longer pause, and only an undo brings it back. */
const PAUSE_MAX_MS = 250;

export const USUAL_CAUSES =
  'The usual causes are background work, and files or other stores that splitbrain cannot take back';
const CAUSES_IN_TESTS = 'The usual causes are a cache, a rate limit, and a mock that responds only once';

/** No further trial can run in the session, but what the search has found still holds. */
export class FailedRestart extends HarnessError {}

/** A request has left a transaction open. Each further trial like it would take another connection from a pool. */
export class LeakedTransaction extends Error {
  readonly run: { readonly schedule: TrialPlan; readonly precautions: Precautions; readonly trial: Trial };

  constructor(run: LeakedTransaction['run']) {
    super('a request has left a transaction open');
    this.run = run;
  }
}

export interface SessionOptions extends Pick<RunningApp, 'profile' | 'signal' | 'timeoutMs'> {
  readonly invariants: readonly (readonly [string, DataInvariant])[];
  /** Whether the application runs inside the user's tests. It then has one process, which cannot be restarted. */
  readonly isInTests: boolean;
  /** Called before each trial. Throws to end the search. */
  readonly checkTime: () => void;
  readonly showProgress: (line: string) => void;
}

/** Beyond those that the profile asks for. */
export interface Precautions {
  /** Whether to wait for jobs that are still unknown. */
  readonly isPatient?: boolean;
  /** Patient only with requests that are known to go on after their responses. A busy machine delays that work. */
  readonly isCareful?: boolean;
  readonly restarts?: boolean;
}

export interface Trial extends ObservedTrial, Omit<TrialRecord, 'responses'> {
  /** One for each request. */
  readonly redirects: readonly (Redirect | undefined)[];
  readonly source: StartingState['source'];
}

export class AppSession implements RunningApp {
  readonly cluster: Cluster;
  readonly system: SystemAccess;
  readonly application: Application;
  readonly log: ChangeLog;
  readonly traffic: Traffic;
  readonly leakWatch: LeakWatch;
  readonly profile: AppProfile;
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
  readonly isInTests: boolean;
  readonly background: Background;
  /** Whether a leak has taken a connection of the tests' process. Only another run of the tests brings that back. */
  isSpoilt = false;
  readonly #checkTime: () => void;
  readonly #invariants: Invariants;
  #entered: { state: StartingState; successes: readonly Success[]; violations: Violation[] } | undefined;
  /** Whether no request has run since the instances were restarted. */
  #isFresh = false;
  #undoneMs = 0;

  private constructor(cluster: Cluster, log: ChangeLog, openedMs: number, options: SessionOptions) {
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
    this.profile = options.profile;
    this.signal = options.signal;
    this.timeoutMs = options.timeoutMs;
    this.isInTests = options.isInTests;
    this.traffic = new Traffic(system.application, wires, log, this.profile);
    this.leakWatch = new LeakWatch(this.traffic, system.tracer, this.isInTests);
    this.background = new Background(this, openedMs, options.showProgress);
    this.#checkTime = options.checkTime;
    this.#invariants = new Invariants(options.invariants, databases);
  }

  /** From now on, changes are logged. */
  static async open(cluster: Cluster, options: SessionOptions): Promise<AppSession> {
    await cluster.system?.application?.steer();
    const openedMs = performance.now();
    const log = await ChangeLog.open(cluster.system?.databases?.() ?? [], {
      hasShortNames: options.isInTests,
    });
    return new AppSession(cluster, log, openedMs, options);
  }

  /** Says that something does not repeat, with the usual causes. */
  explainUnrepeated(lead: string, difference?: string): string {
    const how = difference === undefined ? '' : `: ${difference}`;
    return this.isInTests
      ? `${lead}${how}. ${CAUSES_IN_TESTS}`
      : `${lead}, even after a restart${how}. ${USUAL_CAUSES}`;
  }

  async close(): Promise<void> {
    this.#invariants.close();
    await this.log.close();
  }

  /** Takes the data to the starting state. Returns the invariants that are violated there. */
  async enter(state: StartingState, successes: readonly Success[] = []): Promise<Violation[]> {
    await this.log.undo(state.start);
    this.#entered = { state, successes, violations: await this.#invariants.check(successes) };
    return this.#entered.violations;
  }

  async undo(): Promise<void> {
    await this.log.undo(this.#state.start);
    this.#undoneMs = performance.now();
  }

  /** Empties the memory of the instances. Inside tests, it can only end their transactions. */
  async restart(): Promise<void> {
    if (this.#isFresh) return;
    const { instances } = this.application;
    await settleAll(instances.map((instance) => this.cluster.kill(instance)));
    if (this.isInTests && this.traffic.hasUncommitted)
      await this.application.resetConnections(this.system.entries[0]);
    await this.undo();
    await this.#start(instances);
    await this.background.awaitCalm();
    await this.undo();
    this.#isFresh = true;
  }

  async reboot(instance: string, onDown: () => Promise<void>): Promise<void> {
    await this.cluster.kill(instance);
    await this.application.drop(instance);
    await onDown();
    await this.#start([instance]);
    await this.background.awaitPolls([instance]);
  }

  async listDown(): Promise<string[]> {
    const { instances } = this.application;
    const states = await Promise.all(instances.map((instance) => this.cluster.state(instance)));
    return instances.filter((_, at) => states[at] === 'down');
  }

  /** Runs a trial, and repeats it if some of its work came only after its data was read. Throws LeakedTransaction. */
  async run(requests: readonly string[], plan: TrialPlan, precautions: Precautions = {}): Promise<Trial> {
    const { profile, traffic } = this;
    for (let tries = 1; ; tries++) {
      const trial = await this.#runOnce(requests, plan, precautions);
      if (trial.leaks?.length) throw new LeakedTransaction({ schedule: plan, precautions, trial });
      if (plan.breakpoint === undefined) profile.learnSerialRun(trial);
      await traffic.poll();
      const isCleanup = traffic.statements.every((late) => late.role === 'work' && profile.queues.owns(late));
      if (isCleanup) return trial;
      profile.lengthenLags(requests);
      await this.background.settle(profile.findLag(requests));
      await this.undo();
      if (tries === LEAK_TRIES) return { ...trial, isSettled: false };
    }
  }

  async #start(instances: readonly string[]): Promise<void> {
    await settleAll(instances.map((instance) => this.cluster.restart(instance)));
    const trouble = await this.cluster.awaitReady?.(this.signal);
    this.signal.throwIfAborted();
    if (trouble !== undefined) throw new FailedRestart(trouble);
  }

  async #runOnce(requests: readonly string[], plan: TrialPlan, precautions: Precautions): Promise<Trial> {
    const { data, queues } = this.profile;
    const { start, source } = this.#state;
    this.#checkTime();
    if (precautions.restarts || requests.some((name) => data.needsRestart.has(name))) await this.restart();
    if (performance.now() - this.#undoneMs > PAUSE_MAX_MS) await this.undo();
    this.#isFresh = false;
    const senders = requests.map((name) => this.#state.requests[name]);
    const watch = this.#planWatch(requests, plan, precautions);
    const send = (): Promise<TrialRecord> => new TrialRunner(this, plan, senders, watch).run();
    await this.log.skipIds(plan.skips ?? []);
    const begunMs = Date.now();
    const { responses, ...record } = await send();
    const span = [begunMs, Date.now()] as const;
    if (requests.length === 1) this.#inspectSingle(requests[0], plan, responses[0], record);

    const isLost = responses.some((response) => response.isLost);
    const hasExited = (isLost || plan.fault !== undefined) && (await this.#hasExited(isLost));
    const changes = await this.log.read(start);
    const ids = this.log.listIds(start);
    const job = record.unfinishedJob;
    // The statements of a start look like the report of a failure.
    const afterMs = job?.state === 'failed' && plan.fault !== 'kill' ? span[1] - GAP_MS : 0;
    const awaitsRedelivery = job !== undefined && (job.isSwept || queues.hasDeadline(changes, afterMs));
    const violations = await this.#findViolations(plan, responses, awaitsRedelivery);
    // A request that is still at work would spoil the next trial, and its locks would block the undo.
    const mayStillWork = record.isStuck || record.hasTimedOut;
    const isBroken = mayStillWork || hasExited || record.hasLostWorker;
    const repeat = (): Promise<TrialRecord> => this.undo().then(send);
    const leaks = await this.leakWatch.findLeaks({ ...record, responses }, isBroken ? undefined : repeat);
    if (leaks.length > 0) this.isSpoilt = this.isInTests;
    await (isBroken || leaks.length > 0 ? this.restart() : this.undo());
    return {
      ...record,
      leaks,
      requests,
      source,
      outcomes: responses.map((response, at) => findOutcome(response, data.redirects.get(requests[at]))),
      results: responses.map(({ result = '' }) => result),
      redirects: responses.map(({ redirect }) => redirect),
      changes,
      ids,
      span,
      violations,
      awaitsRedelivery,
      hasClaimedJob: job?.state === 'claimed',
      hasCrashed: hasExited || record.hasRebooted,
    };
  }

  #planWatch(
    requests: readonly string[],
    { fault, breakpoint }: TrialPlan,
    precautions: Precautions,
  ): WatchOptions {
    const { profile } = this;
    const { isPatient = false, isCareful = false } = precautions;
    // Where a worker takes the job, its polls tell more than silence does.
    const hasTimer = (name: string): boolean => profile.data.lags.has(name) && !profile.jobs.hasWorker(name);
    const mayWorkSilently = fault === 'kill' || requests.some(hasTimer);
    const quietMs = isPatient || (isCareful && mayWorkSilently) ? PATIENT_MS : 0;
    return {
      requests,
      isPatient,
      isCareful,
      quietMs,
      lagMs: profile.findLag(requests),
      isDisturbed: breakpoint !== undefined,
    };
  }

  /** Only a request by itself shows that the target's code for it is wrong, or that it goes to another instance. */
  #inspectSingle(
    name: string,
    plan: TrialPlan,
    { bug }: Response,
    { sent, instances }: Omit<TrialRecord, 'responses'>,
  ): void {
    if (bug !== undefined && plan.breakpoint === undefined)
      throw new UsageError(`the request "${name}": ${describeThrown(bug)}`);
    const senders = sent.flatMap(({ isJob, from }) => (isJob ? [] : from));
    if (senders.length > 0 && !senders.includes(instances[0])) this.profile.data.ignoresInstance = true;
  }

  /** After a lost reply or a kill, a request that has failed may still have done its work. */
  async #findViolations(
    { fault, serialRuns = [] }: TrialPlan,
    responses: readonly Response[],
    awaitsRedelivery: boolean,
  ): Promise<Violation[]> {
    const { successes = [], violations: atStart = [] } = this.#entered ?? {};
    const check = (runs: readonly Pick<Response, 'successes'>[]): Promise<Violation[]> =>
      this.#invariants.check([...successes, ...runs.flatMap((run) => run.successes)], !awaitsRedelivery);
    const isAmong = (violations: readonly Violation[], { invariant }: Violation): boolean =>
      violations.some((violation) => violation.invariant === invariant);
    const violations = (await check(responses)).filter((violation) => !isAmong(atStart, violation));
    const isIndefinite = (fault === 'lose' || fault === 'kill') && !isOk(responses[0].outcome);
    if (violations.length === 0 || !isIndefinite) return violations;
    const ifSucceeded = await check(serialRuns);
    return violations.filter((violation) => isAmong(ifSucceeded, violation));
  }

  /** @param isLikely whether to wait a moment, because the sockets of a process close before its exit is noticed */
  #hasExited(isLikely: boolean): Promise<boolean> {
    return this.traffic.until(async () => (await this.listDown()).length > 0, isLikely ? EXIT_MS : 0);
  }

  get #state(): StartingState {
    assert(this.#entered !== undefined, 'a starting state has been entered');
    return this.#entered.state;
  }
}

/** A form tells of an error by the page that it leads to, or by showing itself again. */
function findOutcome({ outcome, redirect }: Response, successRoute: string | undefined): RequestOutcome {
  const route = redirect?.route ?? '';
  if (!isOk(outcome) || route === (successRoute ?? route)) return outcome;
  return {
    type: 'refused',
    message: redirect === undefined ? `it did not redirect to ${successRoute}` : `it redirected to ${route}`,
  };
}
