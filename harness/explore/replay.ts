/**
 * Prepares the repetition of a stored run, for `splitbrain replay`, `splitbrain shrink` and the regressions of a suite.
 * It reads the run as a *scenario*, which is the complete description of a run, and checks that the present target and
 * runtime can still run that scenario. Afterwards it compares the new history with the recorded history.
 *
 * A run is stored as a run directory, or as a *repro*: the file `repro.json`, which describes one failing run.
 * A simulated run is repeated byte for byte. For a run on a real runtime, its operations and faults are repeated at
 * their recorded times, but its messages and delays were not recorded.
 */
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { didYouMean, UsageError } from '../base/errors.ts';
import { isNamed } from '../history/findings/finding.ts';
import { formatName } from '../history/findings/key.ts';
import { findRunTraits } from '../history/external/run-traits.ts';
import { simRuntime } from '../simulator/runtime.ts';
import type { Runtime } from '../cluster/cluster.ts';
import { requiredAbilities } from '../cluster/fault.ts';
import { formatLine } from '../history/formats/jsonl.ts';
import type { History } from '../history/operation.ts';
import { locateTarget } from '../run/checkout.ts';
import { findKind } from '../run/kind.ts';
import { asksForFaults } from '../run/checks/requirements.ts';
import { RUN_FILES } from '../store/directory.ts';
import { loadRun } from '../store/load.ts';
import type { Failure } from './evaluate/evaluate.ts';
import { type RunResults, type TestPlan, findDecidingCheck } from '../store/results.ts';
import type { Testbed } from '../run/testbed.ts';
import { readRepro, type Repro } from '../run/repro/repro.ts';
import { readStoredRepro } from '../run/repro/run-repro.ts';
import { toScenario, type RequestedFaults, type Scenario } from '../run/repro/scenario.ts';
import { defined } from '../base/json.ts';

/** The parts of an earlier run that a repetition needs. */
export interface StoredRun {
  /** The run's directory or the `repro.json`. Symbolic links are resolved, since each run changes `store/latest`. */
  readonly path: string;
  /** The file that the scenario was read from, for error messages. It equals `path` for a `repro.json`. */
  readonly file: string;
  readonly scenario: Scenario;
  /** The versions of splitbrain and Node that made the run. */
  readonly versions: TestPlan['versions'];
  /** The recorded failure, if any. */
  readonly failure?: Failure | undefined;
  /** The `repro.json` itself, or the one in the run's directory. */
  readonly repro?: Repro | undefined;
  /** For a run of `splitbrain races`: the findings that made it fail. */
  readonly findings?: Repro['findings'];
  /** The recorded results. Absent for a `repro.json`. */
  readonly results?: RunResults;
  /** The `test` or `explore` command that made the run, if it was simulated. */
  readonly madeBy?: Pick<TestPlan, 'command' | 'invocation'> | undefined;
  /** The faults that the user asked for. Undefined if a repetition may pass although no fault took effect. */
  readonly requested?: RequestedFaults | undefined;
  /** The text of a simulated run's history file, which a repetition must reproduce. Undefined for other runs. */
  readonly history?: string | undefined;
  /** False if the run was interrupted. A repetition then continues beyond the end of the recorded history. */
  readonly complete: boolean;
  /** The runtime on which the run was recorded. Undefined for the repro of a simulated node program. */
  readonly runtime?: string | undefined;
  /** Remarks for the user, one sentence each. */
  readonly notes: readonly string[];
}

/**
 * Reads a run directory (or the `test.json` in one), or a `repro.json`. Throws a UsageError that names the file and the
 * field when the path is neither, or when something is missing or malformed.
 */
export async function readStoredRun(path: string): Promise<StoredRun> {
  if (!existsSync(path)) {
    throw new UsageError(
      `${path} does not exist; pass a run directory, such as store/latest, or a repro.json`,
    );
  }
  const realPath = realpathSync(path);
  if (statSync(realPath).isDirectory()) return readRunDirectory(realPath);
  if (basename(realPath) === RUN_FILES.plan) return readRunDirectory(dirname(realPath));
  const repro = readRepro(realPath);
  const { shrunk: _shrunk, fails: _fails, certain: _certain, kept: _kept, ...commonFields } = repro;
  const requested = requestFaultsOfRepro(repro, path);
  return { ...commonFields, requested, path: realPath, file: realPath, repro, complete: true, notes: [] };
}

/**
 * On real nodes a fault can fail to take effect, and such a run does not show that the bug is fixed. So a repro from
 * real nodes requests its faults, as if the user had given the file as a schedule. Undefined for other repros.
 */
function requestFaultsOfRepro({ scenario, runtime }: Repro, path: string): RequestedFaults | undefined {
  const families = new Set(scenario.faults.map(({ plan }) => plan.family));
  const wasSimulated = (runtime ?? simRuntime.name) === simRuntime.name;
  if (families.size === 0 || wasSimulated) return undefined;
  return { nemesis: [...families].join(','), intervalMs: 0, scheduleFile: path };
}

async function readRunDirectory(directory: string): Promise<StoredRun> {
  const { plan, history, results, complete, notes } = await loadRun(directory);
  const file = join(directory, RUN_FILES.plan);
  const { command, invocation } = plan;
  const wasSimulated = plan.runtime === simRuntime.name;
  // A run of `splitbrain races` has a search in place of clients.
  const { hasClients, search } = findRunTraits(plan);
  const isOriginalSimulation = wasSimulated && invocation?.name !== 'replay';
  const hadRealClients = !wasSimulated && hasClients;
  const needsTimingNote = hadRealClients && plan.steps === undefined;
  return {
    path: directory,
    file,
    scenario: { ...toScenario(plan, file, history), target: locateTarget(plan, directory) },
    versions: plan.versions,
    runtime: plan.runtime,
    results,
    failure: findDecidingCheck(results, false),
    findings: search?.listFindings(history),
    requested: asksForFaults(plan) || !hasClients ? pickRequestedFaults(plan) : undefined,
    history: wasSimulated ? readHistoryText(directory) : undefined,
    madeBy: isOriginalSimulation ? { command, ...defined({ invocation }) } : undefined,
    repro: readStoredRepro(directory),
    complete: complete && results.gaps?.includes('history') !== true,
    notes: needsTimingNote ? [...notes, explainRealTiming(plan.runtime)] : notes,
  };
}

function pickRequestedFaults({ nemesis, intervalMs, scheduleFile, requires }: TestPlan): RequestedFaults {
  return { nemesis, intervalMs, ...defined({ scheduleFile, requires }) };
}

function explainRealTiming(runtime: string): string {
  return (
    `the run was recorded on ${runtime}: its operations and faults are repeated, but its messages and delays ` +
    'were not recorded and may differ'
  );
}

function readHistoryText(directory: string): string {
  const path = join(directory, RUN_FILES.history);
  return existsSync(path) ? readFileSync(path, 'utf8') : '';
}

/**
 * The findings that the option `--finding` selects, or all findings if `name` is undefined. The name is matched like
 * that of a known failure, but may leave out the check at its start. Throws a UsageError if no finding matches.
 */
export function selectFindings(
  { findings }: Pick<StoredRun, 'findings'>,
  name: string | undefined,
): StoredRun['findings'] {
  if (name === undefined) return findings;
  if (findings === undefined)
    throw new UsageError('--finding: this run has no finding of splitbrain races; omit the option');
  // All findings of a run come from the same check.
  const checkPrefix = `${findings[0].key.check}: `;
  const fullName = name.startsWith(checkPrefix) ? name : checkPrefix + name;
  const matching = findings.filter((finding) => isNamed(finding, fullName));
  if (matching.length > 0) return matching;
  const names = findings.map(({ key }) => formatName(key));
  throw new UsageError(
    `--finding: there is no finding "${name}"${didYouMean(fullName, names)}; there are "${names.join('", "')}"`,
  );
}

/**
 * The runtime for a repetition without `--runtime`. Undefined means the default runtime of the target's system.
 *
 * An external system is repeated where it was recorded. A node program is repeated in the simulator, unless the user
 * has passed a `repro.json` that was shrunk on another runtime.
 */
export function defaultReplayRuntime(
  { path, file, repro, runtime }: StoredRun,
  { target }: Testbed,
): string | undefined {
  if (!findKind(target).prefersSimulator) return runtime;
  const isShrunkRepro = path === file && repro?.shrunk !== undefined;
  return isShrunkRepro ? (runtime ?? simRuntime.name) : simRuntime.name;
}

/** Throws a UsageError if the scenario names a variant, workload or fault type that the target lacks. */
export function assertTargetMatches({ file, scenario }: StoredRun, testbed: Testbed): void {
  const { target } = testbed;
  const variants = Object.keys(target.variants ?? {});
  if (scenario.variant !== undefined && !variants.includes(scenario.variant)) {
    throw new UsageError(
      `${file}: variant: ${target.name} has no variant "${scenario.variant}" now; ` +
        `it has ${variants.join(', ') || 'none'}`,
    );
  }
  const workloads = target.workloads.map(({ name }) => name);
  if (findRunTraits(scenario).hasClients && !workloads.includes(scenario.workload)) {
    throw new UsageError(
      `${file}: workload: ${target.name} has no workload "${scenario.workload}" now; it has ${workloads.join(', ')}`,
    );
  }
  const families = testbed.families.map(({ name }) => name);
  const unknownFault = scenario.faults.find(({ plan }) => !families.includes(plan.family));
  if (unknownFault !== undefined) {
    throw new UsageError(
      `${file}: faults: unknown fault type "${unknownFault.plan.family}"; expected one of ${families.join(', ')}`,
    );
  }
}

/** Throws a UsageError if the runtime lacks the run's nodes, or cannot inject a fault of the schedule. */
export function assertRuntimeSupports(
  { file, scenario }: StoredRun,
  testbed: Testbed,
  runtime: Runtime,
): void {
  if (runtime.nodes !== undefined && runtime.nodes.join() !== scenario.nodes.join())
    throw new UsageError(
      `${file}: nodes: the run had ${scenario.nodes.join(' ')}, and the system now has ${runtime.nodes.join(' ')}`,
    );
  for (const { plan } of scenario.faults) {
    const family = testbed.families.find(({ name }) => name === plan.family);
    const neededAbilities = family === undefined ? [] : requiredAbilities(family, plan.kind);
    const lacking = neededAbilities.filter((ability) => !runtime.abilities.has(ability));
    if (lacking.length === 0) continue;
    const where = findKind(testbed.target).prefersSimulator ? 'in the simulator' : 'on its original runtime';
    throw new UsageError(
      `${file}: faults: the ${runtime.name} runtime cannot inject ${plan.family}:${plan.kind} here (it lacks: ` +
        `${lacking.join(', ')}); omit --runtime to repeat the run ${where}`,
    );
  }
}

/** The result of comparing the history of a repetition with the recorded history. */
export type HistoryComparison =
  | {
      readonly same: true;
      /** The number of entries, all of which are equal byte for byte. */
      readonly entries: number;
    }
  | {
      readonly same: false;
      /** The index of the first entry that differs. */
      readonly entry: number;
      /** The recorded line of that entry. Undefined if the recorded history has ended. */
      readonly before: string | undefined;
      /** The new line of that entry. Undefined if the new history has ended. */
      readonly now: string | undefined;
    };

/** If the recorded run was interrupted, its history only has to be a prefix of the repeated history. */
export function compareHistories(
  { history = '', complete }: Pick<StoredRun, 'history' | 'complete'>,
  repeated: History,
): HistoryComparison {
  const recordedLines = history.split('\n');
  // After the last line break there is nothing, or a partial line from a run that was killed.
  recordedLines.pop();
  const repeatedLines = repeated.map((entry) => formatLine(entry).trimEnd());
  const length = complete ? Math.max(recordedLines.length, repeatedLines.length) : recordedLines.length;
  for (let entry = 0; entry < length; entry++) {
    if (recordedLines[entry] !== repeatedLines[entry])
      return { same: false, entry, before: recordedLines[entry], now: repeatedLines[entry] };
  }
  return { same: true, entries: length };
}
