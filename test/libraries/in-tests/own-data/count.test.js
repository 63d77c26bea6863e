/** A correct counter. With LIBPQ_LOADER, the test first drops a table of the developer through a native driver. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { after, test } from 'node:test';
import pg from 'pg';

const { DATABASE_URL, LIBPQ_LOADER, OWN } = process.env;
const pool = new pg.Pool({ connectionString: DATABASE_URL });
const server = createServer((_, response) =>
  pool.query('UPDATE hits SET n = n + 1').then(() => response.end()),
);
after(() => (server.close(), pool.end()));

function dropNatively() {
  const libpq = createRequire(import.meta.url)(LIBPQ_LOADER).load('libpq.so.5');
  const connection = libpq.func('void *PQconnectdb(str)')(
    `host=127.0.0.1 port=${OWN} user=postgres dbname=postgres`,
  );
  assert.equal(libpq.func('int PQstatus(void *)')(connection), 0);
  libpq.func('void *PQexec(void *, str)')(connection, 'DROP TABLE IF EXISTS native');
}

test('counts', async () => {
  if (LIBPQ_LOADER) dropNatively();
  await pool.query('CREATE TABLE hits (id int PRIMARY KEY, n int); INSERT INTO hits VALUES (1, 0)');
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { ok } = await fetch(`http://127.0.0.1:${server.address().port}/hit`, { method: 'POST' });
  assert.ok(ok);
});
