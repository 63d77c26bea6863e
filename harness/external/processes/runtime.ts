/**
 * The runtime `process` of a service: a program of this machine, without root or Docker. It has the faults that
 * signals, proxies, strace and changes to files can bring about. Only power loss needs root.
 */
import {
  emulated,
  native,
  type Ability,
  type Availability,
  type Runtime,
  type Way,
} from '../../cluster/cluster.ts';
import { findOnPath } from '../../platform/executable.ts';
import { HAS_PROC } from '../../platform/process-table.ts';
import { resolveCommand } from '../../platform/process/command.ts';
import { findLocalUser } from '../../platform/process/user.ts';
import { DISK_ABILITIES } from '../../platform/disk-faults.ts';
import { processRuntime } from '../../programs/process/runtime.ts';
import { UsageError } from '../../base/errors.ts';
import { CLOCK_CONDITIONS } from '../probes.ts';
import { OutsideCluster } from '../cluster.ts';
import { withPower } from '../power.ts';
import { mapRoles, mergeProtocols, placeRoles, withRoles } from '../roles.ts';
import { findStraceObstacle, withStrace } from '../strace/abilities.ts';
import type { Role, Roles, Service } from '../system.ts';
import { ProcessDeployment } from './deployment.ts';
import type { Program } from './node.ts';

const ABILITIES = new Map<Ability, Way>([
  ['kill', native('SIGKILL to every process of the node')],
  ['terminate', native('SIGTERM to the first process of the node')],
  ['pause', native('SIGSTOP and SIGCONT to every process of the node')],
  ['cut', emulated('the proxies stop forwarding data on the link')],
  ['reset', native('RST from the proxies')],
  ['delay', emulated('the proxies delay data')],
  ['rate', emulated('a token bucket in the proxies')],
  ...DISK_ABILITIES,
]);

const OF_CONTAINERS: readonly Ability[] = ['loss', 'duplicate', 'reorder', 'cpu', 'memory', 'disk-full'];

/** Throws a UsageError if the service cannot run as local processes. */
export function serviceAsProcesses(given: Service | Roles, base: string): Runtime {
  const system = mapRoles(given, (role) => ({ ...role, ...role.locate?.() }));
  const roles = placeRoles(system);
  const lacksImage = roles.some(({ spec }) => (spec.image ?? spec.start) === undefined);
  const useDocker = `${lacksImage ? 'give the service an `image` and ' : ''}use --runtime docker`;
  const hasClock = roles.every(({ spec }) => spec.clock !== undefined);
  const programs = roles.map(({ name, spec }) =>
    findProgram(spec, base, name === '' ? 'system' : `${name}: system`, useDocker),
  );
  const findUpgrade = (role: Role): Program =>
    findProgram({ ...role, ...role.upgrade }, base, 'system.upgrade', useDocker);
  const runtime = withPower({
    ...processRuntime,
    summary: 'local processes for each node, a proxy in front of every port; needs neither root nor Docker',
    abilities: ABILITIES,
    lacks: {
      ...Object.fromEntries(OF_CONTAINERS.map((ability) => [ability, useDocker])),
      clock: hasClock ? useDocker : `clock faults need containers, ${CLOCK_CONDITIONS}`,
      corrupt: 'TCP hides corrupt packets from a program',
    },
    probe: () => availability(programs.map(({ command }) => command).join(', ')),
    create(plan) {
      const local = placeRoles(system, plan.nodes).map((role, at) => ({
        ...role,
        program: programs[at],
        upgraded: plan.abilities?.has('upgrade') === true ? findUpgrade(role.spec) : undefined,
      }));
      const spec = { protocol: mergeProtocols(local), roles: local };
      return new OutsideCluster(plan, spec, (site) => new ProcessDeployment(local, plan, site));
    },
  });
  return withRoles(withStrace(runtime, findStraceObstacle()), roles);
}

/** @param field names the role in messages */
function findProgram(role: Role, base: string, field: string, useDocker: string): Program {
  const { command, volumes = {}, user, stopSignal } = role;
  if (command === undefined)
    throw new UsageError(
      `${field}.command: required to run the nodes as local processes; set it to the program to start`,
    );
  if (Object.keys(volumes).length > 0) {
    throw new UsageError(
      `${field}.volumes: only containers have volumes; pass the paths in \`args\` or \`env\`, or ${useDocker}`,
    );
  }
  return {
    command: resolveCommand(command, base, `${field}.command`),
    cwd: base,
    user: findLocalUser(user),
    stopSignal,
  };
}

async function availability(command: string): Promise<Availability> {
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
