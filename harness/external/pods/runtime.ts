/** The runtime `docker` for outside systems: which faults reach a program in a pod, and by which means. */
import { emulated, native, type Abilities, type Runtime } from '../../cluster/cluster.ts';
import { findAddress } from '../../platform/docker/address.ts';
import type { EngineOptions } from '../../platform/engine-run.ts';
import { reapMarked } from '../../platform/process/marks.ts';
import { dockerRuntime } from '../../programs/docker/runtime.ts';
import { OutsideCluster } from '../cluster/cluster.ts';
import { withPower } from '../power.ts';
import { findRole, withRoles } from '../roles.ts';
import { withStrace } from '../strace/abilities.ts';
import type { Protocol } from '../system.ts';
import { ENGINE_ELSEWHERE, Pods, SHAPES } from './deployment.ts';
import { resourceAbilities } from './resources/resources.ts';
import type { PodsSpec } from './spec.ts';

const ABILITIES: Abilities = new Map([
  ['kill', native('docker kill -s KILL, docker start')],
  ['terminate', native("the container's stop signal")],
  ['pause', native('docker pause (the cgroup freezer)')],
  ['cut', native('iptables in the pod of the receiver')],
  ['reset', native('ss --kill in the pod, or a TCP reset by its iptables')],
  ...SHAPES.map(
    (shape) => [shape, emulated("IP packets pass through an agent next to the sender's container")] as const,
  ),
]);

export function podsRuntime(spec: PodsSpec, protocol: Protocol, options: EngineOptions = {}): Runtime {
  const settings = { ...options, readyTimeoutMs: protocol.readyTimeoutMs };
  const nodes = spec.pods.filter(({ id }) => spec.nodes?.includes(id) ?? true);
  const hasData = nodes.every(({ data }) => data !== undefined);
  const { roles = [] } = spec;
  const hasClock = nodes.every(({ id }) => (findRole(roles, id)?.spec.clock ?? protocol.clock) !== undefined);
  const { abilities, lacks } = resourceAbilities({ hasData, hasClock });
  const plain: Runtime = {
    ...dockerRuntime,
    summary: 'two containers per node: your unchanged image, and a helper that controls its network',
    abilities: new Map([...ABILITIES, ...abilities]),
    lacks: {
      ...lacks,
      corrupt: 'the kernel drops a corrupt packet before the program sees it; use packets:loss',
    },
    create: (plan) =>
      new OutsideCluster(plan, { protocol, roles }, (site) => new Pods(spec, plan, site, settings)),
    // The containers go first, because they use the disks.
    reap: async () => [...(await dockerRuntime.reap()), ...reapMarked()],
  };
  const runtime = withRoles(withStrace(plain), roles);
  if (!hasData) return withPower(runtime, 'every node needs a volume for its data');
  const isLocal = (options.engine?.address ?? findAddress()).startsWith('unix:');
  return isLocal ? withPower(runtime) : withPower(runtime, ENGINE_ELSEWHERE);
}
