/**
 * A testbed is everything that scenarios run with: a target, the fault families and the standard checkers. This layer
 * gets it from its callers (api/testbed.ts). Each process of a pool loads its own copy from the URLs in `modules`.
 */
import { importUserModule } from '../base/loading/loader.ts';
import { getOrInsert } from '../base/collections.ts';
import type { Runtime } from '../cluster/cluster.ts';
import { runtimeOfSystem } from '../outside/runtimes.ts';
import { simRuntime } from '../runtimes/sim/runtime.ts';
import type { FaultFamily } from '../cluster/fault.ts';
import type { Checker } from '../history/checker.ts';
import { loadTarget, requireClaims } from '../run/load-target.ts';
import { collectCheckers } from '../run/checks/checkers.ts';
import type { Target, Workload } from '../run/target.ts';
import type { SearchSpace } from './swarm.ts';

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
  const system = target.variants?.[variant]?.system ?? target.system;
  if (system === undefined) return Promise.resolve(simRuntime);
  const byVariant = simRuntimes.get(testbed) ?? new Map<string, Promise<Runtime>>();
  simRuntimes.set(testbed, byVariant);
  return getOrInsert(byVariant, variant, async () =>
    runtimeOfSystem(system, modules.targetModule, 'sim', variant),
  );
}

/** The checkers of the workload and the target and the standard ones, each name once. */
export function listCheckers(testbed: Testbed, workload: Workload): readonly Checker[] {
  return collectCheckers(testbed.target, workload, testbed.standardCheckers);
}

/**
 * The checker for whose failure a search of a broken variant waits. Undefined if no searched workload has it, and on
 * real clusters, where each run ends at its first violation and shrinking needs the rest of the budget.
 */
export function awaitedChecker(
  testbed: Testbed,
  { fixed: { variant = '' }, workloads, real }: SearchSpace,
): string | undefined {
  if (real !== undefined) return undefined;
  const { target } = testbed;
  return target.workloads
    .filter(({ name }) => workloads.includes(name))
    .flatMap((workload) => listCheckers(testbed, workload))
    .find(({ name }) => name === target.variants?.[variant]?.caughtBy)?.name;
}
