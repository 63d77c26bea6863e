/**
 * The queue of future events: a binary heap ordered by time, then by a random number, then by age. So the order of
 * simultaneous events comes from the seed. Events know their place in the heap, so that cancelled timers can be removed
 * at once.
 */
import { computeChecksum } from './checksum.ts';

/** The node, link or file that an event concerns. All events of a subject share one object. */
export interface Subject {
  readonly name: string;
  /** Checksum of the name, for the world's checksum. */
  readonly bits: number;
}

export function createSubject(name: string): Subject {
  return { name, bits: computeChecksum(name) };
}

export interface SimEvent {
  /** Virtual time in nanoseconds. */
  time: number;
  /** A random tie-breaker for simultaneous events. It has 32 bits with a sign, so V8 stores it in place. */
  readonly tie: number;
  readonly sequence: number;
  /** The number of the event that scheduled this one. Events are numbered from 1 as they run. */
  parent: number;
  /** Kind of event (EVENT), for checksum and journal. */
  readonly kind: number;
  readonly subject: Subject;
  readonly content: unknown;
  readonly run: () => void;
  /** The index in the heap, or -1 if the event is not in it. */
  place: number;
}

export class EventQueue {
  readonly #heap: SimEvent[] = [];

  push(event: SimEvent): void {
    this.#siftUp(event, this.#heap.length);
  }

  get nextTime(): number {
    return this.#heap.length === 0 ? Infinity : this.#heap[0].time;
  }

  pop(): SimEvent | undefined {
    if (this.#heap.length === 0) return undefined;
    const first = this.#heap[0];
    this.remove(first);
    return first;
  }

  remove(event: SimEvent): boolean {
    const { place } = event;
    if (place < 0) return false;
    event.place = -1;
    const last = this.#heap.pop();
    if (last !== undefined && last !== event) this.#siftUp(last, this.#sinkGap(place));
    return true;
  }

  postpone(getDelayNs: (event: SimEvent) => number): void {
    for (const event of this.#heap.splice(0)) {
      event.time += getDelayNs(event);
      this.push(event);
    }
  }

  /** Puts the event into the gap at this place, or as far above it as it belongs. */
  #siftUp(event: SimEvent, gap: number): void {
    const heap = this.#heap;
    let place = gap;
    while (place > 0) {
      const parentPlace = (place - 1) >> 1;
      const parent = heap[parentPlace];
      if (isBefore(parent, event)) break;
      heap[place] = parent;
      parent.place = place;
      place = parentPlace;
    }
    heap[place] = event;
    event.place = place;
  }

  /**
   * Moves a gap to the bottom, and returns its place there. The last event nearly always belongs at the bottom, so this
   * takes half as many comparisons as letting that event sink.
   */
  #sinkGap(gap: number): number {
    const heap = this.#heap;
    let place = gap;
    for (let childPlace = 2 * place + 1; childPlace < heap.length; childPlace = 2 * place + 1) {
      if (childPlace + 1 < heap.length && isBefore(heap[childPlace + 1], heap[childPlace])) childPlace++;
      const child = heap[childPlace];
      heap[place] = child;
      child.place = place;
      place = childPlace;
    }
    return place;
  }
}

function isBefore(a: SimEvent, b: SimEvent): boolean {
  if (a.time !== b.time) return a.time < b.time;
  if (a.tie !== b.tie) return a.tie < b.tie;
  return a.sequence < b.sequence;
}
