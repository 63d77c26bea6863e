/**
 * A second oracle, for levels whose transactions read from a snapshot. It runs the transactions one after another in
 * every order, and compares what they read. It knows no axioms.
 */
import type { KnownOrder } from '../../../checkers/isolation/levels.ts';
import type { History } from '../../../harness/history/operation.ts';
import { equal, type Json } from '../../../harness/base/json.ts';
import { isKnownBefore, isWrite, listOutcomes, type Step, type Transaction } from './committed.ts';
import { initialStateOf, matches } from './version-sets.ts';

/** Each write makes a new object, so a conflict shows even if it writes the same value. */
type State = ReadonlyMap<Json, { readonly value: Json }>;

/** What snapshots a level allows: only the latest, those without a conflict of writes, or all. */
export type Snapshots = 'latest' | 'without conflict' | 'all';

/** Runs steps on a state. Undefined if a read returned something else. */
function run(state: State, steps: readonly Step[]): State | undefined {
  const next = new Map(state);
  for (const [f, key, value] of steps) {
    const before = next.get(key)?.value ?? [];
    if (f === 'rp') {
      const rows = [...next].map(([name, version]) => [name, version.value]);
      if (!equal(Object.fromEntries(rows.filter(([, row]) => matches(key, row))), value)) return undefined;
    } else if (f === 'r') {
      if (String(before) !== String(value ?? [])) return undefined;
    } else next.set(key, { value: f === 'append' ? [...(before as Json[]), value] : value });
  }
  return next;
}

/** Whether the transactions can follow in some order after those that led to these states. */
function goesOn(
  states: readonly State[],
  done: readonly Transaction[],
  waiting: readonly Transaction[],
  snapshots: Snapshots,
  order: KnownOrder,
): boolean {
  if (waiting.length === 0) return true;
  const latest = states[done.length];
  return waiting.some((transaction) => {
    if (waiting.some((other) => isKnownBefore(other, transaction, order))) return false;
    const writes = transaction.steps.filter(isWrite);
    const oldest = done.findLastIndex((other) => isKnownBefore(other, transaction, order)) + 1;
    const isAllowed = (snapshot: State) =>
      snapshot === latest ||
      snapshots === 'all' ||
      (snapshots !== 'latest' && writes.every(([, key]) => snapshot.get(key) === latest.get(key)));
    if (!states.slice(oldest).some((state) => isAllowed(state) && run(state, transaction.steps)))
      return false;
    const next = run(latest, writes) as State;
    const others = waiting.filter((other) => other !== transaction);
    return goesOn([...states, next], [...done, transaction], others, snapshots, order);
  });
}

/** Whether some order of commits explains every read. */
export function canReplay(history: History, snapshots: Snapshots, order: KnownOrder): boolean {
  const initial = new Map(Object.entries(initialStateOf(history)).map(([key, value]) => [key, { value }]));
  return listOutcomes(history).some((committed) => goesOn([initial], [], committed, snapshots, order));
}
