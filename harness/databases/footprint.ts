/** What a statement does to the data, as far as its reading and the schema tell. */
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
  /** Upper bounds, which include the effects of foreign keys, views, triggers and functions. They may contain `ANY`. */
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
  const cache = caches.getOrInsertComputed(schema, () => new Map());
  const byTables = cache.getOrInsertComputed(template, () => new Map());
  return byTables.getOrInsertComputed(`${database} ${reading.tables?.join()}`, () =>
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
  const resolve = (name: string, schemaName?: string): string[] => {
    if (schema.names === undefined) return isTable(name) ? [name] : [];
    return schema.names
      .filter((place) => place.name === name && (place.database === undefined || place.database === database))
      .filter((place) => schemaName === undefined || place.schema === schemaName)
      .map((place) => place.table);
  };
  const listPossible = (uses: readonly TableUse[], others: readonly string[]): string[] =>
    unique([
      ...uses.flatMap(([, name, schemaName]) => resolve(name, schemaName)),
      ...others.flatMap((name) => resolve(name)),
    ]);
  const listLikely = (uses: readonly TableUse[]): string[] =>
    unique(
      uses.flatMap(([, name, schemaName]) => {
        const likely = resolve(name, schemaName ?? 'public');
        return likely.length > 0 ? likely : resolve(name, schemaName);
      }),
    );
  const changes = tables.filter((use) => !isRead(use));
  const targets = changes.map(([, name]) => name);
  const named = {
    reads: listLikely(tables.filter(isRead)),
    writes: listLikely(changes),
    isConditional: changes.length > 0 && tables.length > 1,
  };
  // These statements run code on the server, or write to a view or a temporary table, so they may change any table.
  const isOpaque =
    (isPartial && kind !== 'read') ||
    schema.functions.some((name) => calls.includes(name.toLowerCase())) ||
    targets.some((name) => !isTable(name) || schema.triggered.includes(name));
  if (isOpaque) return { ...named, kind: 'write', mayRead: [ANY], mayWrite: [ANY] };
  const mayReadAny = isPartial || tables.some(([, name]) => schema.views.includes(name));
  const parents = targets.flatMap((name) => schema.tables[name]);
  // A deletion also affects the rows that another request is about to add.
  const deleted = changes.flatMap(([action, name]) => (action === 'delete' ? name : []));
  const children = Object.keys(schema.tables).filter((name) =>
    schema.tables[name].some((parent) => deleted.includes(parent)),
  );
  const findKind = (): Footprint['kind'] => {
    if (changes.length > 0) return 'write';
    if (kind === 'commit') return 'commit';
    return named.reads.length > 0 || mayReadAny ? 'read' : 'other';
  };
  return {
    ...named,
    kind: findKind(),
    mayRead: mayReadAny ? [ANY] : listPossible(tables, parents),
    mayWrite: listPossible(changes, children),
  };
}

function unique(names: readonly string[]): string[] {
  return [...new Set(names)];
}
