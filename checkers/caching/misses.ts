/**
 * A cache must spare its store. A `get` that reached the store is a miss, and two promises follow from one:
 *
 * - `herd`: while its client fetches the value, no other client is sent to the store,
 * - `caching`: once its client has filled in the value, no other client is sent there for some time.
 *
 * A fault can empty a cache server, so a get is compared with a miss only if no fault was active from one to the
 * other. Slow messages accuse no correct cache: both gets must lie within the time that the cache promises without a
 * word from the store. A delayed invalidation or list of members can still cause a miss at any time. So each key is
 * allowed a few, and a key counts as judged only if it could have had more.
 */
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { plural } from '../../harness/base/words.ts';
import type { Checker, Problem } from '../../harness/history/checker.ts';
import { requireEvidence } from '../../harness/history/examined.ts';
import { pairCalls, type Call, type History } from '../../harness/history/operation.ts';
import { faultSpans } from '../../harness/history/faults.ts';
import type { Json } from '../../harness/base/json.ts';
import { show } from '../../harness/history/words.ts';
import { blame, labelledCalls } from '../common/blame.ts';
import { byKey, entriesOf } from '../common/calls.ts';
import { finding, verdictOn } from '../common/findings.ts';
import { DRIFT, endOf, isChange, type Cache } from './cache.ts';

/**
 * The needless misses that a key is allowed. After a fault, its old and its new server may each cause one. A change
 * voids a token when it passes the cache server, and again when its invalidation arrives.
 */
const ALLOWED = { always: 2, perChange: 2 };

interface Rule {
  readonly name: string;
  /** Completes "… reached the store". */
  readonly when: string;
  /** For how long after the start of the miss the cache promises to spare the store this get. */
  readonly sparedMs: (get: Call, miss: Call) => number;
}

/** The gets of one key that should not have reached the store. */
interface Spared {
  /** The key. */
  readonly value: Json;
  readonly allowed: number;
  readonly gets: number;
  /** The gets that did reach it, each after the miss before it. */
  readonly needless: readonly (readonly [miss: Call, get: Call])[];
}

const isWithin = (ms: number, first: Call, last: Call): boolean =>
  DRIFT * (endOf(last) - first.invoke.time) < ms * NANOS_PER_MS;

function sparedGets(history: History, cache: Cache, { sparedMs }: Rule): Spared[] {
  const faults = faultSpans(history);
  const isCalm = (miss: Call, get: Call): boolean =>
    faults.every(({ start, end }) => end < miss.invoke.time || start > Math.max(endOf(miss), endOf(get)));
  const isMiss = ({ completion }: Call): boolean =>
    completion?.type === 'ok' && completion.node === cache.store;
  const keys = byKey(pairCalls(history)).map((calls): Spared => {
    const { key = null } = calls[0].invoke;
    const ttlMs = cache.ttlOf(key) ?? Infinity;
    const pairs: (readonly [miss: Call, get: Call])[] = [];
    const isPromised = (miss: Call, get: Call): boolean =>
      // A client that was slow may have lost its token to another one.
      isWithin(Math.min(cache.leaseMs, ttlMs), miss, miss) &&
      isWithin(Math.min(sparedMs(get, miss), ttlMs), miss, get) &&
      isCalm(miss, get);
    let miss: Call | undefined;
    /** Refused gets since the last miss. One that began first may still have lost the token to the next miss. */
    const refused: Call[] = [];
    for (const get of calls.filter(({ invoke }) => invoke.f === 'get')) {
      if (miss !== undefined && isPromised(miss, get)) pairs.push([miss, get]);
      else if (get.completion?.type === 'fail') refused.push(get);
      if (!isMiss(get)) continue;
      miss = get;
      for (const loser of refused.splice(0))
        if (endOf(loser) > get.invoke.time && isPromised(get, loser)) pairs.push([get, loser]);
    }
    const allowed = ALLOWED.always + ALLOWED.perChange * calls.filter(isChange).length;
    return { value: key, allowed, gets: pairs.length, needless: pairs.filter(([, get]) => isMiss(get)) };
  });
  return keys.filter(({ gets, allowed }) => gets > allowed);
}

function explain({ value: key, allowed, needless }: Spared, { when }: Rule): Problem {
  const [miss, get] = needless[allowed];
  const often = `${plural(needless.length, 'time')}, and the limit is ${allowed}`;
  return {
    title: `Key ${show(key)} reached the store too often`,
    explanation:
      `Without a fault, the get at operation ${miss.invoke.index} fetched the value from the store. ` +
      `The cache, not the store, should have served the get at operation ${get.invoke.index}.`,
    operations: entriesOf([miss, get]),
    ...blame('needless miss', get, `reached the store ${when}; that happened ${often}`),
    figures: [
      labelledCalls(
        `Two gets of key ${show(key)}`,
        [miss, 'get from the store'],
        [get, 'get from the store again'],
      ),
    ],
  };
}

function checkerOf(cache: Cache, rule: Rule): Checker {
  return {
    name: rule.name,
    needsNoFinal: true,
    applies: (history, logs = {}) =>
      (cache.hasRoom?.(logs) ?? true) && sparedGets(history, cache, rule).length > 0,
    check(history) {
      const keys = sparedGets(history, cache, rule);
      const judged = keys.reduce((sum, { gets }) => sum + gets, 0);
      const bad = keys.filter(({ needless, allowed }) => needless.length > allowed);
      const found = finding('not spared', bad, (key) => explain(key, rule));
      const checked = `${plural(keys.length, 'key')} with ${plural(judged, 'get')} ${rule.when}`;
      return requireEvidence(verdictOn(checked, [found], {}, { judged, what: 'cache lookups' }));
    },
  };
}

/** Fails if gets of a key keep reaching the store after its value was filled in. */
export function caching(cache: Cache): Checker {
  return checkerOf(cache, {
    name: 'caching',
    when: 'after the value was cached',
    sparedMs: (get, miss) =>
      get.invoke.time >= endOf(miss) && get.completion?.type === 'ok' ? cache.maxStalenessMs : 0,
  });
}

/** Fails if many gets of a key reach the store together. */
export function herd(cache: Cache): Checker {
  return checkerOf(cache, {
    name: 'herd',
    when: 'while another client fetched the value',
    sparedMs: (get, miss) => (get.invoke.time < endOf(miss) ? cache.leaseMs : 0),
  });
}
