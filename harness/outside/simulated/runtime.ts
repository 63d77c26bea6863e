/** The runtime `sim` of an application: ordinary Node programs on the simulator, with real PostgreSQL and Redis. */
import { UsageError } from '../../base/errors.ts';
import { type Ability, type Runtime, native } from '../../cluster/cluster.ts';
import { processRuntime } from '../../runtimes/process/runtime.ts';
import { Simulation, testSimulator } from '../../runtimes/sim/application/simulation.ts';
import { ModuleRegistry } from '../../runtimes/sim/builtins/modules/registry.ts';
import { SIM_ABILITIES, type SimulatedCluster } from '../../runtimes/sim/cluster.ts';
import { simRuntime } from '../../runtimes/sim/runtime.ts';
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
    create(plan): SimulatedCluster {
      const simulation = new Simulation(plan);
      const cluster = new OutsideCluster(
        plan,
        mergeProtocols(roles),
        (site) => new SimulatedDeployment({ simulation, roles, target, plan }, site),
        roles,
      );
      const reloadTarget = async (): Promise<unknown> =>
        (await new ModuleRegistry(simulation.harness, {}).import(target.targetModule))['default'];
      // With `start`, the user's operations run in the instances.
      const hasOwnClient = roles.every(({ spec }) => spec.start === undefined);
      return Object.assign(cluster, { world: simulation.world }, hasOwnClient && { reloadTarget });
    },
    reap: () => processRuntime.reap(),
  };
  return withRoles(runtime, roles);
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
