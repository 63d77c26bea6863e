/**
 * Checks reads of past revisions and the events of watches. Both claim what the store held at some revision. The writes
 * alone do not determine that, because it is unknown which of those that timed out took effect. So the claims restrict
 * the model for the search: a write may create a revision only if it agrees with all claims about that revision.
 *
 * To fail, that search must try all orders. So `findContradiction` first looks for the usual violations without one.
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

/** An operation that only the restricted model has. It demands the last revision that any watch has seen. */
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
  /** Whether the rejected write was acknowledged, and so is known to have made this revision. */
  readonly isAcknowledged: boolean;
  readonly explain: () => string;
}

/** Collects the restricted model's rejections during a search, to explain a failure afterwards. */
class Objections {
  /** The objection to the order that got furthest. */
  #furthest: Objection | undefined;
  #highestAccepted = EMPTY.revision;

  /** At the same revision, an objection to an acknowledged write replaces any other. */
  add(objection: Objection): void {
    const { revision, isAcknowledged } = objection;
    const known = this.#furthest?.revision ?? 0;
    if (revision > known || (revision === known && isAcknowledged)) this.#furthest = objection;
  }

  accept(revision: number): void {
    this.#highestAccepted = Math.max(this.#highestAccepted, revision);
  }

  /** Whether an acknowledged write was rejected, and no order got past its revision. */
  get areConclusive(): boolean {
    return this.#furthest?.isAcknowledged === true && this.#furthest.revision > this.#highestAccepted;
  }

  explain(): string {
    if (this.#furthest === undefined) return NO_ORDER;
    const { explain, isAcknowledged } = this.#furthest;
    return isAcknowledged ? explain() : `${explain()} No other order of the writes fits either.`;
  }
}

export class Past {
  readonly #audience: Audience;
  /** The reads of each past revision. */
  readonly #reads = new Map<number, Answer[]>();
  /** The changes of the acknowledged writes, in order of revision. */
  readonly #changes: readonly Change[];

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
        const why = findWrongEntry(read, revision, byKey);
        if (why !== undefined) return blameRead(read, why);
      }
    }
    // No step makes the first revision, so its reads are checked here.
    return this.#findWrongRead(EMPTY)?.();
  }

  /** The model `etcd` without the steps that contradict the past, and the objections that a search with it collects. */
  restrictModel(): { model: Model; objections: Objections } {
    const objections = new Objections();
    const model = defineModel<Store>({
      ...(etcd as Model<Store>),
      operations: { ...etcd.operations, [REACH]: 'a watch has seen a revision' },
      step: (store, operation) =>
        operation.f === REACH ? this.#reach(store, objections) : this.#step(store, operation, objections),
    });
    return { model, objections };
  }

  #reach(store: Store, objections: Objections): Store | undefined {
    const { furthest: watch } = this.#audience;
    if (watch === undefined || watch.last <= store.revision) return store;
    const revision = store.revision + 1;
    const explain = (): string =>
      `${describeWatch(watch)} got as far as revision ${watch.last}, but no write made revision ${revision}.`;
    objections.add({ revision, isAcknowledged: false, explain });
    return undefined;
  }

  #step(store: Store, operation: ModelOperation, objections: Objections): Store | undefined {
    const next = stepStore(store, operation);
    const revision = store.revision + 1;
    const makesRevision = next?.revision === revision;
    if (!makesRevision) return next;
    const explain =
      this.#findWrongRead(next) ?? this.#findWrongEvent(store, next) ?? this.#findMissedEvent(store, next);
    if (explain === undefined) {
      objections.accept(revision);
      return next;
    }
    objections.add({ revision, isAcknowledged: operation.result !== undefined, explain });
    return undefined;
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
      // A step keeps the same entry object for each key that it does not change.
      const hasHappened = old !== current && current?.value === event.value;
      const describeChanges = (): string => listChanges(before, after).map(describeChange).join(' and the ');
      if (!hasHappened) return () => blameEvent(`that revision has the ${describeChanges()}`);
      const isNew = old === undefined;
      if (this.#audience.knowsCreation && isCreate !== isNew)
        return () => blameEvent(`IsCreate is ${isCreate}, and the key ${isNew ? 'was new' : 'existed'}`);
      if (previous !== undefined && !isSameEntry(previous, old)) {
        const claimed = [{ ...previous, key: event.key }];
        const stored = isNew ? [] : [old];
        return () =>
          blameEvent(`PrevValue is ${entryWords(claimed)}, and the store had ${entryWords(stored)}`);
      }
    }
    return undefined;
  }

  #findMissedEvent(before: Store, after: Store): Objection['explain'] | undefined {
    const missed = listChanges(before, after).find((change) => this.#audience.hasMissed(change));
    return missed && (() => this.#audience.explainMiss(missed));
  }
}

/** Why an entry of the read cannot belong to this revision, judged by the acknowledged changes of each key. */
function findWrongEntry(read: Answer, revision: number, byKey: Map<string, Change[]>): string | undefined {
  for (const { key, modified } of responseOf(read)?.results.at(0)?.entries ?? []) {
    if (modified > revision) return `The put of ${key} came after revision ${revision}`;
    const changes = byKey.get(key) ?? [];
    const next = changes.at(firstIndexWhere(0, changes.length, (at) => changes[at].revision > modified));
    if (next !== undefined && next.revision <= revision) return `It missed the ${describeChange(next)}`;
  }
  return undefined;
}

function blameRead(read: Answer, why: string): string {
  return `The read of a past revision at operation ${read.index} is wrong: ${describe(read)}. ${why}.`;
}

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
  const deleted = before.entries.filter(({ key }) => !kept.has(key));
  return [
    ...puts.map(({ key, value }) => ({ key, value, revision })),
    ...deleted.map(({ key }) => ({ key, value: undefined, revision })),
  ];
}

/** Older reports have no versions, which shows as 0. */
function isSameEntry({ value, modified, version }: Entry, stored: Entry | undefined): boolean {
  return value === stored?.value && modified === stored.modified && [0, stored.version].includes(version);
}
