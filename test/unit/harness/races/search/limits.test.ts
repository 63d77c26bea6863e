import assert from 'node:assert/strict';
import { reportLimits } from '../../../../../harness/races/search/limits.ts';
import { Tally } from '../../../../../harness/races/search/tally.ts';
import { createProfile } from '../runs.ts';

/** Ends a search in which `pay` has written. */
async function finish({
  unlogged = [],
  workers = [],
  profile = createProfile(),
  settings = {},
  tally = new Tally(),
}) {
  tally.plan([], ['pay']);
  tally.writingRequests.add('pay');
  const application = { listCallers: async () => workers };
  await reportLimits(
    { tally, options: { settings } },
    { log: { unlogged }, profile, application, background: { workers } },
  );
  const { doubts, notes } = tally.toReport();
  return { doubted: doubts.map(({ sentence }) => sentence).join(), notes };
}

const CLEAN = { doubted: '', notes: [] };

describe('the limits of a search for races', () => {
  it('should be unknown with a service that is not compared, unless the target ignores it', async () => {
    assert.match((await finish({ unlogged: ['files'] })).doubted, /service files.*ignore: \['files'\]/);
    assert.deepEqual(await finish({ unlogged: ['files'], profile: createProfile(['files']) }), CLEAN);
  });

  it('should be unknown with a worker that got no job, unless requests were left out', async () => {
    const workers = ['mailer'];
    assert.match((await finish({ workers })).doubted, /No request led to a job of mailer/);
    assert.deepEqual(await finish({ workers, settings: { only: [['pay']] } }), CLEAN);
    const profile = createProfile();
    profile.data.workers.add('mailer');
    assert.deepEqual(await finish({ workers, profile }), CLEAN);
  });

  it('should be unknown if no interrupted job has come again, and name a late one among others', async () => {
    const [never, sometimes] = [new Tally(), new Tally()];
    for (const tally of [never, sometimes]) tally.noteLateRedelivery('pay', 'a killed process');
    sometimes.redeliveredRequests.add('pay');
    assert.match((await finish({ tally: never })).doubted, /The job of pay was never delivered again/);
    const { doubted, notes } = await finish({ tally: sometimes });
    assert.equal(doubted, '');
    assert.match(notes.join(), /^Untested: the redelivery of the jobs of pay after a killed process/);
  });
});
