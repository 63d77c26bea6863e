/** Real Node.js is the oracle: each script must print the same in the simulator, and then exit by itself. */
import assert from 'node:assert/strict';
import { runForReal, runSimulated } from './scripts.ts';

const SCRIPTS = {
  'open, half close and count a connection': `
    const server = net.createServer({ allowHalfOpen: true }, (s) => s.resume().on('end', () => s.end('late')));
    const port = await listen(server);
    const socket = net.connect(port, '127.0.0.1').setEncoding('utf8');
    for (const event of ['connect', 'ready', 'finish', 'data', 'end', 'close'])
      socket.on(event, (...given) => log(event, given, socket.readyState, socket.pending));
    socket.on('connect', () => log(socket.remotePort === port, socket.localAddress));
    await once(socket.end('hello'), 'close');
    log(socket.bytesRead, socket.bytesWritten);
    server.close(() => log('closed', server.address()));`,
  'refuse, reset, and connect a socket again': `
    const server = net.createServer((s) => s.on('data', () => s.resetAndDestroy()));
    const port = await listen(server);
    const socket = new net.Socket().on('error', ({ code, errno, syscall }) => log(code, errno, syscall));
    const closed = () => new Promise((resolve) => socket.once('close', resolve));
    socket.connect(port, '127.0.0.1').write('x');
    log(await closed());
    await once(server.close(), 'close');
    socket.connect(port, '127.0.0.1');
    log(await closed());`,
  "read into a driver's own buffers, and wait while it pauses": `
    const port = await listen(net.createServer((s) => s.end('abcdefghij')).unref());
    let size = 0;
    function callback(length, buffer) {
      log(buffer.toString('utf8', 0, length), this.bytesRead);
      if (length === 4) return;
      setTimeout(() => (log('resuming'), this.resume()), 5);
      return false;
    }
    for (const buffer of [Buffer.alloc(4), () => Buffer.alloc(++size)])
      log(await once(net.connect({ port, host: '127.0.0.1', onread: { buffer, callback } }), 'close'));`,
  'report a port that is taken': `
    const port = await listen(net.createServer().unref());
    net.createServer().listen(port, '127.0.0.1').on('error', ({ code }) => log(code));`,
  'hold a writer back until its peer reads, and lose no byte': `
    const server = net.createServer({ pauseOnConnect: true });
    const socket = net.connect(await listen(server), '127.0.0.1');
    const [peer] = await once(server, 'connection');
    const sent = Buffer.alloc(32 << 20, 'abcdefg');
    socket.end(sent, () => log('written'));
    await new Promise((resolve) => setTimeout(resolve, 50));
    log('reading');
    const chunks = await peer.toArray();
    log(chunks.length > 1, Buffer.concat(chunks).equals(sent));
    server.close();`,
  'lose the bytes that a destroyed socket has not sent, and read a buffer only when it is sent': `
    for (const then of [(socket) => socket.destroy(), (socket, bytes) => bytes.fill(2)]) {
      const server = net.createServer();
      const socket = net.connect(await listen(server), '127.0.0.1');
      const [[peer]] = await Promise.all([once(server, 'connection'), once(socket, 'connect')]);
      const bytes = Buffer.alloc(32 << 20, 1);
      then(socket.end(bytes), bytes);
      const got = Buffer.concat(await peer.toArray());
      log(got.length === bytes.length, got.at(0), got.at(-1));
      server.close();
    }`,
  'drop and block connections, and use the lookup of the program': `
    const blockList = new net.BlockList();
    blockList.addAddress('127.0.0.1');
    const greet = (s) => s.write('hello');
    const blocking = await listen(net.createServer({ blockList }, greet).unref());
    log(await net.connect(blocking, '127.0.0.1').toArray());
    const server = Object.assign(net.createServer(greet).unref(), { maxConnections: 1 });
    const port = await listen(server.on('drop', (about) => log(Object.keys(about))));
    log((await once(net.connect({ port, host: '127.0.0.1', blockList }), 'error'))[0].code);
    const lookup = (name, _, done) => done(null, [{ address: '127.0.0.1', family: 4 }]);
    const first = net.connect({ port, host: 'own.invalid', lookup });
    log(String(await once(first, 'data')), await net.connect(port, '127.0.0.1').toArray());
    first.end();`,
  'tell a connected UDP socket of a closed port': `
    const [gone, socket] = [0, 1].map(() => dgram.createSocket('udp4').bind(0, '127.0.0.1'));
    await once(socket, 'listening');
    socket.connect(gone.address().port, '127.0.0.1', () => gone.close(() => socket.send('x')));
    socket.on('error', ({ syscall, code }) => (log(syscall, code), socket.close()));`,
  'time out an idle socket, and close a server only after its connections': `
    const server = net.createServer(() => {
      server.close(() => log('server closed'));
      socket.setTimeout(30, () => (log('timeout', socket.destroyed), socket.destroy()));
    });
    const socket = net.connect(await listen(server), '127.0.0.1');`,
  'keep the asynchronous context of a socket': `
    const store = new (await import('node:async_hooks')).AsyncLocalStorage();
    const port = await listen(net.createServer((s) => s.end('x')).unref());
    store.run('mine', () => net.connect(port, '127.0.0.1').on('data', () => log(store.getStore())));`,
  'reuse the connections of HTTP, and end idle ones with the server': `
    const server = http.createServer((request, response) => response.end(request.url));
    const port = await listen(server);
    for (const path of ['/a', '/b']) {
      const request = http.get({ host: '127.0.0.1', port, path });
      const [response] = await once(request, 'response');
      log(String(await response.toArray()), request.reusedSocket, Object.keys(response.headers).sort());
      await new Promise(setImmediate);
    }
    server.close(() => log('closed'));`,
  'fetch, abort and fail as Node.js does': `
    const server = http.createServer((request, response) => request.method === 'POST' && request.pipe(response));
    const url = 'http://127.0.0.1:' + await listen(server);
    const response = await fetch(new Request(url, { method: 'POST', body: '{"a":1}' }));
    log(response instanceof Response, await response.json());
    await fetch(url, { signal: AbortSignal.timeout(30) }).catch(({ name }) => log(name));
    server.close().closeAllConnections();
    await once(server, 'close');
    await fetch(url).catch(({ message }) => log(message));`,
};

describe('simulated sockets', () => {
  for (const [does, source] of Object.entries(SCRIPTS))
    it(`should ${does}`, async () => {
      const output = await runForReal(source);
      assert.notEqual(output, '');
      assert.deepEqual(await runSimulated(source), { output, ending: 'exit code 0', refusal: undefined });
    });

  it('should put simulated time into the header Date', async () => {
    const { output } = await runSimulated(`
      const port = await listen(http.createServer((_, response) => setTimeout(() => response.end(), 7000)));
      log((await fetch('http://localhost:' + port)).headers.get('date'));`);
    assert.equal(output, 'Thu, 01 Jan 2026 00:00:07 GMT\n');
  });
});
