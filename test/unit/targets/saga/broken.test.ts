/**
 * Each broken variant of saga fails in a scripted story, and the correct target passes the same story. Each story is
 * the shortest one that shows the mistake.
 */
import assert from 'node:assert/strict';
import saga from '../../../../targets/saga/target.ts';
import type { StoryWorld } from '../../../support/targets/story-world.ts';
import { buy, car, change, flight, others, room, up, violations, yacht } from './plans.ts';

type Story = (world: StoryWorld) => Promise<unknown>;

/** The orchestrator dies when the first step has taken effect. */
const orchestratorDies: Story = async (world) => {
  await world.cluster.crashes.arm('n1', { name: 'step-answered', passes: 1 });
  await buy(world.actor(), 'a', [flight, room]);
  await world.cluster.restart('n1');
};

/** A saga is compensated while the network delivers every message to one service twice. */
const everythingTwice: Story = async (world) => {
  await world.cluster.links.shape([{ from: 'n1', to: 'n2' }], { duplicate: 1 });
  await buy(world.actor(), 'a', [flight, yacht]);
};

/** An accountant reads both balances while money moves from one to the other. */
const readInBetween: Story = async (world) => {
  const [a, b] = [world.actor(), world.actor()];
  const accounts = ['flights', 'hotels', 'cars'].map((at) => ({
    ...change(at, `account/${at}`, 0),
    step: at,
  }));
  const plan = {
    sequence: [change('flights', 'account/flights', -30), change('hotels', 'account/hotels', 30)],
  };
  const moved = a('transfer', { id: 'a', isolated: true, plan });
  await world.sleep(5);
  await b('read', { id: 'b', isolated: true, plan: { parallel: accounts } });
  await moved;
  await world.sleep(100);
  await b('read', { id: 'c', isolated: true, plan: { parallel: accounts } });
};

/**
 * All seats are taken when a trip asks for one, and free again when a copy of its request arrives. The link is so slow
 * that the orchestrator sends a copy before it has the refusal.
 */
const lateCopy: Story = async (world) => {
  const [a, b] = [world.actor(), world.actor()];
  const slow = [
    { from: 'n1', to: 'n2' },
    { from: 'n2', to: 'n1' },
  ];
  await world.cluster.links.shape(slow, { delayMs: 60 });
  await world.cluster.pause('n4');
  const group = buy(a, 'a', [change('flights', 'seat/1', -5), yacht], { choreographed: true });
  await world.sleep(20);
  const late = buy(b, 'b', [flight, room]);
  await world.sleep(100);
  await world.cluster.resume('n4');
  await Promise.all([group, late]);
  await world.sleep(200);
};

/** A service dies between an effect and its answer. */
const serviceDies: Story = async (world) => {
  await world.cluster.crashes.arm('n2', { name: 'do-durable', passes: 1 });
  const bought = buy(world.actor(), 'a', [flight, room]);
  await world.sleep(200);
  await world.cluster.restart('n2');
  await bought;
};

/** The third step is refused after two were done. */
const refused: Story = (world) => buy(world.actor(), 'a', [flight, room, car, yacht]);

/** The pivot is done, but its answer is lost for a while. */
const latePivot: Story = async (world) => {
  const link = [{ from: 'n4', to: 'n1' }];
  await world.cluster.links.cut(link);
  const bought = buy(world.actor(), 'a', [flight, { ...car, pivot: true }]);
  await world.sleep(1500);
  await world.cluster.links.heal(link);
  await bought;
};

/** A client repeats its request when the orchestrator has forgotten it. */
const lateRepeat: Story = async (world) => {
  const client = world.actor();
  const { value: ticket } = await client('ticket');
  await buy(client, 'a', [flight], { ticket });
  await others(world, 60);
  await buy(client, 'a', [flight], { ticket });
};

const STORIES: readonly (readonly [variant: string, Story, broken: readonly string[]])[] = [
  ['effect-before-log', orchestratorDies, ['saga']],
  ['repeated-compensation', everythingTwice, ['saga']],
  ['no-semantic-locks', readInBetween, ['bank']],
  ['forgotten-refusal', lateCopy, ['saga']],
  ['volatile-keys', serviceDies, ['saga']],
  ['forward-compensation', refused, ['saga']],
  ['compensated-pivot', latePivot, ['saga']],
  ['ignored-ticket', lateRepeat, ['saga']],
];

async function brokenBy(story: Story, variant?: string): Promise<string[]> {
  const world = await up(variant);
  await story(world);
  return violations(world);
}

describe('broken variants of saga', () => {
  it('should all have a story', () => {
    assert.deepEqual(STORIES.map(([variant]) => variant).sort(), Object.keys(saga.variants ?? {}).sort());
  });

  for (const [variant, story, broken] of STORIES) {
    it(`should break: ${variant}`, async () => {
      assert.deepEqual(await brokenBy(story, variant), broken);
      assert.ok(broken.includes(saga.variants?.[variant]?.caughtBy ?? ''));
    });

    it(`should pass the story of ${variant}: the correct saga`, async () => {
      assert.deepEqual(await brokenBy(story), []);
    });
  }
});
