/**
 * Several lists with transactions. Each operation is a list of appends and whole reads that take effect together,
 * in order, so a read sees the earlier appends of its own transaction. The steps are those of Jepsen's list-append
 * workload: `["append", key, element]` and `["r", key, list]`.
 *
 * Elements never change, so a read shows the order of all earlier appends to its list.
 */
import { equal, ownField, type Json, type JsonObject } from '../../harness/base/json.ts';
import { multiListMonitor } from '../linearizable/monitors/multi-list/monitor.ts';
import { foreseeGrowth } from './growing.ts';
import { show } from '../../harness/history/words.ts';
import { defineModel, type Foresight } from './model.ts';
import type { ModelOperation } from './operation.ts';
import { initialObject, transactionReader } from './transactions.ts';

interface MicroOperation {
  readonly kind: 'r' | 'append';
  readonly list: string;
  readonly value: Json;
}

const transaction = transactionReader<MicroOperation>(
  '["r", key, nil] and ["append", key, element]',
  (kind, list, value) => (kind === 'r' || kind === 'append' ? { kind, list, value } : undefined),
);

/** Whether the first transaction appends to no list that the second one uses. */
function leavesAlone(first: readonly MicroOperation[], second: readonly MicroOperation[]): boolean {
  const touched = new Set(second.map(({ list }) => list));
  return !first.some(({ kind, list }) => kind === 'append' && touched.has(list));
}

function foresee(operations: readonly ModelOperation[]): Foresight<JsonObject> {
  const reads = operations
    .filter(({ result }) => result !== undefined)
    .flatMap((operation) => transaction(operation).filter(({ kind }) => kind === 'r'));
  const byList = new Map<string, Foresight<Json>>();
  for (const [list, listReads] of Map.groupBy(reads, (read) => read.list)) {
    const found = listReads.map(({ value }) => value ?? []);
    byList.set(list, foreseeGrowth(found, true));
  }
  const forUnreadList = foreseeGrowth([], true);
  const foresightOf = (list: string): Foresight<Json> => byList.get(list) ?? forUnreadList;
  return {
    admits: (lists) => Object.entries(lists).every(([list, held]) => foresightOf(list).admits(held)),
    standIn: (lists) =>
      Object.fromEntries(
        Object.entries(lists).map(([list, held]) => [list, foresightOf(list).standIn?.(held) ?? held]),
      ),
  };
}

/**
 * The model of several lists. `init` is an object from key to list, and the other lists start empty. A read of an
 * empty list returns [] or nil.
 */
export const multiList = defineModel<JsonObject>({
  name: 'multi-list',
  summary: 'several lists, appended to and read whole in transactions',
  operations: { txn: 'takes [["r", key, nil], ["append", key, element], …], returns it with the lists read' },
  init: (value) => initialObject('multi-list', '{"x": [1]}', value),
  step(lists, operation) {
    let next = lists;
    for (const { kind, list, value } of transaction(operation)) {
      const held = (ownField(next, list) ?? []) as readonly Json[];
      if (kind === 'append') next = { ...next, [list]: [...held, value] };
      else if (operation.result !== undefined && !equal(held, value ?? [])) return undefined;
    }
    return next;
  },
  pure: (operation) => transaction(operation).every(({ kind }) => kind === 'r'),
  commutes: (a, b) =>
    leavesAlone(transaction(a), transaction(b)) && leavesAlone(transaction(b), transaction(a)),
  foresee,
  monitors: [
    multiListMonitor((calls, call) => {
      const operation = calls.operation(call);
      const crashed = operation.result === undefined;
      return transaction(operation).map(({ kind, list, value }) => ({
        kind,
        list,
        value: crashed && kind === 'r' ? undefined : value,
      }));
    }),
  ],
  describe(operation) {
    const crashed = operation.result === undefined;
    const parts = transaction(operation).map(({ kind, list, value }) =>
      kind === 'append'
        ? `append ${show(value)} to ${list}`
        : `read ${list} → ${crashed ? '?' : show(value)}`,
    );
    return `txn(${parts.join(', ')})`;
  },
});
