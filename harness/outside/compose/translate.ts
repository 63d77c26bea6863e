/** Translates a compose file into pods. It starts nothing, so each mistake in the file shows before the test begins. */
import type { NodeId } from '../../node/program.ts';
import { isFile } from '../pods/copy.ts';
import type { Mount, PodSpec, PodsSpec } from '../pods/spec.ts';
import type { Compose } from '../system.ts';
import { containerOf, imageOf } from './container.ts';
import { hostNamesOf } from './network.ts';
import { Project, type Service } from './project.ts';
import { portsOf, rolesOf } from './roles.ts';
import { Volumes, containerPath } from './storage.ts';

interface Translation extends PodsSpec {
  readonly nodes: readonly NodeId[];
  readonly warnings: readonly string[];
}

const IF_JOB = '; if it is a job, leave it out of system.strike';

/** Throws a UsageError that names the file, the line and the field, or else the option. */
export function translate(file: string, options: Compose): Translation {
  const project = new Project(file, options);
  const { lasting, nodes, entries, jobs } = rolesOf(project.services, options);
  const volumes = new Volumes(project);
  const replicas = project.services.flatMap((service) =>
    service.ids.map((id) => ({ id, service, ...volumes.storageOf(id, service.fields) })),
  );
  const inUse = replicas.flatMap(({ service, mounts }) => (lasting.includes(service) ? mounts : []));
  const pods = replicas.map(({ id, service, mounts, files, tmpfs }): PodSpec => {
    const container = containerOf(service, project.variables);
    const hostConfig = { ...container.hostConfig, ...(Object.keys(tmpfs).length > 0 && { Tmpfs: tmpfs }) };
    return {
      id,
      ...hostNamesOf(id, service, project),
      image: imageOf(service, project),
      ports: portsOf(service, entries.includes(id), options.ports),
      mounts,
      isJob: jobs.includes(id),
      ifCompleted: nodes.includes(id) && !entries.includes(id) ? IF_JOB : undefined,
      data: nodes.includes(id) ? dataOf(service, mounts, inUse) : undefined,
      after: Object.fromEntries(
        service.needs.flatMap((need) => need.service.ids.map((other) => [other, need.until])),
      ),
      container: () => ({ ...container, files, hostConfig }),
    };
  });
  return { pods, nodes, entries, warnings: [...project.warnings] };
}

const DATA = /data\d*(\/|$)|^\/var\/lib\//;
const NOT_DATA =
  /^\/(etc|run)\/|(\b|_)(certs?|tls|ssl|keys|secrets?|conf|config|logs?|cache|node_modules)(\b|_)/;

/**
 * The directory that disk faults strike. It belongs to this node alone, so that a fault strikes no other service. A
 * failed run keeps its files, so a directory that may hold sources or keys is never chosen.
 */
function dataOf({ fields }: Service, mounts: readonly Mount[], inUse: readonly Mount[]): string | undefined {
  const own = mounts.filter((mount) => {
    if (mount.type !== 'volume' && mount.type !== 'copy') return false;
    if (mount.type === 'volume' ? mount.readOnly === true : isFile(mount.source)) return false;
    return !inUse.some((other) => other !== mount && 'name' in other && other.name === mount.name);
  });
  const given = fields.get('x-splitbrain-data');
  if (given !== undefined) {
    const path = containerPath(given);
    if (mounts.some((mount) => mount.target === path && !own.includes(mount)))
      given.refuse('expected a writable directory that no other service mounts');
    return path;
  }
  const likely = own.filter(({ target }) => !NOT_DATA.test(target));
  return (likely.find(({ target }) => DATA.test(target)) ?? likely.find(({ type }) => type === 'volume'))
    ?.target;
}
