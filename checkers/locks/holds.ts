/**
 * Finds holds, the intervals in which a client certainly holds a lock, and those that overlap. Only certain overlaps
 * count: while an acquire and a release run at the same time, the lock may change hands at any moment.
 */
import { NANOS_PER_MS } from '../../harness/base/time.ts';
import { pairCalls, type Call, type History, type Operation } from '../../harness/history/operation.ts';
import { answerOf, byKey } from '../common/calls.ts';

/** An interval in which a client certainly holds the lock, in nanoseconds since the start of the test. */
export interface Hold {
  /** The `acquire` or `renew` operation that granted the lock. */
  readonly call: Call;
  /** The time from which the client certainly holds the lock. */
  readonly from: number;
  /** The time until which the client certainly holds the lock. */
  readonly to: number;
  /** True if the client holds a read lock, which other readers may hold at the same time. */
  readonly shared: boolean;
}

/** Two holds of different processes that overlap, where at least one hold is exclusive. The earlier one comes first. */
export type Overlap = readonly [Hold, Hold];

export interface HoldFindings {
  /** The number of successful `acquire`, `campaign` and `renew` operations. */
  readonly grants: number;
  /** The violations. There is one entry for each hold that began while another process held the lock. */
  readonly overlaps: readonly Overlap[];
}

export const ASKS: readonly string[] = ['acquire', 'campaign'];
const GRANTS: readonly string[] = [...ASKS, 'renew'];
export const RELEASES: readonly string[] = ['release', 'resign'];
export const UPDATES: readonly string[] = ['update', 'cas-update'];
export const LOCK_FUNCTIONS = [...GRANTS, ...RELEASES, ...UPDATES, 'read', 'examine', 'leader'];

export function asksForLock({ f }: Operation): boolean {
  return ASKS.includes(f);
}

export function isShared(grant: Call): boolean {
  return answerOf(grant)['mode'] === 'read';
}

/**
 * The end of the lease as its holder knows it, in nanoseconds since the start of the test. Infinity if the
 * response does not name one.
 */
export function endOfLease(grant: Call): number {
  const { untilMs } = answerOf(grant);
  return typeof untilMs === 'number' ? grant.invoke.time + untilMs * NANOS_PER_MS : Infinity;
}

/** Whether the call is an acquire, campaign or renew that was granted. The result `false` means refused. */
export function isGrant({ invoke, completion }: Call): boolean {
  return GRANTS.includes(invoke.f) && completion?.type === 'ok' && completion.value !== false;
}

/**
 * The non-empty holds of one lock, in order of their start. Each grant makes a separate hold, from its return until
 * `endOf(grant)`. The hold ends earlier if the holder invokes a release, whatever the outcome of that release: a client
 * that asks to release the lock has stopped using it.
 */
export function listHolds(calls: readonly Call[], endOf: (grant: Call) => number): Hold[] {
  const holds: Hold[] = [];
  /** The time of each process's next release. The loop goes through the calls backwards. */
  const releases = new Map<Operation['process'], number>();
  for (const call of calls.toReversed()) {
    const { process, f, time } = call.invoke;
    if (RELEASES.includes(f)) releases.set(process, time);
    if (!isGrant(call)) continue;
    const from = call.completion?.time ?? Infinity;
    const to = Math.min(releases.get(process) ?? Infinity, endOf(call));
    if (from < to) holds.push({ call, from, to, shared: isShared(call) });
  }
  return holds.sort((a, b) => a.from - b.from);
}

const holderOf = ({ call }: Hold): Operation['process'] => call.invoke.process;

/** Tracks the hold that ends last, and the runner-up among the holds of other processes. */
class LatestEnding {
  #first: Hold | undefined;
  #second: Hold | undefined;

  add(hold: Hold): void {
    const first = this.#first;
    if (first === undefined || hold.to > first.to) {
      if (first !== undefined && holderOf(first) !== holderOf(hold)) this.#second = first;
      this.#first = hold;
    } else if (holderOf(first) !== holderOf(hold) && hold.to > (this.#second?.to ?? 0)) this.#second = hold;
  }

  /** The hold that ends last among those of other processes. */
  besides(hold: Hold): Hold | undefined {
    return this.#first !== undefined && holderOf(this.#first) === holderOf(hold) ? this.#second : this.#first;
  }
}

/**
 * Pairs each hold with the conflicting hold of another process that began earlier and ends last, if the two overlap.
 * The holds must be in order of their start.
 */
function overlapsOf(holds: readonly Hold[]): Overlap[] {
  const overlaps: Overlap[] = [];
  const all = new LatestEnding();
  const exclusive = new LatestEnding();
  for (const hold of holds) {
    // A reader conflicts only with writers.
    const other = (hold.shared ? exclusive : all).besides(hold);
    if (other !== undefined && other.to > hold.from) overlaps.push([other, hold]);
    all.add(hold);
    if (!hold.shared) exclusive.add(hold);
  }
  return overlaps;
}

/**
 * Finds overlapping holds of different processes that are not both shared, separately for each lock (the operations'
 * key). A hold ends at `endOf(grant)` at the latest.
 */
export function findOverlaps(history: History, endOf: (grant: Call) => number): HoldFindings {
  const calls = pairCalls(history);
  return {
    grants: calls.filter(isGrant).length,
    overlaps: byKey(calls).flatMap((lockCalls) => overlapsOf(listHolds(lockCalls, endOf))),
  };
}
