/**
 * The net effect of entries in PostgreSQL's log. It counts how often each row was added and removed, because their
 * order says nothing: a trigger's own write may be logged before the write that fired it.
 */
import { getOrInsert } from '../../../base/collections.ts';
import { type JsonObject, canonical } from '../../../base/json.ts';
import type { Change } from '../change.ts';
import { parseExactly } from '../exact-json.ts';
import type { Relation } from './log-sql.ts';

export interface Row {
  readonly relation: number;
  /** PostgreSQL's own text of the row, which is exact. */
  readonly text: string;
  readonly json: string;
}

export interface Entry extends Row {
  /** The text of a `sequence` is its last value. That of `ddl` and `database` names what was found. */
  readonly kind: 'added' | 'removed' | 'sequence' | 'ddl' | 'database';
  /** The row's `ctid`. */
  readonly place: string;
}

export type Effect = Record<'added' | 'removed', Row[]>;

export const identify = ({ relation, text }: Row): string => `${relation}${text}`;

/** By the oid of the table. */
export function sumEffects(entries: readonly Entry[]): Map<number, Effect> {
  const copies = new Map<string, Effect>();
  for (const entry of entries)
    if (entry.kind === 'added' || entry.kind === 'removed')
      getOrInsert(copies, identify(entry), createEffect)[entry.kind].push(entry);
  const effects = new Map<number, Effect>();
  for (const { added, removed } of copies.values()) {
    for (const row of added.slice(removed.length))
      getOrInsert(effects, row.relation, createEffect).added.push(row);
    for (const row of removed.slice(added.length))
      getOrInsert(effects, row.relation, createEffect).removed.push(row);
  }
  return effects;
}

/** A removed and an added row with one key are an update, also in two partitions. */
export function listChanges(
  effects: ReadonlyMap<number, Effect>,
  findTable: (oid: number) => Relation,
): Omit<Change, 'service'>[] {
  const changes: { -readonly [Field in Exclude<keyof Change, 'service'>]: Change[Field] }[] = [];
  const deletions = new Map<string, (typeof changes)[number]>();
  for (const kind of ['removed', 'added'] as const)
    for (const [oid, effect] of effects) {
      const { name: table, key } = findTable(oid);
      for (const { json } of effect[kind]) {
        const row = parseExactly(json) as JsonObject;
        const id = canonical([table, ...key.map((column) => row[column])]);
        const deletion = deletions.get(id);
        if (kind === 'removed') {
          changes.push({ table, key, before: row, after: null });
          if (key.length > 0) deletions.set(id, changes[changes.length - 1]);
        } else if (deletion?.after === null) deletion.after = row;
        else changes.push({ table, key, before: null, after: row });
      }
    }
  return changes;
}

function createEffect(): Effect {
  return { added: [], removed: [] };
}
