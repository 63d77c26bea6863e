/**
 * Puts the updates between two reads in an order. Their sum does not depend on it, but a model may refuse an update in
 * some states, as a bank refuses an overdraft. The model's own steps decide that, so an order is true even if the
 * model's declaration is not.
 */
import type { Calls } from '../calls.ts';
import { ILLEGAL, type StateMachine } from '../state-machine.ts';

export interface Arranged {
  readonly order: readonly number[];
  readonly state: number;
}

/** The search gives up after it has taken back this many calls. */
const RETREATS_MAX = 50;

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
  const placed: { readonly call: number; readonly place: number; readonly before: number }[] = [];
  let state = from;
  let place = waiting.length - 1;
  for (let retreats = 0; waiting.length > 0; place--) {
    if (place < 0) {
      const last = placed.pop();
      if (last === undefined || ++retreats > RETREATS_MAX) return undefined;
      waiting.splice(last.place, 0, last.call);
      place = last.place;
      state = last.before;
      continue;
    }
    const call = waiting[place];
    if (invoked[call] > returned[waiting[waiting.length - 1]]) continue;
    const next = machine.step(state, classes[call]);
    if (next === ILLEGAL) continue;
    placed.push({ call, place, before: state });
    waiting.splice(place, 1);
    place = waiting.length;
    state = next;
  }
  return { order: placed.map(({ call }) => call), state };
}
