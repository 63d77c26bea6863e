/**
 * Minimizes a contradiction between the calls on one element. The result is a set of calls that fail together even if
 * every other add and remove may take effect or be left out. Simply deleting the other calls would not do: without its
 * add, any later observation of the element would look wrong.
 */
import { needed } from '../container/conflict.ts';
import type { ElementCalls } from './configurations.ts';
import { decidePhases } from './phases.ts';

/** Limits the attempts. Each takes time linear in the number of calls that it looks at. */
const MAX_TRIES = 200;

/** Calls that contradict each other. The history is known to fail by the position `at`. */
export function smallestConflict(element: ElementCalls, at: number): number[] {
  const { required, returned } = element;
  const completed = [...required.keys()].filter((call) => required[call] === 1 && returned[call] <= at);
  completed.sort((a, b) => returned[a] - returned[b]);
  let conflict = completed;
  for (let count = 1; count < completed.length; count *= 2) {
    const last = completed.slice(-count);
    if (!isContradiction(element, last)) continue;
    conflict = last;
    break;
  }
  const fails = (rest: readonly number[]): boolean => rest.length > 0 && isContradiction(element, rest);
  return needed(conflict, fails, MAX_TRIES).toSorted((a, b) => a - b);
}

/** Whether these calls fail together, even if each other add and remove may take effect or not. */
function isContradiction(element: ElementCalls, calls: readonly number[]): boolean {
  const { values, writes, invoked, returned, first } = element;
  const wanted = new Set(calls);
  const start = Math.min(...calls.map((call) => invoked[call]));
  const end = Math.max(...calls.map((call) => returned[call]));
  /** Of the adds and removes that returned before `start`, one add and one remove suffice. */
  const before: [number | undefined, number | undefined] = [undefined, undefined];
  const during: number[] = [];
  for (let call = 0; call < writes.length && invoked[call] < end; call++) {
    if (wanted.has(call) || (writes[call] === 1 && returned[call] > start)) during.push(call);
    else if (writes[call] === 1) before[values[call] === 1 ? 1 : 0] = call;
  }
  const chosen = [...before.filter((call) => call !== undefined), ...during].sort((a, b) => a - b);
  const pick = (column: Int32Array): Int32Array => Int32Array.from(chosen, (call) => column[call]);
  const decided = decidePhases({
    first,
    values: Uint8Array.from(chosen, (call) => values[call]),
    writes: Uint8Array.from(chosen, (call) => writes[call]),
    required: Uint8Array.from(chosen, (call) => (wanted.has(call) ? 1 : 0)),
    invoked: pick(invoked),
    returned: pick(returned),
  });
  return decided.valid === false;
}
