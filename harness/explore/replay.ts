/**
 * Reads an earlier run, from its directory or from a `repro.json`, as a scenario that can be run again, and compares
 * the new history with the old one.
 *
 * A simulated run is repeated byte for byte. For a run on another runtime, the operations of its history and the faults
 * of its schedule are repeated at their times; its message delays were not recorded.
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
import { storedRepro } from '../run/repro/run-repro.ts';
import { toScenario, type RequestedFaults, type Scenario } from '../run/repro/scenario.ts';
import { defined } from '../base/json.ts';

/** The parts of an earlier run that a repetition needs. */
export interface StoredRun {
  /** The run's directory or the `repro.json`, with links resolved, since `store/latest` moves on. */
  readonly path: string;
  /** The file that the scenario was read from, for error messages. */
  readonly file: string;
  readonly scenario: Scenario;
  readonly versions: TestPlan['versions'];
  /** The recorded failure, if any. */
  readonly failure?: Failure | undefined;
  /** The `repro.json` itself, or the one in the run's directory. */
  readonly repro?: Repro | undefined;
  /** The findings that have failed a search that reports its own findings. */
  readonly findings?: Repro['findings'];
  /** The results of the run in the directory. */
  readonly results?: RunResults;
  /** The `test` or `explore` command that made the run, if it was simulated. */
  readonly madeBy?: Pick<TestPlan, 'command' | 'invocation'> | undefined;
  /** The faults as the plan described them; absent if a repetition may pass without a confirmed one. */
  readonly requested?: RequestedFaults | undefined;
  /** The history file of a simulated run: a repetition must give the same text. */
  readonly history?: string | undefined;
  /** False if the run was interrupted. A repetition then continues beyond the end of the recorded history. */
  readonly complete: boolean;
  /** The runtime on which it was recorded. Repros of simulated node programs have none. */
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
  const real = realpathSync(path);
  if (statSync(real).isDirectory()) return readRunDirectory(real);
  if (basename(real) === RUN_FILES.plan) return readRunDirectory(dirname(real));
  const repro = readRepro(real);
  const { shrunk: _shrunk, fails: _fails, certain: _certain, kept: _kept, ...same } = repro;
  // On real nodes a fault can miss, and a run without one does not show that the bug is fixed.
  const nemesis = [...new Set(repro.scenario.faults.map(({ plan }) => plan.family))].join(',');
  const needsFault = nemesis !== '' && (repro.runtime ?? simRuntime.name) !== simRuntime.name;
  const requested = needsFault ? { nemesis, intervalMs: 0, scheduleFile: path } : undefined;
  return { ...same, requested, path: real, file: real, repro, complete: true, notes: [] };
}

async function readRunDirectory(directory: string): Promise<StoredRun> {
  const run = await loadRun(directory);
  const { plan, results, complete, notes } = run;
  const file = join(directory, RUN_FILES.plan);
  const { command, invocation } = plan;
  const simulated = plan.runtime === simRuntime.name;
  const { hasClients, search } = findRunTraits(plan);
  return {
    path: directory,
    file,
    scenario: { ...toScenario(plan, file, run.history), target: locateTarget(plan, directory) },
    versions: plan.versions,
    runtime: plan.runtime,
    results,
    failure: findDecidingCheck(results, false),
    findings: search?.listFindings(run.history),
    requested: asksForFaults(plan) || !hasClients ? pickRequestedFaults(plan) : undefined,
    history: simulated ? readHistoryText(directory) : undefined,
    madeBy: simulated && invocation?.name !== 'replay' ? { command, ...defined({ invocation }) } : undefined,
    repro: storedRepro(directory),
    complete: complete && results.gaps?.includes('history') !== true,
    notes:
      simulated || !hasClients || plan.steps !== undefined
        ? notes
        : [...notes, explainOtherRuntime(plan.runtime)],
  };
}

function pickRequestedFaults({ nemesis, intervalMs, scheduleFile, requires }: TestPlan): RequestedFaults {
  return { nemesis, intervalMs, ...defined({ scheduleFile, requires }) };
}

function explainOtherRuntime(runtime: string): string {
  return (
    `the run was recorded on ${runtime}: its operations and faults are repeated, but its messages and delays ` +
    'were not recorded and may differ'
  );
}

function readHistoryText(directory: string): string {
  const path = join(directory, RUN_FILES.history);
  return existsSync(path) ? readFileSync(path, 'utf8') : '';
}

/** All findings, or those that `--finding` names as a known failure would. Throws a UsageError if it names none. */
export function selectFindings(
  { findings }: Pick<StoredRun, 'findings'>,
  name: string | undefined,
): StoredRun['findings'] {
  if (name === undefined) return findings;
  if (findings === undefined)
    throw new UsageError('--finding: this run has no finding of splitbrain races; omit the option');
  const prefix = `${findings[0].key.check}: `;
  const full = name.startsWith(prefix) ? name : prefix + name;
  const named = findings.filter((finding) => isNamed(finding, full));
  if (named.length > 0) return named;
  const names = findings.map(({ key }) => formatName(key));
  throw new UsageError(
    `--finding: there is no finding "${name}"${didYouMean(full, names)}; there are "${names.join('", "')}"`,
  );
}

/** The runtime of a repetition, unless the user names one. Undefined: the default of the target's system. */
export function defaultReplayRuntime(
  { path, file, repro, runtime }: StoredRun,
  { target }: Testbed,
): string | undefined {
  if (!findKind(target).prefersSimulator) return runtime;
  const wasShrunkThere = path === file && repro?.shrunk !== undefined;
  return wasShrunkThere ? (runtime ?? simRuntime.name) : simRuntime.name;
}

/** Throws a UsageError if the scenario names a variant, workload or fault family that the testbed lacks. */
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
  const strange = scenario.faults.find(({ plan }) => !families.includes(plan.family));
  if (strange !== undefined) {
    throw new UsageError(
      `${file}: faults: unknown fault type "${strange.plan.family}"; expected one of ${families.join(', ')}`,
    );
  }
}

/** Throws a UsageError if the runtime lacks the run's nodes, or cannot do a fault of the schedule. */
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
    const needs = family === undefined ? [] : requiredAbilities(family, plan.kind);
    const lacking = needs.filter((ability) => !runtime.abilities.has(ability));
    if (lacking.length === 0) continue;
    const where = findKind(testbed.target).prefersSimulator ? 'in the simulator' : 'on its original runtime';
    throw new UsageError(
      `${file}: faults: the ${runtime.name} runtime cannot inject ${plan.family}:${plan.kind} here (it lacks: ` +
        `${lacking.join(', ')}); omit --runtime to repeat the run ${where}`,
    );
  }
}

export type Comparison =
  /** Equal byte by byte. */
  | { readonly same: true; readonly entries: number }
  /** The histories differ from this entry on: the recorded and the new line, undefined where a history has ended. */
  | {
      readonly same: false;
      readonly entry: number;
      readonly before: string | undefined;
      readonly now: string | undefined;
    };

/** Compares a history with the recorded one. A history that was interrupted need only be a prefix of the new one. */
export function compareHistories(
  { history = '', complete }: Pick<StoredRun, 'history' | 'complete'>,
  repeated: History,
): Comparison {
  const lines = history.split('\n');
  // After the last line end there is nothing, or a line that was torn when the run was killed.
  lines.pop();
  const now = repeated.map((entry) => formatLine(entry).trimEnd());
  const length = complete ? Math.max(lines.length, now.length) : lines.length;
  for (let entry = 0; entry < length; entry++) {
    if (lines[entry] !== now[entry]) return { same: false, entry, before: lines[entry], now: now[entry] };
  }
  return { same: true, entries: length };
}
