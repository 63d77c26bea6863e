/** What a statement does to the data, as far as its reading and the schema tell. */
import { getOrInsert } from '../base/collections.ts';
import type { TracedStatement } from '../cluster/application.ts';
import type { TableUse } from '../history/external/statement.ts';
import type { Schema } from './change.ts';
import type { WireProtocol } from './protocol.ts';

/** Stands for every table of a service. */
export const ANY = '*';
const NONE = { reads: [], writes: [], mayRead: [], mayWrite: [], isConditional: false };

/** Tables have the names of `Change.table`. */
export interface Footprint {
  readonly kind: 'read' | 'write' | 'commit' | 'other';
  /** The tables that the statement names. One that it only writes is not among `reads`. */
  readonly reads: readonly string[];
  readonly writes: readonly string[];
  /** These err towards more: foreign keys, views, triggers and functions count. They may have `ANY`. */
  readonly mayRead: readonly string[];
  readonly mayWrite: readonly string[];
  /** Whether it is a write that decides by what it reads, such as `INSERT … SELECT`. */
  readonly isConditional: boolean;
}

type Sent = Pick<TracedStatement, 'database' | 'template' | 'reading'>;

/** By template, and then by database and tables. A key that joined them would be hashed anew for each statement. */
type Cache = Map<string, Map<string, Footprint>>;
const caches = new WeakMap<Schema, Cache>();

export function findFootprint(
  statement: Sent,
  protocol: WireProtocol,
  schema: Schema | undefined,
): Footprint {
  const { database, template, reading } = statement;
  if (schema === undefined || template === '') return findPlainFootprint(statement, protocol);
  const cache = getOrInsert(caches, schema, (): Cache => new Map());
  const byTables = getOrInsert(cache, template, () => new Map<string, Footprint>());
  return getOrInsert(byTables, `${database} ${reading.tables?.join()}`, () =>
    findSqlFootprint(statement, schema),
  );
}

/** For a service without a schema. A mock may remember anything about any call. */
function findPlainFootprint({ database, reading }: Sent, protocol: WireProtocol): Footprint {
  const { kind, tables = [], isPartial = false } = reading;
  if (kind !== 'read' && kind !== 'write' && !isPartial)
    return { ...NONE, kind: kind === 'commit' ? kind : 'other' };
  const named = unique(tables.map(([, name]) => protocol.nameTable?.(name, database) ?? name));
  const possible = protocol.dataKind === 'call' || isPartial ? [ANY] : named;
  return kind === 'read'
    ? { ...NONE, kind, reads: named, mayRead: possible }
    : { ...NONE, kind: 'write', writes: named, mayRead: possible, mayWrite: possible };
}

function findSqlFootprint({ reading, database }: Sent, schema: Schema): Footprint {
  const { kind, calls = [], isPartial = false } = reading;
  const tables = (reading.tables ?? []).map((use) => schema.normalize?.(use, database) ?? use);
  const isTable = (name: string): boolean => Object.hasOwn(schema.tables, name);
  const isRead = ([action]: TableUse): boolean => action === 'read' || action === 'lock';
  /** The connection's search path is unknown, so a name without a schema may mean any table of that name. */
  const resolve = (name: string, given?: string): string[] =>
    schema.names?.flatMap((place) =>
      place.name === name &&
      (place.database ?? database) === database &&
      (given ?? place.schema) === place.schema
        ? place.table
        : [],
    ) ?? [name].filter(isTable);
  const listPossible = (uses: readonly TableUse[], others: readonly string[]): string[] =>
    unique([
      ...uses.flatMap(([, name, given]) => resolve(name, given)),
      ...others.flatMap((name) => resolve(name)),
    ]);
  const listLikely = (uses: readonly TableUse[]): string[] =>
    unique(
      uses.flatMap(([, name, given]) => {
        const likely = resolve(name, given ?? 'public');
        return likely.length > 0 ? likely : resolve(name, given);
      }),
    );
  const changes = tables.filter((use) => !isRead(use));
  const targets = changes.map(([, name]) => name);
  const named = {
    reads: listLikely(tables.filter(isRead)),
    writes: listLikely(changes),
    isConditional: changes.length > 0 && tables.length > 1,
  };
  // A target that is not a table is a view, or temporary.
  const isOpaque =
    (isPartial && kind !== 'read') ||
    schema.functions.some((name) => calls.includes(name.toLowerCase())) ||
    targets.some((name) => !isTable(name) || schema.triggered.includes(name));
  if (isOpaque) return { ...named, kind: 'write', mayRead: [ANY], mayWrite: [ANY] };
  const isUnclear = isPartial || tables.some(([, name]) => schema.views.includes(name));
  const parents = targets.flatMap((name) => schema.tables[name]);
  // A deletion also affects the rows that another request is about to add.
  const deleted = changes.flatMap(([action, name]) => (action === 'delete' ? name : []));
  const children = Object.keys(schema.tables).filter((name) =>
    schema.tables[name].some((parent) => deleted.includes(parent)),
  );
  const isOther = named.reads.length === 0 && !isUnclear;
  return {
    ...named,
    kind: changes.length > 0 ? 'write' : kind === 'commit' ? kind : isOther ? 'other' : 'read',
    mayRead: isUnclear ? [ANY] : listPossible(tables, parents),
    mayWrite: listPossible(changes, children),
  };
}

function unique(names: readonly string[]): string[] {
  return [...new Set(names)];
}
