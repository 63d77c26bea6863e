/**
 * The runtime `process` of a service: a program of this machine, without root or Docker. It has the faults that
 * signals, proxies and changes to files can bring about. Only power loss needs root.
 */
import {
  emulated,
  native,
  type Ability,
  type Availability,
  type Runtime,
  type Way,
} from '../../cluster/cluster.ts';
import { findOnPath } from '../../engine/executable.ts';
import { HAS_PROC } from '../../engine/process-table.ts';
import { resolveCommand } from '../../engine/process/command.ts';
import { DISK_ABILITIES } from '../../engine/disk-faults.ts';
import { processRuntime } from '../../runtimes/process/runtime.ts';
import { UsageError } from '../../base/errors.ts';
import { OutsideCluster } from '../cluster.ts';
import { withPower } from '../power.ts';
import type { Service } from '../system.ts';
import { ProcessDeployment } from './deployment.ts';

const ABILITIES = new Map<Ability, Way>([
  ['kill', native('SIGKILL to every process of the node')],
  ['pause', native('SIGSTOP and SIGCONT to every process of the node')],
  ['cut', emulated('the proxies stop forwarding data on the link')],
  ['reset', native('RST from the proxies')],
  ['delay', emulated('the proxies delay data')],
  ['rate', emulated('a token bucket in the proxies')],
  ...DISK_ABILITIES,
]);

const OF_CONTAINERS: readonly Ability[] = [
  'loss',
  'duplicate',
  'reorder',
  'cpu',
  'memory',
  'disk-full',
  'clock',
];

/** Throws a UsageError if the service cannot run as local processes. */
export function serviceAsProcesses(system: Service, base: string): Runtime {
  if (system.command === undefined)
    throw new UsageError(
      'system.command: required to run the nodes as local processes; set it to the program to start',
    );
  const useDocker = `${system.image === undefined ? 'give the service an `image` and ' : ''}use --runtime docker`;
  if (Object.keys(system.volumes ?? {}).length > 0) {
    throw new UsageError(
      `system.volumes: only containers have volumes; pass the paths in \`args\` or \`env\`, or ${useDocker}`,
    );
  }
  const program = { command: resolveCommand(system.command, base), cwd: base };
  return withPower({
    ...processRuntime,
    summary: 'local processes for each node, a proxy in front of every port; needs neither root nor Docker',
    abilities: ABILITIES,
    lacks: {
      ...Object.fromEntries(OF_CONTAINERS.map((ability) => [ability, useDocker])),
      corrupt: 'TCP hides corrupt packets from a program',
    },
    probe: () => availability(program.command),
    create: (plan) =>
      new OutsideCluster(plan, system, (site) => new ProcessDeployment(system, program, plan, site)),
  });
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
