/** The shortest story for each broken scheduler. The correct scheduler goes through the same story. */
import assert from 'node:assert/strict';
import target from '../../../../targets/scheduler/target.ts';
import { jobControl } from '../../../../targets/workloads/jobs.ts';
import { StoryWorld, type Actor } from '../../../support/targets/story-world.ts';

const QUICK = { visibilityMs: 200, backoffMs: 0 };

const stories: Record<string, (act: Actor, world: StoryWorld) => Promise<void>> = {
  async 'unnumbered-ack'(act, world) {
    await act('submit', { id: 'a', ...QUICK });
    const slow = act('work', { token: 'slow', holdMs: 350, end: 'ack' });
    await world.sleep(250);
    await Promise.all([slow, world.actor()('work', { token: 'second', holdMs: 150, end: 'ack' })]);
  },
  async 'early-removal'(act, world) {
    await act('submit', { id: 'a', ...QUICK });
    await act('work', { token: 'dies', holdMs: 0, end: 'vanish' });
    await world.sleep(300);
  },
  async 'any-dependency'(act) {
    await act('submit', { id: 'left' });
    await act('submit', { id: 'right', delayMs: 500 });
    await act('submit', { id: 'join', after: ['left', 'right'] });
  },
  async 'demoted-retry'(act) {
    await act('submit', { id: 'urgent', priority: 2, ...QUICK });
    await act('submit', { id: 'usual', priority: 1 });
    await act('work', { token: 'fails', holdMs: 0, end: 'fail' });
  },
  async 'flat-backoff'(act, world) {
    await act('submit', { id: 'a', backoffMs: 300 });
    await act('work', { token: 'first', holdMs: 0, end: 'fail' });
    await world.sleep(300);
    await act('work', { token: 'second', holdMs: 0, end: 'fail' });
  },
  async 'waiting-only-cancel'(act, world) {
    await act('submit', { id: 'a' });
    const worker = world.actor()('work', { token: 'busy', holdMs: 400, end: 'ack' });
    await world.sleep(200);
    await Promise.all([act('cancel', { id: 'a' }), worker]);
  },
  async 'stuck-schedule'(act, world) {
    const tick = { id: 'tick', recurs: { everySeconds: 1, times: 5 } };
    await act('schedule', tick);
    await act('unschedule', { id: 'tick' });
    await act('schedule', tick);
    await world.sleep(1000);
  },
  async 'reused-token'(act) {
    await act('submit', { id: 'a' });
    await act('work', { token: 'mine', holdMs: 0, end: 'ack' });
    // The second of the three commands is the take.
    await act('resend', 0.5);
  },
  async 'ignored-since'(act) {
    await act('submit', { id: 'a', attemptsMax: 1 });
    await act('work', { token: 'first', holdMs: 0, end: 'fail' });
    await act('retry', 0);
    await act('work', { token: 'second', holdMs: 0, end: 'fail' });
    // The fourth of the six commands is the retry.
    await act('resend', 0.5);
  },
};

describe('broken schedulers', () => {
  let world: StoryWorld;
  afterEach(() => world.stop());

  async function brokenBy(story: string, variant?: string): Promise<string[]> {
    world = await StoryWorld.up({ ...target, workloads: [jobControl] }, variant);
    const act = world.actor();
    await stories[story](act, world);
    await act('drain');
    await act('audit');
    return world.broken();
  }

  for (const [name, { caughtBy }] of Object.entries(target.variants ?? {})) {
    it(`should find ${name} by ${caughtBy}`, async () => {
      // The copy that `ignored-since` accepts is also a retry that no client asked for.
      const also = name === 'ignored-since' ? ['job-retry'] : [];
      assert.deepEqual(await brokenBy(name, name), [...also, caughtBy]);
    });

    it(`should accept the correct scheduler in the story of ${name}`, async () => {
      assert.deepEqual(await brokenBy(name), []);
      assert.equal(await world.verdict(caughtBy), true);
    });
  }
});
