/**
 * Restores the physical order of rows after an undo. That order shows in a query without ORDER BY, and among equal keys
 * of an index. An undo inserts rows wherever there is free space, so a small table is then rewritten in its earlier
 * order. The log has the old `ctid` of each row that has moved.
 */
import type { Relation } from './catalog.ts';
import { quote } from './sql.ts';

/** Sorting a larger table would cost more than a trial. */
export const ORDERED = { rows: 200, bytes: 64 * 1024 };
/** The size on disk, with dead rows, beyond which a table is compacted. One of twice that size is not even read. */
const BLOATED_BYTES = 2 ** 20;
/** How often a table is rewritten before it is compacted. A rewrite fails if a row fits a gap on an earlier page. */
const TRIES = 4;
/** A table that the application is writing stays as it is. */
const LOCK_TIMEOUT_MS = 50;

/** CLUSTER ignores free space, and drops dead rows. But it makes new files, which takes as long as several trials. */
export const INSTALL_ORDER = `
  CREATE FUNCTION _splitbrain.rank(anyelement) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
    RETURN strpos(current_setting('splitbrain.order'), md5($1::text));
  END $$;

  CREATE FUNCTION _splitbrain.compact(id regclass, texts text[]) RETURNS void LANGUAGE plpgsql AS $$
  DECLARE earlier pg_class; BEGIN
    EXECUTE format('LOCK ONLY %s NOWAIT', id);
    SELECT * INTO earlier FROM pg_class WHERE oid = id;
    PERFORM set_config('splitbrain.order', string_agg(md5(text), ' '), true) FROM unnest(texts) text;
    EXECUTE format('CREATE INDEX "~splitbrain" ON %1$s (_splitbrain.rank(%2$I.*)); CLUSTER %1$s USING "~splitbrain";
      DROP INDEX %3$s."~splitbrain"', id, earlier.relname, earlier.relnamespace::regnamespace);
    -- With new statistics, the application's queries would get other plans.
    UPDATE pg_class SET relpages = earlier.relpages, reltuples = earlier.reltuples WHERE oid = id;
  EXCEPTION WHEN lock_not_available THEN END $$;`;

/** Inserts the texts $1. */
export function writeInsert({ sqlName, insertName, columns }: Relation): string {
  const target = columns.length === 0 ? '' : `(${columns.join()}) OVERRIDING SYSTEM VALUE`;
  return `INSERT INTO ${insertName} ${target} SELECT ${columns.join()} FROM unnest($1::${sqlName}[])`;
}

/**
 * Returns the definition, without the name, of a function that sorts this table. Each table has its own function, so
 * that its plans are cached. The arguments are the texts of the rows that have moved, and their old places. The result
 * says whether the function has moved any row. A chunk is never compacted, because that would look like a TRUNCATE.
 */
export function writeSort(table: Relation): string {
  const { oid, sqlName } = table;
  const number = 'row_number() OVER (PARTITION BY text COLLATE "C" ORDER BY place DESC) AS copy';
  const present = `ARRAY(SELECT (r.*)::text FROM ONLY ${sqlName} r ORDER BY ctid)`;
  const body = `#variable_conflict use_column
    BEGIN
      IF pg_table_size(${oid}) > ${2 * BLOATED_BYTES} THEN RETURN false; END IF;
      IF (SELECT count(*) FROM (SELECT FROM ONLY ${sqlName} LIMIT ${ORDERED.rows + 1}) r)
        NOT BETWEEN 2 AND ${ORDERED.rows} THEN RETURN false; END IF;
      LOCK ONLY ${sqlName} IN EXCLUSIVE MODE;
      $1 := ARRAY(SELECT text
        FROM (SELECT *, ${number} FROM (SELECT (r.*)::text AS text, ctid AS place FROM ONLY ${sqlName} r) r) now
        LEFT JOIN (SELECT *, ${number} FROM unnest($1, $2) m (text, place)) moved USING (text, copy)
        ORDER BY coalesce(moved.place, now.place));
      IF pg_column_size($1) > ${ORDERED.bytes} OR $1 = ${present} THEN RETURN false; END IF;
      FOR "splitbrain try" IN 1..${TRIES} LOOP
        DELETE FROM ONLY ${sqlName};
        ${writeInsert(table)};
        EXIT WHEN pg_table_size(${oid}) > ${BLOATED_BYTES};
        IF $1 = ${present} THEN RETURN true; END IF;
      END LOOP;
      PERFORM _splitbrain.compact(${oid}, $1) WHERE NOT ${table.isChunk};
      RETURN true;
    EXCEPTION WHEN lock_not_available THEN RETURN false; END`;
  return `(text[], tid[]) RETURNS boolean LANGUAGE plpgsql
    SET lock_timeout = ${LOCK_TIMEOUT_MS} SET enable_nestloop = off AS ${quote(body)}`;
}
