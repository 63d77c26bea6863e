import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { listenOnLoopback } from '../../../../../harness/cluster/ports.ts';
import {
  lockResources,
  closeToDrivers,
  findTakenPorts,
} from '../../../../../harness/external/pods/host-ports.ts';

describe("the ports of the user's own stack", () => {
  let stack, port, received;
  beforeEach(async () => {
    received = '';
    stack = createServer((socket) =>
      socket.on('error', () => undefined).on('data', (data) => socket.end((received += data))),
    );
    port = { outer: await listenOnLoopback(stack), inner: 1, pod: 'db', place: 'here', isAdvertised: true };
  });
  afterEach(() => once(stack.close(), 'close'));
  const ask = (words: string): Promise<string> => text(connect(port.outer, '127.0.0.1').end(words));

  it('should be refused only if they are taken and needed', async () => {
    const needed = { ...port, isNeeded: true };
    assert.deepEqual(await findTakenPorts([port]), [port]);
    await assert.rejects(findTakenPorts([needed]), {
      name: 'UsageError',
      message: /^here: db seems to advertise port \d+/,
    });
    await once(stack.close(), 'close');
    assert.deepEqual(await findTakenPorts([needed]), []);
  });

  it('should go to one test at a time', async () => {
    const [thing, other] = [`port ${port.outer}`, `other ${port.outer}`];
    // Gives up as soon as it has to wait.
    const ask = (...things: string[]) => {
      const waiting = new AbortController();
      return lockResources(things, { progress: () => waiting.abort(), signal: waiting.signal });
    };
    const release = await ask(thing, thing);
    await assert.rejects(ask(thing, other).finally(release), /Interrupted while waiting/);
    (await ask(thing, other))();
  });

  it('should get no byte from a driver during a test', async () => {
    const reopen = closeToDrivers([port]);
    await assert.rejects(
      ask('during').finally(reopen),
      /here: a driver connected to port \d+ .*x-splitbrain-advertised/,
    );
    assert.equal(await ask('after'), 'after');
  });

  it('should leave other ports open', async () => {
    assert.equal(await ask('hello').finally(closeToDrivers([{ ...port, outer: port.outer - 1 }])), 'hello');
  });
});
