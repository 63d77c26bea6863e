/**
 * A *testbed* is the code that a run needs besides its plan: the target, the fault families and the standard checkers.
 * This layer may not import faults or checkers, so stock/testbed.ts supplies them. A testbed also keeps the URLs of its
 * modules, because each worker process of a search loads its own copy.
 */
import type { Environment } from '../base/environment.ts';
import { importUserModule } from '../base/loading/loader.ts';
import type { Runtime } from '../cluster/cluster.ts';
import { runtimeOfSystem } from '../external/runtimes.ts';
import { withBarrier } from '../project/barrier/target.ts';
import { simRuntime } from '../simulator/runtime.ts';
import type { FaultFamily } from '../cluster/fault.ts';
import type { Checker } from '../history/checker.ts';
import { type Kind, findKind } from './kind.ts';
import { loadTarget } from './target/load-target.ts';
import { assertCheckersExist } from './target/assert-names.ts';
import { collectCheckers } from './checks/checkers.ts';
import { type Target, findSystem } from './target/target.ts';
import type { Workload } from './target/workload.ts';
import { SIM, isSimulator } from '../base/simulators.ts';

export interface TestbedModules {
  readonly targetModule: string;
  /** The module that exports `faults`, the list of all fault families. */
  readonly faultsModule: string;
  /** The module that exports `standardCheckers`. */
  readonly standardModule: string;
  /** The name of the runtime that `findSimRuntime` returns for an external system. Default: `sim`. */
  readonly simulator?: string;
}

export interface Testbed {
  readonly modules: TestbedModules;
  readonly target: Target;
  readonly families: readonly FaultFamily[];
  readonly standardCheckers: readonly Checker[];
  /** For the target of a stored run: the variables that now have other values, with the stored ones. */
  readonly changedVariables?: Environment | undefined;
}

export async function loadTestbed(modules: TestbedModules): Promise<Testbed> {
  const target = await loadTarget(modules.targetModule);
  const { faults } = (await importUserModule(modules.faultsModule)) as { faults: readonly FaultFamily[] };
  const { standardCheckers } = (await importUserModule(modules.standardModule)) as Pick<
    Testbed,
    'standardCheckers'
  >;
  assertCheckersExist(target, standardCheckers);
  return { modules, target, families: faults, standardCheckers };
}

/** The simulators of external systems, by testbed and variant name. The target itself has the empty name. */
const simRuntimes = new WeakMap<Testbed, Map<string, Promise<Runtime>>>();

/** Returns the testbed whose simulated runs use the runtime of this name. A real runtime leaves it as it is. */
export function withSimulator(testbed: Testbed, runtime = SIM): Testbed {
  if (!isSimulator(runtime) || runtime === (testbed.modules.simulator ?? SIM)) return testbed;
  return { ...testbed, modules: { ...testbed.modules, simulator: runtime } };
}

/** Returns the simulator for the target. Rejects with a UsageError for an external system that cannot be simulated. */
export function findSimRuntime(testbed: Testbed, variant = ''): Promise<Runtime> {
  const { target, modules } = testbed;
  const system = findSystem(target, variant);
  if (system === undefined) return Promise.resolve(simRuntime);
  const { targetModule, simulator = SIM } = modules;
  const create = async (): Promise<Runtime> =>
    runtimeOfSystem(withBarrier(system, targetModule), targetModule, simulator, variant);
  return simRuntimes.getOrInsert(testbed, new Map()).getOrInsertComputed(variant, create);
}

/** Returns the table's entry for the kind of system (kind.ts) that the testbed's simulator runs. */
export async function pickForSimulation<Entry>(
  testbed: Testbed,
  variant: string | undefined,
  table: Readonly<Record<Kind['name'], Entry>>,
): Promise<Entry> {
  const runtime = await findSimRuntime(testbed, variant);
  return table[findKind(testbed.target, runtime).name];
}

/** Returns the workload's checkers, the target's checkers and the standard checkers. Each name occurs once. */
export function listCheckers(testbed: Testbed, workload: Workload): readonly Checker[] {
  return collectCheckers(testbed.target, workload, testbed.standardCheckers);
}
