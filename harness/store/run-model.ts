/**
 * The model of one run: the facts that the terminal, summary.md, JUnit and all pages show. Each is computed only here,
 * so that two reports cannot disagree. It needs no history, which keeps it cheap enough for every run of a store.
 *
 * The facts are those of the run that the user started. Those of its shrunk run are only in `shrunk`.
 */
import { sum } from '../base/collections.ts';
import { plural } from '../base/words.ts';
import type { Validity } from '../history/checker.ts';
import type { OutcomeCounts } from '../history/operation.ts';
import { DEFAULT_SETTINGS } from '../simulator/options.ts';
import {
  type FaultCount,
  type FaultSetting,
  type FaultTally,
  describeFaultCount,
  listFaultSettings,
  tallyFaults,
} from './fault-count.ts';
import { findHeadline } from './headline.ts';
import type { RunRecord } from './reporter.ts';
import { type RunResults, type TestPlan, confirmedFamilies, findSymptoms } from './results.ts';

export interface RunModel {
  readonly valid: Validity;
  readonly seed: string;
  /** The first name of the failure, as journals and `knownFailures` have it. Undefined unless a check has failed. */
  readonly failure: string | undefined;
  /** What went wrong, or else why the run has its verdict. */
  readonly sentence: string;
  /** Whether the nodes, keys and times in `sentence` are those of the shrunk run. */
  readonly isSentenceShrunk: boolean;
  readonly operations: OperationTotals;
  readonly faults: RunFaults;
  /** Undefined unless shrinking has found a smaller run with the same failure. */
  readonly shrunk: RunSize | undefined;
}

export interface OperationTotals extends OutcomeCounts {
  readonly all: number;
}

export interface RunFaults extends FaultCount, FaultTally {
  /** In the order of their first faults. */
  readonly byFamily: ReadonlyMap<string, FaultTally>;
  /** The fault families with a confirmed fault. The fault of the progress check does not count. */
  readonly families: readonly string[];
}

export interface RunSize {
  readonly operations: number;
  readonly faults: FaultCount;
  readonly nodes: number;
}

type Run = Pick<RunRecord, 'plan' | 'results' | 'repro'>;

/** @param run needs its `repro` (`withRepro`), which alone knows the fault settings of the shrunk run */
export function buildRunModel({ plan, results, repro }: Run): RunModel {
  const headline = results.valid === false ? findHeadline(results) : undefined;
  // Shrinking a real run in the simulator may find another failure.
  const diagnosis = results.diagnosis?.checker === headline?.checker ? results.diagnosis : undefined;
  const shrunk = measureShrunkRun(diagnosis, repro?.shrunk);
  return {
    valid: results.valid,
    seed: plan.seed,
    failure: headline && findSymptoms(results)?.names[0],
    sentence: headline?.sentence ?? results.summary,
    isSentenceShrunk: diagnosis !== undefined && shrunk !== undefined,
    operations: sumOperations(results.counts),
    faults: countFaults(plan, results, shrunk?.faults.settings),
    shrunk,
  };
}

export function sumOperations(counts: RunResults['counts']): OperationTotals {
  const add = (type: keyof OutcomeCounts): number => sum(Object.values(counts).map((count) => count[type]));
  const outcomes = { ok: add('ok'), fail: add('fail'), info: add('info') };
  return { ...outcomes, all: outcomes.ok + outcomes.fail + outcomes.info };
}

/** @param needed the fault settings that the shrunk run still has */
function countFaults(plan: TestPlan, { faults }: RunResults, needed: readonly string[] = []): RunFaults {
  // Every simulated run has the default share of duplicates, so that setting is named only if the failure needs it.
  const isUnneededDefault = ({ field, words }: FaultSetting): boolean =>
    field === 'duplicates' &&
    !needed.includes(words) &&
    plan.settings?.[field] === DEFAULT_SETTINGS.duplicates;
  const chosen = listFaultSettings(plan).filter((setting) => !isUnneededDefault(setting));
  const byFamily = [...Map.groupBy(faults, ({ family }) => family)];
  return {
    ...tallyFaults(faults),
    settings: [...new Set(chosen.map(({ words }) => words))],
    byFamily: new Map(byFamily.map(([family, records]) => [family, tallyFaults(records)])),
    families: confirmedFamilies(faults),
  };
}

/** Prefers the diagnosis, whose run the reports show. A shrunk recipe, or a run that ended its process, has none. */
function measureShrunkRun(
  diagnosis: RunResults['diagnosis'],
  reproSummary: NonNullable<Run['repro']>['shrunk'],
): RunSize | undefined {
  const { operations, nodes } = diagnosis ?? reproSummary ?? {};
  if (operations === undefined || nodes === undefined || reproSummary?.unchanged) return undefined;
  const settings = reproSummary?.settings ?? [];
  const injected =
    diagnosis?.faults ?? reproSummary?.faults.filter((label) => !settings.includes(label)) ?? [];
  return { operations, nodes, faults: { injected: injected.length, settings } };
}

/** `3 operations, 5 nodes, 1 fault plus late messages: vote`. */
export function describeRunSize({ operations, faults, nodes }: RunSize): string {
  return `${plural(operations, 'operation')}, ${plural(nodes, 'node')}, ${describeFaultCount(faults)}`;
}
