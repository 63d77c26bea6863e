/** Late messages, as the nodes of a simulated network see them. */
import assert from 'node:assert/strict';
import { NANOS_PER_MS } from '../../../../harness/base/time.ts';
import { SimNetwork } from '../../../../harness/simulator/network.ts';
import { parseSettings } from '../../../../harness/simulator/options.ts';
import { World } from '../../../../harness/simulator/world.ts';

const RULE = { types: ['vote'], chance: 1, everyMs: 0, mostMs: 5000, copies: false, untilMs: 1e6 };
const AB = { from: 'a', to: 'b' };
const COUNT = 10;

/** A network on which `a` sends to `b`. A message that is in time takes 1 ms. */
function pairOf(rule = {}, seed = '1') {
  const world = new World(seed);
  const settings = parseSettings({ latencyMs: { constant: 1 }, duplicates: 0, late: [{ ...RULE, ...rule }] });
  const network = new SimNetwork(world, ['a', 'b'], settings);
  const now = () => world.now / NANOS_PER_MS;
  const arrivals = [];
  const arrive = (take) => (take(), true);
  const deliver = (_, { message }) => arrivals.push({ ...message, tookMs: now() - message.sentMs });
  for (const node of ['a', 'b']) network.connect(node, { arrive, deliver });
  for (const node of ['a', 'b']) network.attach(node);
  return {
    network,
    send(type, count = COUNT) {
      for (let n = 0; n < count; n++) network.send('a', 'b', { message: { type, n, sentMs: now() } });
    },
    /** The messages that arrive in this time. */
    async within(ms) {
      await world.time.sleep(ms);
      return arrivals.splice(0);
    },
  };
}

const inTime = (arrivals) => arrivals.filter(({ tookMs }) => Math.abs(tookMs - 1) < 1e-6);

describe('simulator: late messages', () => {
  it('should hold back only the chosen type', async () => {
    const pair = pairOf();
    pair.send('vote');
    pair.send('beat');
    assert.deepEqual(
      inTime(await pair.within(2)).map(({ type }) => type),
      Array(COUNT).fill('beat'),
    );
  });

  it('should choose a share of all types by a seed', async () => {
    const spared = async (share, seed) => {
      const pair = pairOf({ types: { share, seed } });
      for (let type = 0; type < 40; type++) pair.send(`type ${type}`, 1);
      return inTime(await pair.within(2)).map(({ type }) => type);
    };
    const half = await spared(0.5, 1);
    assert.ok(half.length > 10 && half.length < 30);
    assert.notDeepEqual(await spared(0.5, 2), half);
    assert.deepEqual(await spared(1, 1), []);
  });

  it('should give each type an allowance of its own, which grows again', async () => {
    const pair = pairOf({ types: ['vote', 'beat'], everyMs: 10_000 });
    const late = async (type) => {
      pair.send(type);
      return COUNT - inTime(await pair.within(2)).length;
    };
    assert.deepEqual([await late('vote'), await late('vote'), await late('beat')], [3, 0, 3]);
    await pair.within(10_000);
    assert.equal(await late('vote'), 1);
  });

  it('should deliver in time and again later, if the rule asks for copies', async () => {
    const pair = pairOf({ copies: true });
    pair.send('vote');
    assert.equal(inTime(await pair.within(2)).length, COUNT);
    assert.ok((await pair.within(5000)).length > 0);
  });

  it('should keep some until the next message of their type, and be in time after the end of the rule', async () => {
    const pair = pairOf({ untilMs: 100 });
    pair.send('vote');
    const { length } = await pair.within(60_000);
    assert.ok(length > 0 && length < COUNT);
    pair.send('beat', 1);
    assert.equal((await pair.within(2)).length, 1);
    pair.send('vote', 1);
    const last = await pair.within(2);
    assert.equal(last.length, COUNT - length + 1);
    assert.deepEqual(inTime(last), [last.at(-1)]);
  });

  it('should keep them through a cut and a restart, which lose other messages', async () => {
    const pair = pairOf({ untilMs: 100 });
    pair.send('vote');
    pair.send('beat');
    pair.network.cut([AB]);
    pair.network.detach('b');
    pair.network.heal([AB]);
    pair.network.attach('b');
    const first = await pair.within(60_000);
    pair.send('vote', 1);
    const all = [...first, ...(await pair.within(2))];
    assert.deepEqual(
      all.map(({ type }) => type),
      Array(COUNT + 1).fill('vote'),
    );
  });

  it('should do the same for the same seed', async () => {
    const run = (seed) => {
      const pair = pairOf({ chance: 0.5 }, seed);
      pair.send('vote');
      return pair.within(5000);
    };
    assert.deepEqual(await run('1'), await run('1'));
    assert.notDeepEqual(await run('1'), await run('2'));
  });
});
