import assert from 'node:assert/strict';
import { Simulation } from '../../../../../harness/simulator/application/simulation.ts';

const FORTH = [{ from: 'a', to: 'b' }];

describe('simulated TCP', () => {
  let simulation, links, near, far, got;
  const pass = (ms = 100) => simulation.time.sleep(ms);

  beforeEach(async () => {
    simulation = new Simulation({ seed: '1', nodes: ['a', 'b'] });
    ({ links } = simulation);
    got = { a: [], b: [] };
    const port = simulation.tcp.listen('b', 0, (end) => {
      far = Object.assign(end, { receive: (segment) => got.b.push(String(segment)) });
    });
    near = simulation.tcp.connect('a', port);
    await pass();
    near.receive = (segment) => got.a.push(String(segment));
  });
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

  it('should reset a peer that writes to a closed end', async () => {
    far.close();
    near.send(Buffer.from('x'));
    await pass();
    assert.deepEqual(got, { a: ['end', 'reset'], b: [] });
  });
});
