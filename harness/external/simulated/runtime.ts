/** The runtime `sim` of an external system: ordinary Node programs, and an application's real PostgreSQL and Redis. */
import { UsageError } from '../../base/errors.ts';
import { importUserModule } from '../../base/loading/loader.ts';
import { explainLack, getAbilities, listAbilities, withoutAbilities } from '../../cluster/abilities.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { processRuntime } from '../../programs/process/runtime.ts';
import { testSimulator } from '../../simulator/application/simulation.ts';
import { simRuntime } from '../../simulator/runtime.ts';
import { type TargetSource, findBase, loadsTarget } from '../app/instance-program.ts';
import { type LoadedTarget, forwardsOperations } from '../app/instance.ts';
import { requireVolumesInPlace } from '../launch.ts';
import { type PlacedRole, isBystander, placeRoles, withRoles } from '../roles.ts';
import type { Role, Roles, Service } from '../system.ts';
import { startsNode } from './command.ts';
import { SimulatedDeployment } from './deployment.ts';
import { findTurnsObstacle } from './servers/library.ts';
import { SimulatedSystem } from './system.ts';
import { type SimulatedRole, TargetCopy } from './target-copy.ts';

/** These need strace. The faults of a node program's disk take their place. */
const INSTEAD_OF_CALLS = {
  'sync-delay': 'the simulator has disk:slow instead',
  'sync-error': 'the simulator has disk:failing-syncs instead',
  'call-trap': 'the simulator has the other kinds of crash-point instead',
};
const USE_PROCESSES = 'use --runtime process';

/** Rejects with a UsageError if this system, or this machine, does not allow a simulation. */
export async function simulateSystem(system: Service | Roles, target: TargetSource): Promise<Runtime> {
  const roles = placeRoles(system);
  const base = findBase(target);
  for (const { name, spec } of roles)
    requireVolumesInPlace(spec, base, name === '' ? 'system' : `${name}: system`, 'use --runtime docker');
  const hasServers = roles.some(({ spec }) => spec.findServer !== undefined);
  const obstacle = (hasServers ? findTurnsObstacle() : undefined) ?? (await testSimulator());
  if (obstacle !== undefined) throw new UsageError(`--runtime sim: ${obstacle}; or ${USE_PROCESSES}`);
  const servers = roles.map((role) => findServer(role, base));
  const { default: loaded } = await importUserModule(target.targetModule);
  const hasClient = !forwardsOperations(loaded as LoadedTarget, target.variant);
  const what = hasServers ? 'applications' : 'ordinary programs';
  const notSimulated = `it is not simulated for ${what}; ${USE_PROCESSES} or docker`;
  const runtime: Runtime = {
    ...simRuntime,
    abilities: getAbilities('externalSim'),
    lacks: {
      ...explainLack(simRuntime.abilities.keys(), notSimulated),
      ...(!hasServers && INSTEAD_OF_CALLS),
    },
    create(plan) {
      const placed = placeRoles(system, plan.nodes).map((role, at) => ({ ...role, server: servers[at] }));
      const copy = new TargetCopy(target, placed, hasClient);
      return new SimulatedSystem(plan, copy, (options, site) => new SimulatedDeployment(options, site));
    },
    reap: () => processRuntime.reap(),
  };
  // The databases are real servers, whose files lie outside the simulated disk.
  return withRoles(
    withoutAbilities(runtime, listAbilities('disk'), hasServers ? notSimulated : undefined),
    roles,
  );
}

/** Undefined for a Node program. Throws a UsageError if the role is neither that nor a database that takes turns. */
function findServer({ name, spec }: PlacedRole<Role>, base: string): SimulatedRole['server'] {
  if (isBystander(spec) || loadsTarget(spec)) return undefined;
  if (spec.findServer === undefined && startsNode(spec.command ?? '', base)) return undefined;
  const isInUses = spec.protocol !== undefined;
  try {
    if (spec.findServer !== undefined) return { ...spec.findServer(), initialData: spec.initialData };
    const what =
      spec.command === undefined ? 'there is no `command`' : `${spec.command} is not a script for Node`;
    throw new UsageError(
      isInUses
        ? 'only postgres(), redis(), httpMock(…) and a service(…) that starts Node can be simulated'
        : `${what}, and only Node programs can be simulated`,
    );
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const field = isInUses ? `uses.${name}` : name || 'system';
    const otherRuntimes = [
      spec.image !== undefined && 'docker',
      spec.command !== undefined && 'process',
    ].filter(Boolean);
    const remedy = isInUses ? `${USE_PROCESSES} or docker` : `use --runtime ${otherRuntimes.join(' or ')}`;
    throw new UsageError(`--runtime sim: ${field}: ${error.message}; ${remedy}`, { cause: error });
  }
}
