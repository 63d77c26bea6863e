/**
 * The net effect of entries in PostgreSQL's log. It counts how often each row was added and removed, because their
 * order says nothing: a trigger's own write may be logged before the write that fired it.
 */
import { type JsonObject, canonical } from '../../../../base/json.ts';
import { sleep } from '../../../../base/time.ts';
import type { Change } from '../../change.ts';
import { parseExactly } from '../../exact-json.ts';

const SLICE_LENGTH = 5000;

export interface Row {
  readonly relation: number;
  /** PostgreSQL's own text of the row, which is exact. */
  readonly text: string;
  readonly json: string;
}

export interface Entry extends Row {
  /**
   * The text of a `sequence` is its last value, and that of an `excess` the number of rows that were not fetched. That
   * of the others without a row names what was found.
   */
  readonly kind: 'added' | 'removed' | 'sequence' | 'database' | 'ddl' | 'rewrite' | 'excess';
  /** The row's `ctid`. */
  readonly place: string;
}

export type Effect = Record<'added' | 'removed', Entry[]>;

/** The entries are the rows of one table. */
export async function sumEffect(
  entries: readonly Entry[],
  identify = ({ text }: Entry) => text,
): Promise<Effect> {
  const effect: Effect = { added: [], removed: [] };
  const [first] = entries;
  if (entries.every(({ kind }) => kind === first.kind)) return { ...effect, [first.kind]: entries };
  const surplus = new Map<string, number>();
  const count = (entry: Entry, step: number): void => {
    const id = identify(entry);
    surplus.set(id, (surplus.get(id) ?? 0) + step);
  };
  const findSign = ({ kind }: Entry): number => (kind === 'added' ? 1 : -1);
  await mapInSlices(entries, (entry) => count(entry, findSign(entry)));
  await mapInSlices(entries, (entry) => {
    const sign = findSign(entry);
    if (Math.sign(surplus.get(identify(entry)) ?? 0) !== sign) return;
    count(entry, -sign);
    (sign > 0 ? effect.added : effect.removed).push(entry);
  });
  return effect;
}

/** The entries whose undo has this effect. Their places put the added rows after all others, in their own order. */
export function invert({ added, removed }: Effect): Entry[] {
  const moveToEnd = (place: string): string => place.replace(/\d+/, (page) => String(Number(page) + 2 ** 31));
  return [
    ...removed.map((entry): Entry => ({ ...entry, kind: 'added' })),
    ...added.map((entry): Entry => ({ ...entry, kind: 'removed', place: moveToEnd(entry.place) })),
  ];
}

/** A removed and an added row with one key are an update, also in two partitions. */
export async function listChanges(
  effects: readonly (Effect & Omit<Change, 'before' | 'after'>)[],
): Promise<Change[]> {
  const changes: { -readonly [Field in keyof Change]: Change[Field] }[] = [];
  const deletions = new Map<string, (typeof changes)[number]>();
  for (const kind of ['removed', 'added'] as const)
    for (const { service, table, key, roles, [kind]: rows } of effects)
      await mapInSlices(rows, ({ json }) => {
        const row = parseExactly(json) as JsonObject;
        const identify = (): string => canonical([table, ...key.map((column) => row[column])]);
        const deletion = kind === 'added' && deletions.size > 0 ? deletions.get(identify()) : undefined;
        if (kind === 'removed') {
          changes.push({ service, table, key, roles, before: row, after: null });
          if (key.length > 0) deletions.set(identify(), changes[changes.length - 1]);
        } else if (deletion?.after === null) deletion.after = row;
        else changes.push({ service, table, key, roles, before: null, after: row });
      });
  return changes;
}

/** Like `items.map`, but a long list lets signals and timers through. */
export async function mapInSlices<T, R>(items: readonly T[], map: (item: T, at: number) => R): Promise<R[]> {
  const results: R[] = [];
  for (const item of items) if (results.push(map(item, results.length)) % SLICE_LENGTH === 0) await sleep(0);
  return results;
}
