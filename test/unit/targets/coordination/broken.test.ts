/**
 * Each broken variant of the coordination service fails in a scripted story, and the correct service passes
 * the same story. Each story is the shortest one that shows the mistake.
 */
import assert from 'node:assert/strict';
import { WATCH_MS } from '../../../../targets/coordination/line.ts';
import coordination from '../../../../targets/coordination/target.ts';
import { StoryWorld } from '../../../support/targets/story-world.ts';
import { pastAssertions } from '../../../support/targets/past-assertions.ts';
import { cutOff, leaderOf } from './ensemble.ts';

type Story = (world: StoryWorld) => Promise<unknown>;

/** A client holds the lock. Another client comes later, and its name sorts first. */
const earlierName: Story = async (world) => {
  const [a, b] = [world.actor(), world.actor()];
  await b('acquire');
  await a('acquire');
};

/**
 * A client's session is about to end when it asks for the lock. The leader is paused before it can answer
 * that the node exists. When there is a new leader, the client has given up its session, but the servers have
 * not.
 */
const lostAnswer: Story = async (world) => {
  const [a, b] = [world.actor(), world.actor()];
  await a('acquire');
  await a('release');
  const leader = await leaderOf(world.cluster);
  await world.sleep(600);
  const asked = a('acquire');
  await world.sleep(4);
  await world.cluster.pause(leader);
  await asked;
  const next = b('acquire');
  for (let renewals = 0; renewals < 4; renewals++) {
    await world.sleep(250);
    await a('renew');
  }
  await next;
};

/** The leader is cut off from the other servers, but a holder still talks to it. */
const deposedLeader: Story = async (world) => {
  const [a, b] = [world.actor(), world.actor()];
  await a('acquire');
  const leader = await leaderOf(world.cluster);
  await cutOff(world.cluster, leader);
  await world.sleep(800);
  await a('renew');
  const next = b('acquire');
  await world.sleep(700);
  await a('renew');
  await next;
};

/** The leader dies just after a heartbeat of the holder. */
const newLeader: Story = async (world) => {
  const [a, b] = [world.actor(), world.actor()];
  await a('acquire');
  const leader = await leaderOf(world.cluster);
  await a('renew');
  await world.cluster.kill(leader);
  await b('acquire');
};

/** A holder dies, and another client keeps trying. */
const deadHolder: Story = async (world) => {
  const [a, b] = [world.actor(), world.actor()];
  await a('acquire');
  for (let attempt = 0; attempt < 7; attempt++) if ((await b('acquire')).type === 'ok') return;
};

/** A node changes while a client sets its watch again, and changes once more later. */
const closeChange: Story = async (world) => {
  const [a, b] = [world.actor(), world.actor()];
  await b('set', { data: 'first' });
  for (let afterMs = WATCH_MS - 10; afterMs < WATCH_MS + 10; afterMs++) {
    const watching = a('watch');
    await world.sleep(afterMs);
    await b('set', { data: afterMs });
    await world.sleep(100);
    await b('set', { data: -afterMs });
    await watching;
  }
};

/**
 * Each story ends with the verdict of the checker that must catch the variant, or of the one named here if
 * that allows a shorter story.
 */
const STORIES: readonly (readonly [variant: string, Story, checker?: string])[] = [
  ['name-order', earlierName],
  ['previous-session', lostAnswer],
  ['unconfirmed-heartbeat', deposedLeader, 'mutual-exclusion'],
  ['instant-expiry', newLeader],
  ['ephemeral-kept', deadHolder],
  ['late-watch', closeChange],
];

async function verdictOf(story: Story, checker: string, variant?: string): Promise<unknown> {
  const world = await StoryWorld.up(coordination, variant);
  await story(world);
  await world.stop();
  return world.verdict(checker);
}

describe('broken variants of coordination', () => {
  it('should all have a story', () => {
    assert.deepEqual(
      STORIES.map(([variant]) => variant).sort(),
      Object.keys(coordination.variants ?? {}).sort(),
    );
  });

  for (const [variant, story, checker] of STORIES) {
    const caughtBy = checker ?? coordination.variants?.[variant]?.caughtBy ?? assert.fail(variant);

    it(`should break: ${variant}`, () =>
      pastAssertions(async () => {
        assert.equal(await verdictOf(story, caughtBy, variant), false);
      }));

    it(`should pass the story of ${variant}: the correct service`, async () => {
      assert.equal(await verdictOf(story, caughtBy), true);
    });
  }
});
