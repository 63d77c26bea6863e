/** What a statement does to the data, as far as its reading and the schema tell. */
import { getOrInsert } from '../base/collections.ts';
import type { TracedStatement, Wire } from '../cluster/application.ts';
import type { Schema } from '../external/databases/change.ts';
import { toKeyPattern, toRoute } from '../external/databases/route.ts';
import type { TableUse } from '../history/external/statement.ts';

/** Stands for every table of a service. */
export const ANY = '*';
/** The outcome of a write in SQL that has changed no row. */
const NO_ROWS = /^(?:INSERT(?: 0)?|UPDATE|DELETE|MERGE|REPLACE|LOAD) 0$/;
/** The same for a command of Redis, with its name. */
const NO_KEYS = /^(?:(?:\w*(?:DEL|UNLINK|REM|POP|NX)|SADD) (?:0|nil)|SET nil)$/;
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
  /** Whether the service has responded with an error. */
  readonly hasFailed: boolean;
  /** Whether it is a write that has found no row. */
  readonly hasMissed: boolean;
  /** Equal for equal replies. */
  readonly reply: string;
}

type Sent = TracedStatement & { readonly wire: Wire };
type Reach = Omit<Footprint, 'hasFailed' | 'hasMissed' | 'reply'>;

/** By template, and then by database and tables. A key that joined them would be hashed anew for each statement. */
type Cache = Map<string, Map<string, Reach>>;
const known = new WeakMap<Schema, Cache>();

export function findFootprint(statement: Sent, schema: Schema | undefined): Footprint {
  const { wire, database, template, reading, outcome, checksum = 0 } = statement;
  const reach =
    schema === undefined || template === ''
      ? findReach(statement)
      : getOrInsert(findCache(schema, template), `${database} ${reading.tables?.join()}`, () =>
          findSqlReach(statement, schema),
        );
  const [name] = template.split(' ', 1);
  return {
    hasFailed: outcome.startsWith('error'),
    hasMissed: wire === 'redis' ? NO_KEYS.test(`${name} ${outcome}`) : NO_ROWS.test(outcome),
    reply: `${outcome} ${checksum}`,
    ...reach,
  };
}

function findCache(schema: Schema, template: string): Map<string, Reach> {
  const cache = getOrInsert(known, schema, (): Cache => new Map());
  return getOrInsert(cache, template, () => new Map<string, Reach>());
}

/** For a service without a schema. A mock may remember anything about any call. */
function findReach({ wire, database, reading }: Sent): Reach {
  const { kind, tables = [], isPartial = false } = reading;
  if (kind !== 'read' && kind !== 'write' && !isPartial)
    return { ...NONE, kind: kind === 'commit' ? kind : 'other' };
  const prefix = database === undefined ? '' : `${database}.`;
  const named = unique(
    tables.map(([action, name]) =>
      action === 'request' ? name.replace(/\/.*/s, toRoute) : prefix + toKeyPattern(name),
    ),
  );
  const possible = wire === 'redis' && !isPartial ? named : [ANY];
  return kind === 'read'
    ? { ...NONE, kind, reads: named, mayRead: possible }
    : { ...NONE, kind: 'write', writes: named, mayRead: possible, mayWrite: possible };
}

function findSqlReach({ reading, database }: Sent, schema: Schema): Reach {
  const { kind, calls = [], isPartial = false } = reading;
  const tables = (reading.tables ?? []).map((use) => schema.normalize?.(use, database) ?? use);
  const isTable = (name: string): boolean => Object.hasOwn(schema.tables, name);
  const isRead = ([action]: TableUse): boolean => action === 'read' || action === 'lock';
  /** The connection's search path is unknown, so a name without a schema may mean any table of that name. */
  const resolve = (name: string, given?: string): string[] =>
    schema.names?.flatMap((one) =>
      one.name === name && (one.database ?? database) === database && (given ?? one.schema) === one.schema
        ? one.table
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
    schema.tables[name].some((one) => deleted.includes(one)),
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
