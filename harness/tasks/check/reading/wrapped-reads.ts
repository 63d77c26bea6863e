/**
 * A store with versions returns a register's value inside a map or a list, such as `{"value": "b", "version": 2}`. The
 * checks compare that with the bare value that a write requested, so no read matches, and a correct store fails.
 */
import { canonical, type Json } from '../../../base/json.ts';
import type { Call } from '../../../history/operation.ts';
import { show } from '../../../history/words.ts';

export interface Access {
  readonly call: Call;
  readonly value: Json;
}

export interface Wrapping {
  /** The name or position of the written value inside the result of a read. */
  readonly part: string;
  /** A sentence that names a write and a read of it, without a full stop. */
  readonly mismatch: string;
}

/** The part of the reads' results that most often holds a written value. Undefined if any read returned one whole. */
export function findWrapping(writes: readonly Access[], reads: readonly Access[]): Wrapping | undefined {
  const written = new Map(writes.map((write) => [canonical(write.value), write]));
  if (reads.some(({ value }) => written.has(canonical(value)))) return undefined;
  const matches = reads.flatMap((read) =>
    Object.entries<Json>(typeof read.value === 'object' ? (read.value ?? {}) : {}).flatMap(
      ([part, inner]) => {
        const write = written.get(canonical(inner));
        return write === undefined ? [] : { part, write, read };
      },
    ),
  );
  // Versions and written values are often both 1, 2, 3…, so both parts may match. The part named `value` then wins.
  const best = [...Map.groupBy(matches, ({ part }) => part).values()]
    .sort((a, b) => b.length - a.length || Number(b[0].part === 'value') - Number(a[0].part === 'value'))
    .at(0);
  if (best === undefined) return undefined;
  const [{ part, write, read }] = best;
  const { invoke, completion } = write.call;
  const outcome = completion?.type === 'ok' ? '' : ', which timed out or crashed,';
  const mismatch =
    `the ${invoke.f} at operation ${invoke.index}${outcome} has another shape than the read of it at operation ` +
    `${read.call.invoke.index}: it requested ${show(write.value)}, and the read returned ${show(read.value)}`;
  return { part, mismatch };
}
