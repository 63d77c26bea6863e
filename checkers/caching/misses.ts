/**
 * Checks that a cache keeps load off its store. A *miss* is a `get` that the store served. For a time after a miss, the
 * cache must keep other gets of that key away from the store. These gets are *covered* by the miss:
 *
 * - `herd`: those that begin while the client of the miss is still fetching the value,
 * - `caching`: those that begin after that client has cached the value.
 *
 * A covered get that misses too is *needless*. Even a correct cache has a few, because an invalidation or a change of
 * members can arrive late. So each key has an allowance, and a checker fails only if a key exceeds it.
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
import { callsOf } from '../common/elements.ts';
import { finding, verdictOn } from '../common/findings.ts';
import { DRIFT, endOf, isChange, type Cache } from './cache.ts';

/** After a fault, a key's old and its new cache server may each cause one needless miss. */
const ALLOWED_PER_KEY = 2;
/** A write or delete revokes a lease when it passes the cache server, and again when its invalidation arrives. */
const ALLOWED_PER_CHANGE = 2;

interface Rule {
  readonly name: string;
  /** Completes "The get reached the store …". */
  readonly when: string;
  /** Whether the rule is about this get, given the latest miss. */
  readonly appliesTo: (get: Call, miss: Call) => boolean;
  /** For how long after the start of a miss the cache must keep such gets away from the store. */
  readonly windowMs: number;
}

type CoveredGet = readonly [miss: Call, get: Call];

interface KeyMisses {
  readonly key: Json;
  readonly allowed: number;
  readonly covered: readonly CoveredGet[];
  readonly needless: readonly CoveredGet[];
}

/** Whether less than `ms` passed from the start of `first` to the end of `last`, even by a fast clock. */
const isWithin = (ms: number, first: Call, last: Call): boolean =>
  DRIFT * (endOf(last) - first.invoke.time) < ms * NANOS_PER_MS;

const isMiss = ({ completion }: Call, { store }: Cache): boolean =>
  completion?.type === 'ok' && completion.node === store;

/** Pairs each get of one key with the latest miss, if that miss covers it. */
function listCoveredGets(
  gets: readonly Call[],
  cache: Cache,
  covers: (miss: Call, get: Call) => boolean,
): CoveredGet[] {
  const covered: CoveredGet[] = [];
  let miss: Call | undefined;
  let refusedSinceMiss: Call[] = [];
  for (const get of gets) {
    if (miss !== undefined && covers(miss, get)) covered.push([miss, get]);
    else if (get.completion?.type === 'fail') refusedSinceMiss.push(get);
    if (!isMiss(get, cache)) continue;
    miss = get;
    // A get that began before this miss may have reached the server after it, and been refused because of its lease.
    for (const refused of refusedSinceMiss)
      if (endOf(refused) > miss.invoke.time && covers(miss, refused)) covered.push([miss, refused]);
    refusedSinceMiss = [];
  }
  return covered;
}

/** The keys that can be judged: those with more covered gets than their allowance. */
function listJudgedKeys(history: History, cache: Cache, rule: Rule): KeyMisses[] {
  const faults = faultSpans(history);
  const keys = byKey(pairCalls(history)).map((calls): KeyMisses => {
    const { key = null } = calls[0].invoke;
    const ttlMs = cache.ttlOf(key) ?? Infinity;
    const covers = (miss: Call, get: Call): boolean =>
      rule.appliesTo(get, miss) &&
      // A slow client may have lost its lease before it could cache the value.
      isWithin(Math.min(cache.leaseMs, ttlMs), miss, miss) &&
      isWithin(Math.min(rule.windowMs, ttlMs), miss, get) &&
      // A fault may have emptied the cache server.
      faults.every(({ start, end }) => end < miss.invoke.time || start > Math.max(endOf(miss), endOf(get)));
    const covered = listCoveredGets(callsOf(calls, 'get'), cache, covers);
    const allowed = ALLOWED_PER_KEY + ALLOWED_PER_CHANGE * calls.filter(isChange).length;
    return { key, allowed, covered, needless: covered.filter(([, get]) => isMiss(get, cache)) };
  });
  return keys.filter(({ covered, allowed }) => covered.length > allowed);
}

function explain({ key, allowed, needless }: KeyMisses, { when }: Rule): Problem {
  const [miss, get] = needless[allowed]; // The first one over the limit.
  const often = `${plural(needless.length, 'time')}, and the limit is ${allowed}`;
  const caption = `Two gets of key ${show(key)}`;
  return {
    title: `Key ${show(key)} reached the store too often`,
    explanation:
      `Without a fault, the get at operation ${miss.invoke.index} fetched the value from the store. ` +
      `The cache, not the store, should have served the get at operation ${get.invoke.index}.`,
    operations: entriesOf([miss, get]),
    ...blame('needless miss', get, `reached the store ${when}; that happened ${often}`),
    figures: [labelledCalls(caption, [miss, 'get from the store'], [get, 'get from the store again'])],
  };
}

function makeChecker(cache: Cache, rule: Rule): Checker {
  return {
    name: rule.name,
    needsNoFinal: true,
    applies: (history, logs = {}) =>
      (cache.hasRoom?.(logs) ?? true) && listJudgedKeys(history, cache, rule).length > 0,
    check(history) {
      const keys = listJudgedKeys(history, cache, rule);
      const judged = keys.reduce((sum, { covered }) => sum + covered.length, 0);
      const overLimit = keys
        .filter(({ needless, allowed }) => needless.length > allowed)
        .map((misses) => ({ value: misses.key, misses }));
      const found = finding('not spared', overLimit, ({ misses }) => explain(misses, rule));
      const checked = `${plural(keys.length, 'key')} with ${plural(judged, 'get')} ${rule.when}`;
      return requireEvidence(verdictOn(checked, [found], {}, { judged, what: 'cache lookups' }));
    },
  };
}

/** Fails if gets of a key keep reaching the store after its value was filled in. */
export function caching(cache: Cache): Checker {
  return makeChecker(cache, {
    name: 'caching',
    when: 'after the value was cached',
    appliesTo: (get, miss) => get.invoke.time >= endOf(miss) && get.completion?.type === 'ok',
    windowMs: cache.maxStalenessMs,
  });
}

/** Fails if many gets of a key reach the store together. */
export function herd(cache: Cache): Checker {
  return makeChecker(cache, {
    name: 'herd',
    when: 'while another client fetched the value',
    appliesTo: (get, miss) => get.invoke.time < endOf(miss),
    windowMs: cache.leaseMs,
  });
}
