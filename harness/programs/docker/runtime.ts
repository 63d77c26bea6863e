/**
 * The docker runtime: nodes are containers, with real TCP, files and packet filters. It is the closest to production,
 * and it needs a Docker engine.
 */
import { messageOf } from '../../base/errors.ts';
import { NODE_ABILITIES } from '../../cluster/node-faults.ts';
import {
  emulated,
  native,
  type Abilities,
  type Ability,
  type Availability,
  type Runtime,
  type Way,
} from '../../cluster/cluster.ts';
import { remedyForNamed } from '../../platform/docker/address.ts';
import { DISK_ABILITIES } from '../../platform/disk-faults.ts';
import { DockerCluster } from './cluster.ts';
import { EngineError, findEngine } from '../../platform/docker/engine.ts';
import { queueingWay } from './netem.ts';
import { reapLeftovers } from '../../platform/docker/reap.ts';

/** On a busy machine, Podman takes seconds to report its version. A missing socket fails at once. */
const PROBE_TIMEOUT_MS = 15_000;

/**
 * Nodes emulate disk faults themselves. A real disk that is full, fails or is slow needs a prepared host, with file
 * system quotas, device mapper or limits per device.
 */
const ABILITIES: Abilities = new Map<Ability, Way>([
  ...NODE_ABILITIES,
  ['kill', native('docker kill -s KILL, docker start')],
  ['memory', native("the kernel's out-of-memory killer, at the limit of the container")],
  ['pause', native('docker pause (the cgroup freezer)')],
  ['cut', native('iptables in the container, at both ends')],
  ['reset', native('ss --kill in the container of the sender, or a TCP reset by its iptables')],
  ['half-open', native('as a reset, in the container of the receiver, whose RST iptables drops')],
  ['loss', emulated('a proxy next to the sender drops messages')],
  ['duplicate', emulated('a proxy next to the sender sends messages twice')],
  ['reorder', emulated('a proxy next to the sender reorders messages')],
  ['corrupt', emulated('a proxy next to the sender flips bits in messages')],
  ['slow-close', emulated('a proxy next to the sender delays the closing of connections')],
  ['names', native("the receiver's name is removed from /etc/hosts in the sender's container")],
  [
    'clock',
    native('libfaketime; the node itself adds drift and strobe, as libfaketime would also distort timers'),
  ],
  ...DISK_ABILITIES,
  ['cpu', native('docker update: a CPU quota for the container')],
  ['descriptors', native('prlimit --nofile in the container')],
  ['upgrade', native('the container restarts with a different version of the node program')],
  ['spares', native('containers for new nodes are started during the run')],
]);

export const dockerRuntime: Runtime = {
  name: 'docker',
  summary: 'one Docker container per node: real TCP, real files, packet filters (needs a Docker engine)',
  get abilities() {
    return new Map([...ABILITIES, ['delay', queueingWay()], ['rate', queueingWay()]] as const);
  },
  async probe(): Promise<Availability> {
    try {
      const engine = findEngine(PROBE_TIMEOUT_MS);
      const { version } = await engine.version();
      return { available: true, detail: `Docker ${version} at ${engine.address}` };
    } catch (error) {
      const reason = error instanceof EngineError ? error.reason : messageOf(error);
      const state = reason.includes('connect ENOENT')
        ? 'Docker is missing or not running'
        : 'Docker does not respond';
      return { available: false, detail: `${state} (${reason})`, remedy: remedyFor(reason) };
    }
  },
  create: (plan) => new DockerCluster(plan),
  async reap() {
    const { available } = await dockerRuntime.probe();
    if (!available) return [];
    const { removed } = await reapLeftovers(findEngine());
    return [...removed];
  },
};

/** Tells the user how to repair an engine that does not answer. */
export function remedyFor(problem: string): string {
  if (/EACCES/.test(problem)) {
    const join = 'sudo usermod -aG docker "$USER"';
    return (
      `you have no permission to use the Docker socket: join the docker group (${join}, ` +
      'then log in again), or run as root'
    );
  }
  const named = remedyForNamed();
  if (named !== undefined) return named;
  if (process.platform === 'linux') {
    return 'start Docker (`npx splitbrain doctor --fix` installs and starts it on Debian and Ubuntu as root)';
  }
  return 'start Docker Desktop, or set DOCKER_HOST to the address of your Docker daemon';
}
