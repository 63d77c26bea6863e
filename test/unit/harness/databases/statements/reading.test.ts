import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { loadModule, parseSync } from 'libpg-query';
import { tokenizeSql } from '../../../../../harness/base/sql.ts';
import { HttpFraming } from '../../../../../harness/databases/http/framing.ts';
import * as mysql from '../../../../../harness/databases/mysql/sql.ts';
import { PostgresFraming } from '../../../../../harness/databases/postgres/framing.ts';
import { RedisFraming } from '../../../../../harness/databases/redis/framing.ts';
import { POSTGRES_DIALECT } from '../../../../../harness/databases/postgres/sql.ts';
import { readSql } from '../../../../../harness/databases/sql/reader.ts';
import { addValues, toFramed } from '../../../../../harness/databases/sql/statement.ts';
import { findReading, listFactsToSave } from '../../../../../harness/databases/statements/decode.ts';
import { extended, redisCommand, startup } from '../wire.ts';

const readFixture = (path) => readFileSync(new URL(`../../../../fixtures/${path}`, import.meta.url), 'utf8');
/** What Knex, Sequelize, TypeORM, Kysely and Drizzle have sent to a server. */
const OF_ORMS = Object.values(JSON.parse(readFixture('external/orm-statements.json'))).flat();
const BY_HAND = [
  'SELECT * FROM a, b x, (SELECT FROM c, d) y, LATERAL unnest(x.list, y.list) z JOIN e ON e.n = ARRAY[1, z], f',
  'SELECT * FROM ((a JOIN b USING (n, m)) LEFT JOIN ONLY c ON true), d ORDER BY n, m',
  'SELECT substring(s FROM n FOR m), trim(BOTH FROM s), n IS NOT DISTINCT FROM m FROM "Odd ""name""", Shop.Item',
  'SELECT update, delete, t.from, (insert) AS values FROM t WHERE copy = 1 AND lock = 2',
  "/* DELETE FROM a /* nested */ FROM z */ SELECT 'FROM b', $$ FROM c $$ -- FROM d\nFROM e",
  'SELECT FROM a WHERE n IN (SELECT n FROM b FOR SHARE) AND m = ANY (TABLE c)',
  'SELECT * FROM (VALUES (1), (2)) v (n), generate_series(1, 2) WITH ORDINALITY g, a',
  'SELECT n INTO kept FROM a',
  '(SELECT FROM a) UNION (WITH b AS (SELECT FROM c) SELECT FROM b) EXCEPT SELECT FROM b',
  'WITH gone (n) AS MATERIALIZED (DELETE FROM a RETURNING n), delete AS (TABLE gone) INSERT INTO b TABLE delete',
  'WITH a AS (UPDATE a SET n = 1 RETURNING n) UPDATE b SET (n, m) = (SELECT n, n FROM a), k = 1 FROM c, d',
  'INSERT INTO a AS x (n) WITH b AS (SELECT FROM c) SELECT 1 FROM b, d ON CONFLICT (n, m) DO UPDATE SET n = 1, m = 2',
  'INSERT INTO a (SELECT FROM b); INSERT INTO c DEFAULT VALUES',
  'DELETE FROM ONLY a USING (SELECT FROM b) x JOIN c USING (n), d RETURNING n, m',
  'MERGE INTO a USING (SELECT FROM b) x ON true WHEN MATCHED THEN UPDATE SET n = 1, m = 2',
  'BEGIN; LOCK TABLE a, b IN SHARE MODE; TRUNCATE c, ONLY d CASCADE; COMMIT',
  'COPY a (n) FROM STDIN; COPY b (n) TO STDOUT; COPY (DELETE FROM c RETURNING n) TO STDOUT',
  'EXPLAIN ANALYZE DELETE FROM a; DECLARE rows CURSOR WITH HOLD FOR SELECT FROM b',
];

function send(sql, ...values) {
  return new PostgresFraming().sent(Buffer.concat([startup(), extended(sql, ...values)]))[0];
}
const read = (sql, ...values) => send(sql, ...values).reading;
const listTables = ({ tables = [] }) => tables.map((use) => use.join(' '));

/** The tables and functions in the tree of PostgreSQL's own parser. */
function listByParser(sql) {
  const ACTIONS = { InsertStmt: 'insert', UpdateStmt: 'update', DeleteStmt: 'delete', MergeStmt: 'update' };
  const found = { tables: new Set(), calls: new Set() };
  const add = (action, { relname, schemaname }) =>
    found.tables.add([action, relname, schemaname].filter(Boolean).join(' '));
  function walk(node, type, outerAliases, outerAction) {
    if (typeof node !== 'object') return;
    const { withClause, ...rest } = node;
    const own = withClause?.ctes.map((cte) => cte.CommonTableExpr) ?? [];
    const listAliases = (count) => [...outerAliases, ...own.slice(0, count).map(({ ctename }) => ctename)];
    for (const [at, { ctequery }] of own.entries())
      walk(ctequery, '', listAliases(withClause.recursive ? Infinity : at), 'read');
    const locks = node.lockingClause !== undefined || type === 'LockStmt';
    const action = locks ? 'lock' : type === 'TruncateStmt' ? 'delete' : outerAction;
    if (type === 'RangeVar' && (node.schemaname || !outerAliases.includes(node.relname))) add(action, node);
    if (type in ACTIONS) add(ACTIONS[type], node.relation);
    if (type === 'CopyStmt' && node.relation) add(node.is_from ? 'insert' : 'read', node.relation);
    if (type === 'intoClause') add('insert', node.rel);
    if (type === 'FuncCall' && node.funcformat === 'COERCE_EXPLICIT_CALL')
      found.calls.add(node.funcname.at(-1).String.sval.toLowerCase());
    for (const { MergeWhenClause: when } of node.mergeWhenClauses ?? [])
      if (when.commandType !== 'CMD_NOTHING') add(when.commandType.slice(4).toLowerCase(), node.relation);
    for (const [name, child] of Object.entries(rest))
      if (name !== 'lockingClause') walk(child, name, listAliases(Infinity), action);
  }
  walk(parseSync(sql), '', [], 'read');
  return found;
}

describe("the reading of PostgreSQL's statements", () => {
  before(loadModule);

  it("should have the tables and functions that PostgreSQL's own parser finds", () => {
    for (const sql of [...OF_ORMS, ...BY_HAND]) {
      const [reading, { tables, calls }] = [read(sql), listByParser(sql)];
      assert.deepEqual(new Set(listTables(reading)), tables, sql);
      assert.deepEqual(calls.difference(new Set(reading.calls)), new Set(), sql);
      const changes = [...tables].some((table) => !/^(?:read|lock) /.test(table));
      assert.equal(reading.kind === 'write', changes || reading.isPartial === true, sql);
      assert.equal(reading.isPartial, sql.startsWith('CREATE') || undefined, sql);
    }
  });

  it('should keep a parameter whole that has a comma', () => {
    assert.deepEqual(read('UPDATE post SET title = $1 WHERE id = $2', 'Hello, world', '7'), {
      kind: 'write',
      tables: [['update', 'post']],
      picks: { id: ['7'] },
      sets: { title: ['Hello, world'] },
    });
  });

  it('should have each table of a join with commas', () => {
    assert.deepEqual(listTables(read('SELECT * FROM a, b')), ['read a', 'read b']);
  });

  it('should give values only to the columns that have them', () => {
    const readValues = (sql) => [read(sql, 'x').picks, read(sql, 'x').sets];
    const upsert =
      "INSERT INTO t (a, b) VALUES ($1::text, now()), ('O''Brien', -2) ON CONFLICT (a) DO UPDATE SET b = 3";
    assert.deepEqual(readValues(upsert), [{ a: ['x', "O'Brien"], b: ['-2'] }, { b: ['3'] }]);
    assert.deepEqual(readValues('INSERT INTO t VALUES (1, $1)'), [{ '': ['1', 'x'] }, undefined]);
    const update =
      'UPDATE t SET a = a + 1, b = (SELECT 1 FROM u WHERE c = 2), d = $1 WHERE t.e IN (3, 4) AND f NOT IN (5)';
    assert.deepEqual(readValues(update), [{ c: ['2'], e: ['3', '4'] }, { d: ['x'] }]);
  });

  it('should tell what a text does to the transaction', () => {
    for (const [sql, kind, control] of [
      ['/* request 1 */ start transaction', 'begin'],
      ['END', 'commit'],
      ['ROLLBACK', 'rollback'],
      ['ROLLBACK TO SAVEPOINT commit', 'other'],
      ['PREPARE later AS DELETE FROM t', 'other'],
      ['SELECT * FROM t FOR UPDATE', 'read'],
      ["SELECT 'commit; DELETE FROM t'", 'read'],
      ['BEGIN; UPDATE t SET n = 1', 'write', 'begin'],
      ['BEGIN; SELECT 1; COMMIT;', 'read', 'commit'],
    ])
      assert.deepEqual([read(sql).kind, read(sql).control], [kind, control], sql);
  });

  it('should find the table behind a long list of columns, and say if even that was cut', () => {
    const select = (count) => `SELECT ${'"a"."column", '.repeat(count)}1 FROM a WHERE id = $1`;
    assert.deepEqual(read(select(1000), '7'), {
      kind: 'read',
      tables: [['read', 'a']],
      picks: { id: ['7'] },
    });
    assert.deepEqual(read(select(3000), '7'), { kind: 'read', isPartial: true });
    assert.equal(read(`WITH b AS (${select(3000)}) DELETE FROM a`).kind, 'write');
  });

  it('should accept a text that ends anywhere, and keep the tables that it has so far', async () => {
    const property = fc.property(fc.constantFrom(...OF_ORMS, ...BY_HAND), fc.nat(), (sql, seed) => {
      const tokens = tokenizeSql(sql);
      const listNames = (count) =>
        readSql(tokens.slice(0, count), POSTGRES_DIALECT, true).reading.tables?.map(([, name]) => name) ?? [];
      // The last name may be that of a schema, or of a function.
      const lost = listNames(seed % tokens.length).filter((name) => !listNames(Infinity).includes(name));
      assert.ok(lost.length <= 1, lost.join());
    });
    await fc.assert(property, { seed: 1, numRuns: 500 });
  });

  it('should hide secrets, and no other values', () => {
    const insert = "INSERT INTO users (name, password, api_key) VALUES ('ann', 'hunter2', $1)";
    assert.deepEqual(read(insert, 'hunter3').picks, { name: ['ann'], password: ['***'], api_key: ['***'] });
    const setting = 'INSERT INTO settings (key, value) VALUES ($1, $2)';
    assert.deepEqual(read(setting, 'smtp_password', 'hunter2').picks.value, ['***']);
    assert.deepEqual(read(setting, 'smtp_host', 'mail').picks.value, ['mail']);
  });
});

describe("the reading of MySQL's statements", () => {
  it('should have their tables', () => {
    for (const [sql, ...tables] of [
      ['SELECT `n` FROM `Shop`.`Item` USE INDEX (a, b), c # FROM d', 'read Item Shop', 'read c'],
      ['SELECT "FROM a" INTO @n FROM b LOCK IN SHARE MODE', 'lock b'],
      ['INSERT IGNORE a SELECT n FROM b ON DUPLICATE KEY UPDATE n = 1, m = 2', 'insert a', 'read b'],
      ['REPLACE INTO a VALUE (replace(1, 2, 3))', 'insert a'],
      ['UPDATE a, b SET a.n = 1, b.n = 2', 'update a', 'update b'],
      ['DELETE a FROM a JOIN b USING (n)', 'delete a', 'read b'],
      ["LOAD DATA INFILE 'f' INTO TABLE a", 'insert a'],
    ])
      assert.deepEqual(listTables(mysql.readWhole(sql).reading), tables, sql);
  });

  it('should give each parameter to its column, also after a secret', () => {
    const sql = mysql.readWhole("UPDATE u SET password=? , token = 'a1b2c3' WHERE id = ?");
    const { picks, sets } = toFramed(addValues(sql, ['hunter2', '7'], (at) => sql.names[at])).reading;
    assert.deepEqual([picks, sets], [{ id: ['7'] }, { password: ['***'], token: ['***'] }]);
  });
});

describe('the reading of commands and requests', () => {
  const readCommand = (...words) => new RedisFraming().sent(redisCommand(...words))[0].reading;

  it('should have the keys of Redis, and say if there may be more', () => {
    for (const [text, kind, tables, isPartial] of [
      ['MGET a b', 'read', ['read a', 'read b']],
      ['MSET a 1 b 2', 'write', ['update a', 'update b']],
      ['BRPOP a b 5', 'write', ['delete a', 'delete b']],
      ['GET token:hunter2', 'read', ['read token:***']],
      ['EVALSHA 0f 1 a 7', 'write', ['update a'], true],
      ['FLUSHDB', 'write', [], true],
      ['EXEC', 'commit', []],
      ['AUTH hunter2', 'other', []],
    ]) {
      const reading = readCommand(...text.split(' '));
      assert.deepEqual(
        [reading.kind, listTables(reading), reading.isPartial],
        [kind, tables, isPartial],
        text,
      );
    }
    assert.deepEqual(readCommand('SET', 'a b', 'c d').sets, { '': ['c d'] });
  });

  it('should have the method and path of a request that changes something', () => {
    const readRequest = (line) => new HttpFraming().sent(Buffer.from(`${line} HTTP/1.1\r\n\r\n`))[0].reading;
    assert.deepEqual(listTables(readRequest('POST /charges/7?key=1')), ['request POST /charges/7']);
    assert.deepEqual(readRequest('GET /charges/7'), { kind: 'read' });
  });
});

describe('the reading of a saved statement', () => {
  const UPDATE = 'UPDATE post SET title = $1 WHERE id = $2';

  it('should come from the text in the log of a release', () => {
    const lines = readFixture('stored/application/store/shop/20261229T174741Z-1/statements.jsonl').split(
      '\n',
    );
    const update = {
      kind: 'write',
      tables: [['update', 'item']],
      picks: { name: ['jam'] },
      sets: { stock: ['48'] },
    };
    assert.deepEqual(
      [0, 2, 5, 8].map((at) => findReading(JSON.parse(lines[at]))),
      [
        { kind: 'begin' },
        { kind: 'read', tables: [['read', 'item']], picks: { name: ['jam'] } },
        update,
        { kind: 'commit' },
      ],
    );
  });

  it('should have no values if the text does not tell them apart', () => {
    assert.deepEqual(findReading({ text: `${UPDATE} -- Hello, 7` }).picks, { id: ['7'] });
    assert.equal(findReading({ text: `${UPDATE} -- Hello, world, 7` }).picks, undefined);
  });

  it('should be saved only if the text does not give it back', () => {
    assert.equal(
      listFactsToSave({ ...send(UPDATE, 'Hello', '7'), outcome: '' }, 'postgres').reading,
      undefined,
    );
    for (const statement of [send(UPDATE, 'Hello, world', '7'), send('SET search_path TO shop')]) {
      const saved = JSON.stringify({
        ...statement,
        ...listFactsToSave({ ...statement, outcome: '' }, 'postgres'),
      });
      assert.deepEqual(findReading(JSON.parse(saved)), statement.reading);
    }
  });
});
