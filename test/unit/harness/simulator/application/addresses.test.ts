import assert from 'node:assert/strict';
import { runNodes } from '../builtins/network/scripts.ts';

const serve = (address) => `
  const server = net.createServer((s) => s.end([os.hostname(), s.localAddress, s.remoteAddress].join(' ')));
  server.listen(8080, ${address});`;
const ask = (...hosts) => `
  await sleep(100);
  for (const host of ${JSON.stringify(hosts)})
    log(await once(net.connect(8080, host), 'data').then(String, ({ code }) => code));`;
const lines = ({ output }) => output.trim().split('\n');

describe('the addresses of simulated nodes', () => {
  it('should let all nodes listen on one port, and reach each by address and by name', async () => {
    const { a, refusal } = await runNodes({
      a: serve("'0.0.0.0'") + ask('10.0.0.2', 'c', 'localhost', 'd'),
      b: serve("'localhost'"),
      c: serve("'10.0.0.3'"),
      d: '',
    });
    const expected = ['b 10.0.0.2 10.0.0.1', 'c 10.0.0.3 10.0.0.1', 'a 127.0.0.1 127.0.0.1', 'ECONNREFUSED'];
    assert.deepEqual([lines(a), refusal], [expected, undefined]);
  });

  it('should lead loopback to another node only if no second one has the port', async () => {
    const sources = { a: ask('localhost'), b: serve() };
    assert.deepEqual(lines((await runNodes(sources)).a), ['b 127.0.0.1 127.0.0.1']);
    assert.deepEqual(lines((await runNodes({ ...sources, c: serve() })).a), ['ECONNREFUSED']);
  });

  it('should show the address on eth0, and refuse one that no node has', async () => {
    const { b, refusal } = await runNodes({
      a: '',
      b: "log(os.networkInterfaces().eth0[0].address); await dns.promises.lookup('c');",
    });
    assert.equal(lines(b)[0], '10.0.0.2');
    assert.match(refusal, /dns\.lookup\(c\), but only the nodes/);
  });

  it('should fail lookups and new connections on a link whose names are hidden', async () => {
    const lookUp = "for (const name of 'bc') dns.lookup(name, (error, found) => log(error?.code ?? found));";
    const { a } = await runNodes(
      { a: ask('b', '10.0.0.2', 'c') + lookUp, b: serve(), c: serve() },
      {
        drive: ({ links, time }) =>
          links.shape([{ from: 'a', to: 'b' }], { unresolved: true }).then(() => time.sleep(1000)),
      },
    );
    assert.deepEqual(lines(a), ['ENOTFOUND', 'EHOSTUNREACH', 'c 10.0.0.3 10.0.0.1', 'ENOTFOUND', '10.0.0.3']);
  });

  it('should tell of a vanished node only those that have set keep-alive', async () => {
    const wait = (options) =>
      `await sleep(100); net.connect({ host: 'a', port: 80, ${options} }).on('error', ({ code }) => log(code));`;
    async function drive({ tcp, time }, { a }) {
      await time.sleep(1000);
      tcp.cutPower('a');
      a.kill();
      await time.sleep(20_000);
    }
    const sources = {
      a: 'net.createServer().listen(80)',
      b: wait('keepAlive: true, keepAliveInitialDelay: 5000'),
      c: wait(''),
    };
    const { b, c } = await runNodes(sources, { drive });
    assert.deepEqual([b.output, c], ['ETIMEDOUT\n', { output: '', ending: 'it still runs' }]);
  });
});
