/**
 * The runtime `process` of a service: a program of this machine, without root or Docker. It has the faults that
 * signals, proxies, strace and changes to files can bring about. Only power loss needs root.
 *
 * A service of an application whose program this machine lacks runs in a container instead (container-role.ts).
 */
import { explainLack, getAbilities, listAbilities, withoutAbilities } from '../../cluster/abilities.ts';
import type { Availability, Runtime } from '../../cluster/cluster.ts';
import type { Machine } from '../../platform/docker/machine.ts';
import { findOnPath } from '../../platform/executable.ts';
import { HAS_PROC } from '../../platform/process-table.ts';
import { resolveCommand } from '../../platform/process/command.ts';
import { findLocalUser } from '../../platform/process/user.ts';
import { loopDiskObstacle } from '../../platform/process/loop-disk.ts';
import { processRuntime } from '../../programs/process/runtime.ts';
import { UsageError } from '../../base/errors.ts';
import { CLOCK_CONDITIONS } from '../probes.ts';
import { OutsideCluster } from '../cluster/cluster.ts';
import { requireVolumesInPlace } from '../launch.ts';
import {
  type PlacedRole,
  REPLACE_TESTCONTAINER,
  mayBeContainer,
  mergeProtocols,
  placeRoles,
  withRoles,
} from '../roles.ts';
import { findStraceObstacle, withStrace } from '../strace/abilities.ts';
import type { Role, Roles, Service } from '../system.ts';
import { requireContainable, withContainers } from './container-role.ts';
import { type LocalRole, ProcessDeployment } from './deployment.ts';
import type { Program } from './node.ts';

/**
 * Throws a UsageError if the service cannot run as local processes.
 *
 * @param machine without it, no role becomes a container
 */
export function serviceAsProcesses(given: Service | Roles, base: string, machine?: Machine): Runtime {
  const roles = placeRoles(given);
  const lacksImage = roles.some(({ spec }) => (spec.image ?? spec.start) === undefined);
  const hasTestcontainer = roles.some(({ spec }) => spec.container !== undefined);
  const preparation = hasTestcontainer ? REPLACE_TESTCONTAINER : 'give the service an `image`';
  const useDocker = `${lacksImage ? `${preparation} and ` : ''}use --runtime docker`;
  const hasClock = roles.every(({ spec }) => spec.clock !== undefined);
  const located = roles.map((role) => locateRole(role, { roles, base, machine, useDocker }));
  const commands = located.flatMap(({ program }) => ('command' in program ? program.command : []));
  const containerReasons = new Map(
    located.flatMap(({ program }, at) => ('reason' in program ? [[roles[at].name, program.reason]] : [])),
  );
  const remedy = hasTestcontainer
    ? useDocker
    : 'install the program on this machine, or use --runtime docker';
  const contained = [...containerReasons.keys()].join(', ');
  const containerObstacle =
    containerReasons.size === 0
      ? undefined
      : `the files and system calls of ${contained} are in a container: ${remedy}`;
  const findUpgrade = (role: Role): Program =>
    findProgram({ ...role, ...role.upgrade }, base, 'system.upgrade', useDocker);
  const abilities = getAbilities('externalProcess');
  const dockerOnlyAbilities = [...getAbilities('externalDocker').keys()].filter(
    (ability) => !abilities.has(ability),
  );
  const withAllAbilities: Runtime = {
    ...processRuntime,
    summary: 'local processes for each node, a proxy in front of every port; needs neither root nor Docker',
    abilities,
    lacks: {
      ...explainLack(dockerOnlyAbilities, useDocker),
      clock: hasClock ? useDocker : `clock faults need containers, ${CLOCK_CONDITIONS}`,
      corrupt: 'TCP hides corrupt packets from a program',
    },
    probe: () => probeMachine(commands.join(', ')),
    create(plan) {
      const local = placeRoles(given, plan.nodes).map((role, at) => ({
        ...role,
        ...located[at],
        upgraded:
          plan.abilities?.has('upgrade') === true && !containerReasons.has(role.name)
            ? findUpgrade(located[at].spec)
            : undefined,
      }));
      const spec = { protocol: mergeProtocols(local), roles: local };
      return new OutsideCluster(plan, spec, (site) => new ProcessDeployment(local, plan, site));
    },
  };
  const powered = withoutAbilities(
    withoutAbilities(withAllAbilities, listAbilities('files'), containerObstacle),
    ['power'],
    containerObstacle ?? loopDiskObstacle(),
  );
  const runtime = withStrace(powered, containerObstacle ?? findStraceObstacle());
  return withRoles(withContainers(runtime, containerReasons), roles);
}

interface LocateOptions {
  readonly roles: readonly PlacedRole<Role>[];
  readonly base: string;
  readonly machine: Machine | undefined;
  /** The remedy for messages. */
  readonly useDocker: string;
}

/** Finds the role's program on this machine, or else decides that the role runs in a container. */
function locateRole(
  role: PlacedRole<Role>,
  { roles, base, machine, useDocker }: LocateOptions,
): Pick<LocalRole, 'spec' | 'program'> {
  const { name } = role;
  try {
    const spec = { ...role.spec, ...role.spec.locate?.() };
    return { spec, program: findProgram(spec, base, name === '' ? 'system' : `${name}: system`, useDocker) };
  } catch (error) {
    const specs = roles.map(({ spec }) => spec);
    if (!(error instanceof UsageError) || machine === undefined || !mayBeContainer(role.spec, specs))
      throw error;
    const withoutCommand =
      role.spec.container === undefined ? 'it has no command' : 'it is a testcontainer(…)';
    const reason = role.spec.command === undefined ? withoutCommand : error.message.replace(`${name}: `, '');
    requireContainable(role, roles, machine, reason, useDocker);
    return { spec: role.spec, program: { reason, base } };
  }
}

/** @param field names the role in messages */
function findProgram(role: Role, base: string, field: string, useDocker: string): Program {
  const { command, user, stopSignal, prepareData } = role;
  if (command === undefined)
    throw new UsageError(
      `${field}.command: required to run the nodes as local processes; set it to the program to start`,
    );
  requireVolumesInPlace(role, base, field, useDocker);
  return {
    command: resolveCommand(command, base, `${field}.command`),
    cwd: base,
    user: findLocalUser(user),
    stopSignal,
    prepareData,
  };
}

async function probeMachine(command: string): Promise<Availability> {
  const signals = await processRuntime.probe();
  if (!signals.available) return signals;
  if (HAS_PROC || findOnPath('lsof') !== undefined)
    return { available: true, detail: `processes of ${command}` };
  return {
    available: false,
    detail: 'lsof is required on this system to find out which node owns a connection',
    remedy: 'install lsof',
  };
}
