/**
 * A bridge leads from one read to the next: it is a set of updates whose sum is the difference of the two results. The
 * updates that return before the next read takes effect must be in it, and any open or crashed update may.
 *
 * A read takes effect as late as it can, which is just before the return of a call that is not placed yet. So this file
 * goes from return to return, and looks for bridges to each read that is open there.
 */
import { addTo } from '../../../harness/base/collections.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import { NEVER } from '../calls.ts';
import type { Amounts, Ledger } from './ledger.ts';
import { SubsetSum, type Effort, type Spend, type Supply } from './subset-sum.ts';

/** The situation directly after a read has taken effect. A bridge leads from one checkpoint to the next. */
export interface Checkpoint {
  readonly found: Amounts;
  /** Number of calls that have been invoked. The completed ones among them are placed, unless they are `open`. */
  readonly invoked: number;
  /** In order of return. */
  readonly open: readonly number[];
  /** For each kind of crashed call, the number of calls that took effect. Calls of one kind add the same amounts. */
  readonly used: Int32Array;
}

/** A return at which a read may take effect, and the calls that are open then. */
interface Moment {
  readonly invoked: number;
  readonly open: readonly number[];
  /** The updates that have returned since the checkpoint are the first `dueCount`. Later moments extend the list. */
  readonly due: readonly number[];
  readonly dueCount: number;
}

export interface Bridge {
  readonly moment: Moment;
  /** NO_READ for the updates after the last read. */
  readonly read: number;
  /** The open and crashed updates of the bridge, and the number of crashed ones among them. */
  readonly chosen: readonly number[];
  readonly crashed: number;
}

export const NO_READ = -1;

interface BridgeQuery {
  readonly from: Checkpoint;
  readonly effort: Effort;
  readonly spend: Spend;
  readonly report: (bridge: Bridge) => void;
}

interface CallSupply extends Supply {
  /** The open calls in order of return, and then the crashed calls from `firstCrashed` on. */
  readonly openCalls: readonly number[];
  readonly crashedCalls: readonly number[];
  readonly firstCrashed: number;
}

const NONE: readonly number[] = [];

export class Bridges {
  /** The position in the history of the latest return that `find` has got to. */
  latestReturn = 0;
  readonly #ledger: Ledger;
  /** The crashed calls of each kind, in order of invocation. Calls that add nothing are left out. */
  readonly #kinds: readonly (readonly number[])[];
  readonly #kindByAmounts: ReadonlyMap<Amounts, number>;

  constructor(ledger: Ledger) {
    const { calls, amounts } = ledger;
    const changing = calls.crashed().filter((call) => amounts[call].values.some((value) => value !== 0));
    const kinds = Map.groupBy(changing, (call) => amounts[call]);
    this.#ledger = ledger;
    this.#kinds = [...kinds.values()];
    this.#kindByAmounts = new Map([...kinds.keys()].map((added, kind) => [added, kind]));
  }

  get start(): Checkpoint {
    return { found: this.#ledger.initial, invoked: 0, open: [], used: new Int32Array(this.#kinds.length) };
  }

  /** The checkpoint at the end of a bridge. */
  cross(from: Checkpoint, { moment, read, chosen, crashed }: Bridge): Checkpoint {
    const { calls, amounts } = this.#ledger;
    const used = crashed === 0 ? from.used : from.used.slice();
    for (const call of chosen) {
      const kind = this.#kindByAmounts.get(amounts[call]);
      if (kind !== undefined && calls.hasCrashed(call)) used[kind]++;
    }
    const open = moment.open.filter((call) => call !== read && !chosen.includes(call));
    const invoked = this.#openNextCalls(open, moment.invoked);
    return { found: read === NO_READ ? from.found : amounts[read], invoked, open, used };
  }

  /** Reports bridges from the checkpoint. Returns false if the effort may have left some out. */
  find(from: Checkpoint, effort: Effort, spend: Spend, report: (bridge: Bridge) => void): boolean {
    const { calls, amounts, isRead } = this.#ledger;
    const query = { from, effort, spend, report };
    const sums = from.found.values.slice();
    const due: number[] = [];
    let { invoked, open } = from;
    let isComplete = true;
    for (;;) {
      const openNow = open.slice();
      invoked = this.#openNextCalls(openNow, invoked);
      const now = openNow.length === 0 ? NEVER : calls.columns.returned[openNow[0]];
      this.latestReturn = Math.max(this.latestReturn, now);
      if (!spend(1 + openNow.length)) return false;
      const moment = { invoked, open: openNow, due, dueCount: due.length };
      const isEndOfHistory = openNow.length === 0;
      const reads = isEndOfHistory ? [NO_READ] : openNow.filter((call) => isRead[call]);
      const fitting = reads.find((read) => this.#differenceTo(read, sums).every((value) => value === 0));
      if (fitting !== undefined && !effort.withDetours) {
        // Placing a read that already fits loses no order, because it changes nothing.
        report({ moment, read: fitting, chosen: NONE, crashed: 0 });
        return isComplete;
      }
      if (reads.length > 0 && !this.#reportBridgesAt(query, moment, reads, sums)) isComplete = false;
      // The first open call returns now. A read cannot be postponed further, and an update joins every later bridge.
      if (isEndOfHistory || isRead[openNow[0]]) return isComplete;
      const { values } = amounts[openNow[0]];
      for (let place = 0; place < sums.length; place++) sums[place] += values[place];
      due.push(openNow[0]);
      open = openNow.slice(1);
    }
  }

  #reportBridgesAt(
    query: BridgeQuery,
    moment: Moment,
    reads: readonly number[],
    sums: readonly number[],
  ): boolean {
    const { from, effort, spend, report } = query;
    const { amounts } = this.#ledger;
    const withCrashed = effort.crashed > 0;
    const supplies = this.#listSupplies(from, moment, withCrashed);
    const subsets = new SubsetSum(supplies, sums.length, effort, spend);
    // Without crashed calls among the supplies, `solve` cannot notice that it has missed solutions that need them.
    let isComplete = withCrashed;
    for (const read of reads) {
      // Of several reads with the same result, one is enough. The others fit after it.
      if (read !== reads.find((other) => amounts[other] === amounts[read])) continue;
      const isSolved = subsets.solve(this.#differenceTo(read, sums), (taken, crashed) =>
        report({ moment, read, chosen: pickCalls(supplies, taken), crashed }),
      );
      isComplete &&= isSolved;
    }
    return spend(supplies.length) && isComplete;
  }

  /** The difference between the read's result and these sums. Without a read, no number has to fit. */
  #differenceTo(read: number, sums: readonly number[]): number[] {
    const found = read === NO_READ ? NONE : this.#ledger.amounts[read].values;
    return found.map((value, place) => value - sums[place]);
  }

  /** The open and crashed updates that a bridge may use at this moment, grouped by their amounts. */
  #listSupplies({ used }: Checkpoint, moment: Moment, withCrashed: boolean): CallSupply[] {
    const { amounts, isRead } = this.#ledger;
    const byAmounts = new Map<Amounts, number[]>();
    for (const call of moment.open) if (!isRead[call]) addTo(byAmounts, amounts[call], call);
    // Bridges with the update that returns now, or an equal one, are found at the next moment.
    const first = moment.open.at(0);
    const returning = first === undefined || isRead[first] ? undefined : amounts[first];
    const supplies: CallSupply[] = [];
    const add = (added: Amounts, openCalls: readonly number[], kind: number | undefined): void => {
      const crashedCalls = kind === undefined ? NONE : this.#kinds[kind];
      const firstCrashed = kind === undefined ? 0 : used[kind];
      // Of the crashed calls that have been invoked, the earliest are used up.
      const crashed = lowerBound(crashedCalls, moment.invoked) - firstCrashed;
      const open = openCalls.length;
      if (added === returning || open + crashed === 0) return;
      supplies.push({ values: added.values, open, crashed, openCalls, crashedCalls, firstCrashed });
    };
    byAmounts.forEach((calls, added) =>
      add(added, calls, withCrashed ? this.#kindByAmounts.get(added) : undefined),
    );
    if (!withCrashed) return supplies;
    this.#kindByAmounts.forEach((kind, added) => {
      if (!byAmounts.has(added)) add(added, NONE, kind);
    });
    return supplies;
  }

  /** Inserts into `open` the completed calls that begin before its first return. Returns the next call to invoke. */
  #openNextCalls(open: number[], from: number): number {
    const { invoked, returned } = this.#ledger.calls.columns;
    let call = from;
    for (; call < invoked.length && (open.length === 0 || invoked[call] < returned[open[0]]); call++) {
      if (returned[call] === NEVER) continue;
      let place = open.length;
      for (; place > 0 && returned[open[place - 1]] > returned[call]; place--) open[place] = open[place - 1];
      open[place] = call;
    }
    return call;
  }
}

function pickCalls(supplies: readonly CallSupply[], taken: readonly number[]): number[] {
  const calls: number[] = [];
  for (let index = 0; index < supplies.length; index++) {
    const { open, openCalls, crashedCalls, firstCrashed } = supplies[index];
    for (let count = 0; count < taken[index]; count++)
      calls.push(count < open ? openCalls[count] : crashedCalls[firstCrashed + count - open]);
  }
  return calls;
}
