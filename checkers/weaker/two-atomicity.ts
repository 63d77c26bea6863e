/**
 * k-atomicity for k = 2 (Golab, Hurwitz and Li, "On the k-atomicity-verification problem", ICDCS 2013): is there an
 * order of the operations that agrees with real time and in which every read returns one of the two latest values
 * written before it? So a read may lag behind by one version, and no more. 1-atomic means linearizable. Keys are
 * independent.
 *
 * The algorithm is limited backtracking, based on LBT in the paper. Only the zones of the versions matter
 * (zones.ts). A version whose first return is before another version's write comes before that version. And if a
 * version is read after the first return of a later version, that later version must be its direct successor,
 * because two later versions are one too many.
 *
 * The order is built from its end. The last version forces its predecessor if that one was still read after the
 * first return of the last one, and so on. When nothing is forced, an epoch ends. What is left is a smaller history
 * that does not depend on the versions already taken off. Any part of a 2-atomic history is 2-atomic, so an epoch
 * that ended well is never taken back. Only the first choice of an epoch is free, among versions whose writes were
 * concurrent. All choices are tried side by side, with a limit on the steps that doubles, so the time is O(c n)
 * after sorting, where c is the number of concurrent writes.
 */
import { firstIndexWhere } from '../../harness/base/searching.ts';
import { worst, type Examined, type Validity } from '../../harness/history/checker.ts';
import type { Json } from '../../harness/base/json.ts';
import type { History } from '../../harness/history/operation.ts';
import type { OperationEvidence } from '../linearizable/index.ts';
import { show } from '../../harness/history/words.ts';
import { plural } from '../../harness/base/words.ts';
import { evidenceOf } from './client-calls.ts';
import { examinedReads, versionedKeys, type VersionedKey } from './versions.ts';
import { zoneEvidence, zonesOf, type Zone, type ZoneEvidence } from './zones.ts';

export interface KeyTwoAtomicity {
  /** The key that was checked. Null if the history has no keys. */
  readonly key: Json;
  /** Whether every read of this key returned one of the two latest values. */
  readonly valid: Validity;
  /** Why the verdict is `unknown`. Otherwise null. */
  readonly why: string | null;
  /** After a failure: a few values that conflict. No order of the writes can explain the reads of these values. */
  readonly conflict: readonly ZoneEvidence[];
  /** Reads of values that no client had begun to write. */
  readonly garbage: readonly OperationEvidence[];
}

export interface TwoAtomicityResult {
  /** Whether every read returned one of the two latest values of its key. */
  readonly valid: Validity;
  /** Why the verdict on some key is `unknown`. Otherwise null. */
  readonly why: string | null;
  /** One sentence: what was checked, and the verdict. */
  readonly summary: string;
  /** Counts the operations that could have shown a violation. */
  readonly examined: Examined;
  /** The verdict and the evidence for each key. */
  readonly keys: readonly KeyTwoAtomicity[];
}

/**
 * The remaining zones, sorted by one of their moments, the latest first. It is a circular doubly linked list, whose
 * head is the number after the last zone. Removed zones keep their links, so they can be restored in reverse order.
 */
class Ranking {
  readonly #next: Int32Array;
  readonly #previous: Int32Array;

  constructor(moments: Float64Array) {
    const size = moments.length;
    this.#next = new Int32Array(size + 1);
    this.#previous = new Int32Array(size + 1);
    // Moments may be infinite, so their difference may be NaN.
    const latestFirst = (a: number, b: number): number =>
      moments[a] === moments[b] ? 0 : moments[b] - moments[a];
    let previous = size;
    for (const zone of [...Int32Array.from(moments.keys()).sort(latestFirst), size]) {
      this.#next[previous] = zone;
      this.#previous[zone] = previous;
      previous = zone;
    }
  }

  /** The first zone, or the head if none is left. */
  get first(): number {
    return this.after(this.#next.length - 1);
  }

  /** The first zone other than this one. */
  firstBeside(zone: number): number {
    return this.first === zone ? this.after(zone) : this.first;
  }

  /** The zone after this one, or the head. */
  after(zone: number): number {
    return this.#next[zone];
  }

  remove(zone: number): void {
    const previous = this.#previous[zone];
    const next = this.#next[zone];
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  restore(zone: number): void {
    this.#next[this.#previous[zone]] = zone;
    this.#previous[this.#next[zone]] = zone;
  }
}

/** Special values for the predecessor of the last zone, when no particular zone is forced. */
const ANY = -1;
const IMPOSSIBLE = -2;

/** The order of versions, built from its end. */
class Order {
  readonly #size: number;
  readonly #writeInvoked: Float64Array;
  readonly #firstReturn: Float64Array;
  readonly #lastRead: Float64Array;
  readonly #byWrite: Ranking;
  readonly #byReturn: Ranking;
  readonly #byRead: Ranking;
  #left: number;

  constructor(zones: readonly Zone[]) {
    this.#size = zones.length;
    this.#left = zones.length;
    this.#writeInvoked = Float64Array.from(zones, ({ writeInvoked }) => writeInvoked);
    this.#firstReturn = Float64Array.from(zones, ({ firstReturn }) => firstReturn);
    this.#lastRead = Float64Array.from(zones, ({ lastRead }) => lastRead?.invoked ?? -Infinity);
    this.#byWrite = new Ranking(this.#writeInvoked);
    this.#byReturn = new Ranking(this.#firstReturn);
    this.#byRead = new Ranking(this.#lastRead);
  }

  get isComplete(): boolean {
    return this.#left === 0;
  }

  remaining(): number[] {
    const zones: number[] = [];
    for (let zone = this.#byReturn.first; zone < this.#size; zone = this.#byReturn.after(zone))
      zones.push(zone);
    return zones.sort((a, b) => a - b);
  }

  candidates(): number[] {
    const found: number[] = [];
    for (let zone = this.#byReturn.first; zone < this.#size; zone = this.#byReturn.after(zone)) {
      if (this.#mayBeLast(zone)) found.push(zone);
      // If the latest write began after this zone's return, it also began after the earlier returns that follow.
      else if (zone !== this.#byWrite.first) break;
    }
    return found;
  }

  /** Removes one epoch that begins with one of these zones. False if none of them works. */
  takeEpoch(candidates: readonly number[]): boolean {
    let remaining = candidates;
    for (let steps = 1; remaining.length > 0; steps *= 2) {
      const undecided: number[] = [];
      for (const candidate of remaining) {
        const taken: number[] = [];
        const next = this.#follow(candidate, steps, taken);
        if (next === ANY) return true;
        for (const zone of taken.reverse()) this.#putBack(zone);
        if (next !== IMPOSSIBLE) undecided.push(candidate);
      }
      remaining = undecided;
    }
    return false;
  }

  /** Removes this zone and those that it forces, at most `steps` in all. Returns the next zone, ANY or IMPOSSIBLE. */
  #follow(zone: number, steps: number, taken: number[]): number {
    let next = zone;
    while (next >= 0 && taken.length < steps) {
      const current = next;
      next = this.#findPredecessor(current);
      if (next === IMPOSSIBLE) break;
      this.#takeOff(current);
      taken.push(current);
    }
    return next;
  }

  /** The zone that must come right before this one if this one is the last of the remaining zones. */
  #findPredecessor(zone: number): number {
    if (!this.#mayBeLast(zone)) return IMPOSSIBLE;
    const firstReturn = this.#firstReturn[zone];
    const isReadLater = (other: number): boolean => other < this.#size && this.#lastRead[other] > firstReturn;
    const forced = this.#byRead.firstBeside(zone);
    if (!isReadLater(forced)) return ANY;
    // A version that is read later must be the direct predecessor, and only one version can be.
    const following = this.#byRead.after(forced);
    const second = following === zone ? this.#byRead.after(zone) : following;
    return isReadLater(second) ? IMPOSSIBLE : forced;
  }

  /** Whether no other remaining write began after this zone's first return. */
  #mayBeLast(zone: number): boolean {
    const latest = this.#byWrite.firstBeside(zone);
    return latest >= this.#size || this.#writeInvoked[latest] < this.#firstReturn[zone];
  }

  #takeOff(zone: number): void {
    this.#left--;
    for (const ranking of [this.#byWrite, this.#byReturn, this.#byRead]) ranking.remove(zone);
  }

  #putBack(zone: number): void {
    this.#left++;
    for (const ranking of [this.#byWrite, this.#byReturn, this.#byRead]) ranking.restore(zone);
  }
}

/**
 * Empty if the zones are 2-atomic. Otherwise the zones that remain when no order can be continued, in order of
 * first return.
 */
function stuckZones(zones: readonly Zone[]): readonly Zone[] {
  const order = new Order(zones);
  while (!order.isComplete) {
    if (!order.takeEpoch(order.candidates())) return order.remaining().map((zone) => zones[zone]);
  }
  return [];
}

const isTwoAtomic = (zones: readonly Zone[]): boolean => stuckZones(zones).length === 0;

/** A conflict of at most this many versions is minimized by leaving them out one at a time. */
const ONE_BY_ONE = 200;

/**
 * The smallest number, at most `most`, at which the monotone condition holds. Small numbers are tried first, because
 * they cost less.
 */
function findLeast(most: number, holds: (number: number) => boolean): number {
  let low = 0;
  let high = Math.min(most, 1);
  while (high < most && !holds(high)) {
    low = high + 1;
    high = Math.min(most, 2 * high);
  }
  return firstIndexWhere(low, high, holds);
}

/**
 * A few of these zones that are not 2-atomic by themselves. Leaving out zones is safe, because any part of a
 * 2-atomic history is 2-atomic.
 */
function minimizeConflict(stuck: readonly Zone[]): readonly Zone[] {
  // Find the shortest suffix that fails, and then the shortest prefix of that.
  const suffixLength = findLeast(stuck.length, (kept) => !isTwoAtomic(stuck.slice(stuck.length - kept)));
  const suffix = stuck.slice(stuck.length - suffixLength);
  const prefixLength = findLeast(suffixLength, (kept) => !isTwoAtomic(suffix.slice(0, kept)));
  let needed = suffix.slice(0, prefixLength);
  if (needed.length > ONE_BY_ONE) return needed;
  for (const zone of needed) {
    const without = needed.filter((other) => other !== zone);
    if (!isTwoAtomic(without)) needed = without;
  }
  return needed;
}

function checkKey({ key, why, versions, garbage }: VersionedKey): KeyTwoAtomicity {
  const found = { key, why, conflict: [], garbage: garbage.map(evidenceOf) };
  if (why !== null) return { ...found, valid: 'unknown' };
  if (garbage.length > 0) return { ...found, valid: false };
  const stuck = stuckZones(zonesOf(versions));
  if (stuck.length === 0) return { ...found, valid: true };
  return { ...found, valid: false, conflict: minimizeConflict(stuck).map(zoneEvidence) };
}

/**
 * Decides 2-atomicity: whether every read returns one of the two latest values. For reads and writes of single
 * keys. A value that was written twice and read makes its key unknown, unless the key is linearizable. `init` is the
 * initial value of every key, by default null.
 *
 * @example
 * const { valid, summary } = checkTwoAtomicity(history);
 */
export function checkTwoAtomicity(
  history: History,
  { init }: { readonly init?: Json } = {},
): TwoAtomicityResult {
  const versioned = versionedKeys(history, { init });
  const keys = versioned.map(checkKey);
  const valid = worst(keys.map((key) => key.valid));
  const unknown = keys.find((key) => key.why !== null);
  const why = unknown === undefined ? null : `key ${show(unknown.key)}: ${unknown.why ?? ''}`;
  return { valid, why, summary: summaryOf(keys, valid), examined: examinedReads(versioned), keys };
}

function summaryOf(keys: readonly KeyTwoAtomicity[], valid: Validity): string {
  if (valid === true)
    return `2-atomic: on ${plural(keys.length, 'key')} no read was stale by more than one version.`;
  const concerned = keys.filter((key) => key.valid === valid);
  const [first] = concerned;
  const where = `${concerned.length} of ${plural(keys.length, 'key')}`;
  if (valid === 'unknown') return `2-atomicity is unknown for ${where}: ${first.why ?? ''}.`;
  const read = first.garbage.at(0);
  const cause =
    read === undefined
      ? `no order of the writes of ${first.conflict.map(({ value }) => show(value)).join(', ')} explains the reads`
      : `${read.text} (index ${read.invoked}) returned a value that no client had begun to write`;
  const place = first.key === null ? '' : `on key ${show(first.key)} `;
  return `Not 2-atomic on ${where}: ${place}${cause}.`;
}
