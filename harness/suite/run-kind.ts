/**
 * The contract of a kind of run, such as a test or a search for races: how its runs are planned, driven and repeated.
 * Commands and suites ask it, and do not test for a kind. (run/kind.ts is about the kind of *system*.)
 *
 * How a run is described lies where its readers can reach it: in history/external/run-traits.ts for checks and
 * journals, and in reports/run-kinds.ts for reports. tasks/common/run-kinds.ts lists the kinds.
 */
import type { Runtime } from '../cluster/cluster.ts';
import type { KeptFinding } from '../history/findings/finding.ts';
import type { Repro } from '../run/repro/repro.ts';
import type { Scenario } from '../run/repro/scenario.ts';
import type { Driver } from '../run/run.ts';
import type { Testbed } from '../run/testbed.ts';
import type { SuiteTest } from './config.ts';
import type { Entry } from './entries.ts';
import type { RunLine } from './journal.ts';
import type { PlannedEntry } from './plan-entry.ts';

export interface EntryRequest {
  readonly entry: Entry;
  /** The entry as the user wrote it, without defaults. */
  readonly test: SuiteTest;
  /** The directory of the configuration. */
  readonly home: string;
  readonly seed: string;
  readonly shards: number;
}

/** `simulatorFlag` is a given flag that works only in the simulator. */
export type ReplayFlags = { runtime?: string; json?: boolean; simulatorFlag: string | undefined };
export type KeptRepro = Omit<Repro, 'versions'>;

/** Each method may throw a UsageError that names the flag. */
export interface RunKind {
  readonly plan: {
    /** Undefined if the suite's entry is of another kind. */
    entry(request: EntryRequest): Promise<PlannedEntry | undefined>;
    /** The runtime for a stored scenario. `fallback` is the default for a node program. */
    runtime(testbed: Testbed, scenario: Scenario, name?: string, fallback?: string): Promise<Runtime>;
  };
  /** A driver for one run. */
  createDriver(): Driver;
  readonly repro: {
    /** Present if `shrink` refuses such runs. */
    readonly whyNotShrunk?: string;
    assertReplayable?(testbed: Testbed, scenario: Scenario, flags: ReplayFlags): void;
    assertKeepable?(scenario: Scenario): void;
    /** The repro that repeats only these findings. */
    readonly narrow?: (
      run: Pick<Repro, 'scenario' | 'runtime'>,
      findings: readonly KeptFinding[],
    ) => KeptRepro;
    /** The scenario that passes only if it has tested these findings. */
    requireTested?(scenario: Scenario, findings?: readonly KeptFinding[]): Scenario;
    /** The options of the smallest entry in a suite that has runs like this repro. */
    suggestEntry(repro: KeptRepro): Partial<SuiteTest>;
  };
  /** Present if a suite needs more of a run than its command and its verdict. */
  readonly suite?: {
    /** The scenario that ends with the suite's budget. */
    limitTime(scenario: Scenario, leftMs: number): Scenario;
    /** Whether such runs must take turns. */
    needsTurns(scenario: Scenario): boolean;
    readFailure(directory: string): Promise<Pick<RunLine, 'findings' | 'doubt'>>;
    /** The scenario that tries one finding on the base commit. `readFailure` has noted its pairs. */
    narrowForBase(scenario: Scenario, pairs: readonly string[][]): Scenario;
  };
}
