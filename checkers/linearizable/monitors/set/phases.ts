/**
 * Decides linearizability of one element of a set by its phases: the element is in the set for a while, then out of
 * it, then in again.
 *
 * - A flip from one phase to the next needs an add or a remove of its own that is open at that moment.
 * - Every other completed call is satisfied if and only if the element has the call's value at some moment while the
 *   call is open. The call takes effect there, and an add of an element that is already in the set changes nothing.
 *
 * So the calls are linearizable if and only if there are flips, each with a call of its own, such that no completed
 * call lies entirely within a phase of the other value. A flip can be delayed until a call that needs it returns,
 * until the call that makes it returns, or until the next flip. This leaves few moments and choices, and
 * configurations.ts searches them.
 */
import { NEVER } from '../../calls.ts';
import { orderBy } from '../order.ts';
import { type ElementCalls, findFlips, type Flip } from './configurations.ts';

/** The verdict on one element. If it is invalid, `at` is the position by which the calls have failed. */
export type Phases =
  | { readonly valid: true; readonly order: () => number[] }
  | { readonly valid: false; readonly at: number }
  | { readonly valid: 'inapplicable'; readonly why: string };

export function decidePhases(element: ElementCalls): Phases {
  if (fitsAsInvoked(element)) {
    return {
      valid: true,
      order: () => [...element.isRequired.keys()].filter((call) => element.isRequired[call] === 1),
    };
  }
  const found = findFlips(element);
  if ('flips' in found) return { valid: true, order: () => buildOrder(element, found.flips()) };
  if (found.exhaustive) return { valid: false, at: found.at };
  const at = refuteWithReusableFlips(element);
  if (at !== undefined) return { valid: false, at };
  return { valid: 'inapplicable', why: 'too many additions and removals of one element overlap' };
}

/** Whether the required calls fit in order of invocation. They usually do, because calls on one element rarely meet. */
function fitsAsInvoked({ initial, values, isWrite, isRequired }: ElementCalls): boolean {
  let value = initial;
  for (let call = 0; call < values.length; call++) {
    if (isRequired[call] === 0) continue;
    if (isWrite[call] === 1) value = values[call];
    else if (values[call] !== value) return false;
  }
  return true;
}

/** A linearization: the flips in order, and every other call in the first phase of its value that it meets. */
function buildOrder(
  { initial, values, isRequired, invoked }: ElementCalls,
  flips: readonly Flip[],
): number[] {
  // The flip into phase n gets the sort key 2n, and the other calls of phase n get 2n + 1. Phase 0 is the initial one.
  const keys = new Int32Array(values.length).fill(NEVER);
  flips.forEach(({ call }, index) => (keys[call] = 2 * index + 2));
  let phase = 0;
  for (let call = 0; call < values.length; call++) {
    while ((flips.at(phase)?.at ?? NEVER) < invoked[call]) phase++;
    if (isRequired[call] === 0 || keys[call] !== NEVER) continue;
    // Phases alternate, so the call's value holds in the phase of its invocation or in the next.
    const matchingPhase = (initial + phase) % 2 === values[call] ? phase : phase + 1;
    keys[call] = 2 * matchingPhase + 1;
  }
  const ordered = orderBy(keys);
  const end = ordered.findIndex((call) => keys[call] === NEVER);
  return Array.from(end === -1 ? ordered : ordered.subarray(0, end));
}

/** The `since` of a value that the element cannot have. */
const IMPOSSIBLE = -2;
const START = -1;

/**
 * A fallback in linear time for calls with too many configurations. It lets an add or a remove flip the element any
 * number of times while it is open. If the calls fail even then, they are not linearizable, and it returns the position
 * by which they fail. Otherwise it returns undefined, which proves nothing.
 *
 * For each value it suffices to know the last possible flip to it. Flips are possible in each gap between two returns
 * in which an add or a remove is open.
 */
function refuteWithReusableFlips(element: ElementCalls): number | undefined {
  const { initial, values, isWrite, isRequired, invoked, returned } = element;
  // Both are indexed by value. `since` has the last possible flip to the value, and `open` counts its open writes.
  const since: [number, number] = initial === 1 ? [IMPOSSIBLE, START] : [START, IMPOSSIBLE];
  const open: [number, number] = [0, 0];
  let arrived = 0;
  for (const due of orderBy(returned)) {
    const deadline = returned[due];
    if (deadline === NEVER) return undefined;
    for (; arrived < invoked.length && invoked[arrived] < deadline; arrived++) {
      if (isWrite[arrived] === 1) open[values[arrived] === 1 ? 1 : 0]++;
    }
    const mayBeOut = since[0] !== IMPOSSIBLE;
    const mayBeIn = since[1] !== IMPOSSIBLE;
    const mayFlipBothWays = open[0] > 0 && open[1] > 0;
    if (open[1] > 0 && (mayFlipBothWays || mayBeOut)) since[1] = deadline;
    if (open[0] > 0 && (mayFlipBothWays || mayBeIn)) since[0] = deadline;
    const value = values[due] === 1 ? 1 : 0;
    const other = value === 1 ? 0 : 1;
    // If the other value has held since before the call began, the call cannot have met its own.
    if (isRequired[due] === 1 && since[other] < invoked[due]) since[other] = IMPOSSIBLE;
    if (since[0] === IMPOSSIBLE && since[1] === IMPOSSIBLE) return deadline;
    if (isWrite[due] === 1) open[value]--;
  }
  return undefined;
}
