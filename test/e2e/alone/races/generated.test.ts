/** Searches in generated applications, on real servers. test/fixtures/external/races/generated.ts builds them. */
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { TEN_RACES, listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { sized } from '../../../support/size.ts';

const TARGET = join(dirname(TEN_RACES), 'generated.ts');
const SETTINGS = { seed: 1, numRuns: sized({ quick: 2, full: 16 }), endOnFailure: true };

const bookkeeping = fc.shuffledSubarray(['limiter', 'quota', 'log', 'touch', 'fillCache', 'clearCache'], {
  maxLength: 2,
});
const request = fc.record({
  before: bookkeeping,
  work: fc.constantFrom('deposit', 'takeLast', 'takeSeat', 'join', 'order', 'settle', 'addToCart'),
  after: bookkeeping,
});
const application = fc.record({
  requests: fc.array(request, { minLength: 1, maxLength: 3 }),
  lock: fc.constantFrom('waits', 'retries', 'refuses'),
  ids: fc.constantFrom('serial', 'uuid'),
});

const search = (description) =>
  searchRaces(TARGET, [`--param=description=${Buffer.from(JSON.stringify(description)).toString('hex')}`]);

describe('races in generated applications with bookkeeping', () => {
  before(function () {
    requirePrograms(this, 'pg_createcluster', 'redis-server');
  });

  it('should pass each whose work is under one lock', async () => {
    const passes = async (description) => {
      const searched = await search(description);
      assert.equal(searched.code, 0, searched.output);
    };
    await fc.assert(fc.property(application, passes), SETTINGS);
  });

  it('should fail each in which one request does not take the lock', async () => {
    const fails = async (description, pick) => {
      const planted = pick % description.requests.length;
      const searched = await search({ ...description, planted });
      const name = `${description.requests[planted].work}${planted}`;
      const failed = listPairs(searched, 'failed');
      assert.equal(searched.code, 1, searched.output);
      assert.ok(failed.includes(`${name},${name}`), searched.output);
      assert.deepEqual(
        failed.filter((pair) => !pair.split(',').includes(name)),
        [],
        searched.output,
      );
    };
    await fc.assert(fc.property(application, fc.nat(), fails), SETTINGS);
  });
});
