/**
 * Collects the changes that a feed must deliver, by position. Most are known from the responses to writes. A write with
 * an unknown outcome is added once any subscriber has seen it: from then on, no other subscriber may skip it.
 */
import { addTo } from '../../harness/base/collections.ts';
import type { Json } from '../../harness/base/json.ts';
import type { Call } from '../../harness/history/operation.ts';
import { show } from '../../harness/history/words.ts';
import { earlierWords } from '../common/blame.ts';
import { trackGreatest } from '../common/calls.ts';
import { returnOf } from '../common/elements.ts';
import type { Anomaly } from '../messages/verdict.ts';

/** An event in the history. `id` names the upsert. It is null for a delete, and a text if the value was damaged. */
export type RecordedEvent = readonly [
  position: number,
  key: string,
  id: number | string | null,
  subscriber?: number,
];

export interface Change {
  readonly position: number;
  readonly key: Json | undefined;
  /** The id of the upsert, or null for a delete. */
  readonly id: RecordedEvent[2];
  /** The write that returned the position, or else the first poll that did. */
  readonly call: Call;
}

type Found = Anomaly<'position decreased' | 'position conflict' | 'invented event'>;

export const describeChange = ({ key = null, id }: Pick<Change, 'key' | 'id'>): string =>
  id === null ? `the delete of ${show(key)}` : `write ${show(id)} to ${show(key)}`;

const readId = ({ invoke: { f, value } }: Call): number | null =>
  f === 'upsert' ? (value as { id: number }).id : null;

/** Whether the write has the key of an event, and began before the event's poll returned. */
function canHaveCaused(write: Call | undefined, { key, call: poll }: Change): boolean {
  return write !== undefined && write.invoke.key === key && write.invoke.index < returnOf(poll);
}

export class Changes {
  readonly anomalies: Found[] = [];
  /** In order of invocation. */
  readonly acknowledged: Change[] = [];
  /**
   * The lowest position about which two responses contradict each other, or Infinity. From there on, positions are
   * unreliable, and gaps would only be consequences of that conflict.
   */
  #firstConflict = Infinity;
  readonly #byPosition = new Map<number, Change>();
  readonly #byId = new Map<Change['id'], Change>();
  /** The upserts that did not fail, by id. */
  readonly #upserts = new Map<Change['id'], Call>();
  /** By key, a stack of the removes with an unknown outcome, the earliest on top. Each can explain one delete event. */
  readonly #unknownRemoves = new Map<Change['key'], Call[]>();

  constructor(writes: readonly Call[]) {
    for (const call of writes) {
      const { key } = call.invoke;
      const { type = 'info', value: position } = call.completion ?? {};
      if (type === 'fail') continue;
      const id = readId(call);
      if (id !== null) this.#upserts.set(id, call);
      else if (type !== 'ok') addTo(this.#unknownRemoves, key, call);
      if (type === 'ok' && typeof position === 'number') this.acknowledged.push({ position, key, id, call });
    }
    for (const removes of this.#unknownRemoves.values()) removes.reverse();
    this.#addAcknowledged();
  }

  /** In order of position. */
  listBeforeFirstConflict(): Change[] {
    const reliable = [...this.#byPosition.values()].filter(({ position }) => position < this.#firstConflict);
    return reliable.sort((a, b) => a.position - b.position);
  }

  /** Compares an event of a poll with the writes. Polls must come in the order of their responses. */
  observe([position, key, id]: RecordedEvent, poll: Call): void {
    const atPosition = this.#byPosition.get(position);
    const isKnown = atPosition?.id === id && atPosition.key === key;
    // The usual case: the event is a known change, whose write had begun before the poll returned.
    if (isKnown && atPosition.call.invoke.index < returnOf(poll)) return;

    const change = { position, key, id, call: poll };
    // A rival is the same upsert at another position, or another change at this position.
    const rival = isKnown ? undefined : (this.#byId.get(id) ?? atPosition);
    if (id === null) this.#observeDelete(change, rival);
    else this.#observeUpsert(change, rival);
  }

  #observeUpsert(change: Change, rival: Change | undefined): void {
    if (!canHaveCaused(this.#upserts.get(change.id), change)) this.#reportInvented(change);
    else if (rival === undefined) this.#add(change);
    else this.#reportConflict(change, rival);
  }

  #observeDelete(change: Change, rival: Change | undefined): void {
    const removes = this.#unknownRemoves.get(change.key) ?? [];
    if (rival !== undefined) this.#reportConflict(change, rival);
    else if (canHaveCaused(removes.at(-1), change)) {
      removes.pop();
      this.#add(change);
    } else if (change.position < this.#firstConflict) {
      // A delete has no id. So after a conflict, it could be an acknowledged delete under another position.
      this.#reportInvented(change);
    }
  }

  #reportInvented(change: Change): void {
    const { position, call } = change;
    const did = `delivered ${describeChange(change)} at position ${position}, which no client had made`;
    this.anomalies.push({ kind: 'invented event', value: position, culprit: call, did, witnesses: [] });
  }

  /** Each acknowledged write needs a unique position, above those of all writes that returned before it began. */
  #addAcknowledged(): void {
    const findGreatest = trackGreatest(this.acknowledged, ({ position }) => position);
    for (const change of this.acknowledged) {
      const { position, call } = change;
      const before = findGreatest(call.invoke.index);
      const rival = this.#byPosition.get(position);
      if (before !== undefined && position <= before.position) {
        this.#firstConflict = Math.min(this.#firstConflict, position);
        const when = earlierWords(before.call, call);
        this.anomalies.push({
          kind: 'position decreased',
          value: position,
          culprit: call,
          did: `returned position ${position}, but another write had returned ${before.position} ${when}`,
          witnesses: [before.call],
          mismatch: { expected: `a position above ${before.position}`, got: `${position}` },
        });
      } else if (rival === undefined) this.#add(change);
      else this.#reportConflict(change, rival);
    }
  }

  #add(change: Change): void {
    this.#byPosition.set(change.position, change);
    if (change.id !== null) this.#byId.set(change.id, change);
  }

  /** Once two nodes count differently, every later position conflicts too. Only a new lowest one is reported. */
  #reportConflict(change: Change, rival: Change): void {
    const lowest = Math.min(change.position, rival.position);
    if (lowest >= this.#firstConflict) return;
    this.#firstConflict = lowest;
    const describe = (side: Change): string => `${describeChange(side)} at position ${side.position}`;
    this.anomalies.push({
      kind: 'position conflict',
      value: lowest,
      culprit: change.call,
      did: `reported ${describe(change)}, but another response has ${describe(rival)}`,
      witnesses: [rival.call],
    });
  }
}
