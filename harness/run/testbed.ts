/**
 * A testbed is everything that scenarios run with: a target, the fault families and the standard checkers. This layer
 * gets it from stock/testbed.ts. Each process of a pool loads its own copy from the URLs in `modules`.
 */
import { importUserModule } from '../base/loading/loader.ts';
import { getOrInsert } from '../base/collections.ts';
import type { Runtime } from '../cluster/cluster.ts';
import { runtimeOfSystem } from '../external/runtimes.ts';
import { simRuntime } from '../simulator/runtime.ts';
import type { FaultFamily } from '../cluster/fault.ts';
import type { Checker } from '../history/checker.ts';
import { type Kind, findKind } from './kind.ts';
import { loadTarget, requireClaims } from './target/load-target.ts';
import { collectCheckers, pickTargetContext } from './checks/checkers.ts';
import { type Target, findSystem } from './target/target.ts';
import type { Workload } from './target/workload.ts';
import type { RunRecord } from '../store/reporter.ts';
import type { CheckResult } from '../store/results.ts';
import { type CheckRequest, filterApplicable, runChecker } from './checks/check-run.ts';
import { type RunPart, checkUnderClaims } from './checks/early-violations.ts';
import { checkPastKnown } from './checks/known-failures.ts';

/** URLs of the modules that make up a testbed. */
export interface TestbedModules {
  /** Its default export is the target. */
  readonly targetModule: string;
  /** Exports `faults`, all fault families. */
  readonly faultsModule: string;
  /** Exports `standardCheckers`, which run with every workload. */
  readonly standardModule: string;
}

export interface Testbed {
  readonly modules: TestbedModules;
  readonly target: Target;
  readonly families: readonly FaultFamily[];
  readonly standardCheckers: readonly Checker[];
}

/** Throws a UsageError if the module of the target does not export a valid one. */
export async function loadTestbed(modules: TestbedModules): Promise<Testbed> {
  const target = await loadTarget(modules.targetModule);
  const { faults } = (await importUserModule(modules.faultsModule)) as { faults: readonly FaultFamily[] };
  const { standardCheckers } = (await importUserModule(modules.standardModule)) as Pick<
    Testbed,
    'standardCheckers'
  >;
  requireClaims(target, standardCheckers);
  return { modules, target, families: faults, standardCheckers };
}

const simRuntimes = new WeakMap<Testbed, Map<string, Promise<Runtime>>>();

/** The simulator for this target. Rejects with a UsageError if it is an external system that cannot be simulated. */
export function findSimRuntime(testbed: Testbed, variant = ''): Promise<Runtime> {
  const { target, modules } = testbed;
  const system = findSystem(target, variant);
  if (system === undefined) return Promise.resolve(simRuntime);
  const byVariant = getOrInsert(simRuntimes, testbed, () => new Map<string, Promise<Runtime>>());
  return getOrInsert(byVariant, variant, async () =>
    runtimeOfSystem(system, modules.targetModule, 'sim', variant),
  );
}

/** The entry for the kind of system that this testbed simulates. */
export async function pickForSimulation<Entry>(
  testbed: Testbed,
  variant: string | undefined,
  table: Readonly<Record<Kind['name'], Entry>>,
): Promise<Entry> {
  return table[findKind(testbed.target, await findSimRuntime(testbed, variant)).name];
}

/** The checkers of the workload and the target and the standard ones, each name once. */
export function listCheckers(testbed: Testbed, workload: Workload): readonly Checker[] {
  return collectCheckers(testbed.target, workload, testbed.standardCheckers);
}

type RunToCheck = Pick<RunRecord, 'plan' | 'history' | 'logs'> &
  Pick<CheckRequest, 'faults' | 'startedMs' | 'watched' | 'misreports'>;

/** Runs checkers in this thread. The time limit is for each, and the logs' expected errors must be downgraded. */
export async function checkHere(
  run: RunToCheck,
  target: Target,
  checkers: readonly Checker[],
  timeoutMs: number,
): Promise<CheckResult[]> {
  const { plan, history, logs, faults, startedMs, watched, misreports } = run;
  const context = { startedMs, watched, misreports, timeoutMs, ...pickTargetContext(target, plan.variant) };
  const checks: CheckResult[] = [];
  for (const checker of filterApplicable(checkers, history, logs, watched)) {
    const check = (part: RunPart): Promise<CheckResult> =>
      checkPastKnown(checker, { history: part.history, faults, known: plan.known }, timeoutMs, (entries) =>
        runChecker(checker, entries, { ...context, logs: part.logs }),
      );
    checks.push(await checkUnderClaims(checker, target.claims, run, check));
  }
  return checks;
}
