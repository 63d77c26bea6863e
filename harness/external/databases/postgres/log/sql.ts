/**
 * The SQL of PostgreSQL's log. Triggers add each row that appears or disappears to a queue, which the harness empties.
 * The application only inserts there, and the queue has no index, so transactions neither wait nor conflict over it.
 */
import type { ColumnRoles } from '../../change.ts';
import { LIMITS } from '../../../../base/limits.ts';
import { LAST_VALUES } from './sequences.ts';

/** The first half of the advisory lock that holds a backend. The second is the backend's id. */
export const HOLD_LOCK = 0x73_70_6c_74;
/** The error of an undo that does not find a row. */
export const ROW_IS_MISSING = 'SB001';

/** With these, the text of a row is exact, and the same in every session. */
const FORMATS = `
  SET DateStyle = 'ISO, YMD'; SET IntervalStyle = postgres; SET TimeZone = UTC;
  SET extra_float_digits = 3; SET bytea_output = hex; SET lc_monetary = 'C';`;
const AS_HARNESS = `LANGUAGE plpgsql SECURITY DEFINER ${FORMATS.replaceAll(';', '')}
  SET search_path = pg_catalog, pg_temp SET lock_timeout = 0`;
export const IS_USERS = `nspname !~ '^pg_' AND nspname NOT IN ('information_schema', '_splitbrain')`;

export const quote = (text: string): string => `'${text.replaceAll("'", "''")}'`;

/** As a replica, a session fires no ordinary triggers and rules, and checks no foreign keys. */
export const SESSION = `${FORMATS}
  SET session_replication_role = replica; SET splitbrain.is_harness = on; SET synchronous_commit = off;
  SET default_transaction_isolation = 'read committed'; SET default_transaction_read_only = off;
  SET statement_timeout = 0; SET xmloption = content; SET array_nulls = on; SET standard_conforming_strings = on;
  SET plan_cache_mode = force_generic_plan; SET enable_seqscan = off; SET jit = off; SET work_mem = '64MB';`;

export const INSTALL = `
  DROP SCHEMA IF EXISTS _splitbrain CASCADE;
  CREATE SCHEMA _splitbrain;
  CREATE UNLOGGED TABLE _splitbrain.queue (kind text, relation oid, text text, json text, place tid)
    WITH (autovacuum_enabled = off);

  CREATE FUNCTION _splitbrain.log_rows() RETURNS trigger ${AS_HARNESS} AS $$ BEGIN
    IF TG_OP IN ('UPDATE', 'DELETE') THEN
      INSERT INTO _splitbrain.queue VALUES ('removed', TG_RELID, OLD::text, to_json(OLD), OLD.ctid);
    END IF;
    IF TG_OP IN ('UPDATE', 'INSERT') THEN
      INSERT INTO _splitbrain.queue VALUES ('added', TG_RELID, NEW::text, to_json(NEW), NEW.ctid);
    END IF;
    IF TG_OP = 'TRUNCATE' THEN
      EXECUTE format('INSERT INTO _splitbrain.queue
        SELECT ''removed'', tableoid, (r.*)::text, to_json(r.*), ctid FROM ONLY %s r', TG_RELID::regclass);
    END IF;
    -- All of it will be undone, so no commit need wait for the disk.
    SET LOCAL synchronous_commit = off;
    -- The lock is not kept, so that a hold can also begin in the middle of a transaction.
    PERFORM pg_advisory_lock_shared(${HOLD_LOCK}, pg_backend_pid()),
      pg_advisory_unlock_shared(${HOLD_LOCK}, pg_backend_pid());
    RETURN NULL;
  END $$;

  CREATE FUNCTION _splitbrain.log_ddl() RETURNS event_trigger ${AS_HARNESS} AS $$ BEGIN
    IF TG_EVENT = 'sql_drop' THEN
      INSERT INTO _splitbrain.queue SELECT 'ddl', objid, TG_TAG || ' ' || object_identity
        FROM pg_event_trigger_dropped_objects() WHERE original AND NOT is_temporary;
    ELSIF TG_EVENT = 'table_rewrite' THEN
      -- The reason 4 is a new type, whose USING may change the values.
      INSERT INTO _splitbrain.queue SELECT 'rewrite', oid, TG_TAG || ' ' || oid::regclass FROM pg_class
        WHERE oid = pg_event_trigger_table_rewrite_oid() AND pg_event_trigger_table_rewrite_reason() & 4 > 0
          AND relpersistence <> 't';
    ELSIF TG_TAG <> 'REFRESH MATERIALIZED VIEW' THEN
      INSERT INTO _splitbrain.queue SELECT 'ddl', objid, concat(command_tag, ' ', object_identity)
        FROM pg_event_trigger_ddl_commands() WHERE concat(schema_name) !~ '^pg_temp';
    END IF;
  END $$;
  CREATE EVENT TRIGGER splitbrain_ddl ON ddl_command_end EXECUTE FUNCTION _splitbrain.log_ddl();
  CREATE EVENT TRIGGER splitbrain_drop ON sql_drop EXECUTE FUNCTION _splitbrain.log_ddl();
  CREATE EVENT TRIGGER splitbrain_rewrite ON table_rewrite EXECUTE FUNCTION _splitbrain.log_ddl();

  CREATE FUNCTION _splitbrain.drain() RETURNS SETOF _splitbrain.queue LANGUAGE plpgsql AS $$
  DECLARE total numeric; largest oid; BEGIN
    -- Deleted rows would make each scan slower than the last.
    IF pg_relation_size('_splitbrain.queue') > 256 * 1024 THEN BEGIN
      SELECT sum(count) OVER (), relation INTO total, largest FROM (
        SELECT relation, greatest(count(*) FILTER (WHERE kind = 'added'), count(*) FILTER (WHERE kind = 'removed'))
        FROM _splitbrain.queue GROUP BY 1) counts (relation, count) ORDER BY count DESC;
      IF total > ${LIMITS.changes.most} THEN
        RETURN NEXT ('excess'::text, largest, total::text, NULL::text, NULL::tid);
      END IF;
      LOCK _splitbrain.queue NOWAIT;
      RETURN QUERY SELECT * FROM _splitbrain.queue WHERE total <= ${LIMITS.changes.most} OR place IS NULL;
      TRUNCATE _splitbrain.queue;
      RETURN;
    EXCEPTION WHEN lock_not_available THEN END; END IF;
    IF total > ${LIMITS.changes.most} THEN DELETE FROM _splitbrain.queue WHERE place IS NOT NULL; END IF;
    RETURN QUERY DELETE FROM _splitbrain.queue RETURNING *;
  END $$;

  CREATE FUNCTION _splitbrain.expect(is_found boolean, name text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
    IF NOT is_found THEN
      RAISE 'a row of % has changed without a trace in the log', name USING ERRCODE = '${ROW_IS_MISSING}';
    END IF;
  END $$;`;

/** An undo evaluates checks and indexes, whose functions may rely on the search path of the application's session. */
export const WIDEN_SEARCH_PATH = `
  SELECT set_config('search_path',
    concat_ws(',', current_setting('search_path'), string_agg(quote_ident(nspname), ',')), false)
  FROM pg_namespace WHERE ${IS_USERS} AND nspname <> ALL (current_schemas(false))`;

/** No trigger fires for a new database or a sequence, so each round trip lists them all. */
export const DRAIN = `
  SELECT * FROM _splitbrain.drain()
  UNION ALL ${LAST_VALUES}
  UNION ALL SELECT 'database', oid, datname, NULL, NULL FROM pg_database WHERE datallowconn AND NOT datistemplate`;

/** A table, a partitioned table or a view. */
export interface Relation {
  readonly oid: number;
  readonly kind: 'r' | 'p' | 'f' | 'v' | 'm';
  readonly schema: string;
  readonly bareName: string;
  /** Qualified and quoted. */
  readonly sqlName: string;
  /** As `Change.table`. */
  readonly name: string;
  readonly key: string[];
  readonly roles: ColumnRoles;
  /** Quoted, and without the generated ones. */
  readonly columns: string[];
  /** The bare names of its ancestors, and of the tables that its foreign keys refer to. */
  readonly related: string[];
  readonly rootName: string;
  /** The application's triggers and rules, such as `TRIGGER audit`. The modes `A` and `R` fire on a replica. */
  readonly hooks: { readonly name: string; readonly mode: string }[];
}

export const RELATIONS = `
  SELECT c.oid, c.relkind AS kind, c.relname AS "bareName", format('%I.%I', nspname, c.relname) AS "sqlName",
    nspname AS schema, root.relname AS "rootName",
    concat((SELECT nullif(nspname, 'public') || '.' FROM pg_namespace WHERE oid = root.relnamespace), root.relname)
      AS name,
    ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY ((
      SELECT conkey FROM pg_constraint WHERE conrelid = c.oid AND contype IN ('p', 'u')
        AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attnum = ANY (conkey) AND NOT attnotnull)
      ORDER BY contype, conname LIMIT 1)::int2[]) ORDER BY attname) AS key,
    (SELECT coalesce(json_strip_nulls(json_object_agg(attname, CASE
      WHEN attidentity <> '' OR EXISTS (
        SELECT FROM pg_attrdef, regexp_matches(adbin::text, ':funcid ([0-9]+)', 'g') called, pg_proc p
        WHERE adrelid = c.oid AND adnum = attnum AND p.oid = called[1]::oid AND provolatile = 'v') THEN 'generated'
      WHEN EXISTS (SELECT FROM pg_constraint WHERE conrelid = c.oid AND contype = 'f' AND attnum = ANY (conkey))
        THEN 'reference'
      WHEN atttypid = ANY ('{numeric,real,double precision,money}'::regtype[]) THEN 'amount' END)), '{}')
      FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) AS roles,
    ARRAY(SELECT quote_ident(attname) FROM pg_attribute
      WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '' ORDER BY attnum) AS columns,
    ARRAY(SELECT relname::text FROM pg_class WHERE oid <> c.oid AND oid = ANY (root.oid || ARRAY(
      SELECT confrelid FROM pg_constraint WHERE conrelid = c.oid
      UNION SELECT inhparent FROM pg_inherits WHERE inhrelid = c.oid)) ORDER BY 1) AS related,
    (SELECT coalesce(json_agg(hook), '[]') FROM (
      SELECT format('TRIGGER %I', tgname) AS name, tgenabled AS mode FROM pg_trigger
        WHERE tgrelid = c.oid AND NOT tgisinternal AND tgname !~ '^~splitbrain'
      UNION ALL SELECT format('RULE %I', rulename), ev_enabled FROM pg_rewrite
        WHERE ev_class = c.oid AND ev_type <> '1') hook) AS hooks
  FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
    JOIN pg_class root ON root.oid = coalesce(pg_partition_root(c.oid), c.oid)
  WHERE c.relkind IN ('r', 'p', 'f', 'v', 'm') AND ${IS_USERS} ORDER BY 4`;

export const FUNCTIONS = `
  SELECT DISTINCT proname FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace WHERE ${IS_USERS}
    AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = p.tableoid AND objid = p.oid AND deptype = 'e')`;

/** Triggers fire by name, and a TRUNCATE must be logged after the application's own triggers have written. */
export function writeTriggers({ sqlName }: Relation): string {
  const action = `WHEN (current_setting('splitbrain.is_harness', true) IS NULL)
    EXECUTE FUNCTION _splitbrain.log_rows()`;
  return `
    DROP TRIGGER IF EXISTS "~splitbrain" ON ${sqlName};
    DROP TRIGGER IF EXISTS "~splitbrain truncate" ON ${sqlName};
    CREATE TRIGGER "~splitbrain" AFTER INSERT OR UPDATE OR DELETE ON ${sqlName} FOR EACH ROW ${action};
    CREATE TRIGGER "~splitbrain truncate" BEFORE TRUNCATE ON ${sqlName} ${action};
    ALTER TABLE ONLY ${sqlName} ENABLE ALWAYS TRIGGER "~splitbrain", ENABLE ALWAYS TRIGGER "~splitbrain truncate"`;
}

/**
 * Deletes one row for each of the texts $1. It looks only at the places $2, unless it scans the table. A join would
 * take quadratic time, because the plan is made for a few rows.
 */
export function writeDelete({ sqlName, name, columns }: Relation, scans: boolean): string {
  const text = `ROW(${columns.map((column) => `r.${column}`).join()})::text COLLATE "C"`;
  return `
    WITH deleted AS (
      DELETE FROM ONLY ${sqlName} WHERE ctid = ANY (ARRAY(
        SELECT place FROM (
          SELECT place, count(place) OVER so_far AS copy, count(*) OVER so_far AS seen FROM (
            SELECT ${text}, NULL::tid FROM unnest($1::${sqlName}[]) r
            UNION ALL SELECT ${text}, ctid FROM ONLY ${sqlName} r ${scans ? '' : 'WHERE ctid = ANY ($2)'}
          ) wanted_and_found (text, place)
          WINDOW so_far AS (PARTITION BY text ORDER BY place DESC NULLS FIRST ROWS UNBOUNDED PRECEDING)) counted
        WHERE copy BETWEEN 1 AND seen - copy))
      RETURNING 1)
    SELECT _splitbrain.expect(count(*) = cardinality($1), ${quote(name)}) FROM deleted`;
}

/** Inserts the texts $1. */
export function writeInsert({ sqlName, columns }: Relation): string {
  const target = columns.length === 0 ? '' : `(${columns.join()}) OVERRIDING SYSTEM VALUE`;
  return `INSERT INTO ${sqlName} ${target} SELECT ${columns.join()} FROM unnest($1::${sqlName}[])`;
}

/** Switches off the application's triggers and rules that fire even on a replica. No other session sees that. */
export function writeWithoutHooks({ sqlName, hooks }: Relation, statements: string): string {
  const active = hooks.filter(({ mode }) => mode === 'A' || mode === 'R');
  const alter = `ALTER TABLE ONLY ${sqlName}`;
  return [
    ...active.map(({ name }) => `${alter} DISABLE ${name}`),
    statements,
    ...active.map(({ name, mode }) => `${alter} ENABLE ${mode === 'A' ? 'ALWAYS' : 'REPLICA'} ${name}`),
  ].join(';');
}
