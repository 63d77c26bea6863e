/** Whole runs of the workloads `feed` and `leases` on a real Redis. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { DEADLINE_MS } from '../../../support/until.ts';
import { splitbrain } from '../../../tools/mutants/command.ts';

const TARGET = join(import.meta.dirname, '../../../fixtures/external/redis-streams.ts');

describe('change feeds and leases on Redis', () => {
  const directory = temporaryDirectory();
  before(function () {
    requirePrograms(this, 'redis-server');
  });
  after(() => directory.remove());

  async function run(options: string) {
    const flags = `--runtime process --nemesis none --rate 300 --json ${options}`.split(' ');
    const { stdout } = await splitbrain(
      ['test', TARGET, '--out', directory.path, ...flags],
      AbortSignal.timeout(DEADLINE_MS),
    );
    return JSON.parse(stdout).results;
  }

  for (const options of ['--workload feed --time-limit 2s', '--workload leases --time-limit 5s'])
    it(`should pass ${options}`, async () => {
      const { valid, summary } = await run(options);
      assert.equal(valid, true, summary);
    });

  it('should fail subscriptions that begin too early', async () => {
    const { valid, checks } = await run('--variant early --time-limit 1s');
    const { problems } = checks.find(({ checker }) => checker === 'change-feed');
    assert.deepEqual([valid, problems[0].kind], [false, 'event before start']);
  });
});
