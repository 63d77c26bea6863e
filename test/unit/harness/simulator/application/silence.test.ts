/** What programs see when a peer is cut off, paused or without power. The times are those of Linux. */
import assert from 'node:assert/strict';
import { runNodes } from '../builtins/network/scripts.ts';

const FORTH = [{ from: 'a', to: 'b' }];
const BACK = [{ from: 'b', to: 'a' }];
const WATCH = `const watch = (s) => s.on('data', (bytes) => log(String(bytes))).on('end', () => log('end'))
  .on('error', ({ syscall, code }) => log(syscall, code, Math.round(performance.now() / 1000)));`;
const KEEP_ALIVE = 's.setKeepAlive(true, 1000)';

const cut =
  (links = [...FORTH, ...BACK]) =>
  (simulation) =>
    simulation.links.cut(links);
const heal = ({ links }) => links.heal([...FORTH, ...BACK]);
const call = (node, method) => (_, nodes) => nodes[node][method]();
const cutPower =
  (node) =>
  ({ tcp }, nodes) => {
    tcp.cutPower(node);
    nodes[node].kill();
  };

/** Node a connects to b, and runs the code after 2 s. The steps come at their seconds. Returns both outputs. */
async function run(code, steps, serve = 'watch') {
  async function drive(simulation, nodes) {
    let now = 0;
    for (const [second, step] of Object.entries(steps)) {
      await simulation.time.sleep((second - now) * 1000);
      await step(simulation, nodes);
      now = second;
    }
    await simulation.time.sleep(2_000_000);
  }
  const sources = {
    a: `${WATCH} await sleep(100); const s = watch(net.connect(80, 'b')); await sleep(1900); ${code}`,
    b: `${WATCH} net.createServer(${serve}).listen(80);`,
  };
  const { a, b } = await runNodes(sources, { drive });
  return [a, b].map(({ output }) => output.trim().replaceAll('\n', ', '));
}

const CASES = {
  'deliver what a killed process had written during a cut': [
    "s.write('x')",
    { 1: cut(), 3: call('a', 'kill'), 60: heal },
    ['', 'x, end'],
  ],
  'lose it if the machine loses power': ["s.write('x')", { 1: cut(), 3: cutPower('a'), 60: heal }, ['', '']],
  'lose it if the power fails after the kill': [
    "s.write('x')",
    { 1: cut(), 3: call('a', 'kill'), 4: cutPower('a'), 60: heal },
    ['', ''],
  ],
  'lose it if the cut outlasts the closed socket': [
    "s.write('x'); s.destroy()",
    { 1: cut(), 120: heal },
    ['', ''],
  ],
  'lose it if the socket is reset': ["s.write('x'); s.resetAndDestroy()", { 1: cut(), 3: heal }, ['', '']],
  'deliver bytes and RST without a cut': [
    "s.write('x'); s.resetAndDestroy()",
    {},
    ['', 'x, read ECONNRESET 2'],
  ],
  'get no response from a machine without power': [
    "s.write('x')",
    { 1: cutPower('b') },
    ['read ETIMEDOUT 927', ''],
  ],
  'get an RST when that machine is back': [
    "s.write('x')",
    { 1: cutPower('b'), 30: call('b', 'start') },
    ['read ECONNRESET 30', ''],
  ],
  'time out a dial to a machine without power': [
    "watch(net.connect(80, 'b'))",
    { 1: cutPower('b') },
    ['connect ETIMEDOUT 129', ''],
  ],
  'refuse a dial to a killed process': [
    "watch(net.connect(80, 'b'))",
    { 1: call('b', 'kill') },
    ['end, connect ECONNREFUSED 2', ''],
  ],
  'forget a dial that was given up during a cut': [
    "const t = net.connect(80, 'b'); await sleep(500); t.destroy()",
    { 1: cut(), 5: heal },
    ['', ''],
  ],
  'expire keep-alive after the delay and ten probes': [KEEP_ALIVE, { 1: cut() }, ['read ETIMEDOUT 13', '']],
  'expire it if only the responses are cut': [KEEP_ALIVE, { 100: cut(BACK) }, ['read ETIMEDOUT 110', '']],
  'survive two shorter cuts': [KEEP_ALIVE, { 3: cut(), 11: heal, 13: cut(), 21: heal }, ['', '']],
  'survive a paused peer, whose kernel responds': [KEEP_ALIVE, { 3: call('b', 'pause') }, ['', '']],
  'survive any cut while it is idle without keep-alive': ['', { 1: cut() }, ['', '']],
  'send no probe while bytes wait': [`${KEEP_ALIVE}.write('x')`, { 1: cut(), 60: heal }, ['', 'x']],
  'learn by keep-alive that the machine has booted': [
    KEEP_ALIVE,
    { 3: cutPower('b'), 6: call('b', 'start') },
    ['read ECONNRESET 6', ''],
  ],
  'give a paused peer all writes in one read': [
    "s.write('x'); await sleep(100); s.write('y')",
    { 1: call('b', 'pause'), 5: call('b', 'resume') },
    ['', 'xy'],
  ],
};

describe('a simulated connection', () => {
  for (const [does, [code, steps, outputs]] of Object.entries(CASES))
    it(`should ${does}`, async () => assert.deepEqual(await run(code, steps), outputs));

  it('should hold back a writer while its peer is paused', async () => {
    const write = 's.write(Buffer.alloc(2 << 20), () => log(Math.round(performance.now() / 1000)))';
    const pause = { 1: call('b', 'pause'), 9: call('b', 'resume') };
    assert.deepEqual(await run(write, {}, '(s) => s.resume()'), ['2', '']);
    assert.deepEqual(await run(write, pause, '(s) => s.resume()'), ['9', '']);
  });
});

describe('a burst of simulated datagrams', () => {
  it('should overflow the receive buffer, unlike paced ones', async () => {
    const count = async (pace) => {
      const { b } = await runNodes(
        {
          a: `const s = dgram.createSocket('udp4'); await sleep(100);
          for (let i = 0; i < 300; i++) { s.send(Buffer.alloc(1000), 53, 'b'); ${pace} }`,
          b: "let n = 0; dgram.createSocket('udp4', () => n++).bind(53); await sleep(1000); log(n);",
        },
        { settings: { duplicates: 0 } },
      );
      return Number(b.output);
    };
    assert.deepEqual([await count(''), await count('await sleep(1);')], [121, 300]);
  });
});
