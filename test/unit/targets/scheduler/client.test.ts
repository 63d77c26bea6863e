/** The scheduler's client after a long rest, in which the queue has forgotten jobs and lost its leader. */
import assert from 'node:assert/strict';
import target from '../../../../targets/scheduler/target.ts';
import { endOf, StoryWorld, valueOf, type Actor } from '../../../support/targets/story-world.ts';

const sum = (id: string) => ({ id, function: 'sum', input: [1, 2] });

describe("the scheduler's client, when its last leader is silent", () => {
  let world: StoryWorld;
  let rested: Actor;
  beforeEach(async () => {
    world = await StoryWorld.up({ ...target, options: { keepJobs: 1 } });
    rested = world.actor();
    const first = await rested('run', sum('first'));
    const busy = world.actor();
    for (const id of ['forgotten', 'kept']) valueOf(await busy('run', sum(id)));
    assert.ok(first.node);
    await world.cluster.pause(first.node);
    await world.sleep(2000);
  });
  afterEach(() => world.stop());

  it('should run a job at the first try', async () => {
    assert.equal(endOf(await rested('run', sum('late'))), 'ok');
  });

  it('should not renew the "since" of a submission whose first copy got no answer', async () => {
    assert.match(endOf(await rested('submit', sum('late'))), /^info: "outdated/);
  });
});
