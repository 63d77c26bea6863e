/**
 * What differs between the two kinds of run: a test, and a search for races. Commands and suites ask a `RunKind` and
 * never test for the kind. Lower layers use history/external/run-traits.ts and reports/run-kinds.ts instead.
 */
import type { Runtime } from '../../cluster/cluster.ts';
import { type RunKindSettings, findRunTraits } from '../../history/external/run-traits.ts';
import type { KeptFinding } from '../../findings/finding.ts';
import { createRaceDriver } from '../../races/kind/drive.ts';
import { type ReplayFlags, assertReplayable, resolveRaceRuntime } from '../../races/kind/plan.ts';
import { assertKeepable, narrowToFindings, requireChanges, suggestEntry } from '../../races/kind/repro.ts';
import { limitTime, narrowForBase, mustRunOneAtATime, readFailure } from '../../races/kind/suite.ts';
import type { ReproDraft, Repro } from '../../repro/run/repro.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { CLIENTS_AND_NEMESIS, type Driver } from '../../run/test-request.ts';
import type { Testbed } from '../../run/testbed.ts';
import { type RuntimeChoice, resolveRuntime } from '../../stock/registry.ts';
import type { SuiteTest } from '../../suite/config.ts';
import type { RunLine } from '../../suite/journal.ts';
import type { EntryRequest, PlannedEntry } from '../../suite/plan-entry.ts';

/** Each function may throw a UsageError that names the flag. */
interface RunKind {
  /** The runtime for a stored scenario. `fallback` is the default for a node program. */
  resolveRuntime(testbed: Testbed, run: RuntimeChoice & RunKindSettings, fallback?: string): Promise<Runtime>;
  createDriver(): Driver;

  /** Present if `shrink` refuses such runs. */
  readonly whyNotShrunk?: string;
  assertReplayable?(testbed: Testbed, scenario: Scenario, flags: ReplayFlags): void;
  assertKeepable?(scenario: Scenario): void;
  readonly narrow?: (
    run: Pick<Repro, 'scenario' | 'runtime'>,
    findings: readonly KeptFinding[],
  ) => ReproDraft;
  /** The scenario that passes only if it has tested these findings. */
  requireTested?(scenario: Scenario, findings?: readonly KeptFinding[]): Scenario;
  /** The options of the smallest entry in a suite that has runs like this repro. */
  suggestEntry(repro: ReproDraft): Partial<SuiteTest>;

  /** The scenario that ends with the suite's budget. */
  limitTime?(scenario: Scenario, leftMs: number): Scenario;
  mustRunOneAtATime?(scenario: Scenario): boolean;
  /** What a suite notes of a failed run beyond its verdict. */
  readFailure?(directory: string): Promise<Pick<RunLine, 'findings' | 'doubt'>>;
  /** The scenario that tries one finding on the base commit. `readFailure` has noted its pairs. */
  narrowForBase?(scenario: Scenario, pairs: readonly string[][]): Scenario;
}

const RUN_KINDS = {
  test: {
    resolveRuntime: ({ target, modules }, run, fallback) =>
      resolveRuntime(target, modules.targetModule, run, fallback),
    createDriver: () => CLIENTS_AND_NEMESIS,
    suggestEntry: ({ runtime = 'sim' }) => ({ runtime }),
  },
  races: {
    resolveRuntime: resolveRaceRuntime,
    createDriver: createRaceDriver,
    whyNotShrunk:
      'shrink has nothing to remove from a run of races, whose findings have at most two requests; ' +
      'use splitbrain replay or splitbrain keep',
    assertReplayable,
    assertKeepable,
    narrow: narrowToFindings,
    requireTested: requireChanges,
    suggestEntry,
    limitTime,
    mustRunOneAtATime,
    readFailure,
    narrowForBase,
  },
} satisfies Record<string, RunKind>;

export function findRunKind(scenario: RunKindSettings): RunKind {
  return RUN_KINDS[findRunTraits(scenario).name];
}

/** Plans an entry as a search for races if it is one, and otherwise as a test. The planners are slow to load. */
export async function planByKind(request: EntryRequest): Promise<PlannedEntry> {
  const { planRaceEntry } = await import('../../races/kind/entry.ts');
  const { planEntry } = await import('../../suite/plan-entry.ts');
  return (await planRaceEntry(request)) ?? planEntry(request);
}
