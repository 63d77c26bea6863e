/**
 * Puts the updates between two reads in an order. Their sum does not depend on it, but a model may refuse an update in
 * some states, as a bank refuses an overdraft. So this is a small backtracking search over the model's own steps.
 */
import type { Calls } from '../calls.ts';
import { ILLEGAL, type StateMachine } from '../state-machine.ts';

export interface Arranged {
  readonly order: readonly number[];
  readonly state: number;
}

/** The search gives up after it has taken back this many calls. */
const BACKTRACKS_MAX = 50;

/** An order of the updates, from this state on, that real time and the model allow. Undefined if it finds none. */
export function arrange(
  calls: Calls,
  machine: StateMachine,
  from: number,
  updates: readonly number[],
): Arranged | undefined {
  const { invoked, returned } = calls.columns;
  const classes = machine.classesOf(calls);
  // The calls that are not placed yet, the first to return last.
  const waiting = updates.toSorted((a, b) => returned[b] - returned[a]);
  const placed: { readonly call: number; readonly place: number; readonly stateBefore: number }[] = [];
  let state = from;
  let place = waiting.length - 1;
  for (let backtracks = 0; waiting.length > 0; place--) {
    // No waiting call fits, so take back the last one and try the calls that return after it.
    if (place < 0) {
      const last = placed.pop();
      backtracks++;
      if (last === undefined || backtracks > BACKTRACKS_MAX) return undefined;
      waiting.splice(last.place, 0, last.call);
      place = last.place;
      state = last.stateBefore;
      continue;
    }
    const call = waiting[place];
    // A call cannot precede one that returned before it began.
    if (invoked[call] > returned[waiting[waiting.length - 1]]) continue;
    const next = machine.step(state, classes[call]);
    if (next === ILLEGAL) continue;
    placed.push({ call, place, stateBefore: state });
    waiting.splice(place, 1);
    place = waiting.length;
    state = next;
  }
  return { order: placed.map(({ call }) => call), state };
}
