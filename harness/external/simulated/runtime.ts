/** The runtime `sim` of an application: ordinary Node programs on the simulator, with real PostgreSQL and Redis. */
import { UsageError } from '../../base/errors.ts';
import { importUserModule } from '../../base/loading/loader.ts';
import { type Ability, type ClusterPlan, type Runtime, native } from '../../cluster/cluster.ts';
import { processRuntime } from '../../programs/process/runtime.ts';
import { Simulation, testSimulator } from '../../simulator/application/simulation.ts';
import { SIM_ABILITIES, type SimulatedCluster } from '../../simulator/cluster.ts';
import { simRuntime } from '../../simulator/runtime.ts';
import type { World } from '../../simulator/world.ts';
import type { TargetSource } from '../app/instance-program.ts';
import { type LoadedTarget, forwardsOperations } from '../app/instance.ts';
import { OutsideCluster } from '../cluster.ts';
import { type PlacedRole, isBystander, listNodes, placeRoles, withRoles } from '../roles.ts';
import type { Role, Roles, Service } from '../system.ts';
import { SimulatedDeployment } from './deployment.ts';
import { findTurnsObstacle } from './servers/library.ts';
import { type SimulatedRole, TargetCopy } from './target-copy.ts';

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
  const { default: loaded } = await importUserModule(target.targetModule);
  const hasClient = !forwardsOperations(loaded as LoadedTarget, target.variant);
  const runtime: Runtime = {
    ...simRuntime,
    abilities: new Map(ABILITIES.map((ability) => [ability, native('the simulator itself')])),
    lacks: Object.fromEntries(
      [...SIM_ABILITIES.keys()].map((ability) => [
        ability,
        `it is not simulated for applications; ${USE_PROCESSES} or docker`,
      ]),
    ),
    create: (plan) => new SimulatedApplication(plan, new TargetCopy(target, roles, hasClient)),
    reap: () => processRuntime.reap(),
  };
  return withRoles(runtime, roles);
}

class SimulatedApplication extends OutsideCluster implements SimulatedCluster {
  readonly world: World;
  readonly #simulation: Simulation;
  readonly #copy: TargetCopy;

  constructor(plan: ClusterPlan, copy: TargetCopy) {
    const simulation = new Simulation({
      ...plan,
      nodes: [...plan.nodes, ...listNodes(copy.roles, isBystander)],
    });
    super(plan, copy, (site) => new SimulatedDeployment({ simulation, copy, plan }, site));
    this.world = simulation.world;
    this.#simulation = simulation;
    this.#copy = copy;
  }

  get target(): unknown {
    return this.#copy.target;
  }

  override get followsCallers(): boolean {
    return super.followsCallers || this.#simulation.tcp.tap !== undefined;
  }
}

function findServer({ name, spec }: PlacedRole<Role>): SimulatedRole['server'] {
  if (spec.protocol === undefined || isBystander(spec)) return undefined;
  try {
    if (spec.findServer === undefined)
      throw new UsageError('only postgres(), redis() and httpMock(…) can be simulated');
    return { ...spec.findServer(), initialData: spec.initialData };
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const message = `--runtime sim: uses.${name}: ${error.message}; ${USE_PROCESSES} or docker`;
    throw new UsageError(message, { cause: error });
  }
}
