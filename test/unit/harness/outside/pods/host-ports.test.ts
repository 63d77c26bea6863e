import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { listenOnLoopback } from '../../../../../harness/cluster/ports.ts';
import { closeToDrivers, takenAmong } from '../../../../../harness/outside/pods/host-ports.ts';

describe("the ports of the user's own stack", () => {
  let stack, port, received;
  beforeEach(async () => {
    received = '';
    stack = createServer((socket) =>
      socket.on('error', () => undefined).on('data', (data) => socket.end((received += data))),
    );
    port = { outer: await listenOnLoopback(stack), inner: 1, pod: 'db', place: 'here', isAdvertised: false };
  });
  afterEach(() => once(stack.close(), 'close'));
  const ask = (words: string): Promise<string> => text(connect(port.outer, '127.0.0.1').end(words));

  it('should be refused only if they are taken and advertised', async () => {
    const advertised = { ...port, isAdvertised: true };
    assert.deepEqual(await takenAmong([port]), [port]);
    await assert.rejects(takenAmong([advertised]), {
      name: 'UsageError',
      message: /^here: db seems to advertise port \d+/,
    });
    await once(stack.close(), 'close');
    assert.deepEqual(await takenAmong([advertised]), []);
  });

  it('should get no byte from a driver during a test', async () => {
    const reopen = closeToDrivers([port]);
    await assert.rejects(
      ask('during').finally(reopen),
      /here: a driver dialled port \d+ .*x-splitbrain-advertised/,
    );
    assert.equal(await ask('after'), 'after');
  });

  it('should leave other ports open', async () => {
    assert.equal(await ask('hello').finally(closeToDrivers([{ ...port, outer: port.outer - 1 }])), 'hello');
  });
});
