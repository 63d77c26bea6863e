/**
 * Short stories for clusters with transactions, in virtual time: each message takes 1 ms and each forced write 5 ms.
 * So a transaction that begins at 0 has its votes on disk at 7 ms. The coordinator then writes its next record until
 * 13 ms, and tells the participants.
 */
import type { Completion } from '../../../../../harness/client/client.ts';
import type { Target } from '../../../../../harness/run/target/target.ts';
import { StoryWorld } from '../../../../support/targets/story-world.ts';

export type Story = (world: StoryWorld) => Promise<unknown>;

/** Money for an account on n3, from one on n2. */
export const pay = (world: StoryWorld): Promise<Completion> =>
  world.actor()('transfer', { from: 'a', to: 'c', amount: 10 });

/** Long enough for every time-out, and for all questions after it. */
export const AFTERWARDS_MS = 6000;

export const cut = (world: StoryWorld, from: string, to: string): Promise<void> =>
  world.cluster.links.cut([{ from, to }]);

export const heal = (world: StoryWorld, from: string, to: string): Promise<void> =>
  world.cluster.links.heal([{ from, to }]);

/** Runs a story on the target or on a variant, and returns the checkers that find a violation. */
export async function violationsIn(story: Story, target: Target, variant?: string): Promise<string[]> {
  const world = await StoryWorld.up(target, variant);
  try {
    await story(world);
    await world.sleep(AFTERWARDS_MS);
    await world.actor()('read');
    const found: string[] = [];
    for (const checker of ['atomic-commitment', 'bank', 'isolation']) {
      if ((await world.verdict(checker)) === false) found.push(checker);
    }
    return found;
  } finally {
    await world.stop();
  }
}
