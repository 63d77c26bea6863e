/**
 * The application's tables and views, and what DDL has done to them. Many applications make sure of their schema at
 * each start, so a command counts only if the catalog differs afterwards. Indexes, functions and the application's
 * triggers do not matter to an undo.
 */
import type { ColumnRoles, Constraints } from '../../change.ts';
import { IS_APPLICATION_SCHEMA } from './sql.ts';

/** A table (`r`), partitioned table (`p`), foreign table (`f`), view (`v`) or materialized view (`m`). */
export interface Relation {
  readonly oid: number;
  readonly kind: 'r' | 'p' | 'f' | 'v' | 'm';
  readonly schema: string;
  readonly bareName: string;
  /** Qualified and quoted. */
  readonly sqlName: string;
  /** The `sqlName` for inserts. For a chunk it is the hypertable, because a direct insert mixes up the columns. */
  readonly insertName: string;
  /** As `Change.table`. */
  readonly name: string;
  readonly key: string[];
  readonly roles: ColumnRoles;
  readonly constraints: Constraints;
  /** Quoted, and without the generated ones. */
  readonly columns: string[];
  readonly related: string[];
  readonly rootName: string;
  /** Why a write to it cannot be undone, as in `wrote to a compressed chunk of readings`. */
  readonly obstacle: 'a compressed chunk of' | 'the continuous aggregate' | null;
  /** The application's triggers and rules, such as `TRIGGER audit`. The modes `A` and `R` fire on a replica. */
  readonly hooks: { readonly name: string; readonly mode: string }[];
  readonly shape: string;
  /** Whether the log's triggers fire always. False after `DISABLE TRIGGER ALL`, even if they were enabled again. */
  readonly isLogged: boolean;
  /** Whether it is a partition of a TimescaleDB hypertable, from which it inherits the trigger for rows. */
  readonly isChunk: boolean;
  /** The publications that would refuse to delete its rows, each with what it publishes besides. */
  readonly publications: { readonly name: string; readonly others: string[] }[];
}

export const isTable = ({ kind }: Relation): boolean => kind === 'r' || kind === 'p';

// In the parts of `RELATIONS`, `c` is the relation, and `root` is its partitioned table or hypertable, or else itself.
// `part`, `is_chunk` and `obstacle` describe the tables of TimescaleDB (timescale.ts), and are null for all others.

/** Tables whose deletes are published. `to_json` reads the columns that exist only since PostgreSQL 15. */
const PUBLISHED = `
  SELECT format('%I.%I', schemaname, tablename)::regclass AS id, quote_ident(pubname) AS name,
    array_remove(ARRAY[CASE WHEN pubinsert THEN 'insert' END, CASE WHEN pubupdate THEN 'update' END,
      CASE WHEN pubtruncate THEN 'truncate' END], NULL) AS others,
    EXISTS (SELECT FROM pg_publication_rel r WHERE prpubid = p.oid
      AND coalesce(to_json(r) ->> 'prqual', to_json(r) ->> 'prattrs') IS NOT NULL) AS is_partial
  FROM pg_publication p JOIN pg_publication_tables USING (pubname) WHERE pubdelete`;
/** The columns of the primary key, or else of the first unique constraint whose columns are all NOT NULL. */
const KEY = `ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY ((
  SELECT conkey FROM pg_constraint WHERE conrelid = c.oid AND contype IN ('p', 'u')
    AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (conkey) AND NOT attnotnull)
  ORDER BY contype, conname LIMIT 1)::int2[]) ORDER BY attname)`;
/** A column counts as generated if it is an identity, or if its default calls a volatile function such as `nextval`. */
const ROLES = `(SELECT coalesce(json_strip_nulls(json_object_agg(attname, CASE
  WHEN attidentity <> '' OR EXISTS (
    SELECT FROM pg_attribute a WHERE a.attrelid = part.root AND a.attname = col.attname AND a.attidentity <> ''
  ) OR EXISTS (
    SELECT FROM pg_attrdef, regexp_matches(adbin::text, ':funcid ([0-9]+)', 'g') called, pg_proc p
    WHERE adrelid = c.oid AND adnum = attnum AND p.oid = called[1]::oid AND provolatile = 'v') THEN 'generated'
  WHEN EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'f' AND attnum = ANY (conkey))
    THEN 'reference'
  WHEN atttypid = ANY ('{numeric,real,double precision,money}'::regtype[]) THEN 'amount' END)), '{}')
  FROM pg_attribute col WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)`;
/** If a column is in several foreign keys, the shortest key comes last, and so names its parent. */
const CONSTRAINTS = `json_build_object(
  'parents', (SELECT coalesce(json_object_agg(attname,
      (SELECT relname FROM pg_class WHERE oid = coalesce(pg_partition_root(confrelid), confrelid))
      ORDER BY cardinality(conkey) DESC), '{}')
    FROM pg_constraint JOIN pg_attribute ON attrelid = conrelid AND attnum = ANY (conkey)
    WHERE conrelid = c.oid AND contype = 'f'),
  'uniqueKeys', (SELECT coalesce(json_agg(ARRAY(
      SELECT coalesce((SELECT attname::text FROM pg_attribute WHERE attrelid = c.oid AND attnum = indkey[n - 1]),
        pg_get_indexdef(indexrelid, n, true)) FROM generate_series(1, indnkeyatts) n) ORDER BY indexrelid), '[]')
    FROM pg_index WHERE indrelid = c.oid AND indisunique))`;
/** The bare names of the table's ancestors, and of the tables that its foreign keys refer to. */
const RELATED = `ARRAY(SELECT relname::text FROM pg_class WHERE oid <> c.oid AND oid = ANY (root.oid || ARRAY(
  SELECT confrelid FROM pg_constraint WHERE conrelid = c.oid
  UNION SELECT inhparent FROM pg_inherits WHERE inhrelid = c.oid)) ORDER BY 1)`;
/** Leaves out the triggers of foreign keys and of the log, and the SELECT rule (type 1) that defines a view. */
const HOOKS = `(SELECT coalesce(json_agg(hook), '[]') FROM (
  SELECT format('TRIGGER %I', tgname) AS name, tgenabled AS mode FROM pg_trigger
    WHERE tgrelid = c.oid AND NOT tgisinternal AND tgname !~ '^~splitbrain'
  UNION ALL SELECT format('RULE %I', rulename), ev_enabled FROM pg_rewrite
    WHERE ev_class = c.oid AND ev_type <> '1') hook)`;
/** A text that changes with the table's name, columns, constraints or parents, and with the file of a chunk. */
const SHAPE = `ROW(nspname, c.relname, pg_get_expr(c.relpartbound, c.oid),
  CASE WHEN is_chunk THEN c.relfilenode END, obstacle,
  ARRAY(SELECT ROW(attnum, attname, atttypid, atttypmod, attnotnull, attgenerated) FROM pg_attribute
    WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum),
  ARRAY(SELECT pg_get_expr(adbin, adrelid) || adnum FROM pg_attrdef WHERE adrelid = c.oid ORDER BY adnum),
  ARRAY(SELECT DISTINCT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = c.oid AND contype <> 't'
    AND conparentid = 0 ORDER BY 1),
  ARRAY(SELECT inhparent FROM pg_inherits WHERE inhrelid = c.oid ORDER BY 1))::text`;
/** A table needs both triggers of the log, a chunk only that for rows, and a partitioned table has no rows itself. */
const IS_LOGGED = `c.relkind = 'p' OR CASE WHEN is_chunk THEN 1 ELSE 2 END = (SELECT count(*) FROM pg_trigger
  WHERE tgrelid = c.oid AND tgname ~ '^~splitbrain' AND tgenabled = 'A')`;
/** A published delete may be refused if the table has no replica identity, or the publication filters it. */
const PUBLICATIONS = `(SELECT coalesce(json_agg(json_build_object('name', name, 'others', others)), '[]') FROM published
  WHERE (id = c.oid OR id IN (SELECT pg_partition_ancestors(c.oid)))
    AND (is_partial OR c.relreplident <> 'f' AND pg_get_replica_identity_index(c.oid) IS NULL))`;

/** Returns one `Relation` for each table and view. */
export const RELATIONS = `
  WITH published AS MATERIALIZED (${PUBLISHED})
  SELECT c.oid, c.relkind AS kind, c.relname AS "bareName", format('%I.%I', nspname, c.relname) AS "sqlName",
    nspname AS schema, root.relname AS "rootName", obstacle,
    (pg_identify_object('pg_class'::regclass, coalesce(part.root, c.oid), 0)).identity AS "insertName",
    concat((SELECT nullif(nspname, 'public') || '.' FROM pg_namespace WHERE oid = root.relnamespace), root.relname)
      AS name,
    ARRAY(SELECT quote_ident(attname) FROM pg_attribute
      WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '' ORDER BY attnum) AS columns,
    ${KEY} AS key, ${ROLES} AS roles, ${CONSTRAINTS} AS constraints, ${RELATED} AS related, ${HOOKS} AS hooks,
    ${SHAPE} AS shape, ${IS_LOGGED} AS "isLogged", is_chunk IS TRUE AS "isChunk", ${PUBLICATIONS} AS publications
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace LEFT JOIN _splitbrain.list_parts() part ON id = c.oid
    JOIN pg_class root ON root.oid = coalesce(part.root, pg_partition_root(c.oid), c.oid)
  WHERE c.relkind IN ('r', 'p', 'f', 'v', 'm') AND (${IS_APPLICATION_SCHEMA} OR id IS NOT NULL)
  ORDER BY "isChunk", "sqlName"`;

export const FUNCTIONS = `
  SELECT DISTINCT proname FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace WHERE ${IS_APPLICATION_SCHEMA}
    AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = p.tableoid AND objid = p.oid AND deptype = 'e')`;

export type Tables = ReadonlyMap<number, Relation>;

/** The tables that are new, gone or different, or that may have been written without a trace. A chunk may be new. */
export function listAltered(before: Tables, after: Tables): number[] {
  return [...new Set([...before.keys(), ...after.keys()])].filter((oid) => {
    const old = before.get(oid);
    const present = after.get(oid);
    if (old === undefined) return present?.isChunk !== true;
    return present?.isLogged !== true || present.shape !== old.shape;
  });
}

/** Triggers fire in the order of their names. The `~` logs a TRUNCATE after the application's triggers have written. */
export function writeTriggers({ oid, sqlName, isChunk }: Relation): string {
  // TimescaleDB refuses ENABLE ALWAYS TRIGGER. The write to pg_class makes other sessions read the triggers again.
  const enableAlways = `
    UPDATE pg_trigger SET tgenabled = 'A' WHERE tgrelid = ${oid} AND tgname ~ '^~splitbrain';
    UPDATE pg_class SET relhastriggers = true WHERE oid = ${oid}`;
  if (isChunk) return enableAlways;
  const action = `WHEN (current_setting('splitbrain.is_harness', true) IS NULL)
    EXECUTE FUNCTION _splitbrain.log_rows()`;
  return `
    DROP TRIGGER IF EXISTS "~splitbrain" ON ${sqlName};
    DROP TRIGGER IF EXISTS "~splitbrain truncate" ON ${sqlName};
    CREATE TRIGGER "~splitbrain" AFTER INSERT OR UPDATE OR DELETE ON ${sqlName} FOR EACH ROW ${action};
    CREATE TRIGGER "~splitbrain truncate" BEFORE TRUNCATE ON ${sqlName} ${action};
    ${enableAlways}`;
}
