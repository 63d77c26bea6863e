/** The log of changes of Redis. The cases share real servers, and each begins without keys. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Redis } from 'ioredis';
import { choosePort } from '../../../../harness/cluster/ports.ts';
import { redis } from '../../../../harness/databases/redis/service.ts';
import { openRedisLog } from '../../../../harness/databases/redis/log.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms, requireRedis } from '../../../support/programs.ts';
import { until } from '../../../support/until.ts';

let address, app, log;

/** Commands are separated by semicolons. Returns the last reply. */
async function run(commands) {
  let reply;
  for (const command of commands.split(';')) reply = await app.call(...command.trim().split(' '));
  return reply;
}

const countCalls = async (command) =>
  Number(new RegExp(`cmdstat_${command}:calls=(\\d+)`).exec(await run('INFO commandstats'))?.[1] ?? 0);

async function open(setup) {
  await run(setup);
  log = await openRedisLog({ name: 'cache', wire: 'redis', address });
}

/** Returns the changes of the work, and asserts that an undo takes them back. */
async function tryOut(work) {
  const [digest, position] = [await run('DEBUG DIGEST'), await log.mark()];
  await (typeof work === 'string' ? run(work) : work());
  assert.notEqual(await run('DEBUG DIGEST'), digest);
  const changes = await log.read(position);
  await log.undo(position);
  assert.equal(await run('DEBUG DIGEST'), digest);
  assert.deepEqual(await log.read(position), []);
  return Object.fromEntries(
    changes.map(({ table, before, after }) => [table, [before?.value, after?.value]]),
  );
}

function useServer(version) {
  const directory = temporaryDirectory();
  let stop;
  before(async function () {
    if (version === undefined) requirePrograms(this, 'redis-server');
    else requireRedis(this, version);
    address = `127.0.0.1:${await choosePort()}`;
    const system = redis({ version, settings: { appendonly: 'no', 'enable-debug-command': 'yes' } });
    const { command, args } = system.locate();
    const server = spawn(command, args({ listen: { db: address }, data: directory.path }), {
      stdio: 'ignore',
    });
    const exit = once(server, 'exit');
    stop = () => server.kill() && exit;
    await until(() => system.ready({ reach: { db: address }, timeoutMs: 60_000 }).catch(() => false));
  });
  beforeEach(async () => {
    app = new Redis(address, { protocol: 2 });
    await app.flushall();
  });
  afterEach(async () => {
    app?.disconnect();
    await log?.close();
  });
  after(() => stop?.());
  after(directory.remove);
}

describe('the log of changes of Redis', () => {
  useServer();

  it('should redo what it has undone, and keep an expiry', async () => {
    await open('SET changed 1; SET deleted 1');
    const position = await log.mark();
    const digest = await run('INCR changed; DEL deleted; SET added 1 EX 9000; DEBUG DIGEST');
    const redo = await log.prepareRedo(position);
    await run('SET trial 1');
    await log.undo(position);
    await redo();
    assert.equal(await run('DEBUG DIGEST'), digest);
    assert.ok((await run('TTL added')) > 0);
  });

  it('should reach earlier positions again after a redo', async () => {
    await open('SET n 1');
    const first = await log.mark();
    await run('INCR n');
    const second = await log.mark();
    await run('INCR n');
    const redo = await log.prepareRedo(first);
    await log.undo(first);
    await redo();
    await log.undo(second);
    assert.equal(await run('GET n'), '2');
    await log.undo(first);
    assert.equal(await run('GET n'), '1');
  });

  it('should report the net effect on each key', async () => {
    await open('SET cart:17 tea; SET same 1');
    const position = await log.mark();
    await run('EXPIRE cart:17 9000; INCR same; DECR same; SET lock 1; DEL lock');
    const before = { key: 'cart:17', value: 'tea', expires: false };
    assert.deepEqual(await log.read(position), [
      {
        kind: 'key',
        service: 'cache',
        table: 'cart:*',
        key: ['key'],
        before,
        after: { ...before, expires: true },
      },
    ]);
  });

  it('should compare and restore all types', async () => {
    await open(
      'SET n 1; HSET h a 1; RPUSH l b; SADD s b; ZADD z 1 a; XADD x * f v; SET j {"n":9007199254740992}',
    );
    const changes = await tryOut(`INCR n; HSET h b 007; LPUSH l c; SADD s c a; ZADD z 0.5 b; XADD x * g w;
      SET j {"n":9007199254740993}; SET broken {"n"`);
    assert.deepEqual(changes, {
      n: [1, 2],
      h: [{ a: 1 }, { a: 1, b: '007' }],
      l: [['b'], ['c', 'b']],
      s: [['b'], ['a', 'b', 'c']],
      z: [
        [{ member: 'a', score: 1 }],
        [
          { member: 'b', score: 0.5 },
          { member: 'a', score: 1 },
        ],
      ],
      x: [[{ f: 'v' }], [{ f: 'v' }, { g: 'w' }]],
      j: [{ n: '9007199254740992' }, { n: '9007199254740993' }],
      broken: [undefined, '{"n"'],
    });
    const binary = await tryOut(() => app.set(Buffer.of(255), Buffer.of(254)));
    assert.deepEqual(Object.values(binary), [[undefined, 'base64:/g==']]);
  });

  it('should follow scripts, transactions and keys that move, in all databases', async () => {
    await open('SELECT 3; SET a 3; SELECT 0; SET a 0');
    const script = "redis.call('SELECT', 5); redis.call('SET', 'b', 5)";
    assert.deepEqual(await tryOut(() => app.eval(script, 0)), { 'db5.b': [undefined, 5] });
    assert.deepEqual(await tryOut(() => app.multi().rename('a', 'b').exec()), {
      a: [0, undefined],
      b: [undefined, 0],
    });
    assert.deepEqual(await tryOut('MOVE a 1'), { a: [0, undefined], 'db1.a': [undefined, 0] });
    assert.deepEqual(await tryOut('SWAPDB 0 3'), { a: [0, 3], 'db3.a': [3, 0] });
    assert.deepEqual(await tryOut('FLUSHDB'), { a: [0, undefined] });
    assert.deepEqual(await tryOut('FLUSHALL ASYNC'), { a: [0, undefined], 'db3.a': [3, undefined] });
  });

  it('should take back what a consumer group has read', async () => {
    await open('XADD x 1-1 f v; XGROUP CREATE x workers 0');
    const position = await log.mark();
    for (let trial = 0; trial < 2; trial++) {
      assert.deepEqual(await run('XREADGROUP GROUP workers one STREAMS x >'), [['x', [['1-1', ['f', 'v']]]]]);
      await log.undo(position);
    }
  });

  it('should undo to many positions in descending order, and read only the keys that were written', async () => {
    await open('DEBUG POPULATE 2000; SET n 0');
    const positions = [];
    for (let n = 0; n < 50; n++) {
      positions.unshift([await log.mark(), String(n)]);
      await run('INCR n');
    }
    const dumps = await countCalls('dump');
    for (const [position, value] of positions) {
      await log.undo(position);
      assert.equal(await run('GET n'), value);
    }
    assert.equal(await countCalls('dump'), dumps + 1);
  });

  it('should not report a key that expires, and bring it back with its time to live', async () => {
    await open('SET long 1 EX 9000');
    let position;
    // On a busy machine, a short life may end before the position.
    for (let ttlMs = 200; position === undefined || (await run('EXISTS short')) === 0; ttlMs *= 2) {
      await run(`SET short 1 PX ${ttlMs}`);
      position = await log.mark();
    }
    for (let trial = 0; trial < 2; trial++) {
      await until(async () => (await run('EXISTS short')) === 0);
      assert.deepEqual(await log.read(position), []);
      const restores = await countCalls('restore');
      await log.undo(position);
      assert.equal(await countCalls('restore'), restores + 1);
    }
    await run('DEL long');
    assert.deepEqual(
      (await log.read(position)).map(({ table }) => table),
      ['long'],
    );
    await log.undo(position);
    assert.equal(Math.round((await run('TTL long')) / 1000), 9);
  });

  it('should fail when it has lost its reports', async () => {
    await open('SET n 0');
    const position = await log.mark();
    await run('CLIENT KILL TYPE pubsub; INCR n');
    await assert.rejects(log.read(position), {
      name: 'HarnessError',
      message: /^cache: could not read changes: /,
    });
  });
});

describe('the log of changes of Redis, with hash fields that expire', () => {
  useServer('7.4');

  const readValues = async (position) =>
    (await log.read(position)).map(({ before, after }) => [before?.value, after?.value]);
  const readExpiry = async (field) => (await run(`HPEXPIRETIME h FIELDS 1 ${field}`))[0];
  const readTime = async () => Number((await run('TIME'))[0]) * 1000;

  /** Returns a position at which the field `short` was alive. On a busy machine, a short life may end before that. */
  async function markShortLife() {
    for (let ttlMs = 200; ; ttlMs *= 2) {
      await run(`HSET h short 1; HPEXPIRE h ${ttlMs} FIELDS 1 short`);
      const position = await log.mark();
      if ((await run('HEXISTS h short')) === 1) return position;
    }
  }
  const awaitExpiry = () => until(async () => (await run('HEXISTS h short')) === 0);

  /** The field may expire again before a test can read it, so this returns the hash as the undo has written it. */
  async function watchUndo(position) {
    const monitor = await app.monitor();
    const commands = [];
    monitor.on('monitor', (_time, words) => commands.push(words.join(' ')));
    await log.undo(position);
    await until(() => commands.includes('exec'));
    monitor.disconnect();
    return commands.find((command) => command.startsWith('HSET'));
  }

  it('should give each field and its key the time to live that it had at the position', async () => {
    await open(
      'HSET h a 1 b 2 c 3 d 4; HEXPIRE h 9000 FIELDS 2 a b; HEXPIRE h 5000 FIELDS 1 c; EXPIRE h 20000',
    );
    const [position, order, expiry] = [await log.mark(), await run('HGETALL h'), await readExpiry('a')];
    const markedBy = (await readTime()) + 1000;
    await until(async () => (await readTime()) > markedBy);
    for (const commands of ['HDEL h a', 'HPERSIST h FIELDS 1 b; HEXPIRE h 7000 FIELDS 2 c d', 'SET h text']) {
      await run(commands);
      await log.undo(position);
      assert.deepEqual(await run('HGETALL h'), order);
      assert.ok((await readExpiry('a')) > expiry + 500, 'the time since the position does not count');
      const lives = [...(await run('HTTL h FIELDS 4 a b c d')), await run('TTL h')];
      assert.deepEqual(
        lives.map((life) => (life < 0 ? life : Math.round(life / 1000))),
        [9, 9, 5, -1, 20],
      );
      assert.deepEqual(await log.read(position), []);
    }
  });

  for (const [title, setup, written] of [
    ['a field', 'HSET h long 1', 'HSET h short 1 long 1'],
    ['the last field', 'PING', 'HSET h short 1'],
  ])
    it(`should not report ${title} that expires, and bring it back`, async () => {
      await open(setup);
      const position = await markShortLife();
      for (let trial = 0; trial < 2; trial++) {
        await awaitExpiry();
        assert.deepEqual(await log.read(position), []);
        assert.equal(await watchUndo(position), written);
      }
    });

  it('should report only the writes beside a field that expires', async () => {
    await open('HSET h n 1 gone 1; HEXPIRE h 9000 FIELDS 1 gone');
    const position = await markShortLife();
    await awaitExpiry();
    await run('HINCRBY h n 1');
    await log.read(position);
    await run('HDEL h gone');
    assert.deepEqual(await readValues(position), [
      [
        { n: 1, gone: 1, short: 1 },
        { n: 2, short: 1 },
      ],
    ]);
  });

  it('should bring a field back only to the positions at which it was alive', async () => {
    await open('HSET h n 1');
    const alive = await markShortLife();
    await awaitExpiry();
    const dead = await log.mark();
    await run('HINCRBY h n 1');
    assert.deepEqual(await readValues(dead), [[{ n: 1 }, { n: 2 }]]);
    assert.equal(await watchUndo(dead), 'HSET h n 1');
    assert.equal(await watchUndo(alive), 'HSET h short 1 n 1');
  });

  it('should say that a hash expires if all its fields do, and redo their expiry', async () => {
    await open('HSET h a 1 b 2');
    const position = await log.mark();
    await run('HEXPIRE h 9000 FIELDS 1 a');
    assert.deepEqual(await log.read(position), []);
    await run('HEXPIRE h 5000 FIELDS 1 b');
    const [{ before, after }] = await log.read(position);
    assert.deepEqual([before.expires, after.expires], [false, true]);
    const redo = await log.prepareRedo(position);
    await log.undo(position);
    assert.deepEqual(await run('HTTL h FIELDS 2 a b'), [-1, -1]);
    await redo();
    assert.deepEqual(
      (await run('HTTL h FIELDS 2 a b')).map((life) => Math.round(life / 1000)),
      [9, 5],
    );
  });
});
