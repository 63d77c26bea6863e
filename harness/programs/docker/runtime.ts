/**
 * The docker runtime: nodes are containers, with real TCP, files and packet filters. It is the closest to production,
 * and it needs a Docker engine.
 */
import { UsageError, messageOf } from '../../base/errors.ts';
import { getAbilities } from '../../cluster/abilities.ts';
import type { Availability, Runtime } from '../../cluster/cluster.ts';
import { remedyForNamed, remedyForPodman } from '../../platform/docker/address.ts';
import { DockerCluster } from './cluster.ts';
import { EngineError, findEngine } from '../../platform/docker/engine.ts';
import { withNetem } from './netem.ts';
import { reapLeftovers } from '../../platform/docker/reap.ts';

/** On a busy machine, Podman takes seconds to report its version. A missing socket fails at once. */
const PROBE_TIMEOUT_MS = 15_000;

export const dockerRuntime: Runtime = {
  name: 'docker',
  summary: 'one Docker container per node: real TCP, real files, packet filters (needs a Docker engine)',
  get abilities() {
    return withNetem(getAbilities('docker'));
  },
  async probe(): Promise<Availability> {
    try {
      const engine = findEngine(PROBE_TIMEOUT_MS);
      const { version } = await engine.version();
      return { available: true, detail: `Docker ${version} at ${engine.address}` };
    } catch (error) {
      const reason = error instanceof EngineError ? error.reason : messageOf(error);
      const remedy = remedyFor(reason);
      if (error instanceof UsageError) return { available: false, detail: reason, remedy };
      const state = reason.includes('connect ENOENT')
        ? 'Docker is missing or not running'
        : 'Docker does not respond';
      return { available: false, detail: `${state} (${reason})`, remedy };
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

export function remedyFor(problem: string): string {
  const podman = remedyForPodman();
  if (podman !== undefined) return podman;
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
