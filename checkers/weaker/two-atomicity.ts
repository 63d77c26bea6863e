/**
 * k-atomicity for k = 2 (Golab, Hurwitz and Li, "On the k-atomicity-verification problem", ICDCS 2013): is there an
 * order of the operations that agrees with real time and in which every read returns one of the two latest values
 * written before it? So a read may lag behind by one version, and no more. 1-atomic means linearizable. Keys are
 * independent.
 *
 * The algorithm is LBT (limited backtracking) from the paper, on the zones of the versions. It has two rules:
 *
 * 1. A version whose first return is before another version's write comes before that version.
 * 2. If a version is read after the first return of a later version, it must be that version's direct predecessor.
 *
 * The order is built from its end. By rule 2, the last version may force its predecessor, and so on. Such a chain is an
 * *epoch*, and it ends when nothing is forced. The versions that remain do not depend on it, so a finished epoch is
 * never undone. The only choice is the version that begins an epoch, among c concurrent writes. After sorting, the
 * time is O(c n).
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

  /** The first zone other than these two, or undefined if there is none. */
  firstExcept(excluded: number, alsoExcluded = excluded): number | undefined {
    const head = this.#next.length - 1;
    let zone = this.#next[head];
    while (zone === excluded || zone === alsoExcluded) zone = this.#next[zone];
    return zone === head ? undefined : zone;
  }

  *[Symbol.iterator](): Generator<number> {
    const head = this.#next.length - 1;
    for (let zone = this.#next[head]; zone !== head; zone = this.#next[zone]) yield zone;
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

/** What must precede a zone if it is the last one: a certain zone, or any zone. `impossible`: it cannot be last. */
type Predecessor = number | 'any' | 'impossible';

/** The zones that have no place in the order yet, by their numbers. */
class RemainingZones {
  readonly #writeInvoked: Float64Array;
  readonly #firstReturn: Float64Array;
  readonly #lastRead: Float64Array;
  readonly #byWrite: Ranking;
  readonly #byReturn: Ranking;
  readonly #byRead: Ranking;
  #count: number;

  constructor(zones: readonly Zone[]) {
    this.#count = zones.length;
    this.#writeInvoked = Float64Array.from(zones, ({ writeInvoked }) => writeInvoked);
    this.#firstReturn = Float64Array.from(zones, ({ firstReturn }) => firstReturn);
    this.#lastRead = Float64Array.from(zones, ({ lastRead }) => lastRead?.invoked ?? -Infinity);
    this.#byWrite = new Ranking(this.#writeInvoked);
    this.#byReturn = new Ranking(this.#firstReturn);
    this.#byRead = new Ranking(this.#lastRead);
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  list(): number[] {
    return [...this.#byReturn].sort((a, b) => a - b);
  }

  /**
   * Removes one epoch, or returns false if there is none. The candidates are tried in turns, with a limit on the
   * length that doubles, so that a long chain which fails cannot cost much more than the chain which succeeds.
   */
  removeEpoch(): boolean {
    let candidates = this.#listPossibleLast();
    for (let lengthMax = 1; candidates.length > 0; lengthMax *= 2) {
      const unfinished: number[] = [];
      for (const candidate of candidates) {
        const outcome = this.#tryEpoch(candidate, lengthMax);
        if (outcome === 'removed') return true;
        if (outcome === 'too long') unfinished.push(candidate);
      }
      candidates = unfinished;
    }
    return false;
  }

  #listPossibleLast(): number[] {
    const found: number[] = [];
    const [latestWrite] = this.#byWrite;
    for (const zone of this.#byReturn) {
      if (this.#mayBeLast(zone)) found.push(zone);
      // If the latest write began after this zone's return, it also began after the earlier returns that follow.
      else if (zone !== latestWrite) break;
    }
    return found;
  }

  /** Removes this zone and those that it forces. Restores them unless the epoch ends within `lengthMax` zones. */
  #tryEpoch(last: number, lengthMax: number): 'removed' | 'impossible' | 'too long' {
    const removed: number[] = [];
    let next: Predecessor = last;
    while (typeof next === 'number' && removed.length < lengthMax) {
      const zone: number = next;
      next = this.#findPredecessor(zone);
      this.#remove(zone);
      removed.push(zone);
    }
    if (next === 'any') return 'removed';
    for (const zone of removed.reverse()) this.#restore(zone);
    return next === 'impossible' ? 'impossible' : 'too long';
  }

  /** Applies rule 2. Two other zones that are both read later cannot both be the direct predecessor. */
  #findPredecessor(zone: number): Predecessor {
    if (!this.#mayBeLast(zone)) return 'impossible';
    const isReadLater = (other: number | undefined): other is number =>
      other !== undefined && this.#lastRead[other] > this.#firstReturn[zone];
    const latestRead = this.#byRead.firstExcept(zone);
    if (!isReadLater(latestRead)) return 'any';
    return isReadLater(this.#byRead.firstExcept(zone, latestRead)) ? 'impossible' : latestRead;
  }

  /** Applies rule 1: no other remaining write may have begun after this zone's first return. */
  #mayBeLast(zone: number): boolean {
    const latest = this.#byWrite.firstExcept(zone);
    return latest === undefined || this.#writeInvoked[latest] < this.#firstReturn[zone];
  }

  #remove(zone: number): void {
    this.#count--;
    for (const ranking of [this.#byWrite, this.#byReturn, this.#byRead]) ranking.remove(zone);
  }

  #restore(zone: number): void {
    this.#count++;
    for (const ranking of [this.#byWrite, this.#byReturn, this.#byRead]) ranking.restore(zone);
  }
}

/** The zones that remain when no epoch can be removed, in order of first return. Empty if all are 2-atomic. */
function findStuckZones(zones: readonly Zone[]): readonly Zone[] {
  const remaining = new RemainingZones(zones);
  while (!remaining.isEmpty) {
    if (!remaining.removeEpoch()) return remaining.list().map((zone) => zones[zone]);
  }
  return [];
}

const isTwoAtomic = (zones: readonly Zone[]): boolean => findStuckZones(zones).length === 0;

/** A conflict of at most this many versions is minimized by leaving them out one at a time. */
const ONE_BY_ONE_MAX = 200;

/** The least number up to `most` at which the monotone condition holds. It tries small, cheap numbers first. */
function findLeast(most: number, holds: (number: number) => boolean): number {
  let low = 0;
  let high = Math.min(most, 1);
  while (high < most && !holds(high)) {
    low = high + 1;
    high = Math.min(most, 2 * high);
  }
  return firstIndexWhere(low, high, holds);
}

/** A few of these zones that still conflict. Leaving out zones cannot create a conflict. */
function minimizeConflict(stuck: readonly Zone[]): readonly Zone[] {
  // Find the shortest suffix that fails, and then the shortest prefix of that.
  const suffixLength = findLeast(stuck.length, (kept) => !isTwoAtomic(stuck.slice(stuck.length - kept)));
  const suffix = stuck.slice(stuck.length - suffixLength);
  const prefixLength = findLeast(suffixLength, (kept) => !isTwoAtomic(suffix.slice(0, kept)));
  let needed = suffix.slice(0, prefixLength);
  if (needed.length > ONE_BY_ONE_MAX) return needed;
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
  const stuck = findStuckZones(zonesOf(versions));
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
  return { valid, why, summary: summarize(keys, valid), examined: examinedReads(versioned), keys };
}

function summarize(keys: readonly KeyTwoAtomicity[], valid: Validity): string {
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
