/** Nodes forget old sagas, and a late copy of a request or a message has no second effect. */
import assert from 'node:assert/strict';
import type { JsonObject } from '../../../../harness/base/json.ts';
import { Ledger } from '../../../../targets/saga/ledger.ts';
import { CrashingDisk } from '../../../support/targets/crashing-disk.ts';
import { endOf, valueOf, type StoryWorld } from '../../../support/targets/story-world.ts';
import { buy, change, flight, others, room, up, violations } from './plans.ts';

const KEPT = 3;

describe('forgetting sagas', () => {
  let world: StoryWorld;
  beforeEach(async () => (world = await up(undefined, '1', { outcomesKept: KEPT })));
  afterEach(async () => assert.deepEqual(await violations(world), []));

  const ask = async (node: string, path: string, body: JsonObject = {}) =>
    (await world.cluster.call(node, path, body, 1000)).body;
  const inLedger = async (): Promise<string[]> => (await ask('n2', 'ledger')).entries.map(({ saga }) => saga);

  for (const node of ['n1', 'n2']) {
    const form = { choreographed: node !== 'n1' };

    it(`should keep the last outcomes, and then refuse a copy by its ticket: ${node}`, async () => {
      const more = { ...form, ticket: await ask(node, 'ticket') };
      await buy(world.actor(), 'a', [flight, room], more);
      await others(world, KEPT - 1, form);
      assert.equal(endOf(await buy(world.actor(), 'a', [flight, room], more)), 'ok');
      assert.ok((await inLedger()).includes('a'));
      await others(world, 2, form);
      // The second start reads the journal that the first has rewritten.
      for (let starts = 0; starts < 2; starts++) await world.restart('n1', 'n2');
      assert.match(endOf(await buy(world.actor(), 'a', [flight, room], more)), /forgotten/);
      assert.deepEqual(await ask(node, 'outcome', { id: 'a' }), { state: 'unknown' });
      assert.ok(!(await inLedger()).includes('a'));
      assert.deepEqual((await ask('n2', 'ledger')).items, {
        'seat/1': { opening: 5, left: 4, archived: -1 },
      });
    });
  }

  it('should not tell the outcome of a later saga with the id of a forgotten one', async () => {
    const first = await ask('n1', 'start', { id: 'a', plan: flight });
    await world.sleep(200);
    assert.equal((await ask('n1', 'outcome', { id: 'a', ...first })).state, 'done');
    await others(world, KEPT + 1);
    const later = await ask('n1', 'start', { id: 'a', plan: room });
    await world.sleep(200);
    assert.equal((await ask('n1', 'outcome', { id: 'a', ...later })).state, 'done');
    assert.deepEqual(await ask('n1', 'outcome', { id: 'a', ...first }), { state: 'unknown' });
  });

  it('should ignore a copy of a step that arrives when its saga is forgotten', async () => {
    const link = [{ from: 'n1', to: 'n2' }];
    await world.cluster.links.shape(link, { reorder: { share: 1, byMs: 3000 }, duplicate: 1 });
    const bought = buy(world.actor(), 'a', [flight]);
    await world.sleep(50);
    await world.cluster.links.shape(link, {});
    assert.equal(endOf(await bought), 'ok');
    await others(world, KEPT + 1);
    assert.ok(!(await inLedger()).includes('a'));
    await world.sleep(3000);
    assert.equal((await ask('n2', 'ledger')).items['seat/1'].left, 4);
  });

  it('should forget later sagas while an older one waits, and keep that one', async () => {
    await world.cluster.kill('n3');
    await ask('n1', 'start', { id: 'slow', plan: { sequence: [flight, { ...room, pivot: true }] } });
    await others(world, 5 * KEPT);
    const sagas = await inLedger();
    assert.ok(sagas.includes('slow') && sagas.length <= KEPT + 2, sagas.join());
    await world.restart('n1');
    await world.cluster.restart('n3');
    await world.sleep(1500);
    assert.deepEqual(await ask('n1', 'outcome', { id: 'slow' }), {
      state: 'done',
      results: { 'seat/1': 4, 'room/1': 2 },
    });
  });
});

describe('a service that no saga has used for long', () => {
  it('should forget its own sagas without counting through all others', async () => {
    const disk = new CrashingDisk().forLife({ isAlive: () => true, after: (_, run) => setImmediate(run) });
    const ledger = new Ledger({ id: 'n2', disk, options: {}, log: { info: () => undefined } });
    await ledger.recover();
    const names = [0, 1, 2 ** 40].map((number) => ({ saga: `${number}`, origin: 'n1', number }));
    for (const name of names)
      ledger.record({
        entry: { ...name, kind: 'done', step: 'a', item: 'x', add: 0, left: 0, clock: ledger.after(0) },
      });
    ledger.forget('n1', { below: 2 ** 40, except: [1] });
    await ledger.durable();
    const states = names.map((name) => `${ledger.hasForgotten(name)} ${ledger.latest(name, 'a')?.kind}`);
    assert.deepEqual(states, ['true undefined', 'false done', 'false done']);
  });
});

describe('a large ledger', () => {
  it('should be read in pieces', async () => {
    const world = await up(undefined, '1', { outcomesKept: 100 });
    const client = world.actor();
    const [sagas, steps] = [80, 30];
    for (let id = 0; id < sagas; id++) {
      const parallel = Array.from({ length: steps }, (_, at) =>
        change('flights', `${at}`.padEnd(1000, 'x'), 0),
      );
      await client('trip', { id: `${id}`, plan: { parallel } });
    }
    assert.ok((await world.cluster.call('n2', 'ledger', {}, 1000)).body.next);
    assert.equal(valueOf(await client('audit')).flights.entries.length, sagas * steps);
    await world.stop();
  });
});
