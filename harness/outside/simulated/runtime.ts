/** The runtime `sim` of an application: ordinary Node programs on the simulator, with real PostgreSQL and Redis. */
import { UsageError } from '../../base/errors.ts';
import { type Ability, type ClusterPlan, type Runtime, native } from '../../cluster/cluster.ts';
import { processRuntime } from '../../runtimes/process/runtime.ts';
import { Simulation, testSimulator } from '../../runtimes/sim/application/simulation.ts';
import { ModuleRegistry } from '../../runtimes/sim/builtins/modules/registry.ts';
import { SIM_ABILITIES, type SimulatedCluster } from '../../runtimes/sim/cluster.ts';
import { simRuntime } from '../../runtimes/sim/runtime.ts';
import type { LoadedTarget } from '../app/instance.ts';
import { OutsideCluster } from '../cluster.ts';
import { type PlacedRole, mergeProtocols, placeRoles, withRoles } from '../roles.ts';
import type { Role, Roles, Service } from '../system.ts';
import { SimulatedDeployment, type SimulatedRole } from './deployment.ts';
import type { TargetSource } from './program.ts';
import { findTurnsObstacle } from './servers/library.ts';

const ABILITIES: readonly Ability[] = [
  'kill',
  'terminate',
  'pause',
  'cut',
  'reset',
  'delay',
  'rate',
  'clock',
];
const USE_PROCESSES = 'use --runtime process';

/** Rejects with a UsageError if this application, or this machine, does not allow a simulation. */
export async function simulateApplication(system: Service | Roles, target: TargetSource): Promise<Runtime> {
  const obstacle = findTurnsObstacle() ?? (await testSimulator());
  if (obstacle !== undefined) throw new UsageError(`--runtime sim: ${obstacle}; or ${USE_PROCESSES}`);
  const roles = placeRoles(system).map((role) => ({ ...role, server: findServer(role) }));
  const runtime: Runtime = {
    ...simRuntime,
    abilities: new Map(ABILITIES.map((ability) => [ability, native('the simulator itself')])),
    lacks: Object.fromEntries(
      [...SIM_ABILITIES.keys()].map((ability) => [
        ability,
        `it is not simulated for applications; ${USE_PROCESSES} or docker`,
      ]),
    ),
    create: (plan) => createCluster(plan, roles, target),
    reap: () => processRuntime.reap(),
  };
  return withRoles(runtime, roles);
}

/**
 * The client of a `command` runs in the harness, and its packages must keep nothing from earlier runs. So each run
 * loads the target anew. All its functions then come from that copy, since `setup` may leave a login for the client.
 */
function createCluster(
  plan: ClusterPlan,
  planned: readonly SimulatedRole[],
  target: TargetSource,
): SimulatedCluster {
  const simulation = new Simulation(plan);
  const roles = planned.map((role) => ({ ...role }));
  const protocol = mergeProtocols(roles);
  const loadTarget = async (): Promise<void> => {
    if (roles.some(({ spec }) => spec.start !== undefined)) return;
    const module = await new ModuleRegistry(simulation.harness).import(target.targetModule);
    const fresh = module['default'] as LoadedTarget;
    const system = (fresh.variants?.[target.variant]?.system ?? fresh.system) as Roles;
    for (const [at, { spec }] of placeRoles(system).entries()) roles[at].spec = spec;
    Object.assign(protocol, mergeProtocols(roles));
    Object.assign(cluster, { target: fresh });
  };
  const options = { simulation, roles, target, plan, loadTarget };
  const cluster = new OutsideCluster(plan, protocol, (site) => new SimulatedDeployment(options, site), roles);
  return Object.assign(cluster, { world: simulation.world });
}

function findServer({ name, spec }: PlacedRole<Role>): SimulatedRole['server'] {
  if (spec.protocol === undefined) return undefined;
  try {
    if (spec.findServer === undefined) throw new UsageError('only postgres() and redis() can be simulated');
    return spec.findServer();
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const message = `--runtime sim: uses.${name}: ${error.message}; ${USE_PROCESSES} or docker`;
    throw new UsageError(message, { cause: error });
  }
}
