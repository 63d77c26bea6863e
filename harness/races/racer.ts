/** What every search has, wherever its requests come from: its budget, what it has learned, and what it has found. */
import { timerMs } from '../base/time.ts';
import { formatList } from '../base/words.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { DataInvariant } from '../external/invariants/invariant.ts';
import type { RaceFinding, RaceSettings } from '../history/external/races.ts';
import { Findings } from './findings.ts';
import { Habits } from './habits.ts';
import { Bookkeeping } from './judge/bookkeeping.ts';
import { Noise } from './judge/noise.ts';
import { Points } from './points.ts';
import type { Requests } from '../external/app/requests.ts';
import { SceneSearch } from './scene.ts';
import { type Selection, isNamed } from './selection.ts';
import { FailedRestart, Stage } from './stage.ts';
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
  /** Ends the search early. It then reports what it has, with a doubt. */
  readonly signal: AbortSignal;
  /** Gets a line for people. A routine one tells the progress, and replaces the one before it. */
  readonly say: (line: string, kind?: 'routine') => void;
  /** Gets each credential of the fresh clusters' users, as the first cluster's `system.listen` does for its own. */
  readonly onCredentials: (secret: readonly string[]) => void;
  /** Called as soon as a finding is confirmed. */
  readonly onFinding: (finding: RaceFinding) => void;
}

export class OutOfTime extends Error {}

export class Racer {
  readonly search: RaceSearch;
  readonly noise: Noise;
  readonly habits = new Habits();
  readonly tally = new Tally();
  readonly findings: Findings;
  deadlineMs: number;
  readonly #bookkeeping: Bookkeeping;
  readonly #points: Points;
  /** An anomaly is repeated even after the budget, because it may turn an unknown verdict into a failure. */
  #isConfirming = false;
  #hasAnnounced = false;
  #shownMs = 0;

  constructor(search: RaceSearch) {
    this.search = search;
    this.noise = new Noise(search.ignore);
    this.#bookkeeping = new Bookkeeping(this.noise);
    this.#points = new Points(this.noise, this.habits.jobs);
    this.findings = new Findings({ noise: this.noise, bookkeeping: this.#bookkeeping }, search.onFinding);
    this.deadlineMs = search.begunMs + search.settings.budgetMs;
  }

  async withStage<T>(cluster: Cluster, work: (stage: Stage) => Promise<T>): Promise<T> {
    const { invariants, timeoutMs, signal, settings, say } = this.search;
    const stage = await Stage.open(cluster, {
      invariants,
      timeoutMs,
      signal,
      say,
      checkTime: () => this.checkTime(),
      habits: this.habits,
      noise: this.noise,
      isInTests: settings.tests !== undefined,
    });
    return work(stage).finally(() => stage.close());
  }

  /** Aborts with the search, or at the end of the budget. A confirmation gets as long again. */
  limitTime(): AbortSignal {
    const leftMs = this.#isConfirming ? this.search.settings.budgetMs : this.deadlineMs - performance.now();
    const late = new AbortController();
    setTimeout(() => late.abort(new OutOfTime()), timerMs(Math.max(0, leftMs + 1))).unref();
    return AbortSignal.any([this.search.signal, late.signal]);
  }

  checkTime(): void {
    this.search.signal.throwIfAborted();
    if (!this.#isConfirming && performance.now() > this.deadlineMs) throw new OutOfTime();
  }

  /** The stage has entered the scene. */
  searchScene(
    stage: Stage,
    selection: Selection,
    tally: Tally,
    afterStep?: () => Promise<void>,
  ): Promise<void> {
    const { settings, say } = this.search;
    return SceneSearch.run(selection, {
      stage,
      tally,
      say,
      habits: this.habits,
      noise: this.noise,
      findings: this.findings,
      bookkeeping: this.#bookkeeping,
      points: this.#points,
      isPart: settings.part !== undefined,
      afterStep: async () => {
        if (performance.now() - this.#shownMs > PROGRESS_MS) {
          this.#shownMs = performance.now();
          say(`racing: ${this.tally.progress}`, 'routine');
        }
        await afterStep?.();
      },
    });
  }

  /** Prints the first failure at once, because a fresh start may take longer than all trials so far. */
  announce(): void {
    const failure = this.findings.listUnconfirmed('failure').at(0);
    if (failure === undefined || this.#hasAnnounced) return;
    this.#hasAnnounced = true;
    this.search.say(`suspected: ${failure.sentence}`);
  }

  /** @param repeat is called if any anomaly is pending */
  async confirm(repeat: () => Promise<void>): Promise<void> {
    if (this.findings.listUnconfirmed().length === 0) return;
    this.announce();
    this.search.say(`repeating a finding after a fresh start; ${this.tally.progress}`, 'routine');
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

  async noteLimits(stage: Stage): Promise<void> {
    const { system, log, isInTests } = stage;
    const { restarts, isPinned } = this.habits;
    const { part, only = [] } = this.search.settings;
    const { tally } = this;
    if (tally.writers.size === 0 && !tally.isEmpty && !(isInTests && tally.hasDoubts))
      tally.doubt(
        [],
        'No request changed any data but bookkeeping, so nothing was tested. Race requests that write',
      );
    for (const requests of part === undefined ? only : [])
      if (!tally.planned.some((planned) => isNamed(planned, requests)))
        tally.doubt(requests, `The recording has no state from which to race ${requests.join(' and ')}`);
    if (isInTests)
      tally.note('The tests run the application in one process, so a mutex inside it may hide a race.');
    else if (system.entries.length === 1)
      tally.note('There was one instance, so a mutex inside its process may hide a race.');
    else if (isPinned)
      tally.note(
        'A request ignored the instance that it was given, so a mutex inside a process may hide a race.',
      );
    if (restarts.size > 0 && !isInTests)
      tally.note(
        `The instances remember ${formatList([...restarts])}, so they were restarted for each such trial.`,
      );
    const { unused } = this.noise.ignored;
    if (unused.length > 0 && part === undefined && only.length === 0)
      tally.note(`No request changed ${formatList(unused)}, which the target ignores. Check the spelling.`);
    if (log.unlogged.length > 0)
      tally.note(`The data of ${formatList(log.unlogged)} was neither compared nor taken back.`);
    await this.#noteWorkers(stage);
  }

  async #noteWorkers({ application, background, jobs }: Stage): Promise<void> {
    const { workers } = background;
    const { tally } = this;
    const callers = await application.listCallers();
    for (const worker of workers.filter((node) => !callers.includes(node)))
      tally.doubt(
        [],
        `The worker ${worker} never connected to a service, so no job of it was tested. ` +
          'Make it use the addresses that it is given, or remove it from the target',
      );
    const hasJobs = (node: string): boolean =>
      jobs.workers.has(node) || jobs.polls.some(({ senders }) => senders.has(node));
    const idle = workers.filter((node) => callers.includes(node) && !hasJobs(node));
    if (idle.length > 0) tally.note(`Untested: ${formatList(idle)}, because no request led to a job there.`);
    if (jobs.polls.some(({ senders }) => senders.size === 1))
      tally.note(
        'A queue has its workers in one process. Unless that runs jobs concurrently, no two of them were raced.',
      );
    const { names } = jobs.queues;
    if (names.length > 0) tally.note(`Not compared, because it is a queue's own data: ${names.join(', ')}.`);
  }
}
