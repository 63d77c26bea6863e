/** A real PostgreSQL server for the tests of its log of changes. Each case begins with an empty schema. */
import assert from 'node:assert/strict';
import pg from 'pg';
import { openPostgresLog } from '../../../../harness/databases/postgres/log/server.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { startPostgres } from '../../../support/e2e/postgres.ts';
import { requirePrograms } from '../../../support/programs.ts';

/** Call it in a `describe`. `app` runs statements as the application, and returns the last one's values. */
export function usePostgresLog(settings = {}) {
  const directory = temporaryDirectory();
  const opened = [];
  let port, stop, session;
  const app = Object.assign((text) => session(text), { backend: 0 });

  async function connect(login = {}) {
    const client = new pg.Client({
      host: '127.0.0.1',
      port,
      user: 'postgres',
      database: 'postgres',
      ...login,
    });
    await client.connect();
    opened.push(() => client.end());
    const run = async (text) => [await client.query({ text, rowMode: 'array' })].flat().at(-1).rows.flat();
    return Object.assign(run, { backend: client.processID });
  }

  async function open(setup, lockTimeoutMs = 120_000) {
    await app(setup);
    const log = await openPostgresLog(
      { name: 'db', wire: 'postgres', address: `127.0.0.1:${port}` },
      { lockTimeoutMs },
    );
    opened.push(() => log.close());
    return log;
  }

  /** The exact text of all rows. A chunk is read through its hypertable, because an empty chunk may stay. */
  const dump = () =>
    app(`SELECT query_to_xml(
        format('SELECT tableoid, (r.*)::text FROM %s r ORDER BY 1, 2', oid::regclass), true, true, '')
      FROM pg_class WHERE relkind = 'r' AND relpersistence = 'p' AND oid >= 16384
        AND relnamespace::regnamespace::text !~ 'timescaledb' ORDER BY oid`);

  /** Returns the changes of the statements, and asserts that an undo takes them back. */
  async function tryOut(log, statements, client = app) {
    const [start, position] = [await dump(), await log.mark()];
    await client(statements);
    assert.notDeepEqual(await dump(), start);
    const changes = await log.read(position);
    await log.undo(position);
    assert.deepEqual(await dump(), start);
    assert.deepEqual(await log.read(position), []);
    return changes.map(({ table, before, after }) => [table, before, after]);
  }

  before(async function () {
    requirePrograms(this, 'pg_createcluster');
    ({ port, stop } = await startPostgres(directory.path, settings));
  });
  beforeEach(async () => {
    // A session that has dropped TimescaleDB may be unable to create it again.
    const cleaner = await connect();
    await cleaner('DROP SCHEMA IF EXISTS _splitbrain, public, "Odd ""one" CASCADE; CREATE SCHEMA public');
    session = await connect();
    app.backend = session.backend;
  });
  afterEach(() => Promise.all(opened.splice(0).map((close) => close())));
  after(() => stop?.());
  after(directory.remove);

  return { app, connect, open, dump, tryOut };
}
