import { UsageError } from '../../harness/base/errors.ts';
import { canonical, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import type { LeftOut, Verdict } from '../../harness/history/checker.ts';
import {
  isClient,
  pairCalls,
  type Call,
  type History,
  type Operation,
} from '../../harness/history/operation.ts';

/** The error for a success that belongs to no call. Skipping it could hide a violation. */
export function unpairedError({ index, process, f }: Operation): UsageError {
  return new UsageError(
    `operation ${index}: process ${process} completes ${f}, but has no operation open; ` +
      'record an invocation first, and give concurrent operations different processes',
  );
}

/** Like `pairCalls`, for a whole history. Throws a UsageError if a success has no invocation. */
export function pairAllCalls(history: History): Call[] {
  const isOpen: boolean[] = [];
  for (const entry of history) {
    if (!isClient(entry)) continue;
    if (entry.type === 'ok' && !isOpen[entry.process]) throw unpairedError(entry);
    isOpen[entry.process] = entry.type === 'invoke';
  }
  return pairCalls(history);
}

/** Whether the call may or may not have taken effect: it ended as `info`, or never ended. */
export function hasUnknownOutcome({ completion }: Call): boolean {
  return (completion?.type ?? 'info') === 'info';
}

/** The result of a successful call if it is an object, otherwise an empty object. */
export function answerOf({ completion }: Call): JsonObject {
  return completion?.type === 'ok' && isJsonObject(completion.value) ? completion.value : {};
}

/** The key of a call. Some clients record it only with the response. */
export function getKey({ invoke, completion }: Call): Json | undefined {
  return invoke.key === undefined ? completion?.key : invoke.key;
}

export function byKey(calls: readonly Call[]): Call[][] {
  const groups = Map.groupBy(calls, (call) => {
    const key = getKey(call);
    return key === undefined ? '' : canonical(key);
  });
  return [...groups.values()];
}

/** Names the object of an operation: `the lock of key "a"`, or `the lock` if the operation has no key. */
export function nameOf(what: string, { key }: Operation): string {
  return key === undefined ? `the ${what}` : `the ${what} of key ${canonical(key)}`;
}

export function entriesOf(calls: readonly Call[]): number[] {
  return calls.flatMap(({ invoke, completion }) =>
    completion === undefined ? [invoke.index] : [invoke.index, completion.index],
  );
}

/** Counts the calls that a checker did not judge, by function. A failed call had no effect, so it never matters. */
export function leftOutOf(calls: readonly Call[], matters: (call: Call) => boolean): LeftOut[] {
  return [...Map.groupBy(calls, ({ invoke }) => invoke.f)].map(([f, group]) => ({
    f,
    count: group.length,
    matters: group.some((call) => call.completion?.type !== 'fail' && matters(call)),
  }));
}

/** Reports responses that the checker cannot use. They may hide a violation, so a pass becomes unknown. */
export function withUnusable(verdict: Verdict, calls: readonly Call[], remedy: string): Verdict {
  const { valid, examined } = verdict;
  if (calls.length === 0 || examined === undefined) return verdict;
  const leftOut = [...(examined.leftOut ?? []), ...leftOutOf(calls, () => valid !== false)];
  return { ...verdict, examined: { ...examined, leftOut, ...(valid !== false && { remedy }) } };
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
