/** Translates a `service(…)` into pods: the same image, ports and directories for each node of a role. */
import assert from 'node:assert/strict';
import { posix, resolve } from 'node:path';
import type { Runtime } from '../../cluster/cluster.ts';
import { requireNode } from '../../cluster/node-group.ts';
import type { EngineOptions } from '../../platform/engine-run.ts';
import type { NodeId } from '../../node/program.ts';
import { FIRST_STAGE, atStage, launchOf, portNames } from '../launch.ts';
import {
  type PlacedRole,
  findRole,
  isBystander,
  listClientNodes,
  listNodes,
  listPeers,
  mergeProtocols,
  placeRoles,
} from '../roles.ts';
import type { Image, Placement, Role, Roles, Service } from '../system.ts';
import { addressesAt } from './holder.ts';
import { podsRuntime } from './runtime.ts';
import type { ContainerSpec, PodSpec } from './spec.ts';

export const DATA = '/data';
export const CONFIG = '/splitbrain/config';
/** Ports that have only a name get numbers from here on. */
const FIRST_PORT = 7001;

/** @param base the directory at which relative paths start */
export function serviceInPods(system: Service | Roles, base: string, options?: EngineOptions): Runtime {
  const createRuntime = (roles: readonly PlacedRole<Role>[]): Runtime => {
    const pods = roles.flatMap(({ nodes, spec }) => nodes.map((id) => podOf(spec, base, id, roles)));
    const nodes = listNodes(roles, (role) => !isBystander(role));
    return podsRuntime(
      { pods, nodes, roles, entries: listClientNodes(roles) },
      mergeProtocols(roles),
      options,
    );
  };
  // The nodes of a plain service are alike, so one of them determines the abilities.
  return {
    ...createRuntime(placeRoles(system)),
    create: (plan) => createRuntime(placeRoles(system, plan.nodes)).create(plan),
  };
}

export function podOf(service: Role, base: string, id: NodeId, roles: readonly PlacedRole<Role>[]): PodSpec {
  const { image, upgrade, diskMiB, initialData, runs, volumes = {} } = service;
  assert(image !== undefined, 'the service needs an `image` to run in Docker');
  const data = posix.resolve('/', service.data ?? DATA);
  const ports = portsOf(service);
  return {
    id,
    image: locateImage(image, base),
    upgradeImage: upgrade?.image && locateImage(upgrade.image, base),
    ports,
    data,
    diskMiB,
    initialData,
    isJob: runs === 'once',
    mounts: Object.entries(volumes).map(([target, source]) => ({
      type: 'bind',
      source: resolve(base, source),
      target,
    })),
    container(ips, stage = FIRST_STAGE) {
      const peers = listPeers(roles, id, (peer) =>
        addressesAt(requireNode(ips, peer), portsOf(findRole(roles, peer)?.spec ?? service)),
      );
      const local = { data, config: CONFIG, listen: addressesAt('0.0.0.0', ports), rejoins: stage.rejoins };
      return containerOf(atStage(service, stage), { ...peers, ...local });
    },
  };
}

export function locateImage(image: Image, base: string): Image {
  return typeof image === 'object' && 'build' in image
    ? { ...image, build: resolve(base, image.build) }
    : image;
}

export function portsOf(service: Service): PodSpec['ports'] {
  const numbers = Object.values<string | number>(service.ports).filter((port) => typeof port === 'number');
  return new Map(portNames(service).map((name, index) => [name, numbers.at(index) ?? FIRST_PORT + index]));
}

export function containerOf(service: Service, placement: Placement): ContainerSpec {
  const { command, user, memoryMiB, stopSignal } = service;
  const { args, env, files } = launchOf(service, placement);
  return {
    entrypoint: command === undefined ? undefined : [command],
    args,
    env,
    files: Object.fromEntries(
      Object.entries(files).map(([path, content]) => [posix.resolve(CONFIG, path), content]),
    ),
    user,
    memoryMiB,
    stopSignal,
  };
}
