/** A target with a login, whose operations pass an id through `state`: found, shrunk, replayed, and corrected. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { createLocalEvaluator } from '../../../../harness/explore/evaluate/local-evaluator.ts';
import { shrink } from '../../../../harness/explore/shrink/shrink.ts';
import { writeRepro } from '../../../../harness/repro/run/repro.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { listDifferences, planShortTest, transcribe } from '../../../tools/determinism/transcript.ts';
import { listFiles } from '../../../../harness/store/list.ts';

const TARGET = join(ROOT, 'test/fixtures/external/members/target.ts');
const CALM = { nemesis: 'none', timeLimit: '500ms', rate: '30' };
const PAID_TWICE = /"paid once" is violated/;

describe('an application with sessions and state', () => {
  const folder = temporaryDirectory();
  before(function () {
    requirePrograms(this, 'redis-server', 'cc');
  });
  after(folder.remove);
  const simulate = (param) => transcribe({ target: TARGET, seed: 1, options: { ...CALM, param } });

  describe('that lets an order be paid twice', () => {
    let shrunk;
    before(async () => {
      // With one client, the order of the operations does not depend on the speed of real processes.
      const { createScenario, testbed } = await planShortTest(TARGET, { ...CALM, concurrency: '1' });
      const evaluator = createLocalEvaluator(testbed);
      const { failure } = await evaluator.evaluate(createScenario('1'));
      const enough = new AbortController();
      shrunk = await shrink(createScenario('1'), failure, evaluator, {
        testbed,
        budgetMs: 480_000,
        signal: enough.signal,
        progress: ({ outcome }) => outcome.operations <= 3 && enough.abort(),
      });
    });

    it('should shrink to the operation that makes the id, and two that use it', () => {
      assert.match(shrunk.outcome.failure.summary, PAID_TWICE);
      assert.deepEqual(
        shrunk.scenario.operations.map(({ f }) => f),
        ['order', 'pay', 'pay'],
      );
    });

    it('should replay them on processes, and hide the cookie in a statement', async () => {
      // The shrunk time limit would end the run before a busy machine has begun the last operation.
      const scenario = { ...shrunk.scenario, timeLimitMs: 60_000 };
      const repro = writeRepro(folder.path, { scenario, failure: shrunk.outcome.failure });
      const args = ['replay', repro, '--runtime', 'process', '--times', '1', '--json'];
      const { results, directory } = JSON.parse((await splitbrain(args, { cwd: folder.path })).stdout);
      assert.match(results.summary, PAID_TWICE);
      const read = (file) => readFileSync(resolve(folder.path, directory, file), 'utf8');
      assert.ok(read('report.html').includes('GET login:hidden('));
      for (const file of listFiles(resolve(folder.path, directory)))
        assert.doesNotMatch(read(file), /login:[\w-]{36}/, file);
    });
  });

  it('should pass once it is corrected, and repeat', async () => {
    const first = await simulate('checks=true');
    assert.equal(first.valid, true, first.objections.join('\n'));
    assert.match(first.lines.history.join(), /"type":"fail".{0,80}status 409/);
    assert.deepEqual(listDifferences(first, await simulate('checks=true')), []);
  });

  it('should not pass if its user is not logged in', async () => {
    const { valid, objections, lines } = await simulate('checks=true,login=bob');
    assert.match(lines.history.join(), /status 401/);
    assert.equal(valid, 'unknown');
    assert.match(objections.join(), /stats: No order succeeded/);
  });
});
