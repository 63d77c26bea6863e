/**
 * The cluster as faults and memberships use it, which the package exports as `Cluster`. It has every part of the
 * contract. A method that the runtime lacks rejects with a UsageError, so that no fault silently does nothing.
 */
import { UsageError } from '../base/errors.ts';
import { PARTS, type Cluster, type Parts } from './cluster.ts';

export type AllParts = { readonly [Part in keyof Parts]: Required<Parts[Part]> };

/** The API also has these methods on the cluster itself: `breakDisk` is `disks.break`. New abilities get no entry. */
const SHORTCUTS = {
  cut: ['links', 'cut'],
  heal: ['links', 'heal'],
  reset: ['links', 'reset'],
  forget: ['links', 'forget'],
  shape: ['links', 'shape'],
  skew: ['clocks', 'skew'],
  breakDisk: ['disks', 'break'],
  flip: ['disks', 'flip'],
  unflip: ['disks', 'unflip'],
  truncate: ['disks', 'truncate'],
  swap: ['disks', 'swap'],
  saveDisk: ['disks', 'save'],
  loadDisk: ['disks', 'load'],
  wipe: ['disks', 'wipe'],
  slow: ['processors', 'slow'],
  throttle: ['processors', 'throttle'],
  limitDescriptors: ['descriptors', 'limit'],
  cutPower: ['power', 'cut'],
  armCrash: ['crashes', 'arm'],
  exhaustMemory: ['memory', 'exhaust'],
} as const;

type Method<Place> = Place extends readonly [infer Part extends keyof Parts, infer Name]
  ? AllParts[Part][Name & keyof AllParts[Part]]
  : never;

type Shortcuts = { readonly [Name in keyof typeof SHORTCUTS]: Method<(typeof SHORTCUTS)[Name]> };

/** Controls the nodes under test and injects faults. Methods that the runtime does not support reject. */
export type FullCluster = Cluster & AllParts & Shortcuts;

type Call = (...parameters: unknown[]) => unknown;

/** Adds to a cluster the parts and methods that it lacks; they reject with a UsageError. */
export function withEveryPart(cluster: Cluster): FullCluster {
  const added: Record<string, unknown> = {};
  for (const part of Object.keys(PARTS)) added[part] = withRefusingStubs(cluster, part as keyof Parts);
  for (const [name, [part, method]] of Object.entries(SHORTCUTS))
    added[name] = (...parameters: unknown[]) => (added[part] as Record<string, Call>)[method](...parameters);
  // A proxy is slow, and every request and probe needs these two.
  added['time'] = cluster.time;
  added['call'] = (...request: Parameters<Cluster['call']>) => cluster.call(...request);
  const fallback = new Proxy({}, { get: (_, name) => readBound(cluster, name) });
  return Object.setPrototypeOf(added, fallback) as FullCluster;
}

function withRefusingStubs(cluster: Cluster, part: keyof Parts): object {
  const refuse = (method: string) => (): Promise<never> =>
    Promise.reject(
      new UsageError(
        `The ${cluster.runtime} runtime does not support ${part}.${method}(). Choose a different --runtime.`,
      ),
    );
  return new Proxy(
    {},
    {
      get(_, method) {
        const value = readBound(cluster[part] ?? {}, method);
        // `await` looks for a `then` method, so `then` must not get a stub.
        return value === undefined && typeof method === 'string' && method !== 'then'
          ? refuse(method)
          : value;
      },
    },
  );
}

/** The value of a property. A method is bound to its object, so that it can use its private fields. */
function readBound(owner: object, name: string | symbol): unknown {
  const value: unknown = Reflect.get(owner, name);
  return typeof value === 'function' ? (value as Call).bind(owner) : value;
}
