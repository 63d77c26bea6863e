/**
 * Indexes the watches of a report, to tell whether each change reached all watches that cover it. A report has
 * thousands of watches, so those that cover a change are counted, and looked up only to explain a miss.
 */
import { addTo } from '../../../harness/base/collections.ts';
import { lowerBound } from '../../../harness/base/searching.ts';
import {
  describeChange,
  describeWatch,
  isWatched,
  type Change,
  type Watch,
  type WatchEvent,
} from './watches.ts';

interface Delivery {
  readonly watch: Watch;
  readonly event: WatchEvent;
}

/** The first and the last revisions of the watches of one key or prefix. The two lists are sorted independently. */
interface Spans {
  readonly firsts: number[];
  readonly lasts: number[];
}

export class Audience {
  readonly events: number;
  readonly furthest: Watch | undefined;
  /** Whether the report says which events created their key. */
  readonly knowsCreation: boolean;
  readonly #watches: readonly Watch[];
  readonly #deliveries = new Map<number, Delivery[]>();
  readonly #keySpans = new Map<string, Spans>();
  readonly #prefixSpans = new Map<string, Spans>();

  /** @param watches must have passed `findBrokenGuarantee` */
  constructor(watches: readonly Watch[]) {
    const deliveries = watches.flatMap((watch) =>
      watch.responses.flatMap(({ events }) => events.map((event) => ({ watch, event }))),
    );
    for (const delivery of deliveries) addTo(this.#deliveries, delivery.event.revision, delivery);
    this.events = deliveries.length;
    this.furthest = watches.toSorted((a, b) => a.last - b.last).at(-1);
    this.knowsCreation = deliveries.some(({ event }) => event.isCreate !== undefined);
    this.#watches = watches.filter(({ first, last }) => first <= last);
    for (const { isPrefix, key, first, last } of this.#watches) {
      const byKey = isPrefix ? this.#prefixSpans : this.#keySpans;
      const spans = byKey.getOrInsertComputed(key, () => ({ firsts: [], lasts: [] }));
      spans.firsts.push(first);
      spans.lasts.push(last);
    }
    for (const { firsts, lasts } of [...this.#keySpans.values(), ...this.#prefixSpans.values()]) {
      firsts.sort((a, b) => a - b);
      lasts.sort((a, b) => a - b);
    }
  }

  listDeliveries(revision: number): readonly Delivery[] {
    return this.#deliveries.get(revision) ?? [];
  }

  /** No watch gets an event twice or outside its span. So if the counts are equal, no watch has missed the change. */
  hasMissed({ key, revision }: Change): boolean {
    // The watches that have begun by this revision, minus those that ended before it.
    const count = (spans: Spans | undefined): number =>
      spans === undefined ? 0 : lowerBound(spans.firsts, revision + 1) - lowerBound(spans.lasts, revision);
    let needed = count(this.#keySpans.get(key));
    for (let length = 0; length <= key.length; length++)
      needed += count(this.#prefixSpans.get(key.slice(0, length)));
    return needed > this.listDeliveries(revision).filter(({ event }) => event.key === key).length;
  }

  /** Names a watch that lacks a change for which `hasMissed` is true. */
  explainMiss(change: Change): string {
    const { key, revision } = change;
    const served = new Set(
      this.listDeliveries(revision).flatMap(({ watch, event }) => (event.key === key ? watch : [])),
    );
    const [watch] = this.#watches.filter(
      (each) => isWatched(each, key) && each.first <= revision && revision <= each.last && !served.has(each),
    );
    const span = `revisions ${watch.first} to ${watch.last}`;
    return `${describeWatch(watch)} skipped the ${describeChange(change)}, though it covers ${span}.`;
  }
}
