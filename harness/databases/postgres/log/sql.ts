/**
 * The SQL of PostgreSQL's log. Triggers add each row that appears or disappears to a queue, which the harness empties.
 * The application only inserts there, and the queue has no index, so transactions neither wait nor conflict over it.
 */
import { LIMITS } from '../../../base/limits.ts';
import { LAST_VALUES } from './sequences.ts';
import { TIMESCALE_SCHEMAS } from './timescale.ts';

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
/** A condition on `pg_namespace` that holds for the application's schemas. */
export const IS_APPLICATION_SCHEMA = `nspname !~ '^pg_|^information_schema$|^_splitbrain$|${TIMESCALE_SCHEMAS}'`;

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
      -- Without the concatenation, a large row would still point into the table, which is emptied before it is sent.
      RETURN QUERY SELECT kind, relation, text || '', json || '', place FROM _splitbrain.queue
        WHERE total <= ${LIMITS.changes.most} OR place IS NULL;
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
  FROM pg_namespace WHERE ${IS_APPLICATION_SCHEMA} AND nspname <> ALL (current_schemas(false))`;

/** A row of `DRAIN`. */
export interface Entry {
  readonly relation: number;
  /** PostgreSQL's own text of the row, which is exact. */
  readonly text: string;
  readonly json: string;
  /**
   * The kind decides what `text` means:
   *
   * - `added`, `removed`: the row.
   * - `sequence`: its last value.
   * - `database`: its name.
   * - `chunk`: a text that changes when the chunk is emptied or compressed.
   * - `ddl`, `rewrite`: the command and its object.
   * - `excess`: the number of changed rows, which were too many to fetch.
   */
  readonly kind: 'added' | 'removed' | 'sequence' | 'database' | 'chunk' | 'ddl' | 'rewrite' | 'excess';
  /** The row's `ctid`. */
  readonly place: string;
}

/** No trigger fires for a new database, a sequence or a chunk, so each round trip lists them all. */
export const DRAIN = `
  SELECT * FROM _splitbrain.drain()
  UNION ALL ${LAST_VALUES}
  UNION ALL SELECT 'chunk', id, concat(id, ' ', pg_relation_filenode(id), obstacle), NULL, NULL
    FROM _splitbrain.list_parts()
  UNION ALL SELECT 'database', oid, datname, NULL, NULL FROM pg_database WHERE datallowconn AND NOT datistemplate`;
