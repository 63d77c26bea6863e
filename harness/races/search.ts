/**
 * The search for races. An application is its own model: two requests that run at once must leave the data as one of
 * their serial orders would. This is the idea of Line-Up (Burckhardt and others, PLDI 2010), applied to databases.
 *
 * - The target's `requests` (send.ts), or a recording (record/), give starting states with their pairs.
 * - scene.ts and pair.ts try them on a running application (stage.ts), with the holds that points.ts has picked.
 * - judge/ compares each trial with the serial runs, and findings.ts repeats what differs after a fresh start.
 */
import assert from 'node:assert/strict';
import { HarnessError, UsageError } from '../base/errors.ts';
import { formatDuration, timerMs } from '../base/time.ts';
import { formatList } from '../base/words.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { DataInvariant } from '../external/invariants/invariant.ts';
import { CREDENTIALS } from '../history/external/background.ts';
import type { RaceFinding, RaceReport, RaceSettings } from '../history/external/races.ts';
import { Findings } from './findings.ts';
import { Bookkeeping } from './judge/bookkeeping.ts';
import { Noise } from './judge/noise.ts';
import { Points } from './points.ts';
import { recordRequests } from './record/record.ts';
import type { Requests, Scene } from './requests.ts';
import { SceneSearch } from './scene.ts';
import { selectTrials } from './selection.ts';
import { prepareRequests } from './send.ts';
import { GAP_MS, Habits, Stage } from './stage.ts';
import { Tally } from './tally.ts';

/** The least time that `requests` gets. */
const PREPARE_MS = 120_000;
/** Fresh starts take at most one part of the time in this many, except for the first and the last. */
const CONFIRM_SHARE = 6;
const PROGRESS_MS = 1000;
/** The silence after which the work of a recorded request is over, without and with background work. */
const RECORD_QUIET_MS = { plain: 5, background: 250 };

export interface RaceSearch {
  /** A started application. Its plan has `tracesOrigins`. */
  readonly cluster: Cluster;
  /** Starts another cluster like it, without a directory, for as long as the work takes. */
  readonly withFreshCluster: <T>(work: (cluster: Cluster) => Promise<T>) => Promise<T>;
  /** Absent only if `settings.record` is present. */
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

/** Rejects with a UsageError if the target's `requests` or invariants are wrong. */
export function searchRaces(search: RaceSearch): Promise<RaceReport> {
  return new Search(search).run();
}

class OutOfTime extends Error {}

class Search {
  readonly #search: RaceSearch;
  readonly #noise: Noise;
  readonly #bookkeeping: Bookkeeping;
  readonly #habits = new Habits();
  readonly #tally = new Tally();
  readonly #findings: Findings;
  #deadlineMs: number;
  #confirmAfterMs = 0;
  /** An anomaly is repeated even after the budget, because it may turn an unknown verdict into a failure. */
  #isConfirming = false;
  /** If not, a fresh start is a restart of the instances. A recording cannot be made again on a second cluster. */
  #startsBeside: boolean;

  constructor(search: RaceSearch) {
    this.#search = search;
    this.#noise = new Noise(search.ignore);
    this.#bookkeeping = new Bookkeeping(this.#noise);
    this.#findings = new Findings({ noise: this.#noise, bookkeeping: this.#bookkeeping }, search.onFinding);
    this.#startsBeside = search.settings.record === undefined;
    this.#deadlineMs = search.begunMs + search.settings.budgetMs;
  }

  async run(): Promise<RaceReport> {
    const { cluster, settings, signal, ignore = [] } = this.#search;
    const tally = this.#tally;
    const budget = `The budget of ${formatDuration(settings.budgetMs)}`;
    const start = formatDuration(performance.now() - this.#search.begunMs);
    try {
      this.#checkTime();
      await (settings.record === undefined
        ? this.#withWritten(cluster, true, (stage, scene) => this.#searchScenes(stage, [scene]))
        : this.#searchRecorded(settings.record));
    } catch (error) {
      if (signal.aborted) tally.doubt([], 'The search was interrupted');
      else if (error instanceof OutOfTime)
        tally.doubt(
          [],
          `${budget} ended with ${tally.describeRest()}; the start took ${start} of it. Raise --budget`,
        );
      else throw error;
    }
    const report = tally.toReport(this.#findings.confirmed, this.#findings.doubts, this.#noise.columns);
    return { ...report, ...(ignore.length > 0 && { ignored: ignore }) };
  }

  /** Runs the target's `requests` on a cluster that has just started. */
  async #withWritten(
    cluster: Cluster,
    isFirst: boolean,
    work: (stage: Stage, scene: Scene) => Promise<void>,
  ): Promise<void> {
    const { requests: prepare, timeoutMs, say } = this.#search;
    assert(
      prepare !== undefined && cluster.system !== undefined,
      'the target is an application with requests',
    );
    if (isFirst) say('making the starting state', 'routine');
    const { requests, successes } = await prepareRequests(
      prepare,
      cluster.system,
      Math.max(PREPARE_MS, timeoutMs),
    );
    await this.#withStage(cluster, async (stage) => {
      await (isFirst ? stage.watchIdle() : stage.letStateAge().then(() => stage.awaitCalm()));
      const names = Object.keys(requests);
      const pairs = names.flatMap((first, at) => names.slice(at).map((second) => [first, second] as const));
      const scene = { start: await stage.log.mark(), requests, pairs };
      const violation = (await stage.enter(scene, successes)).at(0);
      if (violation !== undefined)
        throw new UsageError(
          `the invariant "${violation.invariant}": it is violated in the starting state, ` +
            `by ${JSON.stringify(violation.rows[0])}`,
        );
      await work(stage, scene);
    });
  }

  async #searchRecorded(command: string | true): Promise<void> {
    const { cluster, directory, say, signal, onCredentials } = this.#search;
    await this.#withStage(cluster, async (stage) => {
      await stage.watchIdle();
      const begunMs = performance.now();
      const budget =
        command === true
          ? []
          : [AbortSignal.timeout(timerMs(Math.max(0, Math.ceil(this.#deadlineMs - begunMs))))];
      const quietMs = RECORD_QUIET_MS[this.#habits.hasBackground ? 'background' : 'plain'];
      const { scenes, doubts, notes, secrets } = await recordRequests({
        command,
        directory,
        system: stage.system,
        log: stage.log,
        noise: this.#noise,
        settle: () => stage.settle(quietMs),
        say,
        signal: AbortSignal.any([signal, ...budget]),
      });
      onCredentials(secrets);
      if (command === true) this.#deadlineMs += performance.now() - begunMs;
      for (const doubt of doubts) this.#tally.doubt([], doubt);
      for (const note of notes) this.#tally.note(note);
      await stage.settle(GAP_MS);
      await this.#searchScenes(stage, scenes);
    });
  }

  async #withStage(cluster: Cluster, work: (stage: Stage) => Promise<void>): Promise<void> {
    const { invariants, timeoutMs, signal } = this.#search;
    const stage = await Stage.open(cluster, {
      invariants,
      timeoutMs,
      signal,
      checkTime: () => this.#checkTime(),
      habits: this.#habits,
      noise: this.#noise,
    });
    await work(stage).finally(() => stage.close());
  }

  #checkTime(): void {
    this.#search.signal.throwIfAborted();
    if (!this.#isConfirming && performance.now() > this.#deadlineMs) throw new OutOfTime();
  }

  async #searchScenes(stage: Stage, scenes: readonly Scene[]): Promise<void> {
    const { settings, say } = this.#search;
    const tally = this.#tally;
    const selections = selectTrials(scenes, settings);
    for (const { pairs, breaks } of selections) tally.plan(pairs, breaks);
    let shownMs = 0;
    const context = {
      stage,
      tally,
      say,
      habits: this.#habits,
      noise: this.#noise,
      findings: this.#findings,
      bookkeeping: this.#bookkeeping,
      points: new Points(this.#noise),
      isPart: settings.part !== undefined,
      afterStep: async (): Promise<void> => {
        if (performance.now() - shownMs > PROGRESS_MS) {
          shownMs = performance.now();
          say(`racing: ${tally.progress}`, 'routine');
        }
        // A restart in the middle of a scene could end the sessions that it needs.
        const isDue = this.#startsBeside && performance.now() > this.#confirmAfterMs;
        if (isDue && this.#findings.listUnconfirmed('failure').length > 0) await this.#confirm(stage);
      },
    };
    say('running each request alone', 'routine');
    for (const selection of selections) {
      const { scene } = selection;
      for (const { invariant } of scene.recorded === undefined ? [] : await stage.enter(scene))
        tally.doubt([], `The invariant "${invariant}" is violated by the recording itself, before any race`);
      await SceneSearch.run(selection, context).catch(async (error: unknown) => {
        if (error instanceof OutOfTime) await this.#confirm(stage);
        throw error;
      });
      await this.#confirm(stage);
    }
    this.#noteLimits(stage);
  }

  async #confirm(stage: Stage): Promise<void> {
    const { say } = this.#search;
    const pending = this.#findings.listUnconfirmed();
    if (pending.length === 0) return;
    // A fresh start may take longer than all trials so far.
    const failure = pending.find(({ severity }) => severity === 'failure');
    if (failure !== undefined && this.#confirmAfterMs === 0) say(`suspected: ${failure.sentence}`);
    const begunMs = performance.now();
    say(`repeating a finding after a fresh start; ${this.#tally.progress}`, 'routine');
    this.#isConfirming = true;
    this.#startsBeside &&= await this.#confirmBeside();
    if (!this.#startsBeside) {
      await stage.restart();
      await this.#findings.confirm(stage);
    }
    this.#isConfirming = false;
    this.#confirmAfterMs = begunMs + CONFIRM_SHARE * (performance.now() - begunMs);
  }

  /** Returns false if a second cluster cannot start beside the first, as when the application has a fixed port. */
  async #confirmBeside(): Promise<boolean> {
    const { withFreshCluster, onCredentials, signal } = this.#search;
    const start = { hasSucceeded: false };
    await withFreshCluster(async (cluster) => {
      start.hasSucceeded = true;
      cluster.system?.listen?.(({ f, value }) => {
        if (f === CREDENTIALS) onCredentials((value as { secret: string[] }).secret);
      });
      await this.#withWritten(cluster, false, (fresh) => this.#findings.confirm(fresh));
    }).catch((error: unknown) => {
      if (start.hasSucceeded || signal.aborted || !(error instanceof HarnessError)) throw error;
      this.#tally.note(`Findings were repeated after a restart of the instances, because ${error.message}`);
    });
    return start.hasSucceeded;
  }

  #noteLimits({ system, log }: Stage): void {
    const { restarts, isPinned } = this.#habits;
    const { part, only = [] } = this.#search.settings;
    const tally = this.#tally;
    if (tally.writers.size === 0 && !tally.isEmpty)
      tally.doubt(
        [],
        'No request changed any data but bookkeeping, so nothing was tested. Race requests that write',
      );
    for (const requests of part === undefined ? only : [])
      if (!tally.has(requests))
        tally.doubt(requests, `The recording has no state from which to race ${requests.join(' and ')}`);
    if (system.entries.length === 1)
      tally.note('There was one instance, so a mutex inside its process may hide a race.');
    else if (isPinned)
      tally.note(
        'A request ignored the instance that it was given, so a mutex inside a process may hide a race.',
      );
    if (restarts.size > 0)
      tally.note(
        `The instances remember ${formatList([...restarts])}, so they were restarted for each such trial.`,
      );
    const { unused } = this.#noise.ignored;
    if (unused.length > 0 && part === undefined && only.length === 0)
      tally.note(`No request changed ${formatList(unused)}, which the target ignores. Check the spelling.`);
    if (log.unlogged.length > 0)
      tally.note(`The data of ${formatList(log.unlogged)} was neither compared nor taken back.`);
  }
}
