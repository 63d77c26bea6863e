import assert from 'node:assert/strict';
import { createRandom } from '../../../../../harness/base/random.ts';
import { Simulation } from '../../../../../harness/simulator/application/simulation.ts';
import { HARNESS } from '../../../../../harness/simulator/application/tcp.ts';
import { sized } from '../../../../support/size.ts';

const FORTH = [{ from: 'a', to: 'b' }];
const BACK = [{ from: 'b', to: 'a' }];

describe('simulated TCP', () => {
  let simulation, links, near, far, got;
  const pass = (ms = 100) => simulation.time.sleep(ms);

  async function connect(settings = {}, host = 'b') {
    await simulation?.end();
    simulation = new Simulation({ seed: '1', nodes: ['a', 'b'], settings });
    ({ links } = simulation);
    got = { a: [], b: [] };
    const port = simulation.tcp.declare('b');
    simulation.tcp.listen(host, port, (end) => {
      far = Object.assign(end, { receive: (segment) => got.b.push(String(segment)) });
    });
    near = simulation.tcp.connect('a', port);
    await pass();
    near.receive = (segment) => got.a.push(String(segment));
  }

  /** Returns the writes. */
  async function writeLines(thenMs = 100) {
    const lines = Array.from({ length: 100 }, (_, at) => `this is line ${at}\n`);
    for (const line of lines) await pass(5).then(() => near.send(Buffer.from(line)));
    await pass(thenMs);
    return lines;
  }

  beforeEach(() => connect());
  afterEach(() => simulation.end());

  it('should hold back one direction during a cut, and deliver it when the cut heals', async () => {
    await links.cut(FORTH);
    near.send(Buffer.from('x'));
    near.send('end');
    far.send(Buffer.from('y'));
    await pass(60_000);
    assert.deepEqual(got, { a: ['y'], b: [] });
    await links.heal(FORTH);
    await pass();
    assert.deepEqual(got.b, ['x', 'end']);
  });

  it('should delay bytes without reordering them', async () => {
    await links.shape(FORTH, { delayMs: 200, jitterMs: 500 });
    const sent = Array.from({ length: 50 }, (_, at) => String(at));
    for (const text of sent) await pass(1).then(() => near.send(Buffer.from(text)));
    assert.deepEqual(got.b, []);
    await pass(800);
    assert.deepEqual(got.b, sent);
  });

  it('should limit the rate', async () => {
    await links.shape(FORTH, { rate: 1000 });
    near.send(Buffer.alloc(2000));
    await pass(1900);
    assert.equal(got.b.length, 0);
    await pass(200);
    assert.equal(got.b.length, 1);
  });

  it('should reset both ends, and lose what was on its way', async () => {
    near.send(Buffer.from('x'));
    await links.reset(FORTH);
    await pass();
    assert.deepEqual([got.a[0], got.b[0]], ['reset', 'reset']);
  });

  it('should deliver each write once and whole, whatever is lost, doubled or reordered', async () => {
    await connect({ loss: 1, duplicates: 1 });
    await links.shape(FORTH, { loss: 0.5, duplicate: 1, reorder: { share: 0.5, byMs: 300 } });
    assert.deepEqual(await writeLines(30_000), got.b);
  });

  it('should send a lost segment again after 200 ms, and then ever later', async () => {
    await links.shape(FORTH, { loss: 1 });
    near.send(Buffer.from('x'));
    await pass(700);
    await links.shape(FORTH, {});
    await pass(650);
    assert.deepEqual(got.b, []);
    await pass(100);
    assert.deepEqual(got.b, ['x']);
  });

  it('should break a connection whose bytes are damaged', async () => {
    await links.shape(FORTH, { corrupt: 1 });
    far.send(Buffer.from('y'));
    await pass();
    near.send(Buffer.from('x'));
    await pass();
    assert.deepEqual([got.a.slice(0, 2), got.b[0]], [['y', 'reset'], 'reset']);
  });

  it('should delay a close, but not the bytes before it', async () => {
    await links.shape(FORTH, { closeMs: 2000 });
    near.send(Buffer.from('x'));
    near.close();
    await pass(1900);
    assert.deepEqual(got.b, ['x']);
    await pass(200);
    assert.deepEqual(got.b, ['x', 'end']);
  });

  it('should tell the dialler of a forgotten connection only when it sends', async () => {
    await links.forget(FORTH);
    await pass(60_000);
    assert.deepEqual(got, { a: [], b: ['reset'] });
    near.send(Buffer.from('x'));
    await pass();
    assert.deepEqual(got, { a: ['reset'], b: ['reset'] });
  });

  it('should hang up the connections that a node has dialled', async () => {
    simulation.probe('b', 'hang-up', { to: 'a' });
    await pass();
    assert.deepEqual(got, { a: [], b: [] });
    simulation.probe('a', 'hang-up', { to: 'b' });
    await pass();
    assert.deepEqual(got, { a: ['reset'], b: ['end'] });
  });

  it('should deliver what a node sent before it vanished, and nothing else until its peer sends', async () => {
    far.send(Buffer.from('y'));
    simulation.tcp.cutPower('b');
    far.send(Buffer.from('z'));
    far.close();
    simulation.tcp.boot('b');
    await pass(60_000);
    assert.deepEqual(got.a, ['y']);
    near.send(Buffer.from('x'));
    await pass();
    assert.deepEqual(got, { a: ['y', 'reset'], b: [] });
  });

  it('should reset a broken connection again if the first RST dies with its machine', async () => {
    await links.cut(BACK);
    await links.reset(FORTH);
    await pass();
    simulation.tcp.cutPower('b');
    simulation.tcp.boot('b');
    await pass();
    assert.deepEqual(got.a, []);
    await links.heal(BACK);
    await pass();
    assert.deepEqual(got.a, ['reset']);
  });

  it('should repeat a SYN whose reply has died with its machine', async () => {
    await links.shape(BACK, { loss: 1 });
    const dialled = simulation.tcp.connect('a', far.local.port);
    dialled.receive = (segment) => got.a.push(segment);
    await pass();
    simulation.tcp.cutPower('b');
    simulation.tcp.boot('b');
    await links.shape(BACK, {});
    await pass(1000);
    dialled.send(Buffer.from('x'));
    await pass();
    assert.deepEqual(got, { a: ['open'], b: ['x'] });
  });

  it('should end every dial, and deliver or refuse every write, once any mix of faults has healed', async () => {
    for (let seed = 0; seed < sized({ quick: 40, full: 5000 }); seed++) {
      await connect();
      const random = createRandom(`faults/${seed}`);
      const { tcp } = simulation;
      const ends = new Set();
      const own = (end, isOpen) => {
        ends.add(Object.assign(end, { isOpen, last: undefined }));
        end.receive = (segment) => {
          end.last = String(segment);
          if (segment === 'open') end.isOpen = true;
          else if (typeof segment === 'string') close(end);
        };
      };
      const close = (end) => ends.delete(end) && end.close();
      const port = tcp.listen('b', 0, (end) => own(end, true));
      const withEnd = (act) => () => ends.size > 0 && act(random.pick([...ends]));
      const pickLinks = () => random.pick([FORTH, BACK, [...FORTH, ...BACK]]);
      const steps = [
        () => own(tcp.connect('a', port), false),
        () => own(tcp.connect('a', port), false),
        withEnd((end) => end.isOpen && end.send(Buffer.from('x'))),
        withEnd((end) => (end.send('reset'), close(end))),
        withEnd(close),
        ...['cut', 'heal', 'reset', 'forget'].map((fault) => () => links[fault](pickLinks())),
        () => links.shape(pickLinks(), random.pick([{}, { loss: 1 }, { loss: 0.5 }, { corrupt: 0.5 }])),
        () => {
          const node = random.pick(['a', 'b']);
          tcp.cutPower(node);
          for (const end of ends) if (end.local.node === node) close(end);
          return pass(random.pick([0, 500])).then(() => tcp.boot(node));
        },
      ];
      for (let count = 0; count < 15; count++) {
        await random.pick(steps)();
        await pass(random.pick([0, 0.5, 1, 300, 300, 110_000]));
      }
      await links.heal([...FORTH, ...BACK]);
      await links.shape([...FORTH, ...BACK], {});
      await pass(10_000);
      for (const end of ends) end.send(Buffer.from('last'));
      await pass();
      for (const end of ends) assert.deepEqual([end.isOpen, end.peer.last], [true, 'last'], `seed ${seed}`);
    }
  });

  it('should split writes, also in their first bytes and before their last', async () => {
    await connect({ splits: 1 });
    const lines = await writeLines();
    assert.equal(got.b.join(''), lines.join(''));
    assert.ok(got.b.length >= 2 * lines.length);
    for (const piece of ['t', '\n']) assert.ok(got.b.includes(piece));
  });

  it('should join writes, and end some reads in the middle of one', async () => {
    await connect({ joins: 0.5 });
    const lines = await writeLines();
    assert.equal(got.b.join(''), lines.join(''));
    assert.ok(got.b.some((read) => /\n.+\n$/.test(read)));
    assert.ok(got.b.some((read) => /\n.+$/.test(read)));
  });

  it('should keep the order of bytes and FIN under all of it, and repeat', async () => {
    const run = async () => {
      await connect({ splits: 0.5, joins: 0.5 });
      await links.shape(FORTH, { loss: 0.05, jitterMs: 20 });
      const lines = await writeLines(0);
      near.close();
      await pass(30_000);
      assert.equal(got.b.join(''), `${lines.join('')}end`);
      return got.b;
    };
    assert.deepEqual(await run(), await run());
  });

  it("should leave whole what the harness receives in a node's place", async () => {
    await connect({ splits: 1, joins: 1 }, HARNESS);
    assert.deepEqual(await writeLines(), got.b);
  });

  it('should reset a peer that writes to a closed end', async () => {
    far.close();
    near.send(Buffer.from('x'));
    await pass();
    assert.deepEqual(got, { a: ['end', 'reset'], b: [] });
  });
});
