/** The state that all parts of one search share: its time budget, and what it has learned, tried and found. */
import { join } from 'node:path';
import { tryReadFile } from '../../base/attempt.ts';
import { timerMs } from '../../base/time.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { Requests } from '../../external/app/requests.ts';
import type { DataInvariant } from '../../invariants/external/invariant.ts';
import type { RaceFinding, RaceReport, RaceSettings } from '../../history/external/races.ts';
import { type FileRules, createFileRules, resolvePath } from '../../project/files/rules.ts';
import { AppSession, FailedRestart } from '../execution/app-session.ts';
import { FileWriters } from '../execution/file-writers.ts';
import { RouteNames } from '../planning/route-names.ts';
import { ProfileData } from '../profile/data.ts';
import { AppProfile } from '../profile/profile.ts';
import { Findings } from './findings.ts';
import { Tally } from './tally.ts';

/** The search can finish many pairs in a second, so the line with their counts is not printed after each pair. */
const PROGRESS_INTERVAL_MS = 1000;

export interface RaceSearchOptions {
  /** The started application. Its plan must have `tracesOrigins`, so that findings can name lines of code. */
  readonly cluster: Cluster;
  /** Starts a second copy of the application on fresh databases, and stops the copy when the work ends. */
  readonly withFreshCluster: <T>(work: (cluster: Cluster) => Promise<T>) => Promise<T>;
  /** The target's `requests`. Undefined only if `settings.record` or `settings.tests` supplies the requests. */
  readonly requests: Requests | undefined;
  readonly invariants: readonly (readonly [name: string, invariant: DataInvariant])[];
  /** The target's `ignore`: the tables, columns and keys that are not compared. */
  readonly ignore?: readonly string[] | undefined;
  readonly settings: RaceSettings;
  /** The folder in which the user's command runs, and then the target's folder. */
  readonly projectFolders: readonly string[];
  /** When the budget began, by `performance.now()`. */
  readonly begunMs: number;
  readonly timeoutMs: number;
  /** The run's directory, which gets the logs of the user's commands. */
  readonly directory: string;
  /** Ends the search early. The search then reports what it has found, and cannot pass. */
  readonly signal: AbortSignal;
  /** Prints a line for the user. A `routine` line shows progress, and the next line replaces it. */
  readonly say: (line: string, kind?: 'routine') => void;
  /** Gets a function that builds a report at once. The caller needs it if the search hangs after an interruption. */
  readonly onBegin?: (reportInterrupted: () => RaceReport) => void;
  /** Called as soon as a finding is confirmed. */
  readonly onFinding: (finding: RaceFinding) => void;
}

/** How far the first run of the user's tests has come. A search that ends early explains itself with this. */
interface TestRunProgress {
  requests: number;
  readonly outputFile: string;
  /** The tests' output at the moment when they were stopped, if they had sent no request by then. */
  outputAtEnd?: string;
}

export class OutOfTime extends Error {}

export class SearchContext {
  readonly options: RaceSearchOptions;
  readonly profile: AppProfile;
  /** Names recorded requests after their routes, such as `POST /orders/:id`. */
  readonly routes: RouteNames;
  readonly tally = new Tally();
  readonly findings: Findings;
  readonly fileRules: FileRules;
  readonly fileWriters = new FileWriters();
  /** When the budget ends, by `performance.now()`. The time in which a person records requests extends it. */
  deadlineMs: number;
  /** Undefined unless the search runs inside the user's tests. */
  firstTestRun: TestRunProgress | undefined;
  /** A confirmation goes on after the deadline, because it can turn an unknown verdict into a failure. */
  #isConfirming = false;
  #hasAnnouncedFailure = false;
  #tallyShownAtMs = 0;

  constructor(options: RaceSearchOptions) {
    this.options = options;
    this.profile = new AppProfile(new ProfileData(options.ignore));
    this.routes = new RouteNames(this.profile.ignored, options.settings.only);
    this.findings = new Findings(this.profile, options.onFinding);
    // `allow` may also have addresses such as `localhost:1025`. As paths, they match no file, and so do no harm.
    const rules = createFileRules(options.projectFolders, options.settings.allow);
    const storeDirectory = resolvePath(join(options.directory, '../..'));
    this.fileRules = { ...rules, store: storeDirectory };
    this.deadlineMs = options.begunMs + options.settings.budgetMs;
  }

  readonly showProgress = (line: string): void => this.options.say(line, 'routine');

  /** Opens a session, through which requests are sent to the cluster and undone, for the duration of the work. */
  async withSession<T>(cluster: Cluster, work: (session: AppSession) => Promise<T>): Promise<T> {
    const { options, profile, showProgress, checkTime, fileWriters } = this;
    const isInTests = options.settings.tests !== undefined;
    const session = await AppSession.open(cluster, {
      ...options,
      profile,
      showProgress,
      checkTime,
      isInTests,
      fileWriters,
    });
    return work(session).finally(() => session.close());
  }

  /**
   * Returns a signal for the user's command, which aborts when the search is interrupted or its budget ends. A command
   * that confirms a finding gets a whole budget of its own.
   */
  createTimeLimit(): AbortSignal {
    const remainingMs = this.#isConfirming
      ? this.options.settings.budgetMs
      : this.deadlineMs - performance.now();
    const timeout = new AbortController();
    // The extra millisecond puts the abort after the deadline, so that `checkTime` then throws too.
    setTimeout(() => timeout.abort(new OutOfTime()), timerMs(Math.max(0, remainingMs + 1))).unref();
    const limit = AbortSignal.any([this.options.signal, timeout.signal]);
    limit.addEventListener('abort', () => this.#saveOutputOfIdleTests());
    return limit;
  }

  /** A test runner that is stopped prints its tests as failed. The output from before shows what they were doing. */
  #saveOutputOfIdleTests(): void {
    if (this.firstTestRun?.requests === 0)
      this.firstTestRun.outputAtEnd ??= tryReadFile(this.firstTestRun.outputFile);
  }

  readonly checkTime = (): void => {
    this.options.signal.throwIfAborted();
    if (!this.#isConfirming && performance.now() > this.deadlineMs) throw new OutOfTime();
  };

  /** Prints how many pairs have been tried, unless that was printed a moment ago. */
  showTally(): void {
    if (performance.now() - this.#tallyShownAtMs <= PROGRESS_INTERVAL_MS) return;
    this.#tallyShownAtMs = performance.now();
    this.showProgress(`racing: ${this.tally.progress}`);
  }

  /** Prints the first failure before it is confirmed, because a fresh start may take longer than the search so far. */
  announceFirstFailure(): void {
    if (this.#hasAnnouncedFailure) return;
    const failure = this.findings.listUnconfirmed('failure').at(0);
    if (failure === undefined) return;
    this.#hasAnnouncedFailure = true;
    this.options.say(`suspected: ${failure.sentence}`);
  }

  /**
   * Confirms the anomalies that wait for it, if there are any. The deadline does not apply meanwhile.
   *
   * @param reproduce starts the application afresh, and calls `findings.confirm`
   */
  async confirmPending(reproduce: () => Promise<void>): Promise<void> {
    if (this.findings.listUnconfirmed().length === 0) return;
    this.announceFirstFailure();
    this.showProgress(`repeating a finding after a fresh start; ${this.tally.progress}`);
    this.#isConfirming = true;
    await reproduce().finally(() => (this.#isConfirming = false));
  }

  /** Awaits the work and then confirms its anomalies, even if the budget or a failed restart has ended the work. */
  async confirmAfter(work: Promise<void>, reproduce: () => Promise<void>): Promise<void> {
    try {
      await work;
    } catch (error) {
      if (error instanceof OutOfTime || error instanceof FailedRestart) await this.confirmPending(reproduce);
      throw error;
    }
    await this.confirmPending(reproduce);
  }
}
