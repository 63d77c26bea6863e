/** Instances that race as they start: from the finding to its regression. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { listRegressionRequirements } from '../../../../harness/repro/tasks/regression.ts';
import { readRepro } from '../../../../harness/repro/run/repro.ts';
import { runApp } from '../../../fixtures/external/app/run.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { shareCommandProcess } from '../../../support/e2e/command-lines.ts';
import { requirePrograms } from '../../../support/programs.ts';

describe('a simulated start that fails', () => {
  const store = temporaryDirectory();
  const run = (param, code) =>
    runApp(
      `starts --runtime sim --no-shrink --nemesis none --time-limit 1s --param ${param}`,
      store.path,
      code,
    );
  before(function () {
    requirePrograms(this, 'redis-server', 'cc');
  });
  after(store.remove);
  shareCommandProcess();

  it('should be a finding with its code and statements, whose regression needs only a start', async () => {
    const { findings, problem } = await runApp('starts --runtime sim --shrink 1m', store.path, 1);
    assert.match(findings, /^startup: app-\d exited while it started.*lock \S+ is taken\.$/);
    assert.match(problem.explanation, /the migration is locked/);
    assert.match(problem.place.source.lines.join('\n'), /throw new Error/);
    assert.deepEqual(problem.statements.columns, ['time', 'app-1', 'app-2']);
    assert.match(JSON.stringify(problem.statements.rows), /incr migrating/i);

    const { scenario, ...repro } = readRepro(join(store.path, 'latest/repro.json'));
    assert.deepEqual([scenario.faults, scenario.operations], [[], []]);
    assert.deepEqual(listRegressionRequirements({ ...repro, scenario }), []);
  });

  it('should be a finding if the instance hangs, with the statement that it waits for', async () => {
    const { findings, problem } = await run('by=hanging', 1);
    assert.match(findings, /^startup: app-\d never got ready/);
    assert.match(JSON.stringify(problem.statements.rows), /blpop unlocked/i);
  });

  it('should be tried again by a supervisor', async () => {
    const { read } = await run('supervised=true', 0);
    assert.match(read('results.json'), /The supervisor restarted app-\d/);
  });
});
