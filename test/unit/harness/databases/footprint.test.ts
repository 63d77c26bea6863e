import assert from 'node:assert/strict';
import { ANY, findFootprint } from '../../../../harness/databases/footprint.ts';
import { HttpFraming } from '../../../../harness/databases/http/framing.ts';
import { PostgresFraming } from '../../../../harness/databases/postgres/framing.ts';
import { PROTOCOLS } from '../../../../harness/databases/wire.ts';
import { RedisFraming } from '../../../../harness/databases/redis/framing.ts';
import { digestReply } from '../../../../harness/races/observation/statement.ts';
import { extended, message, redisCommand, startup, values } from './wire.ts';

const place = (name, table = name, schema = 'public', database = 'postgres') => ({
  database,
  schema,
  name,
  table,
});
const schema = {
  tables: { post: [], reply: ['post'], payment: [], Ledger: [], event: [], event_1: ['event'], audited: [] },
  views: ['summary'],
  functions: ['transfer'],
  triggered: ['audited'],
  names: [
    ...['post', 'reply', 'payment', 'event', 'audited'].map((name) => place(name)),
    place('event_1', 'event'),
    place('payment', 'billing.payment', 'billing'),
    place('Ledger', 'billing.Ledger', 'billing'),
    place('post', 'blog.post', 'public', 'blog'),
  ],
};

/** The footprint of the last statement, with facts of its reply. The reply comes in chunks of this size. */
function exchange(wire, framing, request, reply, size = Infinity) {
  const sent = framing.sent(request).at(-1);
  const replies = [];
  for (let at = 0; at < reply.length; at += size)
    replies.push(...framing.received(reply.subarray(at, at + size), true));
  const statement = { ...sent, ...replies.at(-1), template: sent.text };
  const footprint = findFootprint(statement, PROTOCOLS[wire], wire === 'postgres' ? schema : undefined);
  return { ...footprint, isNoOp: statement.reply.isNoOp, digest: digestReply(statement) };
}

function runSql(sql, { database, rows = [], tag = `SELECT ${rows.length}`, size } = {}) {
  const data = rows.map((row) => message('D', values(row)));
  const reply = Buffer.concat([
    message('1'),
    message('2'),
    ...data,
    message('C', `${tag}\0`),
    message('Z', 'I'),
  ]);
  return exchange(
    'postgres',
    new PostgresFraming(),
    Buffer.concat([startup(database), extended(sql)]),
    reply,
    size,
  );
}

function runRedis(texts, reply = '+OK\r\n', size = Infinity) {
  const request = Buffer.concat(texts.split(', ').map((text) => redisCommand(...text.split(' '))));
  return exchange('redis', new RedisFraming(), request, Buffer.from(reply), size);
}

const summarize = ({ kind, reads, writes, mayRead, mayWrite }) =>
  [kind, reads, writes, mayRead, mayWrite].join(' | ').trim();

describe('the footprint of a statement', () => {
  it('should name tables as the log of changes does, and err towards more', () => {
    for (const [sql, expected] of Object.entries({
      'SELECT FROM post, reply FOR UPDATE': 'read | post,reply |  | post,reply |',
      'SELECT FROM "Ledger", billing.payment':
        'read | billing.Ledger,billing.payment |  | billing.Ledger,billing.payment |',
      'UPDATE payment SET n = 1': 'write |  | payment | payment,billing.payment | payment,billing.payment',
      'INSERT INTO event_1 DEFAULT VALUES': 'write |  | event | event | event',
      'INSERT INTO reply DEFAULT VALUES': 'write |  | reply | reply,post | reply',
      'WITH gone AS (DELETE FROM post) SELECT FROM event': 'write | event | post | post,event | post,reply',
      'SELECT post FROM pg_class': 'other |  |  |  |',
      'SELECT FROM summary': `read |  |  | ${ANY} |`,
      'SELECT transfer(1)': `write |  |  | ${ANY} | ${ANY}`,
      'CALL anything()': `write |  |  | ${ANY} | ${ANY}`,
      'DELETE FROM audited': `write |  | audited | ${ANY} | ${ANY}`,
      COMMIT: 'commit |  |  |  |',
    }))
      assert.equal(summarize(runSql(sql)), expected, sql);
    assert.deepEqual(runSql('SELECT FROM post, reply FOR UPDATE', { database: 'blog' }).reads, ['blog.post']);
  });

  it('should name the patterns of keys, and the routes of a mock', () => {
    assert.equal(summarize(runRedis('GET cart:17')), 'read | cart:* |  | cart:* |');
    assert.equal(summarize(runRedis('EVALSHA 0f 1 cart:17')), `write |  | cart:* | ${ANY} | ${ANY}`);
    assert.deepEqual(runRedis('SELECT 2, DEL cart:17').mayWrite, ['db2.cart:*']);
    const [request, reply] = ['POST /charges/17 HTTP/1.1', 'HTTP/1.1 200 OK'].map((line) =>
      Buffer.from(`${line}\r\n\r\n`),
    );
    assert.deepEqual(exchange('http', new HttpFraming(), request, reply).writes, ['POST /charges/:id']);
  });

  it('should tell a write that decides by what it reads, and one that has found nothing', () => {
    assert.equal(runSql('INSERT INTO post SELECT WHERE NOT EXISTS (SELECT FROM post)').isConditional, true);
    assert.equal(runSql('INSERT INTO post SELECT 1').isConditional, false);
    const isNoOp = (tag) => runSql('DELETE FROM post', { tag }).isNoOp;
    assert.deepEqual(['DELETE 0', 'DELETE 10'].map(isNoOp), [true, false]);
    assert.deepEqual(
      ['SET a 1 NX', 'GET a'].map((text) => runRedis(text, '$-1\r\n').isNoOp),
      [true, false],
    );
  });

  it('should have equal replies only for equal data, however it arrives', () => {
    const long = 'x'.repeat(9000);
    for (const findDigest of [
      (last, size) => runSql('TABLE post', { rows: ['first', long + last], size }).digest,
      (last, size) => runRedis('MGET a b', `*2\r\n$1\r\na\r\n$9001\r\n${long}${last}\r\n`, size).digest,
    ]) {
      assert.equal(findDigest('a'), findDigest('a', 7));
      assert.notEqual(findDigest('a'), findDigest('b'));
    }
  });
});
