/** A real Redis in simulated time. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { startRig, useServers } from './rig.ts';

describe('a simulated Redis', () => {
  useServers();

  it('should expire keys by its wall clock, and block in simulated time', async () => {
    await using rig = await startRig('redis');
    const call = rig.connectRedis();
    await call('SET', 'lock', 1, 'EX', 30);
    assert.equal(await call('BLPOP', 'jobs', 20), '*-1\r\n');
    assert.equal(await call('TTL', 'lock'), ':10\r\n');
    rig.skewMs = 11_000;
    assert.equal(await call('EXISTS', 'lock'), ':0\r\n');
  });

  for (const [appendonly, keys] of [
    ['yes', 1],
    ['no', 0],
  ]) {
    it(`should have ${keys} of 1 keys after a kill with appendonly ${appendonly}`, async () => {
      await using rig = await startRig('redis', { settings: { appendonly } });
      await rig.connectRedis()('SET', 'a', 1);
      rig.server.kill();
      await rig.start();
      assert.equal(await rig.connectRedis()('DBSIZE'), `:${keys}\r\n`);
      rig.server.terminate();
      await rig.sleep(200);
      assert.deepEqual(rig.endings, ['exit code 0']);
    });
  }

  it('should reset a connection whose bytes it had not read when it was killed', async () => {
    await using rig = await startRig('redis');
    const call = rig.connectRedis();
    rig.server.pause();
    const unread = assert.rejects(call('PING'), /connection: reset/);
    await rig.sleep(5);
    rig.server.kill();
    await unread;
  });

  it('should hide the machine in INFO, and change nothing else', async () => {
    await using rig = await startRig('redis', { settings: { 'maxmemory-policy': 'allkeys-lru' } });
    const call = rig.connectRedis();
    const value = `a\r\n$16\r\n# Server\r\nos:x\r\n\r\n${'b'.repeat(1e6)}`;
    await call('SET', 'a', value);
    assert.ok((await call('GET', 'a')) === `$${value.length}\r\n${value}\r\n`);
    for (const protocol of [2, 3]) {
      await call('HELLO', protocol);
      const [, length, info] = /^.(\d+)\r\n(.*)\r\n$/s.exec(await call('INFO'));
      assert.equal(info.length, Number(length));
      assert.match(
        info,
        /redis_version:\d.*\nos:Linux\r.*policy:allkeys-lru.*loading:0.*last_save:1\r.*db0:keys=1,/s,
      );
    }
  });

  it('should serve any number of connections one after another', async () => {
    await using rig = await startRig('redis');
    for (let count = 0; count < 8300; count++) {
      rig.dial().end('INCR a\r\n');
      if (count % 100 === 99) await rig.sleep(5);
    }
    assert.equal(await rig.connectRedis()('GET', 'a'), '$4\r\n8300\r\n');
  });

  it('should be refused if it says that it reads the clock of the CPU', async () => {
    await using rig = await startRig('redis');
    assert.match(rig.log, /monotonic clock: POSIX/);
    await rig.connectRedis()('EVAL', "redis.log(redis.LOG_NOTICE, 'monotonic clock: ARM CNTVCT')", 0);
    assert.match(String(rig.failures), /db1: this Redis reads the CPU's own clock/);
  });

  it('should not reach a real server', async () => {
    await using real = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
    await once(real, 'listening');
    await using rig = await startRig('redis');
    await rig.connectRedis()('REPLICAOF', '127.0.0.1', real.address().port);
    assert.match(rig.log, /Network is unreachable/);
  });
});
