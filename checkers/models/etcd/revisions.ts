/**
 * Uses the revisions in etcd's responses. A report has hundreds of writes that timed out, and their orders are too many
 * to try. But later responses tell which write made which revision, and `foresee` rules out all other orders. Most
 * violations need no search at all, because the revisions of two responses contradict each other.
 */
import { addTo } from '../../../harness/base/collections.ts';
import type { Calls } from '../../linearizable/calls.ts';
import {
  inapplicable,
  invalid,
  type Monitor,
  type MonitorVerdict,
} from '../../linearizable/monitors/monitor.ts';
import { orderBy } from '../../linearizable/monitors/order.ts';
import type { Foresight } from '../model.ts';
import type { ModelOperation } from '../operation.ts';
import { actionsOf, requestOf, responseOf, type Entry } from './requests.ts';
import { entryOf, readsPast, type Store } from './store.ts';

const usesKeys = ({ f }: ModelOperation): boolean => f === 'range' || f === 'txn';

/** A revision left this value at this key, or no value. */
interface Change {
  readonly key: string;
  readonly value: string | undefined;
  readonly modified: number;
}

function changesIn(operation: ModelOperation): readonly Change[] {
  const request = requestOf(operation);
  const response = responseOf(operation);
  if (response === undefined || readsPast(request, response.revision)) return [];
  const actions = actionsOf(request, response);
  return actions.flatMap((action, place): readonly Change[] => {
    const isOverwritten = ({ key }: Pick<Change, 'key'>): boolean =>
      actions.some((later, at) => at > place && later.does !== 'get' && later.key === key);
    if (action.does === 'get') {
      const entries = action.hasValues ? (response.results.at(place)?.entries ?? []) : [];
      return entries.filter((entry) => !isOverwritten(entry));
    }
    const value = action.does === 'put' ? action.value : undefined;
    return isOverwritten(action) ? [] : [{ key: action.key, value, modified: response.revision }];
  });
}

const nameOf = ({ key, value }: Omit<Change, 'modified'>): string => `${value ?? ''} ${key}`;

/** Admits a store only if its latest revision has the changes that responses prove, and none of other revisions. */
export function foresee(allOperations: readonly ModelOperation[]): Foresight<Store> {
  const operations = allOperations.filter(usesKeys);
  const actions = operations
    .map(requestOf)
    .flatMap(({ onSuccess, onFailure }) => [...onSuccess, ...onFailure]);
  const putActions = actions.filter((action) => action.does === 'put');
  const puts = Map.groupBy(putActions, nameOf);
  const byRevision = new Map<number, Change[]>();
  /** The revision of each value that only one operation puts. */
  const revisions = new Map<string, number>();
  for (const change of operations.flatMap(changesIn)) {
    const { key, value, modified } = change;
    const isKnown = (byRevision.get(modified) ?? []).some(
      (known) => known.key === key && known.value === value,
    );
    if (isKnown) continue;
    addTo(byRevision, modified, change);
    if (puts.get(nameOf(change))?.length === 1) revisions.set(nameOf(change), modified);
  }
  return {
    admits(store) {
      const { revision, entries } = store;
      const isMade = ({ key, value }: Change): boolean => {
        const entry = entryOf(store, key);
        return entry?.value === value && (entry?.modified ?? revision) === revision;
      };
      const isInPlace = (entry: Entry): boolean =>
        entry.modified !== revision || (revisions.get(nameOf(entry)) ?? revision) === revision;
      return (byRevision.get(revision) ?? []).every(isMade) && entries.every(isInPlace);
    },
  };
}

function refute(calls: Calls): MonitorVerdict {
  const { invoked, returned } = calls.columns;
  /** The responses that were the first to reach their revision, in order. */
  const records: { readonly call: number; readonly revision: number }[] = [];
  const writers = new Map<number, number>();
  const values = new Map<string, { readonly call: number; readonly value: string | undefined }>();
  for (const call of orderBy(returned)) {
    const operation = calls.operation(call);
    const response = usesKeys(operation) ? responseOf(operation) : undefined;
    if (response === undefined) continue;
    const { revision } = response;
    const highestBefore = records.findLast((each) => returned[each.call] < invoked[call]);
    if (highestBefore !== undefined && highestBefore.revision > revision)
      return invalid(
        [highestBefore.call, call],
        `the revision went back from ${highestBefore.revision} to ${revision}`,
      );
    if (revision > (records.at(-1)?.revision ?? 0)) records.push({ call, revision });
    if (actionsOf(requestOf(operation), response).some(({ does }) => does === 'put')) {
      const other = writers.get(revision);
      if (other !== undefined) return invalid([other, call], `two writes made the revision ${revision}`);
      writers.set(revision, call);
    }
    for (const { key, value, modified } of changesIn(operation)) {
      const known = values.getOrInsert(`${modified} ${key}`, { call, value });
      if (known.value === value) continue;
      const why = `at revision ${modified}, ${key} was both ${known.value ?? 'absent'} and ${value ?? 'absent'}`;
      return invalid([known.call, call], why);
    }
  }
  return inapplicable('no two responses contradict each other');
}

export const revisionMonitor: Monitor = { name: 'etcd-revisions', check: refute };
