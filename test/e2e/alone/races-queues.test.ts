/** An outbox in front of three real queues, and its four wrong twins (test/libraries/queues). */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { listFindings, searchRaces } from '../../fixtures/external/races/search.ts';
import { LIBRARIES, requireLibraries } from '../../support/libraries.ts';
import { requirePrograms } from '../../support/programs.ts';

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
