/**
 * Compresses real time to the moments that matter. The entries of a history alternate between runs of invocations and
 * runs of returns. At the end of a run of invocations, all calls of the run are open and none has returned yet. So if
 * a linearization exists, one exists in which every call takes effect at the end of such a run: at a "moment".
 * Several calls can take effect at the same moment, in any order.
 *
 * A call covers the moments from `first` to `last`. It precedes another call if and only if its last moment is less
 * than the other's first.
 */
import { ABSENT, type Calls, NEVER } from '../../calls.ts';
import { orderBy } from '../order.ts';

export interface Moments {
  readonly first: Int32Array;
  /** `end` for a call that crashed. */
  readonly last: Int32Array;
  /** The moment after all calls. Elements that are never removed leave here. */
  readonly end: number;
}

/** `completedByReturn` sorts with one array slot for each position, up to this many slots for each call. */
const SPREAD_MAX = 8;

/** The moments of the calls, counted from `start`. Earlier moments belong to the initial state. */
export function momentsOf(calls: Calls, start: number): Moments {
  const { invoked, returned } = calls.columns;
  const first = new Int32Array(calls.length);
  const last = new Int32Array(calls.length);
  let moment = start;
  let opened = 0;
  let hasReturns = false;
  const openUntil = (position: number): void => {
    while (opened < calls.length && invoked[opened] < position) {
      // The first invocation after a return starts a new moment.
      if (hasReturns) moment++;
      hasReturns = false;
      first[opened++] = moment;
    }
  };
  for (const call of completedByReturn(calls)) {
    openUntil(returned[call]);
    hasReturns = true;
    last[call] = moment;
  }
  openUntil(NEVER);
  for (let call = 0; call < calls.length; call++) {
    if (returned[call] === NEVER) last[call] = moment + 1;
  }
  return { first, last, end: moment + 1 };
}

function completedByReturn({ columns, length }: Calls): Int32Array {
  const { invoked, returned } = columns;
  const start = invoked.at(0) ?? 0;
  let end = start;
  let count = 0;
  for (let call = 0; call < length; call++) {
    const position = returned[call];
    if (position === NEVER) continue;
    count++;
    if (position > end) end = position;
  }
  if (end - start > SPREAD_MAX * length) return orderBy(returned).subarray(0, count);
  // Each position has at most one return. The slots store `call + 1`, so that 0 means none.
  const calls = new Int32Array(end - start + 1);
  for (let call = 0; call < length; call++) {
    const position = returned[call];
    if (position !== NEVER) calls[position - start] = call + 1;
  }
  let kept = 0;
  for (let position = 0; position < calls.length; position++) {
    const call = calls[position];
    if (call > 0) calls[kept++] = call - 1;
  }
  return calls.subarray(0, kept);
}

/** The indices of `moments` in ascending order, by counting sort. Equal moments stay in order of index. */
export function orderByMoment(moments: ArrayLike<number>, end: number): Int32Array {
  const starts = new Int32Array(end + 2);
  for (let index = 0; index < moments.length; index++) starts[moments[index] + 1]++;
  for (let moment = 1; moment <= end; moment++) starts[moment] += starts[moment - 1];
  const order = new Int32Array(moments.length);
  for (let index = 0; index < moments.length; index++) order[starts[moments[index]]++] = index;
  return order;
}

/** Sorts calls by the moment at which they take effect. Within one moment they keep the order of `add`. */
export class CallsByMoment {
  readonly #calls: number[] = [];
  readonly #moments: number[] = [];
  readonly #end: number;

  constructor(end: number) {
    this.#end = end;
  }

  /** Adds a call; ignores ABSENT. */
  add(call: number, moment: number): void {
    if (call === ABSENT) return;
    this.#calls.push(call);
    this.#moments.push(moment);
  }

  order(): number[] {
    return Array.from(orderByMoment(this.#moments, this.#end), (place) => this.#calls[place]);
  }
}
