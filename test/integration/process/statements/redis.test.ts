import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { redis } from '../../../../harness/databases/redis/service.ts';
import { withRedis } from '../../../../harness/databases/redis/client.ts';
import { RedisFraming } from '../../../../harness/databases/redis/framing.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { converse, judge, startServer } from './conversation.ts';

function encode(line) {
  const words = line.split(' ');
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}
const commands = (text) => text.split('; ').map(encode).join('');

const EXCHANGES = [
  ...['message', 'pmessage', 'invalidate', 'subscribe'].map(
    (word) => `DEL l; RPUSH l ${word} a 1; LRANGE l 0 -1`,
  ),
  ...['', 'P', 'S'].flatMap((kind) => [
    `${kind}SUBSCRIBE a`,
    `${kind}SUBSCRIBE a b b c`,
    `${kind}UNSUBSCRIBE a x`,
    `${kind}UNSUBSCRIBE`,
  ]),
  'SUBSCRIBE',
  'HELLO 2',
  'HELLO 3',
  'HELLO 3; DEBUG PROTOCOL attrib; DEBUG PROTOCOL push; DEBUG PROTOCOL map',
  'CLIENT TRACKING ON; GET n; INCR n',
  'RESET',
  'RESET; MONITOR',
  'PING',
  'PUBLISH a 1',
  'WATCH n; MULTI; INCR n; LRANGE l 0 -1; EXEC',
  'MULTI; PUBLISH a 1; GET n; EXEC',
  'MULTI; GET; EXEC',
  'CLIENT REPLY SKIP; INCR n',
  'CLIENT REPLY SKIP; CLIENT REPLY SKIP; INCR n',
  'CLIENT REPLY OFF; INCR n; CLIENT REPLY SKIP; GET n; CLIENT REPLY ON',
  'CLIENT REPLY OFF; INCR n; RESET',
]
  .map(commands)
  .concat('PING\r\n', '\r\nECHO "a b"\n', '*0\r\n');

describe('the framing of a real Redis', () => {
  let server;
  before(async function () {
    requirePrograms(this, 'redis-server');
    server = await startServer(redis({ settings: { appendonly: 'no', 'enable-debug-command': 'local' } }));
    await server.ready();
  });
  after(() => server?.stop());

  it('should pair each command with its own reply', async () => {
    const step = fc.record({ bytes: fc.constantFrom(...EXCHANGES), waits: fc.boolean() });
    const pairs = async (other, steps, chunkBytes) => {
      using talk = converse(server.port, new RedisFraming(), chunkBytes);
      for (const [at, { bytes, waits }] of [...steps, { bytes: '', waits: true }].entries()) {
        // In any state, the server names an unknown command in its reply.
        talk.send(bytes + encode(`MARK${at}`));
        if (!waits) continue;
        await talk.hear(`'MARK${at}', with args beginning with: \r\n`);
        await other.pipeline().publish('a', 1).spublish('a', 1).incr('n').exec();
      }
      const findMark = (text) => /MARK\d+/.exec(text)?.[0];
      assert.deepEqual(
        talk.replies.map(({ outcome }) => findMark(outcome)),
        talk.texts.map(findMark),
      );
    };
    const steps = fc.array(step, { minLength: 5, maxLength: 20 });
    await withRedis(server.address, 60_000, (other) =>
      fc.assert(fc.property(fc.constant(other), steps, fc.integer({ min: 1, max: 60 }), pairs), {
        seed: 1,
        numRuns: 150,
      }),
    );
  });

  const WRITE = "return(redis.call('incr','n'))";
  for (const [text, expected, withoutCatalog] of [
    ['ZREMRANGEBYSCORE z 0 1', 'write', 'doubt'],
    ['ZREMRANGEBYRANK z 0 1', 'write', 'doubt'],
    ['ZRANGESTORE y z 0 1', 'write', 'doubt'],
    ['SETRANGE s 0 a', 'write', 'doubt'],
    ['XGROUP CREATE x g $ MKSTREAM', 'write', 'write'],
    ['RPUSH q 1; RPOP q', 'write', 'write'],
    ['MULTI; GET n; INCR n; EXEC', 'write', 'write'],
    [`EVAL ${WRITE} 0`, 'doubt', 'write'],
    [`MULTI; EVAL ${WRITE} 0; EXEC`, 'doubt', 'write'],
    ["EVAL redis.call('incr','n');error() 0", 'doubt', 'doubt'],
    ['PUBLISH a 1', 'doubt', 'write'],
    [`EVALSHA ${'0'.repeat(40)} 0`, 'read', 'read'],
    ['ZRANGE z 0 1', 'read', 'read'],
    ['ZCOUNT z 0 1', 'read', 'write'],
    ['RPOP q', 'read', 'write'],
    ['MULTI; GET n; EXEC', 'read', 'write'],
    ['WATCH n; INCR n; MULTI; INCR n; EXEC', 'read', 'write'],
  ])
    it(`should find a ${expected} in ${text}, and without a catalog a ${withoutCatalog}`, async () => {
      const found = [];
      for (const effects of [server.effects, undefined]) {
        using talk = converse(server.port, new RedisFraming(() => effects));
        talk.send(commands(`FLUSHALL; ${text}; PING`));
        await talk.hear('+PONG\r\n');
        found.push(judge(talk.replies.at(-2)));
      }
      assert.deepEqual(found, [expected, withoutCatalog]);
    });
});
