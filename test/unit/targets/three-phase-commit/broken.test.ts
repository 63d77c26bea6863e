/**
 * Each broken variant of three-phase commit fails in a scripted story, and the correct protocol passes the same story.
 * If the network is cut, the correct protocol fails too. Two-phase commit then blocks, and is right in the end.
 */
import assert from 'node:assert/strict';
import target from '../../../../targets/three-phase-commit/target.ts';
import twoPhase from '../../../../targets/two-phase-commit/target.ts';
import { StoryWorld } from '../../../support/targets/story-world.ts';
import { AFTERWARDS_MS, pay, violationsIn } from '../lib/transactions/stories.ts';

/** The coordinator crashes when it has told one participant that all have voted yes. */
const crashBetweenMessages = async (world) => {
  await world.cluster.crashes.arm('n1', { name: 'pre-commit-sent', passes: 1 });
  await pay(world);
  await world.sleep(4000);
  await world.cluster.restart('n1');
};

/** A participant crashes after its vote. The others commit, and are down when it returns. */
const returnAlone = async (world) => {
  const paid = pay(world);
  await world.sleep(10);
  await world.cluster.kill('n3');
  await paid;
  for (const node of ['n1', 'n2', 'n4']) await world.cluster.kill(node);
  await world.cluster.restart('n3');
  await world.sleep(4000);
  for (const node of ['n1', 'n2', 'n4']) await world.cluster.restart(node);
};

/** The network is cut when all have voted, before the coordinator can tell them so. */
const cutInTheMiddle = async (world) => {
  const links = ['n1', 'n2'].flatMap((one) =>
    ['n3', 'n4'].flatMap((other) => [
      { from: one, to: other },
      { from: other, to: one },
    ]),
  );
  const paid = pay(world);
  await world.sleep(10);
  await world.cluster.links.cut(links);
  await paid;
  await world.sleep(4000);
  await world.cluster.links.heal(links);
};

const STORIES = [
  ['lone-time-outs', crashBetweenMessages],
  ['eager-recovery', returnAlone],
];

describe('broken variants of three-phase commit', () => {
  it('should all have a story', () => {
    assert.deepEqual([...STORIES.map(([variant]) => variant), 'two-phases'], Object.keys(target.variants));
  });

  for (const [variant, story] of STORIES) {
    it(`should break: ${variant}`, async () => {
      assert.deepEqual(await violationsIn(story, target, variant), ['atomic-commitment', 'bank']);
    });

    it(`should pass the story of ${variant}: the correct protocol`, async () => {
      assert.deepEqual(await violationsIn(story, target), []);
    });
  }
});

describe('three-phase commit', () => {
  it('should disagree if the network is cut, where two-phase commit does not', async () => {
    assert.deepEqual(await violationsIn(cutInTheMiddle, target), ['atomic-commitment', 'bank']);
    assert.deepEqual(await violationsIn(cutInTheMiddle, twoPhase), []);
  });

  /** The verdict on blocking, and whether the claim was tested, if the coordinator dies when all have voted yes. */
  async function withoutCoordinator(downMs, variant) {
    const world = await StoryWorld.up(target, variant);
    try {
      await world.cluster.crashes.arm('n1', { name: 'all-voted-yes', passes: 1 });
      await pay(world);
      await world.sleep(downMs);
      await world.cluster.restart('n1');
      await world.sleep(AFTERWARDS_MS);
      const entries = (node) => world.cluster.entries(node);
      const logs = Object.fromEntries(world.cluster.nodes.map((node) => [node, entries(node)]));
      const { checker, needs } = target.claims.find(({ property }) => property.includes('without their'));
      const verdict = await target.checkers.find(({ name }) => name === checker).check([], { logs });
      return { valid: verdict.valid, isTested: needs[0].isMet({ checks: [{ checker, ...verdict }] }) };
    } finally {
      await world.stop();
    }
  }

  it('should decide without its coordinator, where the variant two-phases waits for it', async () => {
    assert.deepEqual(await withoutCoordinator(4000), { valid: true, isTested: true });
    assert.deepEqual(await withoutCoordinator(4000, 'two-phases'), { valid: false, isTested: true });
  });

  it('should not count as tested if the coordinator is back too soon to tell the two apart', async () => {
    assert.deepEqual(await withoutCoordinator(500), { valid: true, isTested: false });
    assert.deepEqual(await withoutCoordinator(2500, 'two-phases'), { valid: true, isTested: false });
  });
});
