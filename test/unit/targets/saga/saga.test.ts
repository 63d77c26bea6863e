/** The correct saga system, one property at a time, in both of its forms and through crashes. */
import assert from 'node:assert/strict';
import type { Json, JsonObject } from '../../../../harness/base/json.ts';
import { endOf, valueOf, type StoryWorld } from '../../../support/targets/story-world.ts';
import { buy, car, change, flight, room, up, violations, yacht } from './plans.ts';

const FORMS: readonly (readonly [name: string, more: JsonObject])[] = [
  ['orchestrated', {}],
  ['choreographed', { choreographed: true }],
];

/** What is left of the item. Undefined if no saga has named it. */
async function left(world: StoryWorld, at: string, item: string): Promise<Json | undefined> {
  const ledgers = valueOf(await world.actor()('audit')) as Record<
    string,
    { items: Record<string, { left: number }> }
  >;
  return ledgers[at].items[item]?.left;
}

describe('saga', () => {
  let world: StoryWorld;
  beforeEach(async () => (world = await up()));
  afterEach(async () => assert.deepEqual(await violations(world), []));

  for (const [form, more] of FORMS) {
    describe(form, () => {
      it('should do all steps', async () => {
        assert.equal(endOf(await buy(world.actor(), 'a', [flight, room, car], more)), 'ok');
        assert.equal(await left(world, 'flights', 'seat/1'), 4);
        assert.equal(await left(world, 'cars', 'car/1'), 4);
      });

      it('should compensate all steps if the last is refused, and say why', async () => {
        const bought = await buy(world.actor(), 'a', [flight, room, yacht], more);
        assert.equal(endOf(bought), 'fail: "not enough: yacht/1"');
        assert.equal(await left(world, 'flights', 'seat/1'), 5);
        assert.equal(await left(world, 'hotels', 'room/1'), 3);
      });

      it('should give a repeated request the same answer, and no second effect', async () => {
        for (const steps of [
          [flight, room],
          [car, yacht],
        ]) {
          const id = JSON.stringify(steps);
          const [first, second] = await Promise.all([
            buy(world.actor(), id, steps, more),
            buy(world.actor(), id, steps, more),
          ]);
          await world.restart('n1', 'n2', 'n4');
          assert.equal(endOf(second), endOf(first));
          assert.deepEqual(endOf(await buy(world.actor(), id, steps, more)), endOf(first));
        }
        assert.equal(await left(world, 'flights', 'seat/1'), 4);
      });

      it('should refuse an id that belongs to another saga', async () => {
        await buy(world.actor(), 'a', [flight, room], more);
        assert.match(endOf(await buy(world.actor(), 'a', [flight], more)), /belongs to another saga: a/);
      });

      it('should refuse an id that another node has used, and book once', async () => {
        const elsewhere = { choreographed: more['choreographed'] !== true };
        assert.equal(endOf(await buy(world.actor(), 'a', [flight, room], more)), 'ok');
        await world.restart('n2');
        const node = elsewhere.choreographed ? 'n1' : 'n2';
        assert.match(
          endOf(await buy(world.actor(), 'a', [flight, room], elsewhere)),
          RegExp(`a saga at ${node}`),
        );
        assert.equal(await left(world, 'flights', 'seat/1'), 4);
      });

      it('should finish every saga though all nodes die in the middle of it', async () => {
        const nodes = ['n1', 'n2', 'n3', 'n4'];
        for (let ms = 1; ms < 60; ms += 4) {
          const [done, undone] = [`done ${ms}`, `undone ${ms}`];
          const item = `seat/${ms}`;
          const both = [
            buy(world.actor(), done, [change('flights', item, -1), change('hotels', `room/${ms}`, -1)], more),
            buy(world.actor(), undone, [change('flights', item, -1), yacht], more),
          ];
          await world.sleep(ms);
          await world.restart(...nodes);
          await Promise.all(both);
          const seats = await left(world, 'flights', item);
          // The request may have been lost before the saga began.
          assert.ok(seats === 4 || (ms < 10 && seats !== 3), `after ${ms} ms: ${String(seats)}`);
        }
      });

      it('should wait for a service after the pivot, and not go back', async () => {
        const bonus = change('hotels', 'miles/1', 500);
        const bought = buy(world.actor(), 'a', [{ ...flight, pivot: true }, bonus], more);
        await world.cluster.kill('n3');
        await world.sleep(2000);
        await world.cluster.restart('n3');
        assert.equal(endOf(await bought), 'ok');
        assert.equal(await left(world, 'hotels', 'miles/1'), 500);
      });
    });
  }

  it('should go back if a service does not answer, though it may have done its step', async () => {
    await world.cluster.links.cut([{ from: 'n3', to: 'n1' }]);
    const bought = buy(world.actor(), 'a', [flight, room]);
    await world.sleep(1500);
    await world.cluster.links.heal([{ from: 'n3', to: 'n1' }]);
    assert.equal(endOf(await bought), 'fail: "no answer: hotels"');
    assert.equal(await left(world, 'hotels', 'room/1'), 3);
  });

  it('should wait for the answer of a pivot, and then go forward', async () => {
    await world.cluster.links.cut([{ from: 'n3', to: 'n1' }]);
    const bought = buy(world.actor(), 'a', [flight, { ...room, pivot: true }]);
    await world.sleep(1500);
    await world.cluster.links.heal([{ from: 'n3', to: 'n1' }]);
    assert.deepEqual(valueOf(await bought), { 'seat/1': 4, 'room/1': 2 });
  });

  it('should book once if two nodes get the same request at the same time', async () => {
    const ends = await Promise.all(FORMS.map(([, more]) => buy(world.actor(), 'a', [flight, room], more)));
    assert.deepEqual(ends.map(({ type }) => type).sort(), ['fail', 'ok']);
    assert.equal(await left(world, 'hotels', 'room/1'), 2);
  });

  it('should refuse every alternative of a saga whose id another node has used', async () => {
    const plan = { first: [flight, change('flights', 'seat/2', -1)] };
    assert.equal(endOf(await buy(world.actor(), 'a', [flight], { choreographed: true })), 'ok');
    assert.match(endOf(await world.actor()('trip', { id: 'a', plan })), /belongs to a saga at n2/);
    assert.equal(endOf(await world.actor()('trip', { id: 'b', plan })), 'ok');
  });

  it('should try alternatives in their order, and compensate a whole part before the next', async () => {
    const plan = {
      sequence: [
        { first: [{ sequence: [flight, yacht] }, { parallel: [room, car] }] },
        change('flights', 'seat/2', -1),
      ],
    };
    const bought = valueOf(await world.actor()('trip', { id: 'a', plan }));
    assert.deepEqual(bought, { 'room/1': 2, 'car/1': 4, 'seat/2': 4 });
    assert.equal(await left(world, 'flights', 'seat/1'), 5);
  });

  it('should not try an alternative if the orchestrator dies on the way back', async () => {
    // It dies when the car and then the flight are compensated. Its log has only the car.
    await world.cluster.crashes.arm('n1', { name: 'step-undone', passes: 2 });
    await buy(world.actor(), 'a', [flight, { first: [car, room] }, yacht]);
    await world.cluster.restart('n1');
    assert.equal(await left(world, 'cars', 'car/1'), 5);
    assert.equal(await left(world, 'hotels', 'room/1'), undefined);
  });

  it('should keep others from what an isolated saga has touched, until it is over', async () => {
    const [a, b] = [world.actor(), world.actor()];
    const move = [change('flights', 'account/a', -10), change('hotels', 'account/b', 10)];
    await world.cluster.pause('n3');
    const moved = buy(a, 'a', move, { isolated: true });
    await world.sleep(100);
    const read = [change('flights', 'account/a', 0)];
    assert.equal(endOf(await buy(b, 'b', read)), 'fail: "locked: account/a"');
    await world.restart('n2');
    assert.equal(endOf(await buy(b, 'c', read)), 'fail: "locked: account/a"');
    await world.cluster.resume('n3');
    assert.equal(endOf(await moved), 'ok');
    assert.equal(valueOf(await buy(b, 'd', read))['account/a'], 90);
  });
});
