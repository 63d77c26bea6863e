/**
 * Whole searches for races in applications that others wrote; docs/track-record.md has the results. Findings in current
 * releases are only counted, because their makers may not know them yet.
 */
import assert from 'node:assert/strict';
import { BETTER_AUTH, GITEA, listPairs, searchRaces } from '../../fixtures/external/races/search.ts';
import { requireLibraries } from '../../support/libraries.ts';
import { isInstalled } from '../../support/programs.ts';

async function assertFailedPairs(count: number, target: string): Promise<void> {
  const report = await searchRaces(target);
  assert.deepEqual(report.doubts, [], report.output);
  assert.equal(listPairs(report, 'failed').length, count, report.output);
}

describe('races in real applications', () => {
  it('should find issue 9154 among all pairs of Better Auth 1.6.2', async function () {
    requireLibraries(this);
    const report = await searchRaces(BETTER_AUTH, ['--param=version=1.6.2']);
    assert.ok(listPairs(report, 'failed').includes('acceptCat,acceptCat'), report.output);
  });

  it('should fail 13 pairs of Better Auth 1.7.30', async function () {
    requireLibraries(this);
    await assertFailedPairs(13, BETTER_AUTH);
  });

  it('should fail 14 pairs of Gitea 1.25.5', async function () {
    // conda-forge has it.
    if (!isInstalled('gitea')) this.skip();
    await assertFailedPairs(14, GITEA);
  });
});
