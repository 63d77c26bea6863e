/** Helpers for the calls of a history. */
import { canonical, isJsonObject, type JsonObject } from '../../harness/base/json.ts';
import type { LeftOut } from '../../harness/history/checker.ts';
import type { Call, Operation } from '../../harness/history/operation.ts';

/** The result of a successful call if it is an object, otherwise an empty object. */
export function answerOf({ completion }: Call): JsonObject {
  return completion?.type === 'ok' && isJsonObject(completion.value) ? completion.value : {};
}

export function byKey(calls: readonly Call[]): Call[][] {
  const groups = Map.groupBy(calls, ({ invoke: { key } }) => (key === undefined ? '' : canonical(key)));
  return [...groups.values()];
}

/** Names the object of an operation: `the lock of key "a"`, or `the lock` if the operation has no key. */
export function nameOf(what: string, { key }: Operation): string {
  return key === undefined ? `the ${what}` : `the ${what} of key ${canonical(key)}`;
}

/** The indices of these calls' entries in the history. */
export function entriesOf(calls: readonly Call[]): number[] {
  return calls.flatMap(({ invoke, completion }) =>
    completion === undefined ? [invoke.index] : [invoke.index, completion.index],
  );
}

/** Counts the calls that a checker did not judge, by function. A failed call had no effect, so it never matters. */
export function leftOutOf(calls: readonly Call[], matters: (call: Call) => boolean): LeftOut[] {
  return [...Map.groupBy(calls, ({ invoke }) => invoke.f)].map(([f, own]) => ({
    f,
    count: own.length,
    matters: own.some((call) => call.completion?.type !== 'fail' && matters(call)),
  }));
}

/**
 * Returns a function that finds, among the items whose calls returned before a history index, the first with the
 * greatest value. It sweeps over the items once, so the indices must not decrease.
 */
export function trackGreatest<Item extends { readonly call: Call }>(
  items: readonly Item[],
  value: (item: Item) => number,
): (before: number) => Item | undefined {
  const returned = ({ call }: Item): number => call.completion?.index ?? Infinity;
  const byReturn = items.toSorted((a, b) => returned(a) - returned(b));
  let next = 0;
  let greatest: Item | undefined;
  return (before) => {
    for (; next < byReturn.length && returned(byReturn[next]) < before; next++)
      if (greatest === undefined || value(byReturn[next]) > value(greatest)) greatest = byReturn[next];
    return greatest;
  };
}
