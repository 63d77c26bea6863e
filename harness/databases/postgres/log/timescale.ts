/**
 * TimescaleDB keeps the rows of a hypertable in chunks, which it creates and drops without DDL. The log takes a chunk
 * as a partition of its hypertable. It leaves the extension's own tables and sequences alone, so a new chunk stays.
 */
export const TIMESCALE_SCHEMAS = '^_?timescaledb_';

/** Lists the chunks, and the hypertables behind continuous aggregates. `root` is what the application calls them. */
export const INSTALL_TIMESCALE = `
  CREATE FUNCTION _splitbrain.list_parts() RETURNS TABLE (id oid, root oid, is_chunk boolean, obstacle text)
    LANGUAGE plpgsql STABLE AS $$ BEGIN
    IF to_regclass('timescaledb_information.chunks') IS NULL THEN RETURN; END IF;
    RETURN QUERY WITH aggregates (hypertable, view) AS (
      SELECT to_regclass(format('%I.%I', materialization_hypertable_schema, materialization_hypertable_name))::oid,
        to_regclass(format('%I.%I', view_schema, view_name))::oid FROM timescaledb_information.continuous_aggregates)
    SELECT hypertable, view, false, 'the continuous aggregate' FROM aggregates
    UNION ALL SELECT inhrelid, coalesce(view, inhparent), true,
      CASE WHEN view IS NOT NULL THEN 'the continuous aggregate' WHEN is_compressed THEN 'a compressed chunk of' END
    FROM timescaledb_information.chunks
      JOIN pg_inherits ON inhrelid = to_regclass(format('%I.%I', chunk_schema, chunk_name))
      LEFT JOIN aggregates ON hypertable = inhparent;
  END $$;`;

export const TIMESCALE_REMEDY =
  "leave out the request that does it, or stop TimescaleDB's policies with the setting " +
  "'timescaledb.max_background_workers': 0";
