/** The runtime `docker` for external systems: which faults reach a program in a pod. */
import { getAbilities, listAbilities, withoutAbilities } from '../../cluster/abilities.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { findAddress } from '../../platform/docker/address.ts';
import type { EngineOptions } from '../../platform/engine-run.ts';
import { reapMarked } from '../../platform/process/marks.ts';
import { loopDiskObstacle } from '../../platform/process/loop-disk.ts';
import { dockerRuntime } from '../../programs/docker/runtime.ts';
import { OutsideCluster } from '../cluster/cluster.ts';
import { CLOCK_CONDITIONS } from '../probes.ts';
import { findRole, withRoles } from '../roles.ts';
import { withStrace } from '../strace/abilities.ts';
import type { Protocol } from '../system.ts';
import { ENGINE_ELSEWHERE, Pods } from './deployment.ts';
import type { PodsSpec } from './spec.ts';

export function podsRuntime(spec: PodsSpec, protocol: Protocol, options: EngineOptions = {}): Runtime {
  const settings = { ...options, readyTimeoutMs: protocol.readyTimeoutMs };
  const nodes = spec.pods.filter(({ id }) => spec.nodes?.includes(id) ?? true);
  const hasData = nodes.every(({ data }) => data !== undefined);
  const { roles = [] } = spec;
  const hasClock = nodes.every(({ id }) => (findRole(roles, id)?.spec.clock ?? protocol.clock) !== undefined);
  let runtime: Runtime = {
    ...dockerRuntime,
    summary: 'two containers per node: your unchanged image, and a helper that controls its network',
    abilities: getAbilities('externalDocker'),
    lacks: { corrupt: 'the kernel drops a corrupt packet before the program sees it; use packets:loss' },
    create: (plan) =>
      new OutsideCluster(plan, { protocol, roles }, (site) => new Pods(spec, plan, site, settings)),
    // The containers go first, because they use the disks.
    reap: async () => [...(await dockerRuntime.reap()), ...reapMarked()],
  };
  if (!hasClock) runtime = withoutAbilities(runtime, ['clock'], `clock faults need ${CLOCK_CONDITIONS}`);
  const isLocal = (options.engine?.address ?? findAddress())?.startsWith('unix:') ?? true;
  runtime = withoutAbilities(runtime, ['power'], isLocal ? loopDiskObstacle() : ENGINE_ELSEWHERE);
  if (!hasData)
    runtime = withoutAbilities(runtime, listAbilities('disk'), 'every node needs a volume for its data');
  return withRoles(withStrace(runtime), roles);
}
