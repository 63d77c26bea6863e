/** Real ioredis on a real Redis stores an increment twice after a lost answer, and the harness says so. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Redis } from 'ioredis';
import { hostAndPort, running } from '../../../harness/index.ts';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { clientOn, keepExchanges, listening, release } from '../../fixtures/external/loopback.ts';
import { requirePrograms } from '../../support/programs.ts';

describe('a driver that retries by itself', () => {
  const directory = temporaryDirectory();
  const path = join(directory.path, 'redis.sock');
  let redis;

  before(async function () {
    requirePrograms(this, 'redis-server');
    redis = spawn('redis-server', ['--port', '0', '--unixsocket', path, '--save', ''], {
      cwd: directory.path,
    });
    for await (const line of createInterface({ input: redis.stdout }))
      if (/ready to accept/i.test(line)) return;
    assert.fail('Redis did not start');
  });
  afterEach(release);
  after(async () => {
    if (redis?.kill('SIGKILL')) await once(redis, 'exit');
    directory.remove();
  });

  /** Increments once through a proxy that loses the answer, and reads the counter. */
  async function incrementOnce(
    key: string,
    options,
    { isFirst = false, connections = 'replaced', add = (redis) => redis.incr(key) } = {},
  ) {
    const exchanges = keepExchanges();
    const proxy = createServer((client) => {
      const server = client.pipe(connect(path)).on('error', () => undefined);
      server.on('data', (bytes) =>
        String(bytes).startsWith(':1\r\n') ? client.destroy() : client.write(bytes),
      );
      client.on('close', () => server.destroy());
    });
    const { perform, cluster } = await clientOn({
      system: running({ nodes: { n1: { client: await listening(proxy) } } }),
      connect: ({ reach }) => new Redis({ ...hostAndPort(reach.client), ...options }),
      connections,
      exchanges,
      disconnect: (connection) => connection.disconnect(),
      client: {
        add: ({ connection }) => add(connection),
        read: ({ connection }) => connection.get(key),
      },
    });
    if (!isFirst) await perform('read');
    const { type } = await perform('add');
    return { type, stored: (await perform('read')).value, notes: cluster.notes, retried: exchanges.retried };
  }

  it('should be noted with its default settings', async () => {
    const { type, stored, notes, retried } = await incrementOnce('default', {});
    assert.deepEqual([type, stored, retried], ['ok', '2', ['add']]);
    assert.match(notes[0], /driver retried requests after lost responses \(add\)/);
  });

  it("should be seen in a connection's first request, and in a pipeline", async () => {
    const expected = { stored: '2', retried: ['add'] };
    assert.partialDeepStrictEqual(await incrementOnce('first', {}, { isFirst: true }), expected);
    const add = (connection) => connection.pipeline().incr('pipelined').get('pipelined').exec();
    assert.partialDeepStrictEqual(await incrementOnce('pipelined', {}, { add }), expected);
  });

  it('should be no excuse if the target tests its driver', async () => {
    const { stored, retried } = await incrementOnce('kept', {}, { connections: 'kept' });
    assert.deepEqual([stored, retried], ['2', []]);
  });

  it('should leave the outcome unknown, and no note, with its retries off', async () => {
    assert.deepEqual(await incrementOnce('off', { retryStrategy: null }), {
      type: 'info',
      stored: '1',
      notes: [],
      retried: [],
    });
  });
});
