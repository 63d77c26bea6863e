/**
 * Decides linearizability of FIFO queues in linear time, apart from one sort by return.
 *
 * Each element has time windows (container/contents.ts): its insert lies between insertFirst and insertLast, it
 * reaches the head by headLast, and it leaves at removeFirst or later. Element a must precede element b in the queue
 *
 * - if a's insert precedes b's: insertLast(a) < insertFirst(b)
 * - if a reaches the head before b can leave: headLast(a) < removeFirst(b)
 *
 * and the history is not linearizable if and only if these constraints have a cycle. Both relations are interval
 * orders, once head-intervals.ts has narrowed the windows. In the union of two interval orders, a shortest cycle has
 * length two. Two consecutive edges of the same kind can be replaced by one. If the kinds alternate, a → b → c → d → …,
 * the two edges of the first kind also give a → d or c → b, which shortens the cycle. So it suffices to look at pairs
 * (Bouajjani et al. 2015). Any order without a cycle can be schedule: each insert and each remove takes effect as early
 * as its predecessors allow.
 *
 * A dequeue that finds the queue empty acts like an element that arrives, reaches the head and leaves at one moment.
 * It contradicts an element if and only if that element covers the moment, so it needs an uncovered moment.
 */
import { namesOf, type Contradiction } from '../container/conflict.ts';
import { windowsOf, type Contents, type Windows } from '../container/contents.ts';
import { Coverage, findWrongEmptiness } from '../container/coverage.ts';
import { containerMonitor } from '../container/monitor.ts';
import type { Monitor } from '../monitor.ts';
import { HeadIntervals } from './head-intervals.ts';
import { queueOrder } from './order.ts';
import { decideCrashedRemoves } from './crashed-dequeues.ts';

/** A monitor for FIFO queues. The model's state is the list of the elements, the head first. */
export const queueMonitor: Monitor = containerMonitor({
  name: 'queue-pairs',
  insert: 'enqueue',
  remove: 'dequeue',
  contradicts,
  decideCrashedRemoves: (contents) => decideCrashedRemoves(contents, contradicts),
  order: queueOrder,
});

function contradicts(contents: Contents): Contradiction | undefined {
  const windows = windowsOf(contents);
  const heads = new HeadIntervals(contents, windows);
  if (heads.contradiction !== undefined) {
    const elements = heads.contradiction;
    const reason = `${namesOf(contents, elements)} were both at the head of the queue at the same time`;
    return { elements, sightings: [], crashedRemoves: [], reason };
  }
  const coverage = new Coverage(windows, contents.end, () => true);
  // The original windows suffice for emptiness: the element at the head already covers what narrowing adds.
  return (
    findOvertaking(contents, windows, coverage, heads) ?? findWrongEmptiness(contents, windowsOf(contents))
  );
}

/** An element that reached the head while an element inserted before it was still in the queue. */
function findOvertaking(
  contents: Contents,
  windows: Windows,
  coverage: Coverage,
  heads: HeadIntervals,
): Contradiction | undefined {
  const { elements } = contents;
  for (let later = 0; later < elements.length; later++) {
    const before = elements.insertFirst[later] - 1;
    if (coverage.endAt(before) <= windows.headLast[later]) continue;
    const earlier = coverage.longestAt(before);
    const involved = [earlier, later, ...heads.narrowedBy(earlier), ...heads.narrowedBy(later)];
    const name = namesOf(contents, [later]);
    const other = namesOf(contents, [earlier]);
    const reason = `${name} was at the head of the queue while ${other}, inserted before it, was still there`;
    return { elements: involved, sightings: [], crashedRemoves: [], reason };
  }
  return undefined;
}
