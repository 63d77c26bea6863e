/**
 * Durability in histories of transactions over lists or registers. Weak isolation levels let a read miss any write, so
 * a store that loses acknowledged writes can satisfy them.
 *
 * Such levels also allow stale and dirty reads while clients work, so only the final read of each key is judged. That
 * is the last transaction which reads the key without writing it. It must begin after the last fault, and no
 * acknowledged write of the key may follow it. The checker `isolation` judges all other reads.
 */
import { UsageError } from '../../harness/base/errors.ts';
import type { Problem, Verdict } from '../../harness/history/checker.ts';
import type { Call } from '../../harness/history/operation.ts';
import { formatList, plural } from '../../harness/base/words.ts';
import { show } from '../../harness/history/words.ts';
import { canonical, equal, type Json } from '../../harness/base/json.ts';
import { entriesOf } from '../common/calls.ts';
import { READS, stepsOf, WRITES } from '../isolation/recorder.ts';
import { nameOfKey } from '../isolation/versions/read-findings.ts';
import { blame, earlierWords, labelledCalls, labelRead } from '../common/blame.ts';
import { returnOf } from '../common/elements.ts';
import { finding, verdictOn } from '../common/findings.ts';
import { examinedWrites } from './values.ts';
import { showElements } from '../common/excerpt.ts';

/** A step of a transaction on one key. */
interface Access {
  readonly call: Call;
  readonly value: Json;
}

interface Write extends Access {
  /** The value that the same transaction had read or written just before. */
  readonly replaced: Json | undefined;
}

interface Key {
  readonly name: Json;
  isList: boolean;
  /** In order of invocation. */
  readonly writes: Write[];
  latest?: Access;
  /** The last read by a committed transaction that does not write the key. */
  lastRead?: Access;
}

/** An acknowledged write that the final read does not reflect. */
interface Loss extends Access {
  readonly key: Key;
  readonly read: Access;
}

const NAMED_MAX = 5;

/** Judges the transactions of a history. Reads that begin before the history index `lastFault` may miss values. */
export function judgeFinalReads(calls: readonly Call[], lastFault: number): Verdict {
  const keys = collectKeys(calls).map((key) => judgeKey(key, lastFault));
  const losses = keys.flatMap((key) => key.losses);
  const tested = keys.reduce((sum, key) => sum + key.tested, 0);
  const unread = keys.flatMap((key) => key.unread);
  const verdict = verdictOn(
    `Final reads of ${plural(keys.filter((key) => key.tested > 0).length, 'key')} tested ` +
      plural(tested, 'acknowledged write'),
    [finding('lost', losses, explain)],
    { unread: unread.length },
    examinedWrites(tested, [...new Set(unread.map(({ call }) => call))]),
  );
  if (unread.length === 0) return verdict;
  const names = keys.filter((key) => key.unread.length > 0).map(({ name }) => nameOfKey(name));
  const named =
    names.length > NAMED_MAX
      ? [...names.slice(0, NAMED_MAX), plural(names.length - NAMED_MAX, 'other key')]
      : names;
  const note = `No final read tested ${plural(unread.length, 'acknowledged value')}, on ${formatList(named)}.`;
  return { ...verdict, summary: `${verdict.summary} ${note}` };
}

function collectKeys(calls: readonly Call[]): Key[] {
  const keys = new Map<string, Key>();
  for (const call of calls) {
    const { invoke, completion } = call;
    const isCommitted = completion?.type === 'ok';
    const touched: Key[] = [];
    for (const [f, name, value = null] of stepsOf(isCommitted ? completion : invoke)) {
      // Operations with different `key` fields use different objects, so their keys must not mix.
      const id = canonical([invoke.key ?? null, name]);
      const key = keys.getOrInsertComputed(id, () => ({ name, isList: false, writes: [] }));
      if (!READS.has(f)) addWrite(key, f, { call, value });
      key.latest = { call, value };
      touched.push(key);
    }
    if (!isCommitted) continue;
    for (const key of touched) {
      const isReadOnly = key.writes.at(-1)?.call !== call;
      if (key.latest !== undefined && isReadOnly) key.lastRead = key.latest;
    }
  }
  return [...keys.values()];
}

function addWrite(key: Key, f: Json, write: Access): void {
  const kind = WRITES.get(f);
  if (kind === undefined) {
    throw new UsageError(
      `operation ${write.call.invoke.index}: durability supports the steps r, w and append, not ${show(f)}`,
    );
  }
  key.isList = kind === 'list-append';
  key.writes.push({ ...write, replaced: key.latest?.call === write.call ? key.latest.value : undefined });
}

function judgeKey(
  key: Key,
  lastFault: number,
): { name: Json; tested: number; unread: readonly Write[]; losses: readonly Loss[] } {
  const { name, lastRead: read } = key;
  const acknowledged = key.writes.filter(({ call }) => returnOf(call) < Infinity);
  const isFinal =
    read !== undefined &&
    read.call.invoke.index > lastFault &&
    acknowledged.every(({ call }) => call.invoke.index < returnOf(read.call));
  if (!isFinal) return { name, tested: 0, unread: acknowledged, losses: [] };
  const { due = [], unread = [] } = Object.groupBy(acknowledged, ({ call }) =>
    returnOf(call) < read.call.invoke.index ? 'due' : 'unread',
  );
  const lost = key.isList ? findMissingAppends(read, due) : findReplacingWrite(read, due, key.writes);
  const losses = lost.map(({ call, value }) => ({ call, value, key, read }));
  return { name, tested: due.length, unread, losses };
}

function findMissingAppends({ call, value }: Access, due: readonly Write[]): readonly Write[] {
  if (value !== null && !Array.isArray(value)) {
    throw new UsageError(
      `operation ${call.invoke.index} read ${show(value)} from a list; expected a list of elements, or nil`,
    );
  }
  const shown = new Set(((value ?? []) as readonly Json[]).map(canonical));
  return due.filter((write) => !shown.has(canonical(write.value)));
}

/**
 * The write that had certainly replaced the value that a register read shows, if there is one. Concurrent writes may
 * take effect in either order. A write without a response may take effect at any later time.
 */
function findReplacingWrite(read: Access, due: readonly Write[], writes: readonly Write[]): readonly Write[] {
  const newest = due.at(-1);
  if (newest === undefined) return [];
  /** The writes that can have stored the value that was read. */
  const sources = writes.filter(({ call: { completion }, value }) => {
    const wasUndone = completion?.type === 'fail' && completion.index < read.call.invoke.index;
    return !wasUndone && equal(value, read.value);
  });
  // The initial value has no sources, so any acknowledged write has replaced it.
  if (sources.every(({ call }) => returnOf(call) < newest.call.invoke.index)) return [newest];
  // If the value was written twice, or is also the initial one, it may have come back.
  if (sources.length > 1 || read.value === null) return [];
  // A committed transaction that saw the value and then wrote the key has replaced it, even if it was concurrent.
  const replaces = (write: Write): boolean =>
    write !== sources[0] && write.replaced !== undefined && equal(write.replaced, read.value);
  return due.filter(replaces).slice(-1);
}

function explain({ call, value, key, read }: Loss): Problem {
  const name = nameOfKey(key.name);
  const got = key.isList ? showElements(read.value, [value]) : show(read.value);
  const change = `${key.isList ? 'append' : 'write'} of ${show(value)} to ${name}`;
  const why = key.isList ? 'The element is missing.' : 'No later or concurrent write explains that value.';
  const did = `missed the ${change}, which had been acknowledged ${earlierWords(call, read.call)}`;
  return {
    title: `The ${change} was lost`,
    explanation:
      `The transaction at operation ${call.invoke.index} had committed the ${change}. The final read, at operation ` +
      `${read.call.invoke.index}, began later and returned ${got}. ${why}`,
    operations: entriesOf([call, read.call]),
    missed: call.invoke.index,
    ...blame('lost write', read.call, did),
    mismatch: {
      expected: key.isList ? `a list with ${show(value)}` : `${show(value)} or a value written later`,
      got,
    },
    ...(key.isList && { labels: labelRead(read.call, `lacks ${show(value)} in ${name}`) }),
    figures: [
      labelledCalls(
        'An acknowledged write, and the final read of its key',
        [call, `${change} acknowledged`],
        [read.call, `final read → ${got}`],
      ),
    ],
  };
}
