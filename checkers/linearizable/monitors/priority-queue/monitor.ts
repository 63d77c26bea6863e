/**
 * Decides linearizability of priority queues, whose removes return the greatest element, in near-linear time.
 *
 * A remove or a peek can return an element only at a moment that no greater element covers. So each of these calls
 * needs such a moment. This is also sufficient (Lee and Mathur 2025): go through the elements from the greatest down,
 * and let each leave at the first such moment. If this is later than the element could leave, greater elements cover
 * the time until then, so the element does not block smaller ones any longer than these do anyway. A call that finds
 * the queue empty needs a moment that no element covers.
 */
import { ABSENT } from '../../calls.ts';
import { namesOf, type Contradiction } from '../container/conflict.ts';
import { SightingsByElement, windowsOf, type Contents, type Windows } from '../container/contents.ts';
import { takeByDeadline, type Blocking } from '../container/deadlines.ts';
import { Coverage, findWrongEmptiness } from '../container/coverage.ts';
import { FreeMoments } from '../container/free-moments.ts';
import { containerMonitor } from '../container/monitor.ts';
import type { Monitor } from '../monitor.ts';
import { greatestFirst, findNonNumber, priorityQueueOrder } from './order.ts';

/** A monitor for priority queues of numbers. The model's state is the list of the elements. */
export const priorityQueueMonitor: Monitor = containerMonitor({
  name: 'priority-queue-sweep',
  insert: 'insert',
  remove: 'poll',
  whyUnsupported: findNonNumber,
  contradicts,
  decideCrashedRemoves: (contents) => takeByDeadline(contents, contradicts, blockingOf),
  order: priorityQueueOrder,
});

/** Greater elements block smaller ones, and any element blocks a call from finding the queue empty. */
function blockingOf(contents: Contents): Blocking {
  const ranks = new Int32Array(contents.elements.length);
  greatestFirst(contents).forEach((element, place) => {
    ranks[element] = ranks.length - place;
  });
  return { low: ranks, high: ranks };
}

function contradicts(contents: Contents): Contradiction | undefined {
  const { elements, sightings, end } = contents;
  const windows = windowsOf(contents);
  const free = new FreeMoments(end);
  const seen = new SightingsByElement(contents);
  const order = greatestFirst(contents);
  for (let place = 0; place < order.length; place++) {
    const element = order[place];
    const removeFirst = windows.removeFirst[element];
    if (free.nextFrom(removeFirst) > elements.removeLast[element]) {
      return explainBlocked(contents, windows, order.subarray(0, place + 1), ABSENT);
    }
    for (const sighting of seen.of(element)) {
      const first = Math.max(sightings.first[sighting], elements.insertFirst[element]);
      if (free.nextFrom(first) <= Math.min(sightings.last[sighting], elements.removeLast[element])) continue;
      return explainBlocked(contents, windows, order.subarray(0, place + 1), sighting);
    }
    free.remove(windows.insertLast[element] + 1, removeFirst);
  }
  return findWrongEmptiness(contents, windows);
}

/** The contradiction for the last of `elements`: a call returned it, although a greater one was there all the time. */
function explainBlocked(
  contents: Contents,
  windows: Windows,
  elements: Int32Array,
  sighting: number,
): Contradiction {
  const { sightings, end } = contents;
  const { insertFirst, removeLast, remove } = contents.elements;
  const element = elements[elements.length - 1];
  const greater = new Uint8Array(contents.elements.length);
  for (const other of elements) greater[other] = other === element ? 0 : 1;
  const coverage = new Coverage(windows, end, (other) => greater[other] === 1);
  const isPeek = sighting !== ABSENT;
  const first = isPeek
    ? Math.max(sightings.first[sighting], insertFirst[element])
    : windows.removeFirst[element];
  const last = Math.min(removeLast[element], isPeek ? sightings.last[sighting] : end);
  const covering = coverage.covering(first, last);
  const action = `${contents.calls.nameOf(isPeek ? sightings.call[sighting] : remove[element])} gave`;
  return {
    elements: [element, ...covering],
    sightings: isPeek ? [sighting] : [],
    crashedRemoves: [],
    reason: `${action} ${namesOf(contents, [element])} while ${namesOf(contents, covering)} must have been there`,
  };
}
