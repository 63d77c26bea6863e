/** Translates a compose file into pods. It starts nothing, so each mistake in the file shows before the test begins. */
import type { Subnet } from '../../platform/docker/network.ts';
import type { NodeId } from '../../node/program.ts';
import { isFile } from '../pods/copy.ts';
import type { Mount, PodSpec, PodsSpec } from '../pods/spec.ts';
import type { Compose } from '../system.ts';
import { withHostPorts } from './advertised.ts';
import { readContainer, readHook, readImage } from './container.ts';
import { readHostNames } from './network.ts';
import { Project, type Service } from './project.ts';
import { namePorts, assignRoles } from './roles.ts';
import { type Keys, Section } from './section.ts';
import { Volumes, containerPath } from './storage.ts';
import { findFixedSubnet } from './subnet.ts';

interface Translation extends PodsSpec {
  readonly nodes: readonly NodeId[];
  readonly subnet: Subnet | undefined;
  readonly warnings: readonly string[];
  /** The environment variables that the files read. */
  readonly variables: readonly string[];
}

const HOOK: Keys = {
  read: 'command image user working_dir environment',
  refused: { 'privileged per_replica': 'remove it' },
};
const HINT_FOR_JOBS = '; if it is a one-time job, omit it from system.strike';

/** Throws a UsageError that names the file, the line and the field, or else the option. */
export function translate(file: string, options: Compose): Translation {
  const project = new Project(file, options);
  const { lasting, nodes, entries, jobs, roles } = assignRoles(project.services, options);
  const volumes = new Volumes(project);
  const replicas = project.services.flatMap((service) =>
    service.ids.map((id) => ({ id, service, ...volumes.storageOf(id, service.fields) })),
  );
  const inUse = replicas.flatMap(({ service, mounts }) => (lasting.includes(service) ? mounts : []));
  const servicePods = replicas.map(({ id, service, mounts, files, permissions, tmpfs }): PodSpec => {
    const container = readContainer(service, project.variables);
    const hostConfig = { ...container.hostConfig, ...(Object.keys(tmpfs).length > 0 && { Tmpfs: tmpfs }) };
    return {
      id,
      ...readHostNames(id, service, project),
      image: readImage(service, project),
      ports: namePorts(service, entries.includes(id), options.ports),
      mounts,
      isJob: jobs.includes(id),
      ifCompleted: nodes.includes(id) && !entries.includes(id) ? HINT_FOR_JOBS : undefined,
      data: nodes.includes(id) ? chooseDataDirectory(service, mounts, inUse) : undefined,
      after: listPrerequisites(service),
      container: () => ({ ...container, files, permissions, hostConfig }),
    };
  });
  const hooks = project.services.flatMap((service) => createHookPods(service, servicePods, project));
  const pods = withHostPorts(project.services, [...servicePods, ...hooks]);
  const subnet = findFixedSubnet(project, pods);
  return {
    pods,
    nodes,
    entries,
    roles,
    subnet,
    warnings: project.warnings,
    variables: [...project.readVariables],
  };
}

const hookId = ({ name }: Service, index: number): NodeId => `${name}.pre-start-${index + 1}`;

/** What a service, or its item of `pre_start` with this index, waits for. */
function listPrerequisites(
  service: Service,
  hooks = service.fields.items('pre_start').length,
): NonNullable<PodSpec['after']> {
  const needs = service.needs.flatMap((need) => need.service.ids.map((id) => [id, need.until] as const));
  return { ...Object.fromEntries(needs), ...(hooks > 0 && { [hookId(service, hooks - 1)]: 'completed' }) };
}

/** Each item of `pre_start` is a job with the mounts of the service's first replica. */
function createHookPods(service: Service, pods: readonly PodSpec[], { variables }: Project): PodSpec[] {
  const [first] = pods.filter(({ id }) => id === service.ids[0]);
  return service.fields.items('pre_start').map((item, index) => {
    const hook = new Section([item], HOOK);
    const container = readHook(hook, first.container(new Map()), variables);
    return {
      id: hookId(service, index),
      image: hook.text('image') ?? first.image,
      ports: new Map(),
      mounts: first.mounts,
      isJob: true,
      after: listPrerequisites(service, index),
      container: () => container,
    };
  });
}

const DATA = /data\d*(\/|$)|^\/var\/lib\//;
const NOT_DATA =
  /^\/(etc|run)\/|(\b|_)(certs?|tls|ssl|keys|secrets?|conf|config|logs?|cache|node_modules)(\b|_)/;

/**
 * The directory for disk faults. Only this node may mount it, so that a fault affects no other service. A failed run
 * stores its files, so a directory that may hold sources or keys is never chosen.
 */
function chooseDataDirectory(
  { fields }: Service,
  mounts: readonly Mount[],
  inUse: readonly Mount[],
): string | undefined {
  const exclusiveMounts = mounts.filter((mount) => {
    if (mount.type !== 'volume' && mount.type !== 'copy') return false;
    if (mount.type === 'volume' ? mount.readOnly === true : isFile(mount.source)) return false;
    return !inUse.some((other) => other !== mount && 'name' in other && other.name === mount.name);
  });
  const given = fields.get('x-splitbrain-data');
  if (given !== undefined) {
    const path = containerPath(given);
    if (mounts.some((mount) => mount.target === path && !exclusiveMounts.includes(mount)))
      given.refuse('expected a writable directory that no other service mounts');
    return path;
  }
  const likely = exclusiveMounts.filter(({ target }) => !NOT_DATA.test(target));
  return (likely.find(({ target }) => DATA.test(target)) ?? likely.find(({ type }) => type === 'volume'))
    ?.target;
}
