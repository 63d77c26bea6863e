/** Translates a `service(…)` into pods: the same image, ports and directories for each node of the plan. */
import assert from 'node:assert/strict';
import { posix, resolve } from 'node:path';
import type { Runtime } from '../../cluster/cluster.ts';
import type { EngineOptions } from '../../engine/engine-run.ts';
import type { NodeId } from '../../node/program.ts';
import { launchOf, portNames } from '../launch.ts';
import type { Placement, Service } from '../system.ts';
import { addressesAt } from './holder.ts';
import { podsRuntime } from './runtime.ts';
import type { ContainerSpec, PodSpec } from './spec.ts';

const DATA = '/data';
const CONFIG = '/splitbrain/config';
/** Ports that have only a name get numbers from here on. */
const FIRST_PORT = 7001;

/** @param base the directory at which relative paths start */
export function serviceInPods(service: Service, base: string, options?: EngineOptions): Runtime {
  const runtimeOf = (nodes: readonly NodeId[]): Runtime =>
    podsRuntime({ pods: nodes.map((id, index) => podOf(service, base, id, index)) }, service, options);
  // All nodes are alike, so one of them determines the abilities.
  return { ...runtimeOf(['n1']), create: (plan) => runtimeOf(plan.nodes).create(plan) };
}

function podOf(service: Service, base: string, id: NodeId, index: number): PodSpec {
  const { image, diskMiB, volumes = {} } = service;
  assert(image !== undefined, 'the service needs an `image` to run in Docker');
  const data = posix.resolve('/', service.data ?? DATA);
  const ports = portsOf(service);
  return {
    id,
    image:
      typeof image === 'object' && 'build' in image ? { ...image, build: resolve(base, image.build) } : image,
    ports,
    data,
    diskMiB,
    mounts: Object.entries(volumes).map(([target, source]) => ({
      type: 'bind',
      source: resolve(base, source),
      target,
    })),
    container(ips) {
      const nodes = [...ips].map(([peer, ip], place) => ({
        id: peer,
        index: place,
        reach: addressesAt(ip, ports),
      }));
      const listen = addressesAt('0.0.0.0', ports);
      return containerOf(service, { ...nodes[index], data, config: CONFIG, listen, nodes });
    },
  };
}

function portsOf(service: Service): PodSpec['ports'] {
  const numbers = Object.values<string | number>(service.ports).filter((port) => typeof port === 'number');
  return new Map(portNames(service).map((name, index) => [name, numbers.at(index) ?? FIRST_PORT + index]));
}

function containerOf(service: Service, placement: Placement): ContainerSpec {
  const { command, user, memoryMiB } = service;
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
  };
}
