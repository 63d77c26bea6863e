/** `splitbrain test --fail-fast`: the first violation stops the run. A correct target runs to its end. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunResults, TestPlan } from '../../../harness/store/results.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

interface Printed {
  readonly directory: string;
  readonly plan: TestPlan;
  readonly results: RunResults;
}

describe('splitbrain test --fail-fast', function () {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  async function run(line: string): Promise<Printed & { readonly code: number | null }> {
    const { code, stdout, stderr } = await splitbrain([
      ...`test raft --fail-fast --json ${line}`.split(' '),
      '--out',
      scratch.path,
    ]);
    assert.notEqual(stdout, '', stderr);
    return { ...(JSON.parse(stdout) as Printed), code };
  }

  it('should stop processes before their time is over, and exit with 1', async () => {
    const { code, directory, plan, results } = await run(
      '--runtime process --variant local-reads --nemesis partition:leader --time-limit 80s',
    );
    assert.equal(code, 1);
    assert.equal(results.stopped?.checker, 'linearizable');
    assert.ok(results.stopped.time < 80e9 && results.durationNs < 80e9);
    assert.deepEqual(results.harnessProblems, []);
    assert.equal(plan.failFast, true);
    assert.match(plan.command, / --fail-fast /);
    for (const file of ['history.jsonl', 'report.html', 'junit.xml', 'nodes/n1/node.log'])
      assert.ok(existsSync(join(directory, file)), file);
    assert.match(readFileSync(join(directory, 'harness.log'), 'utf8'), /stopping: key \d+ fails the check/);
  });

  it('should let a correct target run to its end', async () => {
    const { code, results } = await run(
      '--runtime process --nemesis none --workload register --rate 200 --time-limit 4s',
    );
    assert.equal(code, 0, results.summary);
    assert.equal(results.stopped, undefined);
    assert.match(
      results.notes.join('\n'),
      /^--fail-fast cannot stop at every violation, because .*"election-safety".*$/,
    );
    assert.ok(results.durationNs > 3.5e9);
  });

  it('should repeat with splitbrain replay, byte for byte, once its runs are proved repeatable', async () => {
    const simulated = '--runtime sim --variant local-reads --nemesis partition:leader --interval 1s --seed 3';
    const small = '--workload register --nodes 3 --rate 50';
    const { code, directory, results } = await run(`${simulated} ${small} --verify-determinism`);
    assert.equal(code, 1);
    assert.ok(results.stopped !== undefined);
    const replay = await splitbrain(['replay', directory, '--json', '--out', scratch.path]);
    assert.equal(replay.code, 1, replay.stderr);
    const repeated = JSON.parse(replay.stdout) as Printed & {
      readonly replay: { readonly comparison: { readonly same: boolean } };
    };
    assert.equal(repeated.replay.comparison.same, true);
    assert.deepEqual(repeated.results.stopped, results.stopped);
  });
});
