/** The evidence of a violated invariant, against what the database's own audit says. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { loadRun } from '../../../../harness/store/load.ts';
import { runApp } from '../../../fixtures/external/app/run.ts';
import { compareCulprits } from '../../../fixtures/external/culprits/compare.ts';
import { splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { Attached, startDebugging } from '../../../support/e2e/debugger.ts';
import { requirePrograms } from '../../../support/programs.ts';

const FLAGS = '--runtime sim --nemesis statements:delay --rate 300 --time-limit 20s --no-shrink';

describe('the culprits of a simulated violation', () => {
  const store = temporaryDirectory();
  const latest = join(store.path, 'latest');
  before(function () {
    requirePrograms(this, 'pg_createcluster', 'cc');
  });
  after(store.remove);

  for (const [sort, write] of [
    ['sum', /UPDATE account/],
    ['orphan', /INSERT INTO reply|DELETE FROM post/],
    ['duplicate', /INSERT INTO follows/],
  ])
    it(`should be shown with their lines, and no other request: ${sort}`, async () => {
      const { problem } = await runApp(`../culprits/culprits ${FLAGS} --param sort=${sort}`, store.path, 1);
      const { history } = await loadRun(latest);
      assert.deepEqual(compareCulprits(problem, history), { missing: [], unrelated: [] });
      assert.equal(problem.statements.columns.length, 1 + problem.operations.length);
      for (const [, ...cells] of problem.statements.rows)
        assert.match(cells.join(''), / at culprits\.mjs:\d+$/);
      assert.match(problem.place.source.lines[problem.place.line - problem.place.source.firstLine], write);
    });

  it('should be the same when the run is checked again, and be where the debugger stops', async () => {
    const { results, history } = await loadRun(latest);
    const findProblem = ({ checks }) => checks.find(({ valid }) => valid === false).problems[0];
    const { operations } = findProblem(results);
    const cwd = join(import.meta.dirname, '../../../fixtures/external/culprits');
    const checked = await splitbrain(['check', latest, '--json'], { cwd });
    assert.deepEqual(findProblem(JSON.parse(checked.stdout)), findProblem(results));

    const { url, ended } = await startDebugging([latest, '--debug'], { cwd });
    const attached = await Attached.to(url);
    const { text } = await attached.paused();
    const key = await attached.evaluate('by');
    attached.detach();
    await ended;
    assert.match(text, /INSERT INTO follows/);
    assert.ok(
      operations.some((index) => history[index].key === key),
      key,
    );
  });
});

describe('the report on a write that was sent twice', () => {
  const store = temporaryDirectory();
  const run = (sender, code) =>
    runApp(
      `../culprits/resends --runtime sim --nemesis statements:commit --rate 5 --no-shrink --param sender=${sender}`,
      store.path,
      code,
    );
  before(function () {
    requirePrograms(this, 'redis-server', 'cc');
  });
  after(store.remove);

  for (const [sender, who] of [
    ['driver', 'The driver'],
    ['code', 'The application'],
  ])
    it(`should name who has repeated it: ${sender}`, async () => {
      const { problem, read } = await run(sender, 1);
      const sentence = new RegExp(`${who} on app sent RPUSH notes op\\d+ twice`);
      assert.match(problem.remark, sentence);
      assert.match(read('report.html'), sentence);
    });

  it('should not come about if nobody repeats it', () => run('nobody', 0));
});
