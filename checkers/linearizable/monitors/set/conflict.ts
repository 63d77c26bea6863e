/**
 * Minimizes a contradiction between the calls on one element. The result is a set of calls that fail together even if
 * every other add and remove may take effect or be left out. Simply deleting the other calls would not do: without its
 * add, any later observation of the element would look wrong.
 */
import { minimizeFailing } from '../container/conflict.ts';
import type { ElementCalls } from './configurations.ts';
import { decidePhases } from './phases.ts';

/** Limits the attempts. Each takes time linear in the number of calls that it looks at. */
const MAX_TRIES = 200;

/** Calls that contradict each other. The history is known to fail by the position `at`. */
export function smallestConflict(element: ElementCalls, at: number): number[] {
  const { isRequired, returned } = element;
  const completed = [...isRequired.keys()].filter((call) => isRequired[call] === 1 && returned[call] <= at);
  completed.sort((a, b) => returned[a] - returned[b]);
  // Find a short failing suffix by doubling, and then minimize it.
  let conflict = completed;
  for (let count = 1; count < completed.length; count *= 2) {
    const last = completed.slice(-count);
    if (!isContradiction(element, last)) continue;
    conflict = last;
    break;
  }
  const fails = (rest: readonly number[]): boolean => rest.length > 0 && isContradiction(element, rest);
  return minimizeFailing(conflict, fails, MAX_TRIES).toSorted((a, b) => a - b);
}

/** Whether these calls fail together, even if each other add and remove may take effect or not. */
function isContradiction(element: ElementCalls, calls: readonly number[]): boolean {
  const { values, isWrite, invoked, returned, initial } = element;
  const wanted = new Set(calls);
  const start = Math.min(...calls.map((call) => invoked[call]));
  const end = Math.max(...calls.map((call) => returned[call]));
  /** Of the adds and removes that returned before `start`, one add and one remove suffice. */
  const earlierWrites: [number | undefined, number | undefined] = [undefined, undefined];
  const during: number[] = [];
  for (let call = 0; call < isWrite.length && invoked[call] < end; call++) {
    if (wanted.has(call) || (isWrite[call] === 1 && returned[call] > start)) during.push(call);
    else if (isWrite[call] === 1) earlierWrites[values[call] === 1 ? 1 : 0] = call;
  }
  const chosen = [...earlierWrites.filter((call) => call !== undefined), ...during].sort((a, b) => a - b);
  const pick = (column: Int32Array): Int32Array => Int32Array.from(chosen, (call) => column[call]);
  const decided = decidePhases({
    initial,
    values: Uint8Array.from(chosen, (call) => values[call]),
    isWrite: Uint8Array.from(chosen, (call) => isWrite[call]),
    isRequired: Uint8Array.from(chosen, (call) => (wanted.has(call) ? 1 : 0)),
    invoked: pick(invoked),
    returned: pick(returned),
  });
  return decided.valid === false;
}
