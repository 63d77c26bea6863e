/**
 * Decides linearizability of stacks in near-linear time, by peeling elements from the bottom (peeling.ts).
 *
 * A pop that finds the stack empty needs a moment that no element covers. At such a moment any linearization can be
 * changed so that the stack is empty: the elements on it leave earlier or arrive later.
 */
import { ABSENT } from '../../calls.ts';
import { type Contradiction, namesOf } from '../container/conflict.ts';
import { type Contents, type Windows, windowsOf } from '../container/contents.ts';
import { takeByDeadline, type Blocking } from '../container/deadlines.ts';
import { containerMonitor } from '../container/monitor.ts';
import { Coverage, findWrongEmptiness } from '../container/coverage.ts';
import type { Monitor } from '../monitor.ts';
import { stackOrder } from './order.ts';
import { Peeling } from './peeling.ts';

/** A monitor for stacks. The model's state is the list of the elements, the top last. */
export const stackMonitor: Monitor = containerMonitor({
  name: 'stack-peeling',
  insert: 'push',
  remove: 'pop',
  contradicts,
  decideCrashedRemoves: (contents) => takeByDeadline(contents, contradicts, blockingOf),
  order: stackOrder,
});

/** An element blocks a call from returning one below it, that is, one certainly pushed before it. */
function blockingOf({ elements }: Contents, { insertLast }: Windows): Blocking {
  // Shifted by one, because deadlines.ts reserves 0 for calls that found the stack empty.
  return { low: insertLast.map((last) => last + 1), high: elements.insertFirst.map((first) => first + 1) };
}

function contradicts(contents: Contents): Contradiction | undefined {
  const windows = windowsOf(contents);
  const wrong = findWrongEmptiness(contents, windows);
  if (wrong !== undefined) return wrong;
  const peeling = new Peeling(contents, windows);
  const stuck = peeling.stuck();
  if (stuck.length === 0) return undefined;
  const core = explainStuck(contents, windows, peeling, stuck);
  const reason = `no order of the calls on ${namesOf(contents, core.elements)} is last in, first out`;
  return { ...core, crashedRemoves: [], reason };
}

/**
 * Explains why peeling got stuck, with few elements and peeks. Starts with one stuck element, adds the elements that
 * cover one of its open tasks, then those that cover an open task of these, and so on. The resulting elements block
 * each other, so they are stuck by themselves.
 */
function explainStuck(
  contents: Contents,
  windows: Windows,
  peeling: Peeling,
  stuck: readonly number[],
): Pick<Contradiction, 'elements' | 'sightings'> {
  const { tasks } = peeling;
  const isStuck = new Uint8Array(contents.elements.length);
  for (const element of stuck) isStuck[element] = 1;
  const coverage = new Coverage(windows, contents.end, (element) => isStuck[element] === 1);
  const elements = new Set(stuck.slice(0, 1));
  const sightings: number[] = [];
  for (const element of elements) {
    const task = openTask(peeling, element);
    const sighting = tasks.sighting[task];
    if (sighting !== ABSENT) sightings.push(sighting);
    const last = tasks.last[task];
    for (let moment = tasks.first[task]; moment <= last;) {
      let other = coverage.longestAt(moment - 1);
      if (other === element) other = longestOther(windows, stuck, element, moment);
      elements.add(other);
      moment = windows.removeFirst[other];
    }
  }
  return { elements: [...elements], sightings };
}

function openTask({ tasks }: Peeling, element: number): number {
  let task = tasks.startOf(element);
  while (tasks.moment[task] !== ABSENT) task++;
  return task;
}

/** Of the other stuck elements that cover the moment, the one that can leave last. */
function longestOther(
  { insertLast, removeFirst }: Windows,
  stuck: readonly number[],
  element: number,
  moment: number,
): number {
  let longest = element;
  for (const other of stuck) {
    if (other === element || insertLast[other] >= moment) continue;
    if (longest === element || removeFirst[other] > removeFirst[longest]) longest = other;
  }
  return longest;
}
