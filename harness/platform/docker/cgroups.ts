/**
 * Finds out whether an engine can pause and limit its containers. Both need a cgroup for each container, and a rootless
 * engine gets those only from systemd, on cgroup v2. Without cgroups, Podman still reports that it supports limits, and
 * then ignores them.
 */
import type { Cluster } from '../../cluster/cluster.ts';
import type { DockerEngine } from './engine.ts';

export const CGROUP_REMEDY =
  'run the engine as root, or in a systemd login session on a machine with cgroup v2';

/** Fields of the engine's `info`. Podman has `Rootless`, and Docker says the same in `SecurityOptions`. */
interface Info {
  readonly Rootless?: boolean;
  readonly SecurityOptions?: readonly string[] | null;
  readonly CgroupVersion?: string;
  readonly CgroupDriver?: string;
}

/** Cached, because Podman needs up to a second for its `info`. */
const infoByEngine = new Map<string, Info>();

/** Undefined if containers get cgroups. */
export function explainMissingCgroups(info: Info): string | undefined {
  const { CgroupVersion: version, CgroupDriver: driver } = info;
  const isRootless = info.Rootless === true || info.SecurityOptions?.includes('name=rootless') === true;
  if (!isRootless || (version === '2' && driver === 'systemd')) return undefined;
  return `a rootless engine cannot pause or limit containers with cgroup v${version} and the driver ${driver}`;
}

/** The abilities that need cgroups, each with the reason and the remedy. Undefined if the engine has them. */
export async function findCgroupLacks(engine: DockerEngine): Promise<Cluster['lacks']> {
  const info =
    infoByEngine.get(engine.address) ??
    ((await engine.ask('describe its cgroups', (docker) => docker.info())) as Info);
  infoByEngine.set(engine.address, info);
  const reason = explainMissingCgroups(info);
  if (reason === undefined) return undefined;
  const advice = `${reason}; ${CGROUP_REMEDY}`;
  return { pause: advice, cpu: advice, memory: advice };
}
