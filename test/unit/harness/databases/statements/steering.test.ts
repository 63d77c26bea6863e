import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { PROTOCOLS } from '../../../../../harness/databases/wire.ts';
import { RedisFraming } from '../../../../../harness/databases/redis/framing.ts';
import { findReply } from '../../../../../harness/databases/statements/decode.ts';
import { Steering } from '../../../../../harness/databases/statements/steering.ts';

/** Sends a command on a connection of its own, which notes what is done to it. */
function send(steering, text, from = 'app-1') {
  const statement = { text, outcome: '', reply: { status: 'pending' }, continues: false };
  const connection = {
    from,
    held: undefined,
    isBroken: false,
    hold: (isHeld, way = 'forth') => (connection.held = isHeld ? way : undefined),
    break: () => (connection.isBroken = true),
    losesReply: (outcome) => steering.receive(statement, findReply({ text, outcome }, 'redis'), connection),
  };
  steering.begin(statement, { reading: { kind: 'write' } }, connection, true);
  return connection;
}

describe('Steering', () => {
  let steering;
  beforeEach(() => (steering = new Steering('redis')));

  it('should keep only the named polls at the gate, until each is admitted', () => {
    steering.setGate(['RPOP jobs']);
    const connections = ['RPOP jobs', 'RPOP jobs', 'RPOP cards'].map((text) => send(steering, text));
    const listHeld = () => connections.map(({ held }) => held !== undefined);
    assert.deepEqual(listHeld(), [true, true, false]);
    steering.admit(steering.take().statements[1].id);
    assert.deepEqual(listHeld(), [true, false, false]);
    steering.setGate([]);
    assert.deepEqual(listHeld(), [false, false, false]);
  });

  it('should gate the reply of a blocking command, if it has a job', () => {
    const [idle, busy] = [send(steering, 'BLPOP jobs 1'), send(steering, 'BLPOP jobs 1')];
    steering.setGate(['BLPOP jobs']);
    idle.losesReply('nil');
    busy.losesReply('…');
    assert.deepEqual([idle.held, busy.held], [undefined, 'back']);
  });

  it('should drop the polls of a killed instance, and no others', () => {
    steering.setGate(['RPOP jobs']);
    const [killed, other] = ['app-1', 'app-2'].map((from) => send(steering, 'RPOP jobs', from));
    steering.drop('app-1');
    assert.deepEqual([killed.isBroken, other.isBroken], [true, false]);
  });

  it('should lose the reply of a claim once, and not that of an empty poll', () => {
    steering.setBreakpoint({ template: 'RPOP', occurrence: 1, action: 'lose', isClaim: true });
    const losses = ['nil', '7', '8'].map((outcome) => send(steering, 'RPOP jobs').losesReply(outcome));
    assert.deepEqual(losses, [false, true, false]);
  });

  it('should give a script the template of its digest, however it arrives', () => {
    const script = `return ${'1 + '.repeat(50)}1`;
    const digest = createHash('sha1').update(script).digest('hex');
    const encode = (...words) => `*3\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
    const bytes = Buffer.from(
      encode('eval', script, '0') + encode('evalsha', digest, '0') + encode('set', 'a', '0'),
    );
    for (const chunks of [[bytes], [...bytes].map((byte) => Buffer.of(byte))]) {
      const framing = new RedisFraming();
      const framed = chunks.flatMap((chunk) => framing.sent(chunk));
      const templates = framed.map(({ text, source }) => PROTOCOLS.redis.readTraits(text, source).template);
      assert.deepEqual(templates, [`EVALSHA ${digest}`, `EVALSHA ${digest}`, 'SET']);
    }
  });
});
