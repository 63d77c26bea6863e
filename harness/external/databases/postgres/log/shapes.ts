/**
 * What DDL has done to the tables. Many applications make sure of their schema at each start, so a command counts only
 * if the catalogue differs afterwards. Indexes, functions and the application's triggers do not matter to an undo.
 */
import { IS_USERS } from './sql.ts';

export interface Shape {
  readonly oid: number;
  /** Its name, columns, constraints and parents. */
  readonly shape: string;
  /** Whether both our triggers are on. `DISABLE TRIGGER ALL` ends that, and `ENABLE TRIGGER ALL` leaves a trace. */
  readonly isLogged: boolean;
  /** The publications that would refuse to delete its rows, each with what it publishes besides. */
  readonly publications: { readonly name: string; readonly others: string[] }[];
}

/** Before PostgreSQL 15, a publication has no filters and no lists of columns. */
export const SHAPES = `
  WITH published AS MATERIALIZED (
    SELECT format('%I.%I', schemaname, tablename)::regclass AS id, quote_ident(pubname) AS name,
      array_remove(ARRAY[CASE WHEN pubinsert THEN 'insert' END, CASE WHEN pubupdate THEN 'update' END,
        CASE WHEN pubtruncate THEN 'truncate' END], NULL) AS others,
      EXISTS (SELECT FROM pg_publication_rel r WHERE prpubid = p.oid
        AND coalesce(to_json(r) ->> 'prqual', to_json(r) ->> 'prattrs') IS NOT NULL) AS is_partial
    FROM pg_publication p JOIN pg_publication_tables USING (pubname) WHERE pubdelete)
  SELECT c.oid,
    ROW(nspname, relname, pg_get_expr(relpartbound, c.oid),
      ARRAY(SELECT ROW(attnum, attname, atttypid, atttypmod, attnotnull, attgenerated) FROM pg_attribute
        WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum),
      ARRAY(SELECT pg_get_expr(adbin, adrelid) || adnum FROM pg_attrdef WHERE adrelid = c.oid ORDER BY adnum),
      ARRAY(SELECT DISTINCT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = c.oid AND contype <> 't'
        ORDER BY 1),
      ARRAY(SELECT inhparent FROM pg_inherits WHERE inhrelid = c.oid ORDER BY 1))::text AS shape,
    relkind = 'p' OR 2 = (SELECT count(*) FROM pg_trigger
      WHERE tgrelid = c.oid AND tgname ~ '^~splitbrain' AND tgenabled = 'A') AS "isLogged",
    (SELECT coalesce(json_agg(json_build_object('name', name, 'others', others)), '[]') FROM published
      WHERE (id = c.oid OR id IN (SELECT pg_partition_ancestors(c.oid)))
        AND (is_partial OR relreplident <> 'f' AND pg_get_replica_identity_index(c.oid) IS NULL)) AS publications
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind IN ('r', 'p') AND ${IS_USERS}`;

export type Shapes = ReadonlyMap<number, Shape>;

/** The tables that are new, gone or different, or that may have been written without a trace. */
export function listAltered(before: Shapes, after: Shapes): number[] {
  return [...new Set([...before.keys(), ...after.keys()])].filter(
    (oid) => after.get(oid)?.isLogged !== true || after.get(oid)?.shape !== before.get(oid)?.shape,
  );
}

/** Lets the statements delete from a table without a replica identity. No other session sees that. */
export function writeUnpublished({ publications }: Shape, statements: string): string {
  const publish = (...more: string[]): string[] =>
    publications.map(
      ({ name, others }) => `ALTER PUBLICATION ${name} SET (publish = '${[...others, ...more].join()}')`,
    );
  return [...publish(), statements, ...publish('delete')].join(';');
}
