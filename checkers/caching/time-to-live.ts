/**
 * A cached value is not served after its time to live. A value enters the cache through a client that has read the
 * store, or that writes through a cache server. Its time counts from a moment within that operation. So every hit must
 * begin within the time to live after the end of such an operation.
 */
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { plural } from '../../harness/base/words.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { blame, earlierWords } from '../common/blame.ts';
import { byKey, entriesOf } from '../common/calls.ts';
import { finding, verdictOn } from '../common/findings.ts';
import { DRIFT, endOf, isChange, type Cache } from './cache.ts';

const isRead = ({ invoke: { f } }: Call): boolean => f === 'read' || f === 'get';

/** A read that began when the last value that entered the cache had expired. */
interface LateRead {
  /** The time to live in milliseconds. */
  readonly value: number;
  readonly read: Call;
  readonly filled: Call;
}

/** Whether the call may have put a value into the cache: a read that may have missed, or a write through the cache. */
function mayFillCache(call: Call, store: string): boolean {
  const { type = 'info', node } = call.completion ?? {};
  if (!isRead(call)) return isChange(call) && node !== store;
  return type === 'info' || (type === 'ok' && node === store);
}

function lateReads(history: History, { store, ttlOf }: Cache): LateRead[] {
  return byKey(pairCalls(history)).flatMap((calls) => {
    const ttlMs = ttlOf(calls[0].invoke.key ?? null);
    if (ttlMs === undefined) return [];
    const fills = calls.filter((call) => mayFillCache(call, store));
    return calls.flatMap((read) => {
      if (!isRead(read) || read.completion?.type !== 'ok') return [];
      const before = fills.filter((fill) => fill !== read && fill.invoke.time <= endOf(read));
      if (before.length === 0) return [];
      const filled = before.reduce((latest, fill) => (endOf(fill) > endOf(latest) ? fill : latest));
      const expiry = endOf(filled) + DRIFT * ttlMs * NANOS_PER_MS;
      return read.invoke.time > expiry ? { value: ttlMs, read, filled } : [];
    });
  });
}

function expired({ value: ttlMs, read, filled }: LateRead): Problem {
  const did = `got a value that had been cached ${earlierWords(filled, read)}; its time to live is ${ttlMs} ms`;
  return {
    title: `Expired value of key ${show(read.invoke.key ?? null)}`,
    explanation: `The read at operation ${read.invoke.index} ${did}.`,
    operations: entriesOf([filled, read]),
    ...blame('expired value', read, did),
  };
}

/** Fails if a cache server served a value after its time to live. It applies only if some read came that late. */
export function timeToLive(cache: Cache): Checker {
  return {
    name: 'time-to-live',
    applies: (history) => lateReads(history, cache).length > 0,
    check(history) {
      const late = lateReads(history, cache);
      const hits = late.filter(({ read }) => read.completion?.node !== cache.store);
      const checked = `${plural(late.length, 'read')} after the TTL expired`;
      const examined = { judged: late.length, what: 'reads after the TTL expired' };
      return requireEvidence(verdictOn(checked, [finding('cached', hits, expired)], {}, examined));
    },
  };
}
