/** The report from CI is enough to repeat a failure in another checkout. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { withRepro } from '../../../harness/repro/run/run-repro.ts';
import { loadOutline } from '../../../harness/store/load.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { LOSING, TEST, newestRun, troubledProject } from '../../support/e2e/troubled.ts';

describe('a failure from another checkout', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  /** Runs a failing command in a new checkout, and removes the checkout. */
  async function failing(checkout: string, line: string, download?: string) {
    const cwd = troubledProject(join(scratch.path, checkout));
    if (download !== undefined) writeFileSync(join(cwd, 'repro.json'), download);
    const { code, stdout, stderr } = await splitbrain(line.replace('npx splitbrain ', '').split(' '), {
      cwd,
    });
    assert.equal(code, 1, stdout + stderr);
    const { read } = newestRun(cwd);
    const run = {
      ...withRepro(loadOutline(join(cwd, 'store/latest'))),
      page: read('report.html'),
      history: read('history.jsonl'),
    };
    rmSync(cwd, { recursive: true });
    return run;
  }

  it('should be repeated by the shrunk repro of a test, which the replay hands on', async () => {
    const { repro, results, page } = await failing('ci', `${TEST} --shrink 30s`);
    assert.deepEqual(results.replays, { runs: 1, same: 1 });
    assert.match(repro.shrunk.faults[0], /^kill: n1/);
    assert.match(page, /Shrunk to \d+ operations? on/);
    const again = await failing('desk', `${repro.command} --times 3`, repro.text);
    assert.deepEqual([again.repro, again.results.replays], [repro, { runs: 3, same: 3 }]);
  });

  it('should be repeated by the command of a search', async () => {
    const brief = '--jobs 1 --no-shrink';
    const { plan, history } = await failing(
      'ci',
      `explore ./target.mts --workload plain ${LOSING} --seeds 50 ${brief}`,
    );
    assert.equal((await failing('desk', `${plan.command} ${brief}`)).history, history);
  });
});
