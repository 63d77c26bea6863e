/**
 * The net effect of rows that were added to an SQL table and removed from it. It only counts them, because their order
 * says nothing: a trigger's own write may be logged before the write that fired it.
 */
import { type JsonObject, canonical } from '../../base/json.ts';
import { sleep } from '../../base/time.ts';
import type { Change } from '../change.ts';

const SLICE_LENGTH = 5000;

export type Effect<Entry> = Record<'added' | 'removed', Entry[]>;

/** Cancels out equal rows that were both added and removed. The entries are the rows of one table, at least one. */
export async function sumEffect<Entry extends { readonly kind: string; readonly text: string }>(
  entries: readonly Entry[],
  identify = ({ text }: Entry) => text,
): Promise<Effect<Entry>> {
  const effect: Effect<Entry> = { added: [], removed: [] };
  const [first] = entries;
  if (entries.every(({ kind }) => kind === first.kind)) return { ...effect, [first.kind]: entries };
  // For each row: how often it was added, minus how often it was removed. The second pass keeps that many entries.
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

/** A removed and an added row with one key are an update, also in two partitions. */
export async function listChanges<Entry>(
  effects: readonly (Effect<Entry> & Omit<Change, 'kind' | 'before' | 'after'>)[],
  parse: (entry: Entry) => JsonObject,
): Promise<Change[]> {
  const changes: { -readonly [Field in keyof Change]: Change[Field] }[] = [];
  const deletions = new Map<string, (typeof changes)[number]>();
  for (const kind of ['removed', 'added'] as const)
    for (const { service, table, key, roles, constraints, [kind]: rows } of effects)
      await mapInSlices(rows, (entry) => {
        const row = parse(entry);
        const identify = (): string => canonical([table, ...key.map((column) => row[column])]);
        const deletion = kind === 'added' && deletions.size > 0 ? deletions.get(identify()) : undefined;
        if (kind === 'removed') {
          changes.push({ kind: 'row', service, table, key, roles, constraints, before: row, after: null });
          if (key.length > 0) deletions.set(identify(), changes[changes.length - 1]);
        } else if (deletion?.after === null) deletion.after = row;
        else changes.push({ kind: 'row', service, table, key, roles, constraints, before: null, after: row });
      });
  return changes;
}

/** Like `items.map`, but a long list lets signals and timers through. */
export async function mapInSlices<T, R>(items: readonly T[], map: (item: T, at: number) => R): Promise<R[]> {
  const results: R[] = [];
  for (const item of items) {
    results.push(map(item, results.length));
    if (results.length % SLICE_LENGTH === 0) await sleep(0);
  }
  return results;
}
