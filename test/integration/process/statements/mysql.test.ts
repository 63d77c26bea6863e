/** All that needs a real MySQL or MariaDB shares one server, because its first start takes seconds. */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { Duplex, Transform } from 'node:stream';
import { createConnection } from 'mysql2/promise';
import { LOOPBACK, choosePort } from '../../../../harness/cluster/ports.ts';
import { DATABASES } from '../../../../harness/databases/kinds.ts';
import { mysql } from '../../../../harness/databases/mysql/service.ts';
import { InvariantReader } from '../../../../harness/invariants/external/invariant.ts';
import { MysqlFraming } from '../../../../harness/databases/mysql/framing.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { judge, startServer } from './conversation.ts';

const TIMEOUT_MS = 60_000;
const SCHEMA = `
  DROP DATABASE app; CREATE DATABASE app; USE app;
  CREATE TABLE item (id int PRIMARY KEY, stock int); INSERT INTO item VALUES (1, 3);
  CREATE TABLE sale (id serial, token varchar(20) UNIQUE);
  CREATE VIEW negative AS SELECT * FROM item WHERE stock < 0;
  DELIMITER //
  CREATE DEFINER=\`gone\`@\`%\` FUNCTION take() RETURNS int BEGIN UPDATE item SET stock = stock - 1; RETURN 1; END//
  CREATE FUNCTION fails() RETURNS int BEGIN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'oversold'; RETURN 1; END//
  CREATE PROCEDURE report() BEGIN SELECT 1 AS n; SELECT 2 AS n; END//`;

describe('a real MySQL', () => {
  let server;
  const run = (setup) => mysql({ setup }).setup({ reach: { db: server.address }, timeoutMs: TIMEOUT_MS });

  before(async function () {
    requirePrograms(this, 'mariadb-install-db');
    server = await startServer(mysql());
    await server.ready();
  });
  beforeEach(() => run(SCHEMA));
  after(() => server?.stop());

  it('should be ready only where it listens', async () => {
    const isReady = (db) => mysql().ready({ reach: { db }, timeoutMs: TIMEOUT_MS });
    assert.equal(await isReady(server.address), true);
    await assert.rejects(isReady(`${LOOPBACK}:${await choosePort()}`), /ECONNREFUSED/);
  });

  it('should name the line of an error in its setup, and the likely cause', async () => {
    await assert.rejects(run('DO 1;\n\nDROP TABLE nothing'), {
      name: 'UsageError',
      message: "mysql: setup:3: Unknown table 'app.nothing'",
    });
    await assert.rejects(run('-- nothing here'), /setup: expected SQL, but it has no statement/);
    await assert.rejects(run('SET unheard_of = 1'), /setup:1: .*name that one in `version`/);
    await assert.rejects(run('CREATE PROCEDURE p() BEGIN DO 1; END'), /setup:1: .*`DELIMITER \/\/`/);
  });

  describe('with mysql2 behind the framing', () => {
    /** The statements of the last `record`, with their replies. */
    let seen;

    /** Runs each call of the driver, and returns a line for each statement. */
    async function record(...calls) {
      const { writes } = await DATABASES.mysql.readCatalog(server.address, TIMEOUT_MS);
      const framing = new MysqlFraming(() => new Map(writes.map((name) => [name, 'write'])));
      seen = [];
      const lines = [];
      const tap = (see) => new Transform({ transform: (bytes, _, done) => done(void see(bytes), bytes) });
      const writable = tap((bytes) => seen.push(...framing.sent(bytes)));
      const readable = tap((bytes) => {
        for (const reply of framing.received(bytes, true)) {
          const { text } = Object.assign(seen[lines.length], reply, { backend: framing.backend });
          lines.push(`${text} → ${reply.outcome} (${framing.isInTransaction ? 'inside' : judge(reply)})`);
        }
      });
      const socket = connect(server.port, LOOPBACK);
      writable.pipe(socket).pipe(readable);
      try {
        const stream = Duplex.from({ writable, readable });
        const client = await createConnection({
          stream,
          user: 'root',
          database: 'app',
          multipleStatements: true,
        });
        for (const call of calls)
          await (typeof call === 'string' ? client.query(call) : call(client)).catch(() => undefined);
      } finally {
        socket.destroy();
      }
      return lines;
    }
    const assertLines = async (...lines) =>
      assert.deepEqual(await record(...lines.map((line) => line.split(' → ')[0])), lines);

    it('should know the connection and follow its database', async () => {
      const logInAgain = (client) => client.changeUser({ database: 'sys' });
      await record('SELECT CONNECTION_ID()', 'USE `mysql`', 'USE nothing', 'DO 1', logInAgain, 'DO 1');
      assert.equal(seen[0].outcome, `SELECT 1: ${seen[0].backend}`);
      assert.deepEqual(
        [0, 3, 4].map((at) => seen[at].database),
        ['app', 'mysql', 'sys'],
      );
    });

    it('should give equal checksums only to equal rows, also long ones', async () => {
      await record(...['a', 'a', 'b'].map((end) => `SELECT concat(repeat('x', 99999), '${end}')`));
      assert.equal(seen[0].checksum, seen[1].checksum);
      assert.notEqual(seen[0].checksum, seen[2].checksum);
    });

    it('should give one source to all values, and none to a statement that is only prepared', async () => {
      const values = ['1', '-1.5', 'NULL', "X'ff'", '0xab', '"a"', String.raw`'it\'s'`];
      await record(
        (client) => client.execute('SELECT `id` = ? FROM item', [1]),
        ...values.map((value) => `SELECT \`id\` = ${value} FROM item # ${value}`),
      );
      assert.deepEqual(
        [...new Set(seen.map(({ source }) => source))],
        [undefined, `select "id" = '' from item`],
      );
    });

    it('should see implicit commits, but only inside a transaction', async () => {
      const write = 'UPDATE item SET stock = stock + 1';
      for (const [last, kind, ending] of [
        ['SET autocommit=1', 'commit', '(write)'],
        ['BEGIN', 'commit', '(inside)'],
        ['DROP TABLE nothing', 'write', '(write)'],
        ['DROP TEMPORARY TABLE nothing', 'write', '(inside)'],
        ['SAVEPOINT `a-1`', 'other', '(inside)'],
      ]) {
        const lines = await record('SET autocommit=1', 'SET autocommit=0', write, last);
        assert.deepEqual(
          seen.map(({ reading }) => reading.kind),
          ['other', 'other', 'write', kind],
        );
        assert.ok(lines[3].endsWith(ending), lines[3]);
      }
    });

    it('should tell writes from reads, and from what may be either', () =>
      assertLines(
        'SELECT stock, NULL FROM item → SELECT 1: 3, null (read)',
        "SELECT concat('a', stock) FROM item → SELECT 1 (read)",
        'UPDATE item SET stock = 4 → UPDATE 1 (write)',
        'DELETE FROM sale → DELETE 0 (read)',
        'SELECT take() → SELECT 1: 1 (doubt)',
        'CALL report() → CALL (doubt)',
        'CALL report(); UPDATE item SET stock = 5; SELECT 1 → SELECT 1: 1 (write)',
        "UPDATE item SET stock = 6; DROP TABLE nothing → error: Unknown table 'app.nothing' (write)",
      ));

    it('should follow transactions, also without autocommit', () =>
      assertLines(
        'BEGIN → BEGIN (inside)',
        'UPDATE item SET stock = 4 → UPDATE 1 (inside)',
        'ROLLBACK → ROLLBACK (read)',
        'SET autocommit = 0 → SET (read)',
        'UPDATE item SET stock = 5 → UPDATE 1 (inside)',
        'SAVEPOINT a; ROLLBACK TO a → SAVEPOINT (inside)',
        'COMMIT → COMMIT (write)',
        'SELECT stock FROM item → SELECT 1: 5 (inside)',
        'COMMIT → COMMIT (doubt)',
        'UPDATE item SET stock = 6 → UPDATE 1 (inside)',
        'SET autocommit = 1 → SET (write)',
      ));

    it('should show parameters, but neither secrets nor logins', async () => {
      const insert = 'INSERT INTO sale (id, token) VALUES (?, ?)';
      const lines = await record(
        (client) => client.execute(insert, [1, 'hunter2']),
        (client) => client.changeUser({ user: 'root', database: 'app' }),
        (client) => client.execute(insert, [2, 'hunter2']),
        (client) =>
          client.execute('SELECT stock FROM item WHERE ? IS NULL OR ?', [null, new Date(2020, 0, 2, 3)]),
      );
      assert.deepEqual(
        lines.filter((line) => !line.startsWith('(prepare)')),
        [
          `${insert} -- 1, *** → INSERT 1 (write)`,
          `${insert} -- 2, *** → error: Duplicate entry '***' (read)`,
          'SELECT stock FROM item WHERE ? IS NULL OR ? -- null, 2020-01-02 03:00:00 → SELECT 1: 3 (read)',
        ],
      );
    });
  });

  describe('under an invariant', () => {
    const NEGATIVE = 'SELECT * FROM negative';
    const look = (check, address = server.address) =>
      new InvariantReader(check, [{ name: 'db', wire: 'mysql', address }]).look({
        succeeded: [],
        wantsDigest: true,
        phase: 'last',
        timeoutMs: TIMEOUT_MS,
      });

    it('should hold until a query returns rows, or a function signals', async () => {
      assert.equal((await look(NEGATIVE)).outcome, 'held');
      await run('UPDATE item SET stock = -1');
      assert.deepEqual((await look(NEGATIVE)).violations, [{ id: 1, stock: -1 }]);
      assert.deepEqual((await look('SELECT fails()')).violations, ['oversold']);
      assert.deepEqual((await look('CALL report()')).violations, [{ n: 1 }, { n: 2 }]);
    });

    it('should tell a wrong query from an unreachable server', async () => {
      for (const wrong of ['SELECT nothing', 'DELETE FROM item', 'DROP TABLE item', `${NEGATIVE}; SELECT 1`])
        await assert.rejects(look(wrong), { name: 'UsageError' });
      assert.equal((await look(NEGATIVE, `${LOOPBACK}:${await choosePort()}`)).outcome, 'unreachable');
    });

    it('should notice a change only in the tables that it reads, and list those that never had a row', async () => {
      const readsBoth = 'SELECT * FROM sale, negative';
      const { digest } = await look(NEGATIVE);
      assert.deepEqual((await look(readsBoth)).emptyTables, ['sale']);
      await run('INSERT INTO sale () VALUES (); DELETE FROM sale');
      assert.deepEqual((await look(readsBoth)).emptyTables, []);
      await run('INSERT INTO sale () VALUES ()');
      assert.equal((await look(NEGATIVE)).digest, digest);
      await run('UPDATE item SET stock = 2');
      assert.notEqual((await look(NEGATIVE)).digest, digest);
    });

    it('should read one snapshot, and not trust one of tables that have none', async () => {
      const isSteady = async ({ db }) => {
        const read = async () => (await db.query('SELECT stock FROM item WHERE id = ?', [1]))[0].stock;
        const first = await read();
        await run('UPDATE item SET stock = stock + 1');
        return first === (await read());
      };
      assert.partialDeepStrictEqual(await look(isSteady), { outcome: 'held', unprovenViolation: undefined });
      await run('ALTER TABLE item ENGINE = MyISAM');
      assert.equal((await look(isSteady)).outcome, 'unclear');
    });

    for (const change of [
      'TRUNCATE item; INSERT INTO item VALUES (1, 3)',
      'INSERT INTO next VALUES (1, 3); RENAME TABLE item TO old, next TO item',
    ])
      it(`should look again after ${change}`, async () => {
        await run('CREATE TABLE next LIKE item');
        let looks = 0;
        const hasItem = async ({ db }) => {
          await db.query('SELECT 1');
          if (++looks === 1) await run(change);
          return (await db.query('SELECT * FROM item')).length === 1;
        };
        assert.equal((await look(hasItem)).outcome, 'held');
        assert.equal(looks, 2);
      });
  });
});
