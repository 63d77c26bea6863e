/**
 * Checks reads of past revisions and the events of watches. Both say what the store held at some revision. A report
 * does not always tell that, because nobody knows which of the writes that timed out took effect. So they are not
 * compared with one order of the writes. Instead they restrict the model: each order passes through each revision once,
 * and the step that makes a revision is allowed only if it agrees with all that was seen of that revision.
 *
 * To fail, that search must try all orders. So the usual violations, which contradict an acknowledged write, are looked
 * for first.
 */
import { addTo } from '../../../harness/base/collections.ts';
import { firstIndexWhere } from '../../../harness/base/searching.ts';
import { defineModel, type Model } from '../model.ts';
import type { ModelOperation } from '../operation.ts';
import type { Audience } from './audience.ts';
import { describe, entryWords, etcd } from './model.ts';
import { actionsOf, requestOf, responseOf, type Entry } from './requests.ts';
import { EMPTY, entryOf, isInRange, readsPast, shows, stepStore, type Store } from './store.ts';
import { describeChange, describeWatch, type Change } from './watches.ts';

/** An operation that only the restricted model has. It demands that the store reaches the revision of `result`. */
export const REACH = 'reach';

export const NO_ORDER = 'No order of the writes fits all responses and watches.';

/** An operation that succeeded. */
export interface Answer extends ModelOperation {
  /** The index of its invocation. */
  readonly index: number;
}

/** Why the store cannot get to a revision. The sentence is built lazily, because a search meets many and shows one. */
interface Objection {
  readonly revision: number;
  /** Whether it concerns a write that is known to have made this revision. */
  readonly isCertain: boolean;
  readonly explain: () => string;
}

export class Past {
  readonly #audience: Audience;
  /** The reads of each past revision. */
  readonly #reads = new Map<number, Answer[]>();
  /** The changes of the acknowledged writes, in order of revision. */
  readonly #changes: readonly Change[];
  #objection: Objection | undefined;
  /** The highest revision that a step has made. */
  #reached = 1;

  constructor(answers: readonly Answer[], audience: Audience) {
    this.#audience = audience;
    for (const read of answers.filter(({ f }) => f === 'range')) {
      const request = requestOf(read);
      if (readsPast(request, responseOf(read)?.revision ?? 0)) addTo(this.#reads, request.revision, read);
    }
    this.#changes = answers.flatMap(listWritten).sort((a, b) => a.revision - b.revision);
  }

  /** Whether the history says nothing about past revisions. */
  get isEmpty(): boolean {
    return this.#reads.size === 0 && (this.#audience.furthest?.last ?? 0) === 0;
  }

  /** A violation that needs no search, and does not depend on how the store began. */
  findContradiction(): string | undefined {
    const missed = this.#changes.find((change) => this.#audience.hasMissed(change));
    if (missed !== undefined) return this.#audience.explainMiss(missed);
    const byKey = Map.groupBy(this.#changes, ({ key }) => key);
    for (const [revision, reads] of this.#reads) {
      for (const read of reads) {
        for (const { key, modified } of responseOf(read)?.results.at(0)?.entries ?? []) {
          if (modified > revision)
            return blameRead(read, `The put of ${key} came after revision ${revision}`);
          // The entry is outdated if its key has another acknowledged change up to the revision that was read.
          const changes = byKey.get(key) ?? [];
          const next = changes.at(
            firstIndexWhere(0, changes.length, (at) => changes[at].revision > modified),
          );
          if (next !== undefined && next.revision <= revision)
            return blameRead(read, `It missed the ${describeChange(next)}`);
        }
      }
    }
    // No step makes the first revision, so its reads are checked here.
    return this.#findWrongRead(EMPTY)?.();
  }

  /** The model `etcd`, without the steps that contradict the past. */
  restrictModel(): Model {
    return defineModel<Store>({
      ...(etcd as Model<Store>),
      operations: { ...etcd.operations, [REACH]: 'a watch has seen a revision' },
      step: (store, operation) => this.#step(store, operation),
    });
  }

  /** After a search has failed: whether an acknowledged write contradicts the past in each order that gets to it. */
  get isToBlame(): boolean {
    return this.#objection?.isCertain === true && this.#objection.revision > this.#reached;
  }

  /** After a search with the restricted model has failed: what stopped the order that got furthest. */
  explainFailure(): string {
    if (this.#objection === undefined) return NO_ORDER;
    const { explain, isCertain } = this.#objection;
    return `${explain()}${isCertain ? '' : ' No other order of the writes fits either.'}`;
  }

  #step(store: Store, operation: ModelOperation): Store | undefined {
    const { furthest } = this.#audience;
    const revision = store.revision + 1;
    if (operation.f === REACH) {
      if (furthest === undefined || furthest.last < revision) return store;
      const explain = (): string =>
        `${describeWatch(furthest)} got as far as revision ${furthest.last}, but no write made revision ${revision}.`;
      this.#recordObjection({ revision, isCertain: false, explain });
      return undefined;
    }
    const next = stepStore(store, operation);
    if (next?.revision !== revision) return next;
    const explain =
      this.#findWrongRead(next) ?? this.#findWrongEvent(store, next) ?? this.#findMissedEvent(store, next);
    if (explain === undefined) {
      this.#reached = Math.max(this.#reached, revision);
      return next;
    }
    const isCertain = operation.result !== undefined;
    this.#recordObjection({ revision, isCertain, explain });
    return undefined;
  }

  /** Keeps the objection of the order that got furthest. At the same revision, a certain one wins. */
  #recordObjection(objection: Objection): void {
    const known = this.#objection?.revision ?? 0;
    if (objection.revision > known || (objection.revision === known && objection.isCertain))
      this.#objection = objection;
  }

  #findWrongRead({ revision, entries }: Store): Objection['explain'] | undefined {
    for (const read of this.#reads.get(revision) ?? []) {
      const [range] = requestOf(read).onSuccess;
      const result = responseOf(read)?.results.at(0);
      if (range.does !== 'get' || (result !== undefined && shows(result, entries, range))) continue;
      const had = entries.filter(({ key }) => isInRange(range, key));
      return () => blameRead(read, `At revision ${revision}, that range had ${entryWords(had)}`);
    }
    return undefined;
  }

  #findWrongEvent(before: Store, after: Store): Objection['explain'] | undefined {
    for (const { watch, event } of this.#audience.listDeliveries(after.revision)) {
      const old = entryOf(before, event.key);
      const current = entryOf(after, event.key);
      const { previous, isCreate = false } = event;
      const blameEvent = (flaw: string): string =>
        `${describeWatch(watch)} got the ${describeChange(event)}, but ${flaw}.`;
      if (old === current || current?.value !== event.value)
        return () =>
          blameEvent(
            `that revision has the ${listChanges(before, after).map(describeChange).join(' and the ')}`,
          );
      const isNew = old === undefined;
      if (this.#audience.knowsCreation && isCreate !== isNew)
        return () => blameEvent(`IsCreate is ${isCreate}, and the key ${isNew ? 'was new' : 'existed'}`);
      if (previous !== undefined && !isSameEntry(previous, old)) {
        const claimed = [{ ...previous, key: event.key }];
        return () =>
          blameEvent(
            `PrevValue is ${entryWords(claimed)}, and the store had ${entryWords(isNew ? [] : [old])}`,
          );
      }
    }
    return undefined;
  }

  #findMissedEvent(before: Store, after: Store): Objection['explain'] | undefined {
    const missed = listChanges(before, after).find((change) => this.#audience.hasMissed(change));
    return missed && (() => this.#audience.explainMiss(missed));
  }
}

function blameRead(read: Answer, why: string): string {
  return `The read of a past revision at operation ${read.index} is wrong: ${describe(read)}. ${why}.`;
}

/** The changes that an operation made, according to its response. */
export function listWritten(operation: ModelOperation): Change[] {
  const response = operation.f === 'txn' ? responseOf(operation) : undefined;
  if (response === undefined) return [];
  const { revision, results } = response;
  return actionsOf(requestOf(operation), response).flatMap((action, place): Change[] => {
    if (action.does === 'put') return [{ key: action.key, value: action.value, revision }];
    const hasDeleted = action.does === 'delete' && results.at(place)?.count === 1;
    return hasDeleted ? [{ key: action.key, value: undefined, revision }] : [];
  });
}

function listChanges(before: Store, after: Store): Change[] {
  const { revision, entries } = after;
  const puts = entries.filter(({ modified }) => modified === revision);
  const kept = new Set(entries.map(({ key }) => key));
  return [
    ...puts.map(({ key, value }) => ({ key, value, revision })),
    ...before.entries
      .filter(({ key }) => !kept.has(key))
      .map(({ key }) => ({ key, value: undefined, revision })),
  ];
}

/** Older reports have no versions, which shows as 0. */
function isSameEntry({ value, modified, version }: Entry, stored: Entry | undefined): boolean {
  return value === stored?.value && modified === stored.modified && [0, stored.version].includes(version);
}
