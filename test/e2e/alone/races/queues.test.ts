/** An outbox in front of three real queues, and its four wrong twins (test/libraries/queues). */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { listFindings, searchRaces } from '../../../fixtures/external/races/search.ts';
import { copyProject } from '../../../support/e2e/in-tests.ts';
import { LIBRARIES, requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';

const TARGET = join(LIBRARIES, 'queues/races.ts');
const TWINS = {
  early: ['order', 'failure: early job [orders]'],
  gap: ['order', 'warning: lost job [order]'],
  repeats: ['order', 'failure: repeated effect [revenue]'],
  races: ['order,order', 'failure: lost update [revenue.total]'],
};

for (const queue of ['bullmq', 'pg-boss', 'graphile-worker'])
  describe(`races with ${queue} @full`, () => {
    const search = (...flags) =>
      searchRaces(TARGET, [`--param=queue=${queue}`, '--strict', '--operation-timeout=15s', ...flags]);

    before(function () {
      requireLibraries(this);
      requirePrograms(this, 'pg_createcluster', 'redis-server');
    });

    it('should pass a correct outbox, and name the redeliveries that it has not awaited', async () => {
      const { code, kills, lostReplies, jobSchedules, notes, output } = await search();
      assert.deepEqual([code, kills, lostReplies, jobSchedules], [0, 5, 7, 5], output);
      assert.equal(/Untested: the redelivery/.test(notes.join()), queue === 'graphile-worker', output);
    });

    for (const [bug, [requests, name]] of Object.entries(TWINS))
      it(`should give the twin "${bug}" ${name}`, async () => {
        const searched = await search(`--param=bug=${bug}`, `--only=${requests}`);
        assert.equal(searched.code, 1, searched.output);
        assert.ok(listFindings(searched, requests).includes(name), searched.output);
      });
  });

describe('a BullMQ worker inside tests @full', () => {
  let project;
  before(function () {
    requireLibraries(this);
    requirePrograms(this, 'pg_createcluster', 'redis-server');
    project = copyProject('guests');
  });
  after(() => project?.remove());

  it('should fail a job that is enqueued before the commit, and pass one that is enqueued after it', async () => {
    const search = (env) =>
      searchRaces('./package.json', ['--tests=node --test'], { cwd: project.path, env });
    const early = await search({ EARLY: '1' });
    assert.deepEqual(listFindings(early, 'POST /guests'), ['failure: early job [guest]'], early.output);
    const fixed = await search({});
    assert.deepEqual([fixed.code, fixed.jobSchedules], [0, 3], fixed.output);
  });
});
