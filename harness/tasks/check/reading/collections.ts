/**
 * Most checks treat a list or a set as one value. If the file means its items, as in a batch, a correct system fails
 * the check. Each function here detects one such case, and returns the explanation for the user.
 */
import { itemsIn } from '../../../../checkers/common/elements.ts';
import { canonical, type Json } from '../../../base/json.ts';
import { hasSteps } from '../../../history/formats/independent.ts';
import type { Call, Operation } from '../../../history/operation.ts';
import { show } from '../../../history/words.ts';
import type { Subject } from './transforms.ts';

const CONTAINER_MODELS: readonly (string | undefined)[] = [
  'fifo-queue',
  'stack',
  'priority-queue',
  'list-append',
  'set',
];
const SET_CHECKERS: readonly (string | undefined)[] = ['set', 'set-full', 'g-set', 'broadcast'];
const ADDING = ['add', 'broadcast', 'append', 'enqueue', 'push', 'insert'];
const TAKING = ['dequeue', 'pop', 'poll'];

/** Detects that lists were added and their items returned, or the reverse. Only `total-queue` supports batches. */
export function suspectBatches(calls: readonly Call[], { model, checker }: Subject): string | undefined {
  if (!CONTAINER_MODELS.includes(model) && !SET_CHECKERS.includes(checker)) return undefined;
  const added = calls.map(({ invoke }) => invoke).filter(({ f }) => ADDING.includes(f));
  const returned = calls.flatMap(({ completion }) => {
    if (completion?.type !== 'ok' || completion.value === null) return [];
    if (TAKING.includes(completion.f)) return [completion];
    const items = completion.f === 'read' ? itemsIn(completion.value) : undefined;
    return (items ?? []).map((value) => ({ ...completion, value }));
  });
  const batch = findBatch(added, returned) ?? findBatch(returned, added);
  if (batch === undefined) return undefined;
  const remedy = model === 'fifo-queue' ? ', or use --checker total-queue, which reads batches' : '';
  return (
    `The history fails, but ${show(batch.value)} in the ${batch.f} at operation ${batch.index} seems to be a batch, ` +
    `and this check takes it for one element. Record one operation for each element${remedy}.`
  );
}

/** The first entry whose list contains the value of one of the others. Undefined if any of the others has a list. */
function findBatch(entries: readonly Operation[], others: readonly Operation[]): Operation | undefined {
  if (others.some(({ value }) => itemsIn(value) !== undefined)) return undefined;
  const elements = new Set(others.map(({ value }) => canonical(value)));
  return entries.find(({ value }) => itemsIn(value)?.some((item) => elements.has(canonical(item))));
}

/** Suspects that a `w` in a transaction adds to a set, because a read returns a collection of written values. */
export function suspectSets(calls: readonly Call[]): string | undefined {
  const listSteps = (value: Json | undefined, name: string): readonly (readonly Json[])[] =>
    hasSteps(value ?? null) ? (value as Json[][]).filter(([step]) => step === name) : [];
  const writes = calls.flatMap(({ invoke }) => listSteps(invoke.value, 'w'));
  if (writes.some(([, , value]) => itemsIn(value) !== undefined)) return undefined;
  const written = new Set(writes.map(([, key, value]) => canonical([key, value])));
  for (const { invoke, completion } of calls) {
    for (const [, key, value] of listSteps(completion?.value, 'r')) {
      if (itemsIn(value)?.some((item) => written.has(canonical([key, item]))) !== true) continue;
      return (
        `The history fails, but the key ${show(key)} seems to be a set or a list: the transaction at operation ` +
        `${invoke.index} read a collection of the values that were written to it. Transactions can be checked on ` +
        'registers, and on lists with the step append, but not on sets.'
      );
    }
  }
  return undefined;
}
