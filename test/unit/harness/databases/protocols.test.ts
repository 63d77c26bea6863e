/** The typed facts that each protocol gives. ./statements/mysql.test.ts has the replies of MySQL. */
import assert from 'node:assert/strict';
import { readWhole } from '../../../../harness/databases/mysql/sql.ts';
import { PROTOCOLS } from '../../../../harness/databases/wire.ts';
import { findReply, listFactsToSave } from '../../../../harness/databases/statements/decode.ts';
import { extended, message, redisCommand, startup, values } from './wire.ts';

/** Returns the last statement, with its reply. */
function exchange(wire, request, response) {
  const framing = PROTOCOLS[wire].createFraming();
  return { wire, ...framing.sent(request).at(-1), ...framing.received(response).at(-1) };
}

function runSql(...messages) {
  const response = Buffer.concat([message('1'), message('2'), ...messages, message('Z', 'I')]);
  return exchange('postgres', Buffer.concat([startup(), extended('SELECT 1')]), response);
}

const complete = (tag, ...rows) =>
  runSql(...rows.map((row) => message('D', values(row))), message('C', `${tag}\0`));
const refuse = (said) => runSql(message('E', `SERROR\0M${said}\0\0`));

function runRedis(texts, response) {
  const request = Buffer.concat(texts.split(', ').map((text) => redisCommand(...text.split(' '))));
  return exchange('redis', request, Buffer.from(`${response.replaceAll('|', '\r\n')}\r\n`));
}

function runHttp(status) {
  const lines = ['POST /charges HTTP/1.1', `HTTP/1.1 ${status} Status\r\nContent-Length: 0`];
  return exchange('http', ...lines.map((line) => Buffer.from(`${line}\r\n\r\n`)));
}

const NIL = '$-1';
/** Each has a title, the statement, and the facts of its reply. */
const REPLIES = [
  ['an UPDATE of ten rows', complete('UPDATE 10'), { status: 'ok', rows: 10, isNoOp: false }],
  ['an UPDATE of no row', complete('UPDATE 0'), { status: 'ok', rows: 0, isNoOp: true }],
  ['an INSERT of a row', complete('INSERT 0 1'), { rows: 1, isNoOp: false }],
  ['an INSERT that meets a conflict', complete('INSERT 0 0'), { rows: 0, isNoOp: true }],
  ['a SELECT of no row', complete('SELECT 0'), { rows: 0, isNoOp: false }],
  ['a count of 0', complete('SELECT 1', '0'), { rows: 1, isNoOp: false, values: ['0'] }],
  ['a SELECT of a text', complete('SELECT 1', 'hunter2'), { rows: 1, values: undefined }],
  ['a COMMIT', complete('COMMIT'), { status: 'ok', rows: undefined, isNoOp: false }],
  ['a COMMIT that rolls back', complete('ROLLBACK'), { status: 'rolled back' }],
  ['a deadlock', refuse('deadlock detected'), { status: 'error', missingTable: undefined }],
  ['a SETNX that wins', runRedis('SETNX a 1', ':1'), { status: 'ok', rows: 1, isNoOp: false }],
  ['a SETNX that loses', runRedis('SETNX a 1', ':0'), { status: 'ok', rows: 0, isNoOp: true }],
  ['a SET NX that wins', runRedis('SET a 1 NX', '+OK'), { rows: undefined, isNoOp: false }],
  ['a SET NX that loses', runRedis('SET a 1 NX', NIL), { rows: 0, isNoOp: true }],
  ['a SET … GET of a new key', runRedis('SET a 1 GET', NIL), { isNoOp: false }],
  ['a SET of the value "get" that loses', runRedis('SET a get NX', NIL), { isNoOp: true }],
  ['an LPOP of nothing', runRedis('LPOP a', NIL), { rows: 0, isNoOp: true }],
  ['an LPOP of "0"', runRedis('LPOP a', '$1|0'), { isNoOp: false, values: ['0'] }],
  ['a DECR to 0', runRedis('DECR a', ':0'), { isNoOp: false }],
  ['a DEL of nothing', runRedis('DEL a', ':0'), { isNoOp: true }],
  ['a GET of nothing', runRedis('GET a', NIL), { rows: 0, isNoOp: false }],
  ['a GET of a text', runRedis('GET a', '$7|hunter2'), { rows: 1, values: undefined }],
  ['an EXEC', runRedis('MULTI, INCR a, EXEC', '+OK|+QUEUED|*1|:1'), { status: 'ok', rows: 1 }],
  ['an EXEC that WATCH stops', runRedis('MULTI, INCR a, EXEC', '+OK|+QUEUED|*-1'), { status: 'rolled back' }],
  ['an error of Redis', runRedis('INCR a', '-WRONGTYPE a list'), { status: 'error' }],
  ['a call with 201', runHttp(201), { status: 'ok', isNoOp: false }],
  ['a call with 409', runHttp(409), { status: 'ok', isNoOp: true }],
  ['a call with 503, which may have taken effect', runHttp(503), { status: 'ok', isNoOp: false }],
];

/** Returns the reply as a reader of the log gets it. */
function saveAndLoad(statement) {
  const saved = JSON.stringify({ ...statement, ...listFactsToSave(statement, statement.wire) });
  return JSON.stringify(findReply(JSON.parse(saved)));
}

describe('the typed reply', () => {
  for (const [title, statement, expected] of REPLIES)
    it(`should tell ${title}, also from the words of an old log`, () => {
      const { text, outcome, reply, wire } = statement;
      assert.partialDeepStrictEqual(reply, expected);
      assert.equal(JSON.stringify(findReply({ text, outcome }, wire)), JSON.stringify(reply));
      assert.equal(saveAndLoad(statement), JSON.stringify(reply));
    });

  it('should tell the SQLSTATE of an error, unless that only follows an earlier error', () => {
    const findCode = (state) => runSql(message('E', `SERROR\0C${state}\0Mrefused\0\0`)).reply.errorCode;
    assert.deepEqual(['40001', '25P02'].map(findCode), ['SQLSTATE 40001', undefined]);
  });

  it('should be saved only if the words do not give it back', () => {
    const said = 'relation "item" does not exist';
    const [missing, texts] = [refuse(said), runRedis('MGET a b', '*2|$3|tea|$4|milk')];
    assert.deepEqual([missing.reply.missingTable, texts.reply.rows], [said, 2]);
    for (const statement of [missing, texts])
      assert.equal(saveAndLoad(statement), JSON.stringify(statement.reply));
    assert.equal(listFactsToSave(complete('SELECT 0'), 'postgres').reply, undefined);
  });

  it('should tell why an old log has no reply', () => {
    const statuses = ['', 'no reply', 'never arrived', 'skipped'].map(
      (outcome) => findReply({ text: 'COMMIT', outcome }).status,
    );
    assert.deepEqual(statuses, ['pending', 'missing', 'unsent', 'skipped']);
  });
});

describe('the traits of a statement', () => {
  const readSql = (sql, wire = 'postgres') => {
    if (wire === 'mysql') return PROTOCOLS.mysql.readTraits(sql, readWhole(sql).source);
    const [{ text, source }] = PROTOCOLS.postgres
      .createFraming()
      .sent(Buffer.concat([startup(), extended(sql)]))
      .slice(-1);
    return PROTOCOLS.postgres.readTraits(text, source);
  };
  const readRedis = (text) => PROTOCOLS.redis.readTraits(text, undefined);

  for (const [spelling, sql, wire] of [
    ['plain SQL', 'UPDATE account SET n=n+500 WHERE id = 7'],
    ['Knex', 'update "account" set "n" = "n" - $1 where "id" = $2'],
    ['Sequelize', 'UPDATE "account" SET "n"="n"+ 500,"updatedAt"=$1 WHERE "id" = 7 RETURNING *'],
    ['Prisma', 'UPDATE "public"."account" SET "n" = ("public"."account"."n" + $1) WHERE "id" = $2'],
    ['Django', 'UPDATE "account" SET "n" = ("account"."n" + 500) WHERE "account"."id" = 7'],
    ['SQLAlchemy', 'UPDATE account SET n=(account.n + $1::INTEGER) WHERE account.id = $2'],
    ['Rails', 'UPDATE "account" SET "n" = COALESCE("account"."n", 0) + $1 WHERE "account"."id" = $2'],
    ['an upsert', 'INSERT INTO account VALUES (7, 1) ON CONFLICT (id) DO UPDATE SET n = account.n + 1'],
    ['Laravel', 'update `account` set `n` = `n` + 500 where `id` = ?', 'mysql'],
    ['Rails on MySQL', 'UPDATE `account` SET `account`.`n` = COALESCE(`account`.`n`, 0) - 1', 'mysql'],
  ])
    it(`should have an increment as ${spelling} writes it`, () => {
      assert.deepEqual(readSql(sql, wire).increments, ['n']);
    });

  it('should have no increment for a value that is computed elsewhere', () => {
    for (const assignment of ['n = $1', 'n = 100 + 500', 'n = m + 1', 'n = nn + 1', 'n = n'])
      assert.deepEqual(readSql(`UPDATE account SET ${assignment} WHERE id = 7`).increments, [], assignment);
  });

  it("should have an increment for Redis's counting commands only", () => {
    for (const text of ['INCR a', 'DECRBY a 5', 'HINCRBY a b 1', 'ZINCRBY a 1 b'])
      assert.deepEqual(readRedis(text).increments, ['value'], text);
    assert.deepEqual(readRedis('SET INCR 1').increments, []);
  });

  it('should tell a statement that takes work from a queue', () => {
    const locks = ['FOR UPDATE SKIP LOCKED', 'FOR UPDATE'].map(
      (lock) => readSql(`SELECT * FROM job ${lock}`).takesWork,
    );
    assert.deepEqual(locks, [true, false]);
    const commands = ['RPOP jobs', 'ZPOPMIN jobs', 'LMOVE a b LEFT RIGHT', 'LRANGE jobs 0 1'];
    assert.deepEqual(
      commands.map((text) => readRedis(text).takesWork),
      [true, true, true, false],
    );
  });

  it('should tell for how long a command blocks', () => {
    const commands = [
      'BLPOP jobs 5',
      'BZPOPMIN jobs 0.25',
      'BRPOP jobs 0',
      'LPOP jobs 5',
      'XREAD STREAMS jobs 0',
    ];
    assert.deepEqual(
      commands.map((text) => readRedis(text).blocksMs),
      [5000, 250, Number.MAX_SAFE_INTEGER, undefined, undefined],
    );
    assert.notEqual(readRedis('XREAD BLOCK 2000 STREAMS jobs $').blocksMs, undefined);
  });
});
