/** What every search has, wherever its requests come from: its budget, what it has learned, and what it has found. */
import { tryReadFile } from '../../base/attempt.ts';
import { timerMs } from '../../base/time.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { Requests } from '../../external/app/requests.ts';
import type { DataInvariant } from '../../external/invariants/invariant.ts';
import type { RaceFinding, RaceReport, RaceSettings } from '../../history/external/races.ts';
import { AppSession, FailedRestart } from '../execution/app-session.ts';
import { RouteNames } from '../planning/route-names.ts';
import { ProfileData } from '../profile/data.ts';
import { AppProfile } from '../profile/profile.ts';
import { Findings } from './findings.ts';
import { Tally } from './tally.ts';

const PROGRESS_MS = 1000;

export interface RaceSearch {
  /** A started application. Its plan has `tracesOrigins`. */
  readonly cluster: Cluster;
  /** Starts another cluster like it, without a directory, for as long as the work takes. */
  readonly withFreshCluster: <T>(work: (cluster: Cluster) => Promise<T>) => Promise<T>;
  /** Absent only if `settings.record` or `settings.tests` is present. */
  readonly requests: Requests | undefined;
  readonly invariants: readonly (readonly [string, DataInvariant])[];
  /** The target's `ignore`. */
  readonly ignore?: readonly string[] | undefined;
  readonly settings: RaceSettings;
  /** When the budget began, by `performance.now()`. */
  readonly begunMs: number;
  /** The time that one request may take. */
  readonly timeoutMs: number;
  /** The run's directory. */
  readonly directory: string;
  /** Ends the search early. It then reports what it has, and its verdict is at best unknown. */
  readonly signal: AbortSignal;
  /** Gets a line for people. A `routine` line tells the progress, and replaces the line before it. */
  readonly say: (line: string, kind?: 'routine') => void;
  /** Gets each credential of the fresh clusters' users, as the first cluster's `system.listen` does for its own. */
  readonly onCredentials: (secret: readonly string[]) => void;
  /** Gets a function that reports what is known, for a search that does not end after an interruption. */
  readonly onBegin?: (reportInterrupted: () => RaceReport) => void;
  /** Called as soon as a finding is confirmed. */
  readonly onFinding: (finding: RaceFinding) => void;
}

export class OutOfTime extends Error {}

export class SearchContext {
  readonly options: RaceSearch;
  readonly profile: AppProfile;
  readonly routes: RouteNames;
  readonly tally = new Tally();
  readonly findings: Findings;
  deadlineMs: number;
  /** How far the first run of the user's tests has come. */
  tests: { requests: number; readonly outputFile: string; outputAtEnd?: string } | undefined;
  /** An anomaly is repeated even after the budget, because it may turn an unknown verdict into a failure. */
  #isConfirming = false;
  #hasAnnounced = false;
  #shownMs = 0;

  constructor(options: RaceSearch) {
    this.options = options;
    this.profile = new AppProfile(new ProfileData(options.ignore));
    this.routes = new RouteNames(this.profile.ignored, options.settings.only);
    this.findings = new Findings(this.profile, this.routes, options.onFinding);
    this.deadlineMs = options.begunMs + options.settings.budgetMs;
  }

  readonly showProgress = (line: string): void => this.options.say(line, 'routine');

  async withSession<T>(cluster: Cluster, work: (session: AppSession) => Promise<T>): Promise<T> {
    const { options, profile, showProgress, checkTime } = this;
    const isInTests = options.settings.tests !== undefined;
    const session = await AppSession.open(cluster, {
      ...options,
      profile,
      showProgress,
      checkTime,
      isInTests,
    });
    return work(session).finally(() => session.close());
  }

  /** Aborts with the search, or at the end of the budget. A confirmation gets as long again. */
  limitTime(): AbortSignal {
    const leftMs = this.#isConfirming ? this.options.settings.budgetMs : this.deadlineMs - performance.now();
    const late = new AbortController();
    setTimeout(() => late.abort(new OutOfTime()), timerMs(Math.max(0, leftMs + 1))).unref();
    const limit = AbortSignal.any([this.options.signal, late.signal]);
    // A runner that is stopped reports its tests as failed, which would hide what they were doing.
    limit.addEventListener('abort', () => {
      if (this.tests?.requests === 0) this.tests.outputAtEnd ??= tryReadFile(this.tests.outputFile);
    });
    return limit;
  }

  readonly checkTime = (): void => {
    this.options.signal.throwIfAborted();
    if (!this.#isConfirming && performance.now() > this.deadlineMs) throw new OutOfTime();
  };

  showTally(): void {
    if (performance.now() - this.#shownMs <= PROGRESS_MS) return;
    this.#shownMs = performance.now();
    this.showProgress(`racing: ${this.tally.progress}`);
  }

  /** Prints the first failure at once, because a fresh start may take longer than all trials so far. */
  announce(): void {
    const failure = this.#hasAnnounced ? undefined : this.findings.listUnconfirmed('failure').at(0);
    if (failure === undefined) return;
    this.#hasAnnounced = true;
    this.options.say(`suspected: ${failure.sentence}`);
  }

  /** @param repeat is called if any anomaly is pending */
  async confirm(repeat: () => Promise<void>): Promise<void> {
    if (this.findings.listUnconfirmed().length === 0) return;
    this.announce();
    this.showProgress(`repeating a finding after a fresh start; ${this.tally.progress}`);
    this.#isConfirming = true;
    await repeat().finally(() => (this.#isConfirming = false));
  }

  /** Confirms what the work has found, also if the budget or a failed restart ends it. */
  async confirmAfter(work: Promise<void>, repeat: () => Promise<void>): Promise<void> {
    await work.catch(async (error: unknown) => {
      if (error instanceof OutOfTime || error instanceof FailedRestart) await this.confirm(repeat);
      throw error;
    });
    await this.confirm(repeat);
  }
}
