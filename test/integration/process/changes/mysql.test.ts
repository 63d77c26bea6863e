/** The log of changes of MySQL or MariaDB, whichever comes first on PATH. All cases share a real server. */
import assert from 'node:assert/strict';
import { createConnection } from 'mysql2/promise';
import { openMysqlLog } from '../../../../harness/databases/mysql/log/server.ts';
import { mysql } from '../../../../harness/databases/mysql/service.ts';
import { readWhole } from '../../../../harness/databases/mysql/sql.ts';
import { findFootprint } from '../../../../harness/databases/footprint.ts';
import { MYSQL_PROTOCOL } from '../../../../harness/databases/mysql/protocol.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { until } from '../../../support/until.ts';
import { startServer } from '../statements/conversation.ts';

const ITEM =
  'CREATE TABLE item (id int AUTO_INCREMENT PRIMARY KEY, n int); INSERT INTO item VALUES (1, 1), (5, 5);';

describe('the log of changes of MySQL', () => {
  const opened = [];
  let server, app;

  async function connect() {
    const uri = `mysql://root@${server.address}/app`;
    const client = await createConnection({ uri, multipleStatements: true, rowsAsArray: true });
    opened.push(() => client.destroy());
    return Object.assign(async (...args) => (await client.query(...args))[0], { backend: client.threadId });
  }

  async function open(setup, lockTimeoutMs = 120_000) {
    await app(setup);
    const log = await openMysqlLog({ name: 'db', wire: 'mysql', address: server.address }, { lockTimeoutMs });
    opened.push(() => log.close());
    return log;
  }

  /** The bytes of all rows, in the order of the server. */
  async function dump() {
    const tables = await app(`SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables
      WHERE table_schema IN ('app', 'other') ORDER BY 1`);
    const typeCast = (field) => field.buffer()?.toString('latin1');
    return Promise.all(tables.map((name) => app({ sql: 'SELECT * FROM ??', typeCast }, name)));
  }

  /** Returns the changes of the statements, and asserts that an undo takes them back. */
  async function tryOut(log, statements) {
    const start = await dump();
    const position = await log.mark();
    await app(statements);
    assert.notDeepEqual(await dump(), start);
    const changes = await log.read(position);
    await log.undo(position);
    assert.deepEqual(await dump(), start);
    assert.deepEqual(await log.read(position), []);
    return changes.map(({ table, before, after }) => [table, before, after]);
  }
  const listTables = async (log, statements) =>
    (await tryOut(log, statements)).map(([table]) => table).join(' ');
  const insert = async () => (await app('INSERT INTO item (n) VALUES (0)')).insertId;

  before(async function () {
    requirePrograms(this, 'mariadb-install-db');
    // With one cache of tables, all connections share the compiled triggers.
    server = await startServer(
      mysql({
        settings: {
          innodb_flush_log_at_trx_commit: 0,
          table_open_cache_instances: 1,
          innodb_autoinc_lock_mode: 1,
        },
      }),
    );
    await server.ready();
  });
  beforeEach(async () => {
    app = await connect();
    await app('DROP DATABASE IF EXISTS other; DROP DATABASE app; CREATE DATABASE app; USE app');
  });
  afterEach(() => Promise.all(opened.splice(0).map((close) => close())));
  after(() => server?.stop());

  it('should report the net effect on each row, and nothing of a rollback', async () => {
    const changes = await tryOut(
      await open(ITEM),
      `BEGIN; DELETE FROM item; ROLLBACK; UPDATE item SET n = 2; UPDATE item SET n = 5 WHERE id = 5;
      INSERT INTO item (n) VALUES (6), (7); DELETE FROM item WHERE n = 7`,
    );
    assert.deepEqual(changes, [
      ['item', { id: 1, n: 1 }, { id: 1, n: 2 }],
      ['item', null, { id: 6, n: 6 }],
    ]);
  });

  it('should log a write whose trigger has first fired in an undo', async () => {
    const log = await open('CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)');
    assert.equal(await listTables(log, 'INSERT INTO t VALUES (2)'), 't');
    assert.equal(await listTables(log, 'DELETE FROM t'), 't');
  });

  it('should list the latest rows, and log the removal of a row that nothing refers to', async () => {
    const log = await open(`${ITEM} CREATE TABLE part (item int, FOREIGN KEY (item) REFERENCES item (id));
      INSERT INTO part VALUES (1), (1)`);
    const position = await log.mark();
    const rows = [...(await log.listRows('item', 'app')), (await log.listRows('part', 'app'))[0]];
    assert.deepEqual(
      rows.map(({ values }) => values),
      [{ id: 5, n: 5 }, { id: 1, n: 1 }, { item: 1 }],
    );
    assert.deepEqual(await Promise.all(rows.map((row) => row.remove())), [true, false, true]);
    assert.deepEqual(
      (await log.read(position)).map(({ before }) => before),
      [{ id: 5, n: 5 }, { item: 1 }],
    );
  });

  it('should log writes under LOCK TABLES', async () => {
    const log = await open(`${ITEM} CREATE TABLE t (id serial)`);
    const writes = 'INSERT INTO t VALUES (); DELETE FROM item WHERE id = 1; UPDATE item SET n = 0';
    assert.equal(
      await listTables(log, `LOCK TABLES t WRITE, item WRITE; ${writes}; UNLOCK TABLES`),
      'item item t',
    );
  });

  it('should undo cascades of any depth, also in another database and from a row that ends as it was', async () => {
    const log = await open(`${ITEM} CREATE DATABASE other;
      CREATE TABLE part (id int PRIMARY KEY, item int, up int,
        FOREIGN KEY (item) REFERENCES item (id) ON DELETE CASCADE ON UPDATE CASCADE,
        FOREIGN KEY (up) REFERENCES part (id) ON DELETE CASCADE);
      CREATE TABLE other.note (id serial, part int, FOREIGN KEY (part) REFERENCES app.part (id) ON DELETE SET NULL);
      INSERT INTO part VALUES (1, 1, NULL), (2, 5, 1); INSERT INTO other.note VALUES (1, 2)`);
    assert.equal(await listTables(log, 'DELETE FROM item WHERE id = 1'), 'item part part other.note');
    assert.equal(
      await listTables(log, 'DELETE FROM item WHERE id = 5; INSERT INTO item VALUES (5, 5)'),
      'part other.note',
    );
    assert.equal(await listTables(log, 'UPDATE item SET id = 2 WHERE id = 1'), 'item item part');
    assert.equal(await listTables(log, 'UPDATE item SET n = 2 WHERE id = 1'), 'item');
  });

  it('should restore values exactly, whatever the settings of the application', async () => {
    const log = await open(String.raw`SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = '+02:00';
      CREATE TABLE t (id serial, big bigint, sum decimal(30, 4), f float, d double, flag bool, bits bit(64), b blob,
        j json, s text, old char(3) CHARSET latin1, e enum('2', '1'), y year, z int(4) zerofill, day date, p point,
        at timestamp(3) NULL ON UPDATE CURRENT_TIMESTAMP(3), twice int AS (z * 2), kept int AS (z + 1) STORED);
      INSERT INTO t VALUES (0, 9007199254740993, 1.5, 16777215, 1e-300, true, ~0, X'00ff27', '{"a": [1.0]}',
        'it''s \\ \0\n😀?', 'é', '1', 0, 7, '0000-00-00', POINT(1, 2), '2020-01-01 02:00:00.123', DEFAULT, DEFAULT);
      INSERT INTO t () VALUES ()`);
    const [[, row]] = await tryOut(log, 'UPDATE t SET z = 8');
    assert.deepEqual(
      [row.big, row.sum, row.flag, row.b, row.z, row.twice, row.at],
      ['9007199254740993', 1.5, true, '\\x00ff27', 7, 14, '2020-01-01T00:00:00.123+00:00'],
    );
    assert.deepEqual(await app('SELECT id FROM t WHERE f = 16777215'), [[0]]);
  });

  for (const [type, first, second] of [
    ['bigint', '9007199254740992', '9007199254740993'],
    ['varchar(9) CHARSET latin1', "'é,'''", "'É,'''"],
    ['varchar(9) COLLATE utf8mb4_bin', "''", "'😀'"],
    ['binary(2)', "X'ff00'", "X'fe00'"],
    ['datetime(3)', "'2020-01-01'", "'2020-01-01 00:00:00.001'"],
    ['timestamp', "'2020-01-01'", "'2020-01-02'"],
    ['float', '0.1', '0.2'],
  ])
    it(`should find rows by a key with ${type}, in a table with odd names`, async () => {
      const [table, column] = ["`Or``der '?`", '`k``ey ?`'];
      const log = await open(`SET time_zone = '+02:00';
        CREATE TABLE ${table} (${column} ${type}, n int, PRIMARY KEY (${column}, n));
        INSERT INTO ${table} VALUES (${first}, 1), (${first}, 2)`);
      assert.equal((await tryOut(log, `UPDATE ${table} SET ${column} = ${second} WHERE n = 1`)).length, 2);
    });

  it('should restore equal rows and their order in a table without a key', async () => {
    const log = await open('CREATE TABLE t (n int); INSERT INTO t VALUES (2), (1), (2)');
    assert.deepEqual(await tryOut(log, 'DELETE FROM t LIMIT 1'), [['t', { n: 2 }, null]]);
  });

  it('should undo more rows than fit into one statement', async () => {
    const log = await open(ITEM + 'INSERT INTO item (n) SELECT n FROM item;'.repeat(8));
    assert.equal((await tryOut(log, 'UPDATE item SET n = 0')).length, 512);
  });

  it('should undo what a rollback leaves in MyISAM, and refuse a write to an unusual engine', async () => {
    const log = await open(
      'CREATE TABLE t (n int) ENGINE = MyISAM; CREATE TABLE c (n int NOT NULL) ENGINE = CSV',
    );
    assert.equal(await listTables(log, 'BEGIN; INSERT INTO t VALUES (1); ROLLBACK'), 't');
    await assert.rejects(tryOut(log, 'INSERT INTO c VALUES (1)'), /wrote to c, a table with the engine CSV/);
  });

  it("should log what the application's triggers write, keep their order, and fire none in an undo", async () => {
    const log = await open(`${ITEM} CREATE TABLE audit (id serial, what text); SET sql_mode = 'ANSI';
      CREATE TRIGGER a BEFORE INSERT ON item FOR EACH ROW SET NEW.n = NEW.n * 2;
      CREATE TRIGGER b BEFORE INSERT ON item FOR EACH ROW PRECEDES a BEGIN SET NEW.n = NEW.n + 1; END;
      CREATE TRIGGER c AFTER DELETE ON item FOR EACH ROW INSERT INTO "audit" (what) VALUES ('it''s ' || OLD.n) -- c`);
    assert.deepEqual(await tryOut(log, 'REPLACE INTO item VALUES (1, 2)'), [
      ['audit', null, { id: 1, what: "it's 1" }],
      ['item', { id: 1, n: 1 }, { id: 1, n: 6 }],
    ]);
    assert.deepEqual(log.schema.triggered, ['item']);
  });

  it('should repeat, list and skip ids, also those of a rollback and of a new table', async () => {
    const log = await open('CREATE TABLE item (id serial, n int)');
    const position = await log.mark();
    await app('BEGIN; INSERT INTO item (n) VALUES (0), (0); ROLLBACK');
    await log.read(position);
    const ids = log.listIds(position);
    assert.deepEqual(ids, [{ service: 'db', sequence: '`app`.`item`', first: 1, last: 2 }]);
    await log.undo(position);
    await log.skipIds(ids);
    assert.equal(await insert(), 3);
    await log.undo(position);
    assert.equal(await insert(), 1);
    assert.deepEqual(await app('SELECT LAST_INSERT_ID()'), [[1]]);
  });

  it('should redo rows and ids after trials from earlier states', async () => {
    const log = await open(ITEM);
    const first = await log.mark();
    await insert();
    const second = await log.mark();
    await app('UPDATE item SET n = 9 WHERE id = 6; DELETE FROM item WHERE id = 1');
    const present = await dump();
    const redo = await log.prepareRedo(first);
    for (const position of [second, first]) await insert().then(() => log.undo(position));
    await redo();
    assert.deepEqual(await dump(), present);
    assert.equal((await log.read(second)).length, 2);
    assert.equal(await insert(), 7);
  });

  it('should undo TRUNCATE, and reach back beyond DDL that leaves the tables as they were', async () => {
    const log = await open(ITEM);
    for (const statements of [
      'TRUNCATE item',
      `DROP TABLE item; ${ITEM} DELETE FROM item`,
      'CREATE TABLE fresh LIKE item; RENAME TABLE item TO old, fresh TO item; DROP TABLE old',
      'BEGIN; DELETE FROM item; CREATE TABLE IF NOT EXISTS item (n int); ROLLBACK',
    ])
      assert.equal(await listTables(log, statements), 'item item');
    assert.equal(await insert(), 6);
  });

  it('should refuse to reach back beyond a new, altered or dropped table, and log what follows', async () => {
    const log = await open(ITEM);
    for (const [statements, deed] of [
      ['RENAME TABLE item TO old; CREATE TABLE item LIKE old', 'created the table old'],
      ['ALTER TABLE item RENAME COLUMN id TO code; INSERT INTO item () VALUES ()', 'altered the table item'],
      ['DROP TABLE old', 'dropped the table old'],
    ]) {
      const position = await log.mark();
      await app(statements);
      await assert.rejects(log.undo(position), {
        name: 'UsageError',
        message: /cannot be undone; create and/,
      });
      assert.equal(log.findBarrier(position), deed);
      assert.equal(await listTables(log, 'INSERT INTO item () VALUES ()'), 'item');
    }
  });

  it('should read beside an open transaction, and undo only once that has let go of the row', async () => {
    const log = await open(ITEM, 1000);
    const position = await log.mark();
    await app('UPDATE item SET n = 2; BEGIN; UPDATE item SET n = 3');
    assert.equal((await log.read(position))[0].after.n, 2);
    await assert.rejects(log.undo(position), /still holds a lock after 1000 ms/);
    await app('COMMIT');
    await log.undo(position);
    assert.deepEqual(await app('SELECT n FROM item'), [[1], [5]]);
  });

  it('should leave a counter to the next undo while an open transaction uses its table', async () => {
    const log = await open(ITEM);
    const position = await log.mark();
    await app('BEGIN').then(insert);
    await log.undo(position);
    await app('COMMIT');
    await log.undo(position);
    assert.equal(await insert(), 6);
  });

  for (const [lock, take, wait] of [
    ['a row', 'BEGIN; UPDATE item SET n = 2', 'SELECT * FROM item WHERE id = 1 FOR UPDATE'],
    ['a shared lock', 'BEGIN; UPDATE item SET n = 2', 'SELECT * FROM item LOCK IN SHARE MODE'],
    ['a gap', 'BEGIN; SELECT * FROM item WHERE id = 3 FOR UPDATE', 'INSERT INTO item VALUES (2, 2)'],
    ['metadata', 'LOCK TABLES item WRITE', 'SELECT * FROM item'],
    ['GET_LOCK', "DO GET_LOCK('a', 0)", "DO GET_LOCK('a', 600)"],
  ])
    it(`should see a wait for ${lock}`, async () => {
      const log = await open(ITEM);
      const other = await connect();
      await app(take);
      const waiting = other(wait);
      await until(() => log.isBlocked([other.backend]));
      assert.equal(await log.isBlocked([app.backend]), false);
      await app("COMMIT; UNLOCK TABLES; DO RELEASE_LOCK('a')");
      await waiting;
      assert.equal(await log.isBlocked([other.backend]), false);
    });

  it('should see a wait for the lock of AUTO_INCREMENT', async () => {
    const log = await open(ITEM);
    const other = await connect();
    const release = await log.holdCommit(app.backend);
    const held = app('INSERT INTO item (n) SELECT 0');
    await until(() => log.isBlocked([app.backend]));
    const waiting = other('INSERT INTO item (n) SELECT 0');
    await until(() => log.isBlocked([other.backend]));
    await release();
    await Promise.all([held, waiting]);
    assert.equal(await log.isBlocked([other.backend]), false);
  });

  it('should not take a past deadlock over a gap for a wait', async () => {
    const log = await open(ITEM);
    const both = [app, await connect()];
    for (const one of both) await one('BEGIN; SELECT * FROM item WHERE id = 3 FOR UPDATE');
    const results = await Promise.allSettled(both.map((one) => one('INSERT INTO item VALUES (3, 3)')));
    assert.deepEqual(
      results.flatMap(({ reason }) => reason?.code ?? []),
      ['ER_LOCK_DEADLOCK'],
    );
    assert.equal(await log.isBlocked(both.map(({ backend }) => backend)), false);
  });

  it('should hold one connection between its write and its commit', async () => {
    const log = await open(ITEM);
    const other = await connect();
    const release = await log.holdCommit(app.backend);
    const held = insert();
    await until(() => log.isBlocked([app.backend]));
    await other('INSERT INTO item (n) VALUES (0)');
    assert.deepEqual(await other('SELECT id FROM item WHERE n = 0'), [[7]]);
    await release();
    assert.equal(await held, 6);
  });

  it('should fail, and not wait, once the server has ended its connection', async () => {
    const log = await open(ITEM);
    const [[id]] = await app('SELECT max(id) FROM information_schema.processlist');
    await app('KILL ?', [id]);
    await assert.rejects(log.mark(), { name: 'HarnessError', message: /^db: could not log changes/ });
  });

  it('should tell the key, the roles of the columns and the constraints', async () => {
    const log = await open(`${ITEM} CREATE TABLE t (a int UNIQUE, id serial, token char(36) DEFAULT (uuid()),
      price decimal(5, 2), FOREIGN KEY (a) REFERENCES item (id))`);
    const position = await log.mark();
    await app('INSERT INTO t () VALUES ()');
    const [{ key, roles, constraints }] = await log.read(position);
    assert.deepEqual(
      [key, roles],
      [['id'], { a: 'reference', id: 'generated', token: 'generated', price: 'amount' }],
    );
    assert.deepEqual(constraints, { parents: { a: 'item' }, uniqueKeys: [['a'], ['id']] });
  });

  it('should tell which tables a statement may touch', async () => {
    const { schema } = await open(`${ITEM} CREATE DATABASE other; CREATE TABLE other.item (n int);
      CREATE TABLE Users (n int); CREATE VIEW Few AS SELECT 1; CREATE FUNCTION Take() RETURNS int RETURN 1`);
    const find = (template) =>
      findFootprint(
        { database: 'app', template, reading: readWhole(template).reading },
        MYSQL_PROTOCOL,
        schema,
      );
    for (const [sql, reads, writes] of [
      ['SELECT * FROM Users, item', 'Users,item', ''],
      ['INSERT INTO `app`.`Users` SELECT * FROM other.item', 'Users,other.item', 'Users'],
      ['UPDATE item JOIN Users AS u USING (n) SET u.n = 1', 'item,Users', 'Users'],
      ['UPDATE Users JOIN item USING (n) SET id = 1', 'Users,item', 'Users,item'],
      ['DELETE u FROM item JOIN Users u USING (n)', 'item,Users', 'Users'],
      ['DELETE IGNORE FROM item WHERE n IN (SELECT n FROM Users)', 'item,Users', 'item'],
      ['SELECT * FROM `Few`', '*', ''],
      ['UPDATE (item JOIN Users) SET id = 1', '*', '*'],
      ['SELECT take()', '*', '*'],
    ])
      assert.deepEqual([find(sql).mayRead.join(), find(sql).mayWrite.join()], [reads, writes], sql);
  });
});
