/**
 * What commit 268ec67 stored for the shop of `init --template app`: a failed run with its shrunk repro, and a kept
 * regression. They keep their places in that project, whose directory is written as `/`. Never write them again to
 * fix this test.
 */
import assert from 'node:assert/strict';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createLocalEvaluator } from '../../../../harness/explore/evaluate/local-evaluator.ts';
import { makeNeighbour } from '../../../../harness/repro/tasks/neighbours.ts';
import { listRegressionRequirements } from '../../../../harness/repro/tasks/regression.ts';
import { listRegressionPreconditions } from '../../../../harness/repro/run/regression-rules.ts';
import { readStoredRun } from '../../../../harness/repro/run/stored-run.ts';
import { Checklist } from '../../../../harness/run/checks/checklist.ts';
import { readRepro } from '../../../../harness/repro/run/repro.ts';
import { withRepro } from '../../../../harness/repro/run/run-repro.ts';
import { reporters } from '../../../../harness/stock/reports.ts';
import { loadStoredTestbed } from '../../../../harness/stock/testbed.ts';
import { loadRun } from '../../../../harness/store/load.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { createShop, fixShop } from '../../../support/e2e/shop.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { sized } from '../../../support/size.ts';

const STORED = join(ROOT, 'test/fixtures/stored/application');
const RUN = 'store/shop/20261229T174741Z-1';
const REPRO = `${RUN}/repro.json`;
const REGRESSION = 'regressions/shop-invariants-90bf33.json';

const readText = (...path: string[]): string => readFileSync(join(...path), 'utf8');
const readLines = (...path: string[]): string[] =>
  readText(...path)
    .trim()
    .split('\n');
const readClientEntries = (directory: string) =>
  readLines(directory, 'history.jsonl')
    .map((line) => JSON.parse(line))
    .filter(({ process }) => process !== 'nemesis');
const findFailure = ({ checks }) => checks.find(({ valid }) => valid === false);

describe('the stored files of an application', () => {
  it('should load the run whole, and give every report', async () => {
    const run = withRepro(await loadRun(join(STORED, RUN)));
    assert.deepEqual([run.complete, run.notes, run.results.valid], [true, [], false]);
    assert.equal(run.history.length, readLines(STORED, RUN, 'history.jsonl').length);
    for (const node of ['db', 'app-1', 'app-2'])
      assert.equal(run.logs[node]?.length, readLines(STORED, RUN, `nodes/${node}/node.log`).length);
    for (const reporter of reporters) assert.match(await reporter.render(run), /invariants/, reporter.name);
  });

  for (const file of [REPRO, REGRESSION])
    it(`should load every field of ${file}`, () => {
      const { splitbrainRepro: _, repeat: _repeat, ...written } = JSON.parse(readText(STORED, file));
      const { checker: kind, summary } = written.failure;
      assert.partialDeepStrictEqual(readRepro(join(STORED, file)), {
        ...written,
        failure: { kind, summary },
        scenario: { ...written.scenario, target: join(STORED, 'shop.target.ts') },
      });
    });

  describe('in a project', () => {
    const broken = temporaryDirectory();
    const fixed = temporaryDirectory();
    before(async function () {
      requirePrograms(this, 'pg_createcluster', 'cc');
      await createShop(broken.path);
      cpSync(STORED, broken.path, { recursive: true });
      cpSync(broken.path, fixed.path, { recursive: true });
      await fixShop(fixed.path);
    });
    after(broken.remove);
    after(fixed.remove);

    async function run(cwd: string, expectedCode: number, ...words: string[]) {
      const { code, stdout, stderr } = await splitbrain([...words, '--json'], { cwd });
      assert.equal(code, expectedCode, stdout + stderr);
      return JSON.parse(stdout);
    }

    it('should find the same failure and statements when the run is checked again', async () => {
      const before = findFailure(JSON.parse(readText(STORED, RUN, 'results.json')));
      const now = findFailure(await run(broken.path, 1, 'check', RUN));
      assert.equal(now.summary, before.summary);
      assert.deepEqual(now.problems[0].statements.rows, before.problems[0].statements.rows);
    });

    for (const file of sized({ quick: [REGRESSION], full: [REPRO, REGRESSION] }))
      it(`should fail as before, with the same operations: ${file}`, async () => {
        const { failure, scenario } = JSON.parse(readText(STORED, file));
        const { directory, plan, results } = await run(broken.path, 1, 'replay', file);
        const { checker, summary } = findFailure(results);
        assert.deepEqual([plan.runtime, { checker, summary }], ['sim', failure]);
        const invoked = readClientEntries(directory).filter(({ type }) => type === 'invoke');
        assert.deepEqual(
          invoked.map(({ process, f, key, value }) => [process, f, key, value]),
          scenario.operations.map(({ thread, f, key, value }) => [thread, f, key, value]),
        );
      });

    // A suite runs 72 neighbours, which take over a minute. The first two meet all that it requires.
    it('should pass the regression once the shop is fixed', async () => {
      const stored = await readStoredRun(join(fixed.path, REGRESSION));
      const evaluator = createLocalEvaluator(await loadStoredTestbed(stored));
      const required = listRegressionRequirements(stored);
      assert.deepEqual(required, ['invariant charged once', 'fault statements:commit@all', 'operation buy']);
      const checklist = new Checklist(required, listRegressionPreconditions(required));
      const neighbours = [1, 2].map((number) => makeNeighbour(stored.scenario, number));
      for (const scenario of [stored.scenario, ...neighbours]) {
        const { failure, harnessFailed = false, shown } = await evaluator.evaluate(scenario);
        assert.deepEqual([failure, harnessFailed], [undefined, false]);
        checklist.add(shown);
      }
      assert.deepEqual(checklist.missing, []);
    });
  });
});
