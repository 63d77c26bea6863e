/**
 * Runs the search, and adds its report to the run's history. A finding is valid even if the search does not finish, so
 * after Ctrl-C or an error, the history still gets a report of what has been found.
 */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { UsageError, messageOf } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { quoted } from '../../base/shell.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import {
  RACES,
  type RaceFinding,
  type RaceReport,
  type RaceSettings,
  readRaceSettings,
} from '../../history/external/races.ts';
import type { StartedRun } from '../../run/test-request.ts';
import { listDataInvariants } from '../../run/target/target.ts';
import type { RaceSearchOptions } from '../search/context.ts';
import { FreshClusters } from './fresh-clusters.ts';
import { abandonAfterInterrupt } from './interrupt.ts';
import { listUntestedReasons } from './repro.ts';

const EMPTY_REPORT = { requests: [], pairs: [], breaks: 0, noise: [], notes: [] };

export interface SearchRunContext {
  readonly run: StartedRun;
  readonly cluster: Cluster;
  readonly addEntry: (name: string, value: unknown) => unknown;
  /** Shows a line of progress. A `routine` line may be left out of a log that is not a terminal. */
  readonly say: (line: string, kind?: 'routine') => void;
  /** When the search's time budget began, by `performance.now()`. */
  readonly begunMs: number;
}

export class SearchRun {
  readonly #context: SearchRunContext;
  readonly #settings: RaceSettings;
  readonly #freshClusters: FreshClusters;
  readonly #findings: RaceFinding[] = [];
  /** Creates a report of the search so far. The search provides this function once it has begun. */
  #createInterruptedReport: (() => RaceReport) | undefined;

  constructor(context: SearchRunContext) {
    this.#context = context;
    this.#settings = readRaceSettings(context.run.plan);
    this.#freshClusters = new FreshClusters(context.run);
  }

  /** Call once. Rejects if the search does. */
  async perform(searchRaces: (options: RaceSearchOptions) => Promise<RaceReport>): Promise<void> {
    const { run } = this.#context;
    try {
      const report = await abandonAfterInterrupt(searchRaces(this.#createOptions()), run.signal);
      const untestedReasons = run.signal.aborted ? [] : listUntestedReasons(this.#settings, report);
      // `doubts` are the reasons why the search cannot pass.
      this.#addReport({ ...report, doubts: [...untestedReasons, ...report.doubts] });
    } catch (error) {
      const report = this.#createPartialReport(error);
      if (report !== undefined) this.#addReport(report);
      throw error;
    } finally {
      await this.#freshClusters.awaitStopped();
    }
  }

  #createOptions(): RaceSearchOptions {
    const { run, cluster, say, begunMs } = this.#context;
    return {
      cluster,
      withFreshCluster: (work) => this.#freshClusters.use(work),
      requests: run.target.requests,
      invariants: listDataInvariants(run.target),
      ignore: run.target.ignore,
      settings: withRecordingDirectory(this.#settings, run),
      projectFolders: [findCommandDirectory(run), dirname(fileURLToPath(run.targetModule))],
      begunMs,
      timeoutMs: run.plan.operationTimeoutMs,
      directory: run.clusterPlan.directory,
      signal: run.signal,
      say,
      onBegin: (createReport) => (this.#createInterruptedReport = createReport),
      onFinding: (finding) => this.#addFinding(finding),
    };
  }

  #addFinding(finding: RaceFinding): void {
    this.#findings.push(finding);
    // A finding that only follows from an announced finding can wait for the report.
    if (finding.cause !== undefined) return;
    this.#context.say(`${finding.severity === 'failure' ? 'found' : 'warning'}: ${finding.sentence}`);
  }

  /** Returns the report of a search that has ended with this error, or undefined if there is nothing to report. */
  #createPartialReport(error: unknown): RaceReport | undefined {
    const isInterrupted = this.#context.run.signal.aborted;
    if (isInterrupted && this.#createInterruptedReport !== undefined) return this.#createInterruptedReport();
    if (this.#findings.length === 0) return undefined;
    const doubts = [{ requests: [], sentence: `The search ended early: ${messageOf(error)}` }];
    return { ...EMPTY_REPORT, findings: this.#findings, doubts };
  }

  /** A checker sees only the history, so the entry includes the settings that affect the verdict. */
  #addReport(report: RaceReport): void {
    const { only, part, strict } = this.#settings;
    this.#context.addEntry(RACES, { ...report, ...defined({ only, part, strict }) });
  }
}

/** Makes the command of `--record` or `--tests` run in its original directory, even in a replay from elsewhere. */
function withRecordingDirectory(settings: RaceSettings, run: StartedRun): RaceSettings {
  const field = settings.tests === undefined ? 'record' : 'tests';
  const command = settings[field];
  if (typeof command !== 'string') return settings;
  const directory = findCommandDirectory(run);
  if (directory === process.cwd()) return settings;
  if (!existsSync(directory))
    throw new UsageError(
      `recordedIn: there is no directory ${directory} to run "${command}" in; ` +
        "set this field to that directory's path from the target's file",
    );
  return { ...settings, [field]: `cd ${quoted(directory)}; ${command}` };
}

function findCommandDirectory({ plan: { recordedIn }, targetModule }: StartedRun): string {
  return recordedIn === undefined ? process.cwd() : resolve(dirname(fileURLToPath(targetModule)), recordedIn);
}
