/** Real Node.js is the oracle, as in net.test.ts. */
import assert from 'node:assert/strict';
import { runForReal, runSimulated } from './scripts.ts';

const BIND = `
  const bind = async (port = 0, options = {}) => {
    const socket = dgram.createSocket({ type: 'udp4', ...options });
    return once(socket.bind(port, '127.0.0.1'), 'listening').then(() => socket.unref());
  };
  const server = (await bind()).ref(), { port } = server.address();
  const attempt = (run) => { try { log(run()); } catch ({ code }) { log(code); } };`;

const SCRIPTS = {
  'send in all forms': `
    const client = dgram.createSocket('udp4').unref();
    const forms = [
      ['text', port], [Buffer.from('abcdef'), 1, 3, port, 'localhost'], [['a', new Uint16Array([0x6362])], port],
      [[], port, '127.0.0.1'], [new DataView(new Uint8Array([120, 121]).buffer, 1), port],
    ];
    for (const form of forms) {
      const arrived = once(server, 'message');
      log(await new Promise((resolve) => client.send(...form, (...outcome) => resolve(outcome))));
      const [bytes, from] = await arrived;
      log(bytes, { ...from, port: from.port === client.address().port });
    }
    log(client.address().address);`,
  'hear only the peer of a connected socket': `
    const [client, other] = [await bind(), await bind()];
    await new Promise((resolve) => client.connect(port, resolve));
    log(client.remoteAddress().port === port);
    await new Promise((resolve) => other.send('other', client.address().port, resolve));
    server.on('message', (bytes, from) => server.send(bytes, from.port, from.address));
    client.send('echo');
    log(String((await once(client, 'message'))[0]));
    client.disconnect();
    attempt(() => client.remoteAddress());`,
  'report a port that is taken, unless all share it': `
    await bind(port).catch(({ code, syscall }) => log(code, syscall));
    const shared = (await bind(0, { reuseAddr: true })).address().port;
    log((await bind(shared, { reuseAddr: true })).address().port === shared);
    await once(net.createServer().unref().listen(port, '127.0.0.1'), 'listening');`,
  'pick a port if bind gets only a callback': `
    for (const socket of [dgram.createSocket('udp4'), dgram.createSocket('udp4')]) {
      await new Promise((resolve) => socket.bind(resolve));
      log(socket.address().port > 0);
      socket.close();
    }`,
  'report a datagram that is too long': `
    for (const size of [65507, 65508])
      log(await new Promise((resolve) => server.send(Buffer.alloc(size), port, (error) => resolve(error?.code))));`,
  'keep and check options': `
    server.setRecvBufferSize(10000);
    log(server.getRecvBufferSize(), (await bind(0, { sendBufferSize: 20000 })).getSendBufferSize());
    for (const ttl of [0, 64, 256]) attempt(() => server.setTTL(ttl));
    attempt(() => server.addMembership('127.0.0.1'));
    attempt(() => dgram.createSocket('udp4').address());
    attempt(() => dgram.createSocket('udp5'));`,
  'close by a signal, and free the port': `
    const controller = new AbortController();
    const socket = await bind(0, { signal: controller.signal }), own = socket.address().port;
    controller.abort();
    await once(socket, 'close');
    attempt(() => socket.send('x', port));
    log((await bind(own)).address().port === own);`,
};

describe('simulated datagram sockets', () => {
  for (const [does, script] of Object.entries(SCRIPTS))
    it(`should ${does}`, async () => {
      const source = `${BIND} ${script} server.close();`;
      const output = await runForReal(source);
      assert.notEqual(output, '');
      assert.deepEqual(await runSimulated(source), { output, ending: 'exit code 0', refusal: undefined });
    });

  it('should keep a process alive while one is bound', async () => {
    assert.equal((await runSimulated(BIND)).ending, 'it still runs');
  });

  it('should show a udp6 socket addresses of its own family', async () => {
    const { output } = await runSimulated(`
      const socket = dgram.createSocket('udp6').bind(7000);
      for (const to of ['::1', 'app']) {
        socket.send('x', 7000, to);
        log((await once(socket, 'message'))[1].address);
      }`);
    assert.equal(output, '::1\n::ffff:10.0.0.1\n');
  });
});
