/** Works out the arguments, variables and files of one node of a service, for containers and processes alike. */
import { posix, resolve } from 'node:path';
import { z } from 'zod';
import { UsageError, didYouMean } from '../base/errors.ts';
import { describeThrown } from '../base/mistake.ts';
import { learnConfiguration } from '../base/secrets/variables.ts';
import type { Addresses } from '../cluster/access.ts';
import type { Placement, Service } from './system.ts';

export interface Launch {
  /** Undefined keeps the arguments of the image. */
  readonly args: readonly string[] | undefined;
  readonly env: Readonly<Record<string, string>>;
  readonly files: Readonly<Record<string, string | Uint8Array>>;
}

/** What has happened to a node that changes how it starts. */
export interface Stage {
  readonly isUpgraded: boolean;
  readonly rejoins: boolean;
}

export const FIRST_STAGE: Stage = { isUpgraded: false, rejoins: false };

export function atStage(service: Service, { isUpgraded }: Stage): Service {
  return isUpgraded ? { ...service, ...service.upgrade } : service;
}

const WORD = z.union([z.string(), z.number()], 'expected a string or a number').transform(String);
const CONTENT = z.union([z.string(), z.instanceof(Uint8Array)], 'expected a string or bytes');
const FILES = z
  .record(z.string(), CONTENT)
  .refine(
    (files) => !Object.keys(files).some((path) => path.split('/').includes('..')),
    'a path must not contain ".."',
  );

/** The variables that a node on this machine inherits. Others, such as ETCD_NAME, would silently configure it. */
export function inheritVariables(): Record<string, string> {
  const names = ['PATH', 'HOME', 'USER', 'LANG', 'TMPDIR', 'JAVA_HOME'].filter((name) => name in process.env);
  return Object.fromEntries(names.map((name) => [name, String(process.env[name])]));
}

export function portNames({ ports }: Pick<Service, 'ports'>): readonly string[] {
  return Array.isArray(ports) ? (ports as readonly string[]) : Object.keys(ports);
}

/** Throws a UsageError that names the field and the node. */
export function launchOf(service: Service, placement: Placement): Launch {
  const node: Placement = {
    ...placement,
    listen: strictly(placement.listen),
    reach: strictly(placement.reach),
    nodes: strictPeers(placement.nodes),
    roles: Object.fromEntries(
      Object.entries({ ...placement.roles }).map(([name, peers]) => [name, strictPeers(peers)]),
    ),
  };
  const resolveField = <T>(field: keyof Launch, shape: z.ZodType<T>): T | undefined => {
    const given = service[field];
    if (given === undefined) return undefined;
    try {
      return shape.parse(typeof given === 'function' ? given(node) : given);
    } catch (error) {
      const issue = error instanceof z.ZodError ? error.issues[0] : undefined;
      const path = ['system', field, ...(issue?.path ?? [])].join('.');
      throw new UsageError(`${path} of ${node.id}: ${issue?.message ?? describeThrown(error)}`, {
        cause: error,
      });
    }
  };
  const launch = {
    args: resolveField('args', z.array(WORD)),
    env: resolveField('env', z.record(z.string(), WORD)) ?? {},
    files: resolveField('files', FILES) ?? {},
  };
  learnConfiguration(launch);
  return launch;
}

function strictPeers(peers: Placement['nodes']): Placement['nodes'] {
  return peers.map((peer) => ({ ...peer, reach: strictly(peer.reach) }));
}

/**
 * The same addresses, but a misspelt port throws. Targets run without a type check, and a driver that gets `undefined`
 * would dial its default address, where some other server may listen.
 */
export function strictly(addresses: Addresses): Addresses {
  return new Proxy(addresses, STRICT_PORTS);
}

/** Shared, because each operation wraps the addresses of all nodes. */
const STRICT_PORTS: ProxyHandler<Addresses> = {
  get(known, name) {
    // `await` and JSON.stringify look for these two on any object.
    if (typeof name === 'symbol' || name in known || name === 'then' || name === 'toJSON')
      return Reflect.get(known, name) as unknown;
    const names = Object.keys(known);
    throw new ReferenceError(
      `there is no port "${name}"${didYouMean(name, names)}; there are ${names.join(', ') || 'none'}`,
    );
  },
};

/**
 * Throws a UsageError if a volume has another path in the container than on this machine. A program outside a container
 * finds all other volumes where it expects them.
 *
 * @param base the directory at which relative paths start
 * @param field names the role in messages, such as `system`
 * @param useDocker the remedy, such as `use --runtime docker`
 */
export function requireVolumesInPlace(
  { volumes = {} }: Pick<Service, 'volumes'>,
  base: string,
  field: string,
  useDocker: string,
): void {
  for (const [target, source] of Object.entries(volumes)) {
    const path = resolve(base, source);
    if (posix.resolve('/', target) === path) continue;
    throw new UsageError(
      `${field}.volumes: only a container can mount ${path} at ${target}; use the same path on both sides, pass the ` +
        `path in \`args\` or \`env\`, or ${useDocker}`,
    );
  }
}
