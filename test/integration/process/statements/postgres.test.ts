import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { postgres } from '../../../../harness/databases/postgres/service.ts';
import { withPostgres } from '../../../../harness/databases/postgres/client.ts';
import { PostgresFraming } from '../../../../harness/databases/postgres/framing.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { converse, judge, startServer } from './conversation.ts';

const SCHEMA = `
  CREATE TABLE t (n int); CREATE TABLE u (n int UNIQUE DEFERRABLE INITIALLY DEFERRED);
  CREATE FUNCTION put() RETURNS void LANGUAGE sql AS 'INSERT INTO t VALUES (1)';
  CREATE FUNCTION peek() RETURNS bigint STABLE LANGUAGE sql AS 'SELECT count(*) FROM t';
  CREATE PROCEDURE store() LANGUAGE sql AS 'INSERT INTO t VALUES (1)'`;

const int = (value) => Buffer.from(value.toString(16).padStart(8, '0'), 'hex').toString('latin1');
const message = (type, body = '') => `${type}${int(body.length + 4)}${body}`;
const query = (sql) => message('Q', `${sql}\0`);
const parse = (sql) => message('P', `\0${sql}\0\0\0`);
const bind = (sql, portal = '') => parse(sql) + message('B', `${portal}\0\0\0\0\0\0\0\0`);
const execute = (portal = '', rows = 0) => message('E', `${portal}\0${int(rows)}`);
const run = (sql) => bind(sql) + message('D', 'P\0') + execute();
const [SYNC, FLUSH] = [message('S'), message('H')];
const LOGIN = message('', `${int(196_608)}user\0postgres\0\0`);
const COPY = 'COPY t FROM STDIN';
const COPY_BEGINS = `G${int(9)}`;
const rows = (text) => message('d', text) + message('c');
const DIVISION = 'error: division by zero';

/** What the client sends, and its statements with their outcomes. `data` may wait until the server asks for it. */
const EXCHANGES = [
  { send: query('SELECT 1; SELECT 2'), get: ['SELECT 1; SELECT 2 → SELECT 1: 2'] },
  { send: query(''), get: [' → ok'] },
  { send: query('SELECT 1/0'), get: [`SELECT 1/0 → ${DIVISION}`] },
  { send: run('') + run('SELECT 3') + SYNC, get: [' → ok', 'SELECT 3 → SELECT 1: 3'] },
  { send: run('SELECT 4') + FLUSH + SYNC + SYNC, get: ['SELECT 4 → SELECT 1: 4'] },
  { send: run('SELECT 5') + query('SELECT 6'), get: ['SELECT 5 → SELECT 1: 5', 'SELECT 6 → SELECT 1: 6'] },
  { send: parse('SELECT 7') + message('D', 'S\0') + SYNC, get: ['(prepare) SELECT 7 → ok'] },
  { send: parse('x') + SYNC, get: ['(prepare) x → error: syntax error at or near "x"'] },
  {
    send: run('SELECT 8') + run('SELECT 1/0') + query('SELECT 9') + run('SELECT 10') + SYNC,
    get: ['SELECT 8 → SELECT 1: 8', `SELECT 1/0 → ${DIVISION}`, 'SELECT 9 → skipped', 'SELECT 10 → skipped'],
  },
  {
    send: run('INSERT INTO u VALUES (1), (1)') + SYNC,
    get: ['INSERT INTO u VALUES (1), (1) → error: duplicate key value violates unique constraint "u_n_key"'],
  },
  {
    send:
      bind('VALUES (1), (2)', 'a') +
      bind('SELECT 3', 'b') +
      execute('a', 1) +
      execute('b') +
      execute('a') +
      message('C', 'Pa\0') +
      SYNC,
    get: ['VALUES (1), (2) → suspended: 1', 'SELECT 3 → SELECT 1: 3', 'VALUES (1), (2) → SELECT 1: 2'],
  },
  { send: run('DROP TABLE IF EXISTS x') + SYNC, get: ['DROP TABLE IF EXISTS x → DROP TABLE'] },
  { send: query('LISTEN a; NOTIFY a'), get: ['LISTEN a; NOTIFY a → NOTIFY'] },
  // The function with this id is pg_backend_pid.
  { send: message('F', `${int(2026)}\0\0\0\0\0\0`), get: ['(function call) → FUNCTION'] },
  { send: run('COPY (SELECT 1) TO STDOUT') + SYNC, get: ['COPY (SELECT 1) TO STDOUT → COPY 1'] },
  { send: query(COPY), data: SYNC + rows('1\n'), get: [`${COPY} → COPY 1`] },
  { send: run(COPY) + SYNC, data: rows('1\n2\n') + SYNC, get: [`${COPY} → COPY 2`] },
  { send: run(COPY) + FLUSH, data: rows('') + SYNC, get: [`${COPY} → COPY 0`] },
  {
    send: run(COPY) + SYNC,
    data: rows('x\n') + SYNC,
    get: [`${COPY} → error: invalid input syntax for type integer: "x"`],
  },
  {
    send: run(COPY) + SYNC,
    data: message('f', 'no\0') + SYNC,
    get: [`${COPY} → error: COPY from stdin failed: no`],
  },
];

describe('the framing of a real PostgreSQL', () => {
  let server;
  before(async function () {
    requirePrograms(this, 'pg_createcluster');
    server = await startServer(postgres({ settings: { fsync: 'off' } }));
    await server.ready();
    await withPostgres(server.address, 10_000, (client) => client.query(SCHEMA));
    await server.ready();
  });
  after(() => server?.stop());

  /** Returns when the server has responded to all that was sent. The mark's own statement is left out. */
  async function settle(talk) {
    talk.send(query('ROLLBACK; SHOW port'));
    await talk.hear(`SHOW\0${message('Z', 'I')}`);
    assert.equal(talk.replies.length, talk.texts.length);
    talk.texts.pop();
    talk.replies.pop();
  }

  it('should pair each statement with its own reply', async () => {
    const step = fc.record({ exchange: fc.constantFrom(...EXCHANGES), waits: fc.boolean() });
    const pairs = async (steps, chunkBytes) => {
      using talk = converse(server.port, new PostgresFraming(), chunkBytes);
      talk.send(LOGIN);
      for (const { exchange, waits } of steps) {
        if (waits) await settle(talk);
        talk.send(exchange.send);
        if (waits && exchange.data !== undefined) await talk.hear(COPY_BEGINS);
        talk.send(exchange.data ?? '');
      }
      await settle(talk);
      assert.deepEqual(
        talk.texts.map((text, at) => `${text} → ${talk.replies[at].outcome}`),
        steps.flatMap(({ exchange }) => exchange.get),
      );
    };
    const steps = fc.array(step, { minLength: 5, maxLength: 20 });
    await fc.assert(fc.property(steps, fc.integer({ min: 1, max: 200 }), pairs), {
      seed: 1,
      numRuns: 40,
    });
  });

  for (const [expected, ...texts] of [
    ['write', '-- a note\nINSERT INTO t VALUES (1)'],
    ['write', 'INSERT INTO t VALUES (1); SELECT 1'],
    ['write', 'BEGIN', 'INSERT INTO t VALUES (1)', 'COMMIT'],
    ['doubt', '/* a */ WITH a AS (INSERT INTO t VALUES (1) RETURNING n) SELECT * FROM a'],
    ['doubt', 'WITH a AS (INSERT INTO t VALUES (1)) DELETE FROM t WHERE false'],
    ['doubt', 'SELECT put()'],
    ['doubt', 'SELECT * FROM public."put" /* ( */ ()'],
    ['doubt', `SELECT '${'x'.repeat(5000)}', put()`],
    ['doubt', 'CALL store()'],
    ['doubt', 'DO $$ BEGIN PERFORM put(); END $$'],
    ['doubt', 'DO $$ BEGIN PERFORM put(); COMMIT; PERFORM 1/0; END $$'],
    ['doubt', COPY],
    ['doubt', 'TRUNCATE u'],
    ['doubt', 'SELECT 1 INTO TEMP v'],
    ['doubt', 'EXPLAIN ANALYZE INSERT INTO t VALUES (1)'],
    ['doubt', 'PREPARE p AS SELECT put()', 'EXECUTE p'],
    ['doubt', 'BEGIN', 'SELECT put()', 'COMMIT'],
    ['doubt', 'BEGIN', 'INSERT INTO t VALUES (1)', 'COMMIT AND CHAIN'],
    ['doubt', 'BEGIN; INSERT INTO t VALUES (1); COMMIT; SELECT 1/0'],
    ['read', 'SELECT count(*), peek(), coalesce(max(n), 0) FROM t WHERE n IN (1, 2)'],
    ['read', "SELECT 'put()' FROM t FOR UPDATE -- insert"],
    ['read', 'UPDATE t SET n = 1 WHERE false'],
    ['read', 'INSERT INTO t (n) SELECT 1 WHERE false ON CONFLICT DO NOTHING'],
    ['read', 'SELECT put(), 1/0'],
    ['read', 'BEGIN', 'SELECT put()'],
    ['read', 'BEGIN', 'SELECT put()', 'ROLLBACK'],
  ])
    it(`should find a ${expected} in ${JSON.stringify(texts.join(' | ').slice(0, 80))}`, async () => {
      using talk = converse(server.port, new PostgresFraming(() => server.effects));
      talk.send(LOGIN + texts.map(query).join('') + rows('1\n'));
      await settle(talk);
      assert.equal(judge(talk.replies.at(-1)), expected);
    });
});
