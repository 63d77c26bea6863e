/**
 * Bounded staleness: when a read begins, its value has been out of date for at most a given time. Caches guarantee
 * that, and replicas that follow a leader.
 *
 * The smallest bound that a history keeps is its Δ (weaker/staleness.ts). It assumes the most favourable moment for
 * each write, so a correct system never fails. Each value must be written to its key only once.
 *
 * A `delete` counts as the write of a value that no read returns. A read of null on such a key does not tell which
 * delete it saw, so it is judged by itself, with the delete that suits it best.
 */
import { assert } from '../common/assert.ts';
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import type { Checker, Problem, Verdict } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import type { Json } from '../../harness/base/json.ts';
import { plural } from '../../harness/base/words.ts';
import { show } from '../../harness/history/words.ts';
import { freshness, inUnits, measureStaleness, type KeyStaleness } from '../weaker/staleness.ts';
import { firstProblems, undecided } from '../common/findings.ts';
import { blame, callAt, overWords } from '../common/blame.ts';
import { byKey, entriesOf } from '../common/calls.ts';
import { returnOf } from '../common/elements.ts';

const READS: readonly string[] = ['read', 'get'];
const WRITES: readonly string[] = ['write', 'put'];
const NEVER_WRITTEN = 'returned a value that no client had begun to write';
const ALL_MISSED =
  'Every read returned null: make sure that read and write use the same cache and the same key.';

export interface StalenessBound {
  /** How long a read may still return a value after that value was replaced. */
  readonly maxStalenessMs: number;
  /** Set to true if a read of null is a cache miss. The checker then ignores such reads. Default: false. */
  readonly mayMiss?: boolean;
}

function titleOf(what: string, key: Json): string {
  return key === null ? what : `${what} of key ${show(key)}`;
}

/** The read that was most stale, or the reads of values that were never written. */
function explainKey(
  { key, deltaNs, conflict, garbage }: KeyStaleness,
  maxNs: number,
  history: History,
): Problem[] {
  const unwritten = garbage.map(({ text, invoked }) => ({
    title: titleOf('Unexpected value', key),
    explanation: `Operation ${invoked} is a ${text}, but no client had begun to write that value.`,
    operations: [invoked],
    ...blame('unexpected value', callAt(invoked, history), NEVER_WRITTEN),
  }));
  if (conflict === null || deltaNs === null) return unwritten;
  const [{ value, lastRead: read }, { value: newer, firstToReturn: seen }] = conflict;
  assert(read !== null && seen !== null, 'a stale result must have a read and a newer write');
  // `withoutDeletes` made up the value of a delete, so it must not be shown.
  const isDelete = callAt(seen.invoked, history).invoke.f === 'delete';
  const replacement = isDelete ? 'a delete' : show(newer);
  const change = isDelete ? replacement : `the write of ${replacement}`;
  const age = `${change} had replaced that at least ${overWords(inUnits(deltaNs), inUnits(maxNs))} earlier`;
  const did = `returned ${show(value)}, though ${age}; the limit is ${inUnits(maxNs)}`;
  return [
    {
      title: titleOf('Stale read', key),
      explanation:
        `The read at operation ${read.invoked} returned ${show(value)}, though ` +
        `${replacement} had replaced it at least ${inUnits(deltaNs)} before the read began.`,
      operations: [seen.invoked, read.invoked],
      ...blame('stale read', callAt(read.invoked, history), did),
      mismatch: { expected: `${isDelete ? 'nil' : replacement} or a newer value`, got: show(value) },
    },
  ];
}

const isNullRead = ({ invoke, completion }: Call): boolean =>
  READS.includes(invoke.f) && completion?.type === 'ok' && completion.value === null;

/** The history with writes in place of deletes, and without the reads of null on these keys. */
function withoutDeletes(history: History, keys: readonly (readonly Call[])[]): History {
  const nullReads = new Set(entriesOf(keys.flat().filter(isNullRead)));
  return history
    .filter(({ index }) => !nullReads.has(index))
    .map((entry) =>
      entry.f === 'delete' ? { ...entry, f: 'write', value: { delete: entry.index } } : entry,
    );
}

/** Finds reads of null although a write, older than the limit, had followed every delete that the read could see. */
function findMissedWrites(calls: readonly Call[], maxNs: number): Problem[] {
  const deletes = calls.filter(
    ({ invoke, completion }) => invoke.f === 'delete' && completion?.type !== 'fail',
  );
  const writes = calls.filter(
    ({ invoke, completion }) => WRITES.includes(invoke.f) && completion?.type === 'ok',
  );
  return calls.filter(isNullRead).flatMap((read) => {
    const visibleDeletes = deletes.filter(({ invoke }) => invoke.index < returnOf(read));
    // A delete with an unknown outcome never ends, so it explains any later read of null.
    const lastDeleteEnd = visibleDeletes.reduce((latest, call) => Math.max(latest, returnOf(call)), -1);
    const ageOf = ({ invoke, completion = invoke }: Call): number => read.invoke.time - completion.time;
    const write = writes.find((each) => each.invoke.index > lastDeleteEnd && ageOf(each) > maxNs);
    if (write === undefined) return [];
    const value = show(write.invoke.value);
    const age = overWords(inUnits(ageOf(write)), inUnits(maxNs));
    const did = `returned null, though ${value} had been written ${age} earlier and not deleted`;
    return {
      title: titleOf('Stale read', read.invoke.key ?? null),
      explanation: `The read at operation ${read.invoke.index} ${did}.`,
      operations: [write.invoke.index, read.invoke.index],
      ...blame('stale read', read, `${did}; the limit is ${inUnits(maxNs)}`),
      mismatch: { expected: `${value} or a newer value`, got: 'null' },
    };
  });
}

function check(history: History, { maxStalenessMs, mayMiss }: Required<StalenessBound>): Verdict {
  const maxNs = maxStalenessMs * NANOS_PER_MS;
  // On these keys, a read of null does not identify one write, so Δ cannot judge it.
  const nullableKeys = byKey(pairCalls(history)).filter(
    (calls) => mayMiss || calls.some(({ invoke }) => invoke.f === 'delete'),
  );
  const missed = mayMiss ? [] : nullableKeys.flatMap((calls) => findMissedWrites(calls, maxNs));
  const result = measureStaleness(withoutDeletes(history, nullableKeys));
  const { keys, why, deltaNs } = result;
  const valid = missed.length === 0 && freshness(result, maxNs);
  const found =
    missed.length === 0 ? result.summary : `${plural(missed.length, 'read')} of null missed a write.`;
  const summary = `${found} The limit is ${inUnits(maxNs)}.`;
  if (valid === 'unknown') return undecided('Not every read tells which write it saw', why ?? '');
  const staleKeys = keys.filter((key) => key.why === null && (key.deltaNs === null || key.deltaNs > maxNs));
  const reads = history.filter(({ type, f }) => type === 'ok' && READS.includes(f));
  return requireEvidence({
    valid,
    summary,
    problems: firstProblems([...missed, ...staleKeys.flatMap((key) => explainKey(key, maxNs, history))]),
    examined: mayMiss
      ? { judged: reads.filter(({ value }) => value !== null).length, what: 'cache hits', remedy: ALL_MISSED }
      : { judged: reads.length, what: 'reads' },
    details: { keys: keys.length, deltaNs, stale: staleKeys.length },
  });
}

/**
 * Checks `read`, `write` and `delete` for bounded staleness. Fails if a read was staler than the bound. `unknown` if
 * a value that was read had been written twice.
 */
export function boundedStaleness({ maxStalenessMs, mayMiss = false }: StalenessBound): Checker {
  return {
    name: 'staleness',
    needsNoFinal: true,
    applies: (history) => history.some(({ type, f }) => type === 'ok' && READS.includes(f)),
    check: (history) => check(history, { maxStalenessMs, mayMiss }),
  };
}
