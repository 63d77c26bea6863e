/** Reads the tables of all databases of a MySQL server from information_schema. */
import { createHash } from 'node:crypto';
import type { ColumnRoles, Constraints, Schema } from '../../change.ts';
import { LOG_NAME, SYSTEM_SCHEMAS, quoteName } from '../client.ts';
import type { Session } from './session.ts';
import { type Column, findForm } from './values.ts';

/** Without an alias, MySQL returns the name of a column in capitals. */
const select = (columns: string, view: string, db = 'table_schema', table = 'table_name'): string =>
  `SELECT ${db} AS db, ${table} AS owner, ${columns} FROM information_schema.${view}
  WHERE ${db} NOT IN ${SYSTEM_SCHEMAS}`;

const TABLES = `${select('table_type AS type, engine AS engine', 'tables')} ORDER BY 1, 2`;
const COLUMNS = `${select(
  'column_name AS name, column_type AS type, extra AS extra, column_default AS initial, is_nullable, collation_name',
  'columns',
)} ORDER BY ordinal_position`;
const UNIQUE = `${select('index_name AS id, column_name AS name, nullable AS nullable', 'statistics')}
  AND non_unique = 0 ORDER BY index_name <> 'PRIMARY', index_name, seq_in_index`;
const REFERENCES = `${select(
  `constraint_name AS id, column_name AS name, referenced_table_schema AS parentDb, referenced_table_name AS parent,
    referenced_column_name AS target`,
  'key_column_usage',
)} AND referenced_table_name IS NOT NULL ORDER BY 1, 2, 3, 4`;
const CASCADES = `${select('constraint_name AS id', 'referential_constraints', 'constraint_schema')}
  AND CONCAT(update_rule, delete_rule) RLIKE 'CASCADE|SET'`;
const TRIGGERS = `${select(
  'trigger_name AS name, action_statement AS body',
  'triggers',
  'event_object_schema',
  'event_object_table',
)} ORDER BY action_order`;
const ROUTINES = select('1', 'routines', 'routine_schema', 'routine_name');
const GENERATED = /auto_increment|\b(?:uuid\w*|sys_guid|rand|random_bytes|nextval)\(/i;
/** Other engines cannot delete rows, or keep them elsewhere. */
const ENGINES = ['InnoDB', 'MyISAM', 'Aria', 'MEMORY'];

/** A row of information_schema. `owner` is the name of the table, view or routine that it describes. */
type Row<Field extends string> = Readonly<Record<'db' | 'owner' | Field, string>>;
type ColumnRow = Row<'name' | 'type' | 'extra' | 'initial'>;
type KeyRow = Row<'id' | 'nullable'> & { readonly name: string | null };
type Reference = Row<'id' | 'name' | 'parentDb' | 'parent' | 'target'>;

export interface Table {
  /** A digest of its name, engine, columns and keys. DDL that keeps it does not matter to an undo. */
  readonly id: string;
  readonly db: string;
  readonly name: string;
  /** Qualified and quoted. */
  readonly sqlName: string;
  readonly columns: readonly Column[];
  /** As `Change.key`. */
  readonly key: readonly string[];
  /** The columns by which a row is looked up. Empty without a key, or if the key has a float or a timestamp. */
  readonly lookup: readonly Column[];
  readonly roles: ColumnRoles;
  readonly constraints: Constraints;
  readonly hasTransactions: boolean;
  /** What keeps an undo from restoring its rows: `the engine ARCHIVE`. */
  readonly obstacle: string | undefined;
  /** The names of the tables that its foreign keys refer to. */
  readonly parents: readonly string[];
  /** The cascading foreign keys that refer to this table: the child's `sqlName`, and the column in this table. */
  readonly cascades: readonly { readonly child: string; readonly column: string }[];
  /** The application's and the log's triggers, in the order in which they fire. */
  readonly triggers: readonly Row<'name' | 'body'>[];
}

export interface Catalog {
  readonly tables: readonly Table[];
  readonly views: readonly string[];
  readonly routines: readonly string[];
}

export const digest = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 16);

const nameOwner = ({ db, owner }: Row<never>): string => quoteName(db, owner);

export async function readCatalog(session: Session): Promise<Catalog> {
  const readByTable = async <Result extends Row<never>>(
    sql: string,
  ): Promise<(table: Row<never>) => Result[]> => {
    const groups = Map.groupBy(await session.query<Result>(sql), nameOwner);
    return (table) => groups.get(nameOwner(table)) ?? [];
  };
  const relations = await session.query<Row<'type' | 'engine'>>(TABLES);
  const listColumns = await readByTable<ColumnRow>(COLUMNS);
  const listKeys = await readByTable<KeyRow>(UNIQUE);
  const listReferences = await readByTable<Reference>(REFERENCES);
  const listCascades = await readByTable<Row<'id'>>(CASCADES);
  const listTriggers = await readByTable<Row<'name' | 'body'>>(TRIGGERS);
  const cascading = relations
    .flatMap(listReferences)
    .filter((reference) => listCascades(reference).some(({ id }) => id === reference.id));
  const tables = relations
    .filter(({ type }) => type !== 'VIEW' && type !== 'SEQUENCE')
    .map((table) => ({
      ...describeTable(table, listColumns(table), listKeys(table), listReferences(table)),
      cascades: cascading
        .filter(({ parentDb, parent }) => parentDb === table.db && parent === table.owner)
        .map((reference) => ({ child: nameOwner(reference), column: reference.target })),
      triggers: listTriggers(table),
    }));
  return {
    tables,
    views: relations.filter(({ type }) => type === 'VIEW').map(({ owner }) => owner),
    routines: (await session.query<Row<never>>(ROUTINES)).map(({ owner }) => owner),
  };
}

function describeTable(
  table: Row<'type' | 'engine'>,
  definitions: readonly ColumnRow[],
  keys: readonly KeyRow[],
  references: readonly Reference[],
): Omit<Table, 'cascades' | 'triggers'> {
  const columns = definitions.map(({ name, type, extra }) => ({
    name,
    form: findForm(type),
    isComputed: /(?:VIRTUAL|STORED) GENERATED/.test(extra),
  }));
  const indexes = [...Map.groupBy(keys, ({ id }) => id).values()];
  // The key is the first unique index without a nullable column and without an expression, which has no name.
  const identifiesRow = ({ name, nullable }: KeyRow): boolean => name !== null && nullable !== 'YES';
  const index = indexes.find((parts) => parts.every(identifiesRow));
  const key = columns.filter(({ name }) => index?.some((part) => part.name === name));
  const roles = definitions.flatMap(({ name, type, extra, initial }): [string, ColumnRoles[string]][] => {
    if (GENERATED.test(`${extra} ${initial}`)) return [[name, 'generated']];
    if (references.some((reference) => reference.name === name)) return [[name, 'reference']];
    return ['decimal', 'float'].includes(findForm(type)) ? [[name, 'amount']] : [];
  });
  const unsupportedEngine = ENGINES.includes(table.engine) ? undefined : `the engine ${table.engine}`;
  return {
    id: digest(JSON.stringify([table, definitions, keys, references])),
    db: table.db,
    name: table.owner,
    sqlName: nameOwner(table),
    columns,
    key: key.map(({ name }) => name),
    lookup: key.some(({ form }) => form === 'timestamp' || form === 'float') ? [] : key,
    roles: Object.fromEntries(roles),
    constraints: {
      parents: Object.fromEntries(references.map(({ name, parent }) => [name, parent])),
      uniqueKeys: indexes.map((parts) => parts.map(({ name }) => name ?? 'an expression')),
    },
    hasTransactions: table.engine === 'InnoDB',
    obstacle: table.type === 'SYSTEM VERSIONED' ? 'system versioning' : unsupportedEngine,
    parents: references.map(({ parent }) => parent),
  };
}

/** Names are in lower case, because a reading has lost the case of those without quotes. */
export function describeSchema(
  { tables, views, routines }: Catalog,
  nameTable: (table: Table) => string,
): Schema {
  const lower = (name: string): string => name.toLowerCase();
  const parents = [...Map.groupBy(tables, ({ name }) => lower(name))].map(
    ([name, namesakes]) =>
      [name, [...new Set(namesakes.flatMap((table) => table.parents.map(lower)))]] as const,
  );
  return {
    tables: Object.fromEntries(parents),
    views: views.map(lower),
    functions: routines,
    triggered: tables
      .filter(({ triggers }) => triggers.some(({ name }) => !name.startsWith(LOG_NAME)))
      .map(({ name }) => lower(name)),
    names: tables.map((table) => ({
      schema: lower(table.db),
      name: lower(table.name),
      table: nameTable(table),
    })),
    normalize([action, name, given], current) {
      const db = given ?? current;
      return db === undefined ? [action, lower(name)] : [action, lower(name), lower(db)];
    },
  };
}
