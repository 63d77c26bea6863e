/**
 * The operations of clients, for properties weaker than linearizability: invocations paired with their completions,
 * grouped into sessions. A session is one client's own sequence of operations.
 *
 * Failed operations are left out, because they did not happen. A crashed operation may have happened, and it ends
 * its session, because its process number is not used again. If a foreign history does use it again, the later
 * operations count as a new client's.
 */
import { canonical, type Json } from '../../harness/base/json.ts';
import { earliestIndex, type History } from '../../harness/history/operation.ts';
import { pairAllCalls } from '../common/calls.ts';
import type { OperationEvidence } from '../linearizable/index.ts';
import { show } from '../../harness/history/words.ts';
import type { ModelOperation } from '../models/operation.ts';

/** An operation that happened, or may have happened. */
export interface ClientCall extends ModelOperation {
  readonly process: number;
  /** The client's session. Its operations are in order of invocation, and only the last one may have crashed. */
  readonly session: number;
  /** Index of the invocation in the history. */
  readonly invoked: number;
  /** Calls of other processes precede this one only if they returned before this index. */
  readonly earliest: number;
  /** Index of the return. Undefined if the operation crashed. */
  readonly returned: number | undefined;
  /** Nanoseconds since the start of the test. */
  readonly invokedAt: number;
  readonly returnedAt: number | undefined;
}

/** The calls of a history in order of invocation, without failed ones. */
export function clientCalls(history: History): ClientCall[] {
  const open = new Map<number, number>();
  let sessions = 0;
  return pairAllCalls(history).flatMap(({ invoke, completion }) => {
    if (completion?.type === 'fail') return [];
    const returned = completion?.type === 'ok' ? completion : undefined;
    const process = Number(invoke.process);
    const session = open.get(process) ?? sessions++;
    if (returned === undefined) open.delete(process);
    else open.set(process, session);
    const key = invoke.key ?? returned?.key;
    return {
      f: invoke.f,
      argument: invoke.value,
      result: returned?.value,
      ...(key === undefined ? {} : { key }),
      process,
      session,
      invoked: invoke.index,
      earliest: earliestIndex(invoke),
      returned: returned?.index,
      invokedAt: invoke.time,
      returnedAt: returned?.time,
    };
  });
}

export function bySession(calls: readonly ClientCall[]): ClientCall[][] {
  return [...Map.groupBy(calls, ({ session }) => session).values()];
}

/** The calls of each key, in order of first use. Calls without a key belong to one object, whose key is null. */
export function byKey(
  calls: readonly ClientCall[],
): { readonly key: Json; readonly calls: readonly ClientCall[] }[] {
  const groups = Map.groupBy(calls, ({ key }) => (key === undefined ? '' : canonical(key)));
  return [...groups.values()].map((group) => ({ key: group[0].key ?? null, calls: group }));
}

/** The call as evidence, with words such as `write 3` or `read → 3`. */
export function evidenceOf(call: ClientCall): OperationEvidence {
  const { process, f, argument, result, invoked, returned } = call;
  const asked = argument === null ? f : `${f} ${show(argument)}`;
  const answered = argument === null || result === undefined ? ` → ${show(result)}` : '';
  return { process, text: `${asked}${answered}`, invoked, returned: returned ?? null };
}
