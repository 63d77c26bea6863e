/**
 * Reads a run directory or a `repro.json`, so that the run can be repeated. A simulated run is repeated byte for byte,
 * unless it is outdated. A real run repeats its operations and faults at their recorded times, but its messages and
 * delays were not recorded.
 */
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { restoreSecrets } from '../../base/secrets/operations.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { locateTarget } from '../../run/checkout.ts';
import { asksForFaults } from '../../run/checks/requirements.ts';
import { readRepro, type Repro } from './repro.ts';
import { readStoredRepro } from './run-repro.ts';
import { toScenario } from './stored-plan.ts';
import type { RequestedFaults } from './scenario.ts';
import { RUN_FILES } from '../../store/directory.ts';
import { loadRun } from '../../store/load.ts';
import { ENGINE } from '../../store/migrations.ts';
import { type Failure, type RunResults, type TestPlan, findDecidingCheck } from '../../store/results.ts';
import { isSimulator } from '../../base/simulators.ts';

/** What a repetition needs of an earlier run. Only a `repro.json` has `shrunk`, `fails`, `certain` and `kept`. */
export interface StoredRun extends Omit<Repro, 'failure'> {
  /** The run's directory or the `repro.json`. Symbolic links are resolved, since each run changes `store/latest`. */
  readonly path: string;
  /** The file that the scenario was read from, for error messages. It equals `path` for a `repro.json`. */
  readonly file: string;
  readonly failure?: Failure | undefined;
  /** Whether the failure predates the engine, so that a repetition may pass although the bug is still there. */
  readonly isOutdated?: boolean;
  /** The `repro.json` in the run's directory, if it was shrunk and has failed the same check as the run. */
  readonly smaller?: StoredRun | undefined;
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
  readonly notes: readonly string[];
}

/** Throws a UsageError that names the file and the field that is wrong, or the variable that must supply a secret. */
export async function readStoredRun(path: string): Promise<StoredRun> {
  if (!existsSync(path))
    throw new UsageError(
      `${path} does not exist; pass a run directory, such as store/latest, or a repro.json`,
    );
  const realPath = realpathSync(path);
  if (statSync(realPath).isDirectory()) return readRunDirectory(realPath);
  if (basename(realPath) === RUN_FILES.plan) return readRunDirectory(dirname(realPath));
  return fromRepro(readRepro(realPath), realPath, path);
}

/** Restores the secrets that the file has only as placeholders, and decides whether the run is outdated. */
function prepareForRepetition(stored: StoredRun): StoredRun {
  // An exhaustive search tries all interleavings again, so it depends on no timing.
  const needsTiming = stored.failure !== undefined && !findRunTraits(stored.scenario).isExhaustive;
  // The operations get their secrets when the cluster has started, because only then are those of its `env` known.
  const { operations, known, ...fields } = stored.scenario;
  const { settings, findings } = restoreSecrets({ settings: fields, findings: stored.findings });
  const scenario = { ...settings, ...defined({ operations, known }) };
  return { ...stored, scenario, findings, isOutdated: needsTiming && stored.versions.engine < ENGINE };
}

function fromRepro(repro: Repro, path: string, givenPath = path): StoredRun {
  const requested = requestFaultsOfRepro(repro, givenPath);
  return prepareForRepetition({ ...repro, requested, path, file: path, complete: true, notes: [] });
}

/**
 * On real nodes a fault can fail to take effect, and such a run does not show that the bug is fixed. So a repro from
 * real nodes requests its faults, as if the user had given the file as a schedule. Undefined for other repros.
 */
function requestFaultsOfRepro({ scenario, runtime }: Repro, path: string): RequestedFaults | undefined {
  const families = new Set(scenario.faults.map(({ plan }) => plan.family));
  const wasSimulated = isSimulator(runtime);
  if (families.size === 0 || wasSimulated) return undefined;
  // The schedule has the times of the faults, so the interval between them is not used.
  return { nemesis: [...families].join(','), intervalMs: 0, scheduleFile: path };
}

async function readRunDirectory(directory: string): Promise<StoredRun> {
  const { plan, history, results, complete, notes } = await loadRun(directory);
  const file = join(directory, RUN_FILES.plan);
  const wasSimulated = isSimulator(plan.runtime);
  // A run of `splitbrain races` has no clients, but a `search`, which can list the races that the history shows.
  const { hasClients, search } = findRunTraits(plan);
  const hadRealClients = !wasSimulated && hasClients;
  // A run in steps chooses its own times, and does not rely on recorded ones.
  const needsTimingNote = hadRealClients && plan.steps === undefined;
  const failure = findDecidingCheck(results, false);
  const repro = readStoredRepro(directory);
  // Shrinking a real run in the simulator may find another failure.
  const isSmaller = repro?.shrunk !== undefined && repro.failure.kind === failure?.kind;
  return prepareForRepetition({
    path: directory,
    file,
    scenario: { ...toScenario(plan, file, history), target: locateTarget(plan, directory) },
    versions: plan.versions,
    setup: plan.setup,
    runtime: plan.runtime,
    results,
    failure,
    findings: search?.listFindings(history),
    requested: asksForFaults(plan) || !hasClients ? pickRequestedFaults(plan) : undefined,
    history: wasSimulated ? readHistoryText(directory) : undefined,
    // With another engine, the command would make another run.
    madeBy: wasSimulated && plan.versions.engine === ENGINE ? findOriginalCommand(plan) : undefined,
    smaller: isSmaller ? fromRepro(repro, join(directory, RUN_FILES.repro)) : undefined,
    complete: complete && results.gaps?.includes('history') !== true,
    notes: needsTimingNote ? [...notes, explainRealTiming(plan.runtime)] : notes,
  });
}

/** Undefined if the run was itself a replay, whose command would not make the run anew. */
function findOriginalCommand({ command, invocation }: TestPlan): StoredRun['madeBy'] {
  return invocation?.name === 'replay' ? undefined : { command, ...defined({ invocation }) };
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
