/**
 * A key with siblings: concurrent writes leave several values, and a read returns them all. A write replaces only the
 * values that its client had seen, as in Dynamo (DeCandia and others, SOSP 2007). So an acknowledged value must still
 * be there, unless a write had replaced it that took effect itself.
 *
 * A successful write returns the list of the values that it replaced. A write without a response may have
 * replaced what its process had seen before: the siblings in its latest read of the key, or its own latest value.
 *
 * A delete is a write without a value. No read shows whether it took effect, so each one that did not fail may have.
 */
import { caller, type Call } from '../../harness/history/operation.ts';
import type { Json } from '../../harness/base/json.ts';
import { elementsIn, returnOf, type Elements } from '../common/elements.ts';
import { isRead, type LossFound, type Read, type Value } from './values.ts';

/** A write or a delete that did not fail. */
interface Written {
  readonly call: Call;
  readonly value: Value;
  readonly replaces: readonly Value[];
}

function writesIn(calls: readonly Call[], values: Elements<Value>): readonly Written[] {
  const valuesOf = (list: readonly Json[]): Value[] => list.map((value) => values.of(value));
  const seen = new Map<Call['invoke']['process'], readonly Value[]>();
  const writes: Written[] = [];
  for (const call of calls) {
    const { invoke, completion } = call;
    const client = caller(invoke);
    if (isRead(call)) {
      seen.set(client, valuesOf(elementsIn(call)));
    } else if (invoke.f !== 'read' && completion?.type !== 'fail') {
      const value = values.of(invoke.value);
      const result = completion?.type === 'ok' ? completion.value : null;
      const replaces = Array.isArray(result) ? valuesOf(result as readonly Json[]) : (seen.get(client) ?? []);
      writes.push({ call, value, replaces });
      seen.set(client, invoke.f === 'delete' ? [] : [value]);
    }
  }
  return writes;
}

export function findSiblingLosses(
  calls: readonly Call[],
  values: Elements<Value>,
  last: Read,
): readonly LossFound[] {
  const shown = new Set(elementsIn(last).map((sibling) => values.of(sibling)));
  const writes = writesIn(calls, values);
  const writers = Map.groupBy(writes, ({ value }) => value);
  const deleted = writes.flatMap(({ call, replaces }) => (call.invoke.f === 'delete' ? replaces : []));
  /** Values that the read shows, or that were replaced by a write that took effect. */
  const accountedFor = new Set([...shown, ...deleted]);
  // The loop also visits the values that it adds, so it follows chains of replacements in any order of the writes.
  for (const value of accountedFor)
    for (const { replaces } of writers.get(value) ?? [])
      for (const sibling of replaces) accountedFor.add(sibling);
  const losses: LossFound[] = [];
  for (const { call, value, replaces } of writes) {
    if (returnOf(call) >= last.invoke.index) continue;
    const old = replaces.find((sibling) => shown.has(sibling));
    const evidence = { write: call, read: last, hasSiblings: true } as const;
    if (call.invoke.f !== 'delete' && !accountedFor.has(value))
      losses.push({ kind: old === undefined ? 'lost' : 'stale', value: value.value, ...evidence });
    else if (old !== undefined) losses.push({ kind: 'resurrected', value: old.value, ...evidence });
  }
  return losses;
}
