/**
 * Runs trials on one started application. A trial sends its requests (trial-runner.ts), reads their changes from the
 * change log, checks the target's invariants, and undoes the changes. The instances keep running, so a trial takes
 * milliseconds. They are restarted only if a trial has damaged them, or to empty their caches.
 */
import assert from 'node:assert/strict';
import { HarnessError } from '../../base/errors.ts';
import { settleAll } from '../../base/settle.ts';
import type { SystemAccess } from '../../cluster/access.ts';
import type { Application } from '../../cluster/application.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { ChangeLog } from '../../external/change-log.ts';
import type { DataInvariant } from '../../invariants/external/invariant.ts';
import { Invariants } from '../../invariants/races/check.ts';
import type { ObservedTrial, Violation } from '../observation/observation.ts';
import type { ClassifiedStatement } from '../observation/statement.ts';
import type { StartingState } from '../planning/starting-state.ts';
import { lengthenLags } from '../profile/lags.ts';
import type { AppProfile } from '../profile/profile.ts';
import { Background } from './background.ts';
import { Classifier } from './classifier.ts';
import { FileWriters } from './file-writers.ts';
import { LeakWatch } from './leak-watch.ts';
import { mayBeRedelivered } from './redelivery.ts';
import { type Redirect, type Success, checkRedirect } from './response.ts';
import type { RunningApp } from './running-app.ts';
import { Traffic } from './traffic.ts';
import { hasInstanceExited, haveAllWorkersStopped, inspectSingleRequest } from './trial-checks.ts';
import type { TrialPlan, TrialRecord } from './trial-plan.ts';
import { TrialRunner } from './trial-runner.ts';
import { type Baseline, findNewViolations } from './violations.ts';
import { type ExtraWaits, createWatchOptions } from './watch-options.ts';

/** How often a trial is run before its background work counts as never ending. Each try waits longer for that work. */
const LATE_WORK_TRIES_MAX = 3;
/** Redis keys of the starting state may expire between trials. If the last undo is older than this, it is repeated. */
const UNDO_AGE_MAX_MS = 250;

/** The application did not start again. The session can run no further trial, but earlier findings remain valid. */
export class FailedRestart extends HarnessError {}

/** A request has left a transaction open. Each further trial of that request would use up another pooled connection. */
export class LeakedTransaction extends Error {
  readonly run: { readonly schedule: TrialPlan; readonly precautions: Precautions; readonly trial: Trial };

  constructor(run: LeakedTransaction['run']) {
    super('a request has left a transaction open');
    this.run = run;
  }
}

export interface SessionOptions extends Pick<RunningApp, 'profile' | 'signal' | 'timeoutMs'> {
  readonly invariants: readonly (readonly [name: string, invariant: DataInvariant])[];
  /** Whether the application runs inside the user's tests. It then has one process, which cannot be restarted. */
  readonly isInTests: boolean;
  readonly fileWriters?: FileWriters;
  /** Called before each trial. It throws to end the search. */
  readonly checkTime: () => void;
  readonly showProgress: (line: string) => void;
}

/** Measures that make a trial slower but more reliable. The search adds them when a quick trial looks suspicious. */
export interface Precautions extends Partial<ExtraWaits> {
  /** Whether to restart the instances before the trial, which empties their caches. */
  readonly restarts?: boolean;
}

export interface Trial extends ObservedTrial, Omit<TrialRecord, 'responses'> {
  /** Where each of `requests` was redirected to, if it was redirected and has succeeded. */
  readonly redirects: readonly (Redirect | undefined)[];
  readonly source: StartingState['source'];
  /** Whether, after a fault, no worker at all has come back to one of the requests' queues. */
  readonly hasLostAllWorkers: boolean;
}

interface EnteredState extends Baseline {
  readonly state: StartingState;
}

interface EndedTrial extends TrialRecord, Pick<Trial, 'span'> {
  /** Whether an instance has exited by itself. */
  readonly hasExited: boolean;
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
  readonly fileWriters: FileWriters;
  readonly #checkTime: () => void;
  readonly #invariants: Invariants;
  #entered: EnteredState | undefined;
  #hasLeaked = false;
  /** Whether no request has run since the instances were restarted. */
  #isFreshlyRestarted = false;
  /** When the last undo ended, by `performance.now()`. */
  #lastUndoMs = 0;

  private constructor(cluster: Cluster, log: ChangeLog, openedMs: number, options: SessionOptions) {
    const { system } = cluster;
    assert(system?.application !== undefined, 'the cluster is that of an application');
    const databases = system.databases?.() ?? [];
    // `bytes` is the protocol of a service whose statements the proxy cannot read.
    const protocolNames = system.application.services.map(
      (service) => databases.find(({ address }) => address === cluster.endpoint(service))?.wire ?? 'bytes',
    );
    this.cluster = cluster;
    this.system = system;
    this.application = system.application;
    this.log = log;
    this.profile = options.profile;
    this.signal = options.signal;
    this.timeoutMs = options.timeoutMs;
    this.isInTests = options.isInTests;
    this.fileWriters = options.fileWriters ?? new FileWriters();
    this.traffic = new Traffic(system.application, protocolNames, new Classifier(log, this.profile));
    this.leakWatch = new LeakWatch(this.traffic, system.tracer, this.isInTests);
    this.background = new Background(this, openedMs, options.showProgress);
    this.#checkTime = options.checkTime;
    this.#invariants = new Invariants(options.invariants, databases, system.runHook);
  }

  /** Begins to trace the application's statements, and to log the changes to its data. */
  static async open(cluster: Cluster, options: SessionOptions): Promise<AppSession> {
    // The first call of `steer` makes the proxies trace the statements.
    await cluster.system?.application?.steer();
    const openedMs = performance.now();
    const log = await ChangeLog.open(cluster.system?.databases?.() ?? [], {
      hasShortNames: options.isInTests,
    });
    return new AppSession(cluster, log, openedMs, options);
  }

  /** Whether a leaked transaction has used up a connection of the tests' process. The tests must then run again. */
  get hasLeakedInTests(): boolean {
    return this.isInTests && this.#hasLeaked;
  }

  async close(): Promise<void> {
    this.#invariants.close();
    await this.log.close();
  }

  /**
   * Restores the data of a starting state, from which all further trials begin. Returns the invariants that are
   * already violated there.
   *
   * @param successes the operations that have built the state
   */
  async enter(state: StartingState, successes: readonly Success[] = []): Promise<Violation[]> {
    await this.log.undo(state.start);
    this.#entered = { state, successes, violations: await this.#invariants.check(successes) };
    return this.#entered.violations;
  }

  async undo(): Promise<void> {
    await this.log.undo(this.#current.state.start);
    this.#lastUndoMs = performance.now();
  }

  /** Restarts all instances, to empty their memory. Inside the user's tests, this can only end open transactions. */
  async restart(): Promise<void> {
    if (this.#isFreshlyRestarted) return;
    const { instances } = this.application;
    await settleAll(instances.map((instance) => this.cluster.kill(instance)));
    if (this.isInTests && this.traffic.hasUncommitted)
      await this.application.resetConnections(this.system.entries[0]);
    // The instances may load data into their caches as they start, so they must find the starting state.
    await this.undo();
    await this.fileWriters.whileStarting(instances, async () => {
      await this.#start(instances);
      await this.background.awaitStartupWork();
    });
    // The start itself may have written data.
    await this.undo();
    this.#isFreshlyRestarted = true;
  }

  async reboot(instance: string, onDown: () => Promise<void>): Promise<void> {
    await this.cluster.kill(instance);
    await this.application.drop(instance);
    await onDown();
    await this.fileWriters.whileStarting([instance], () => this.#start([instance]));
    await this.background.awaitPolls([instance]);
  }

  async listDown(): Promise<string[]> {
    const { instances } = this.application;
    const states = await Promise.all(instances.map((instance) => this.cluster.state(instance)));
    return instances.filter((_, index) => states[index] === 'down');
  }

  /**
   * Runs a trial of the named requests. If statements still arrive after the trial's data was read, that data was
   * incomplete, so the trial is repeated with a longer wait. Throws LeakedTransaction, StoppedCopy or FailedRestart.
   */
  async run(requests: readonly string[], plan: TrialPlan, precautions: Precautions = {}): Promise<Trial> {
    const { profile } = this;
    for (let tries = 1; ; tries++) {
      await this.#prepareTrial(requests, precautions);
      const trial = await this.fileWriters.checkTrial(requests, () =>
        this.#runOnce(requests, plan, precautions),
      );
      if (trial.leaks?.length) throw new LeakedTransaction({ schedule: plan, precautions, trial });
      if (plan.breakpoint === undefined) profile.learnSerialRun(trial);
      if (!(await this.#hasLateWork())) return trial;
      lengthenLags(requests, profile.data);
      await this.background.settle(profile.findLagMs(requests));
      await this.undo();
      if (tries === LATE_WORK_TRIES_MAX) return { ...trial, isSettled: false };
    }
  }

  async #start(instances: readonly string[]): Promise<void> {
    await settleAll(instances.map((instance) => this.cluster.restart(instance)));
    const failure = await this.cluster.awaitReady?.(this.signal);
    this.signal.throwIfAborted();
    if (failure !== undefined) throw new FailedRestart(failure);
  }

  /** Throws if the search's time is up. Otherwise, makes sure that the instances and the data are ready. */
  async #prepareTrial(requests: readonly string[], { restarts }: Precautions): Promise<void> {
    this.#checkTime();
    if (restarts || requests.some((name) => this.profile.data.needsRestart.has(name))) await this.restart();
    if (performance.now() - this.#lastUndoMs > UNDO_AGE_MAX_MS) await this.undo();
    this.#isFreshlyRestarted = false;
  }

  /** Sends the requests, reads what they have changed, and restores the starting state. */
  async #runOnce(requests: readonly string[], plan: TrialPlan, precautions: Precautions): Promise<Trial> {
    const { state } = this.#current;
    const functions = requests.map((name) => state.requests[name]);
    const watchOptions = createWatchOptions(requests, plan, precautions, this.profile);
    const sendRequests = (): Promise<TrialRecord> =>
      new TrialRunner(this, plan, functions, watchOptions).run();
    await this.log.skipIds(plan.skips ?? []);
    const begunMs = Date.now();
    const record = await sendRequests();
    const span = [begunMs, Date.now()] as const;
    if (requests.length === 1) inspectSingleRequest(requests[0], plan, record, this.profile);
    const hasExited = await hasInstanceExited(this, plan, record.responses);
    const trial = await this.#readResults(requests, plan, { ...record, span, hasExited });

    // A request that is still working would disturb the next trial, and its locks would block the undo.
    const mayStillWork = record.isStuck || record.hasTimedOut;
    const isDamaged = mayStillWork || hasExited || record.hasLostWorker;
    const repeatTrial = (): Promise<TrialRecord> => this.undo().then(sendRequests);
    const leaks = await this.leakWatch.findLeaks(record, isDamaged ? undefined : repeatTrial);
    if (leaks.length > 0) this.#hasLeaked = true;
    if (isDamaged || leaks.length > 0) await this.restart();
    else await this.undo();
    return { ...trial, leaks };
  }

  /** Reads the data that a trial has left, and checks the invariants and the workers. It must come before the undo. */
  async #readResults(requests: readonly string[], plan: TrialPlan, ended: EndedTrial): Promise<Trial> {
    const { profile } = this;
    const { start, source } = this.#current.state;
    const { responses, hasExited, ...record } = ended;
    const [, endedMs] = record.span;
    const changes = await this.log.read(start);
    const ids = this.log.listIds(start);
    const awaitsRedelivery =
      record.unfinishedJob !== undefined &&
      mayBeRedelivered(record.unfinishedJob, { fault: plan.fault, changes, endedMs }, profile);
    const violations = await findNewViolations(this.#invariants, this.#current, {
      plan,
      responses,
      awaitsRedelivery,
    });
    // A worker that exits is started again in production. One that lives on without polling is not.
    const mayHaveStoppedPolling = record.hasLostWorker && plan.fault !== undefined && !hasExited;
    const hasLostAllWorkers = mayHaveStoppedPolling && (await haveAllWorkersStopped(this, requests));
    return {
      ...record,
      requests,
      source,
      outcomes: responses.map((response, index) =>
        checkRedirect(response, profile.data.redirects.get(requests[index])),
      ),
      results: responses.map(({ result = '' }) => result),
      redirects: responses.map(({ redirect }) => redirect),
      changes,
      ids,
      violations,
      awaitsRedelivery,
      hasLostAllWorkers,
      hasClaimedJob: record.unfinishedJob?.state === 'claimed',
      hasCrashed: hasExited || record.hasRebooted,
    };
  }

  /** Whether statements have come since the end of the last trial. */
  async #hasLateWork(): Promise<boolean> {
    await this.traffic.refresh();
    // A job queue's cleanup of its internal data does not count, because that data is not compared.
    const isQueueCleanup = (statement: ClassifiedStatement): boolean =>
      statement.role === 'work' && this.profile.queues.usesOnlyInternalData(statement);
    return !this.traffic.statements.every(isQueueCleanup);
  }

  get #current(): EnteredState {
    assert(this.#entered !== undefined, 'a starting state has been entered');
    return this.#entered;
  }
}
