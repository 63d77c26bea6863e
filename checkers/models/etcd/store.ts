/**
 * What etcd does with one request at a time. Each change raises the revision of the whole store by one.
 *
 * The store keeps no past revisions, because states that differ only in their past must be equal for a search. So a
 * read of a past revision is judged here by whether that revision exists. past.ts judges its keys.
 */
import type { ModelOperation } from '../operation.ts';
import { NO_LEASE, requestOf, responseOf } from './requests.ts';
import type { ActionResult, Entry, Range, Request, Response } from './requests.ts';

export interface Store {
  readonly revision: number;
  /** The oldest revision that can be read, or -1 before the first compaction. */
  readonly compacted: number;
  /** In order of key. */
  readonly entries: readonly (Entry & { readonly lease: string })[];
  /** Sorted. */
  readonly leases: readonly string[];
}

export const EMPTY: Store = { revision: 1, compacted: -1, entries: [], leases: [] };

/** As the end of a range, this comes after every key. */
const NO_END = '\0';

export function entryOf({ entries }: Pick<Store, 'entries'>, key: string): Entry | undefined {
  return entries.find((entry) => entry.key === key);
}

export function readsPast({ revision }: Request, latest: number): boolean {
  return revision > 0 && revision < latest;
}

/** The store after the operation. Undefined if it cannot have had its response. */
export function stepStore(store: Store, operation: ModelOperation): Store | undefined {
  const { f } = operation;
  if (f === 'defragment') return store;
  const request = requestOf(operation);
  const response = responseOf(operation);
  if (f === 'compact') return compact(store, request, response);
  let next: Store | undefined;
  if (f === 'range') next = read(store, request, response);
  else if (f === 'txn') next = transact(store, request, response);
  else if (f === 'leaseGrant') next = grant(store, request);
  else next = revoke(store, request);
  // A request without a response that is impossible here was refused, and changed nothing.
  if (response === undefined) return next ?? store;
  return next?.revision === response.revision ? next : undefined;
}

function read(store: Store, request: Request, response: Response | undefined): Store | undefined {
  if (readsPast(request, store.revision)) return request.revision < store.compacted ? undefined : store;
  return request.revision > store.revision ? undefined : transact(store, request, response);
}

function transact(store: Store, request: Request, response: Response | undefined): Store | undefined {
  const holds = request.conditions.every(
    ({ key, field, expected }) => (entryOf(store, key)?.[field] ?? 0) === expected,
  );
  const actions = holds ? request.onSuccess : request.onFailure;
  const tookThisBranch = response?.hasSucceeded === holds && response.results.length === actions.length;
  if (response !== undefined && !tookThisBranch) return undefined;
  const modified = store.revision + 1;
  let { entries } = store;
  for (const [place, action] of actions.entries()) {
    const result = response?.results[place];
    if (action.does === 'get') {
      if (result !== undefined && !shows(result, entries, action)) return undefined;
      continue;
    }
    const old = entryOf({ entries }, action.key);
    if (old !== undefined) entries = entries.filter((entry) => entry !== old);
    if (action.does === 'put') {
      const { key, value, lease } = action;
      if (lease !== NO_LEASE && !store.leases.includes(lease)) return undefined;
      const entry = { key, value, modified, version: (old?.version ?? 0) + 1, lease };
      entries = entries.toSpliced(entries.findLastIndex((other) => other.key < key) + 1, 0, entry);
    } else if (result !== undefined && result.count !== (old === undefined ? 0 : 1)) return undefined;
  }
  return entries === store.entries ? store : { ...store, revision: modified, entries };
}

export function isInRange({ key: start, end }: Range, key: string): boolean {
  return end === '' ? key === start : key >= start && (key < end || end === NO_END);
}

/** Whether a store with these entries gives this result. */
export function shows(result: ActionResult, entries: readonly Entry[], range: Range): boolean {
  const { limit, hasValues } = range;
  const inRange = entries.filter(({ key }) => isInRange(range, key));
  const isSame = (got: Entry, place: number): boolean => {
    const { key, value, modified, version } = inRange[place];
    return (
      got.key === key &&
      got.modified === modified &&
      (!hasValues || got.value === value) &&
      [0, version].includes(got.version)
    );
  };
  const listed = limit > 0 ? Math.min(limit, inRange.length) : inRange.length;
  return result.count === inRange.length && result.entries.length === listed && result.entries.every(isSame);
}

/** A grant without a response has no id, so no client can use its lease. */
function grant(store: Store, { lease }: Request): Store | undefined {
  if (lease === NO_LEASE || store.leases.includes(lease)) return undefined;
  return { ...store, leases: [...store.leases, lease].sort() };
}

function revoke(store: Store, { lease }: Request): Store {
  if (!store.leases.includes(lease)) return store;
  const entries = store.entries.filter((entry) => entry.lease !== lease);
  const revision = store.revision + (entries.length < store.entries.length ? 1 : 0);
  return { ...store, revision, entries, leases: store.leases.filter((other) => other !== lease) };
}

/** The response of a compaction has no revision. */
function compact(store: Store, { revision }: Request, response: Response | undefined): Store | undefined {
  if (revision > store.compacted && revision <= store.revision)
    return (response?.refusal ?? '') === '' ? { ...store, compacted: revision } : undefined;
  const reason = revision > store.revision ? 'future' : 'compacted';
  return response === undefined || response.refusal.includes(reason) ? store : undefined;
}
