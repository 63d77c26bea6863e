/**
 * Δ-atomicity (Golab, Li and Shah, "Analyzing consistency properties for fun and profit", PODC 2011, section 4): a
 * history of a register is Δ-atomic if it becomes linearizable when every read is assumed to have begun Δ earlier.
 * So a read may return a value that was overwritten up to Δ before the read began. This file computes the smallest
 * Δ. It is 0 if and only if the history is linearizable. Keys are independent, so the history's Δ is the largest Δ
 * of its keys.
 *
 * Two zones (zones.ts) conflict if each would have to come before the other, and a history is atomic if and only if
 * no two zones conflict. If reads begin earlier, the last start of a zone moves back, at most to the start of its
 * write. So each pair of zones has a smallest Δ at which one of them can come first (χ in the paper), and the
 * largest of these is the answer. Comparing all pairs would take quadratic time, so the answer is found by
 * bisection. One sweep tells whether a conflict is left at a given Δ, and each conflict raises the lower bound to
 * its own χ, which makes the answer exact. Each of a few dozen sweeps takes O(n log n).
 *
 * At Δ = 0, moments are compared by their order in the history. At a larger Δ, the moments of reads are times, and
 * equal times are concurrent, as in the paper. A violation within one nanosecond counts as 1 ns.
 */
import { firstIndexWhere } from '../../harness/base/searching.ts';
import { worst, type Examined, type Validity } from '../../harness/history/checker.ts';
import type { Json } from '../../harness/base/json.ts';
import { type History, requireNumber } from '../../harness/history/operation.ts';
import type { OperationEvidence } from '../linearizable/index.ts';
import { show } from '../../harness/history/words.ts';
import { plural } from '../../harness/base/words.ts';
import { evidenceOf } from './client-calls.ts';
import { examinedReads, versionedKeys, type VersionedKey } from './versions.ts';
import { zoneEvidence, zonesOf, type Zone, type ZoneEvidence } from './zones.ts';

/** The staleness of the reads of one key. */
export interface KeyStaleness {
  /** The key that was measured. Null if the history has no keys. */
  readonly key: Json;
  /** True if no read was stale. */
  readonly valid: Validity;
  /** Why the staleness could not be measured. Otherwise null. */
  readonly why: string | null;
  /** The staleness of the stalest read. Null if it is unknown, or if no amount of staleness explains the reads. */
  readonly deltaNs: number | null;
  /** The value that the stalest read returned, and the newer value that it missed. Null if `deltaNs` is 0 or null. */
  readonly conflict: readonly [ZoneEvidence, ZoneEvidence] | null;
  /** The reads of values that no client had begun to write. Staleness cannot explain these reads. */
  readonly garbage: readonly OperationEvidence[];
}

/** The staleness of the reads of a history. */
export interface StalenessResult {
  /** True if no read of any key was stale, which means that the history is linearizable. */
  readonly valid: Validity;
  /** Why the staleness of some key could not be measured. Otherwise null. */
  readonly why: string | null;
  /** The largest staleness of any key. Null if staleness cannot explain the reads of some key. */
  readonly deltaNs: number | null;
  /** One sentence: what was measured, and the result. */
  readonly summary: string;
  /** Counts the operations that could have shown a stale read. */
  readonly examined: Examined;
  /** The result for each key. */
  readonly keys: readonly KeyStaleness[];
}

type Conflict = readonly [Zone, Zone];

/** Whether some operation of `a` begins after some operation of `b` returned, if reads begin earlier by Δ. */
function startsAfter(a: Zone, b: Zone, deltaNs: number): boolean {
  if (a.writeInvoked > b.firstReturn) return true;
  if (a.lastRead === undefined) return false;
  return deltaNs === 0
    ? a.lastRead.invoked > b.firstReturn
    : a.lastRead.invokedAt - deltaNs > b.firstReturnAt;
}

/** The smallest Δ at which `a` may come before `b`. */
function deltaToPrecede(a: Zone, b: Zone): number {
  if (a.writeInvoked > b.firstReturn) return Infinity;
  if (!startsAfter(a, b, 0) || a.lastRead === undefined) return 0;
  return Math.max(1, a.lastRead.invokedAt - b.firstReturnAt);
}

/** The smallest Δ at which the two zones do not conflict: χ in the paper. */
function deltaOf([a, b]: Conflict): number {
  return Math.min(deltaToPrecede(a, b), deltaToPrecede(b, a));
}

/** The two zones in the order that needs the smaller Δ. */
function inOrder([a, b]: Conflict): Conflict {
  return deltaToPrecede(a, b) <= deltaToPrecede(b, a) ? [a, b] : [b, a];
}

/** Two zones that conflict at this Δ, if there are any. Zones must be in order of first return. */
function findConflict(zones: readonly Zone[], deltaNs: number): Conflict | undefined {
  // For each zone, how many zones have their first return before one of its starts. They form a prefix of `zones`.
  const reach = zones.map((zone) =>
    firstIndexWhere(0, zones.length, (at) => !startsAfter(zone, zones[at], deltaNs)),
  );
  // For each position, the zone with the largest reach up to there.
  const farthest: number[] = [];
  for (const [place, reachOfZone] of reach.entries()) {
    // Two zones conflict if each lies within the other's reach. So among the earlier zones within this one's reach, it
    // is enough to test the one that reaches farthest.
    const before = Math.min(place, reachOfZone);
    const rival = before === 0 ? undefined : farthest[before - 1];
    if (rival !== undefined && reach[rival] > place) return [zones[rival], zones[place]];
    const best = place === 0 ? place : farthest[place - 1];
    farthest.push(reach[best] >= reachOfZone ? best : place);
  }
  return undefined;
}

/** The smallest Δ at which no two zones conflict, and two zones that conflict at any smaller Δ. */
function smallestDelta(zones: readonly Zone[]): { deltaNs: number; conflict: Conflict | undefined } {
  let conflict = findConflict(zones, 0);
  if (conflict === undefined) return { deltaNs: 0, conflict };
  // The answer lies between `low` and `high`. `low` is always the χ of some conflict, so it is exact once none is left.
  let low = deltaOf(conflict);
  let high = zones.reduce((latest, { lastRead }) => Math.max(latest, lastRead?.invokedAt ?? 0), low);
  for (;;) {
    const atLow = findConflict(zones, low);
    if (atLow === undefined) return { deltaNs: low, conflict };
    conflict = atLow;
    low = deltaOf(atLow);
    const middle = Math.floor(low + (high - low) / 2);
    if (middle <= low) continue;
    const atMiddle = findConflict(zones, middle);
    if (atMiddle === undefined) {
      high = middle;
    } else {
      conflict = atMiddle;
      low = deltaOf(atMiddle);
    }
  }
}

function measureKey({ key, why, versions, garbage }: VersionedKey): KeyStaleness {
  const unmeasured = { key, why, deltaNs: null, conflict: null, garbage: garbage.map(evidenceOf) };
  if (why !== null) return { ...unmeasured, valid: 'unknown' };
  if (garbage.length > 0) return { ...unmeasured, valid: false };
  const { deltaNs, conflict } = smallestDelta(zonesOf(versions));
  if (conflict === undefined) return { ...unmeasured, valid: true, deltaNs };
  const [old, newer] = inOrder(conflict);
  return { ...unmeasured, valid: deltaNs === 0, deltaNs, conflict: [zoneEvidence(old), zoneEvidence(newer)] };
}

/**
 * Measures Δ-atomicity: the largest staleness of a read. For reads and writes of single keys. A value that was
 * written twice and read makes its key unknown, unless the key is linearizable. `init` is the initial value of every
 * key, by default null.
 *
 * @example
 * const { deltaNs, summary } = measureStaleness(history);
 */
export function measureStaleness(history: History, { init }: { readonly init?: Json } = {}): StalenessResult {
  for (const entry of history) requireNumber(entry, 'time');
  const versioned = versionedKeys(history, { init });
  const keys = versioned.map(measureKey);
  const valid = worst(keys.map((key) => key.valid));
  const unknown = keys.find((key) => key.why !== null);
  const why = unknown === undefined ? null : `key ${show(unknown.key)}: ${unknown.why ?? ''}`;
  const hasGarbage = keys.some(({ garbage }) => garbage.length > 0);
  const deltaNs = hasGarbage ? null : keys.reduce((largest, key) => Math.max(largest, key.deltaNs ?? 0), 0);
  const summary = summaryOf(keys, valid, deltaNs);
  return { valid, why, deltaNs, summary, examined: examinedReads(versioned), keys };
}

/** Whether no read was staler than `maxNs`. Unknown if some key's Δ is unknown and all other keys are fresh enough. */
export function freshness({ keys }: StalenessResult, maxNs: number): Validity {
  return worst(
    keys.map(({ why, deltaNs }) => (why === null ? deltaNs !== null && deltaNs <= maxNs : 'unknown')),
  );
}

function summaryOf(keys: readonly KeyStaleness[], valid: Validity, deltaNs: number | null): string {
  if (valid === true)
    return `No read was stale: Δ = 0 on ${plural(keys.length, 'key')}, which is linearizable.`;
  const unknown = keys.filter((key) => key.why !== null).length;
  const rest = unknown === 0 ? '' : ` (not known for ${plural(unknown, 'key')})`;
  if (deltaNs === null) {
    const reads = keys.reduce((sum, { garbage }) => sum + garbage.length, 0);
    return (
      `No staleness bound (Δ) holds: ` +
      `${plural(reads, 'read')} returned a value that no client had begun to write${rest}.`
    );
  }
  const stale = keys.find((key) => key.deltaNs === deltaNs && deltaNs > 0);
  if (stale === undefined) {
    const first = keys.find((key) => key.why !== null)?.why ?? '';
    return `The staleness of reads is unknown for ${plural(unknown, 'key')}: ${first}.`;
  }
  const most = stale.key === null ? '' : `, with the stalest on key ${show(stale.key)}`;
  return `Reads were stale by up to ${inUnits(deltaNs)} (Δ-atomicity)${most}${rest}.`;
}

export function inUnits(ns: number): string {
  if (ns >= 1e9) return `${+(ns / 1e9).toPrecision(4)} s`;
  if (ns >= 1e6) return `${+(ns / 1e6).toPrecision(4)} ms`;
  return ns >= 1e3 ? `${+(ns / 1e3).toPrecision(4)} µs` : `${ns} ns`;
}
