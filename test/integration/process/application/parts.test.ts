/** The migration, the worker and the mock of an application, on real processes. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runApp } from '../../../fixtures/external/app/run.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { runCommand } from '../../../support/e2e/command-lines.ts';
import { requirePrograms } from '../../../support/programs.ts';

describe('an application with a migration, a worker and a mock', () => {
  const store = temporaryDirectory();
  const run = (flags, code, env) => runApp(`orders --rate 10 --no-shrink ${flags}`, store.path, code, env);
  async function refused(param) {
    const cwd = join(import.meta.dirname, '../../../fixtures/external/app');
    const { code, stderr } = await runCommand(
      ['test', './orders.ts', '--param', param, '--out', store.path],
      { cwd },
    );
    assert.equal(code, 254, stderr);
    return stderr.replaceAll(/\s+/g, ' ');
  }
  before(function () {
    requirePrograms(this, 'pg_createcluster');
  });
  after(store.remove);

  it('should fail if the worker repeats a charge, and show both requests', async () => {
    const { findings, problem, readAll } = await run(
      '--nemesis statements:commit --time-limit 30s --param hasKey=false',
      1,
    );
    const [, order] = /^invariants: The invariant "charged once" is violated by {"order":(\d+)}/.exec(
      findings,
    );
    const charges = problem.statements.rows
      .map((row) => JSON.stringify(row.at(-1)))
      .filter((cell) => cell.includes('POST'));
    assert.equal(problem.statements.columns.at(-1), 'other work on biller');
    assert.ok(charges.length >= 2 && charges.every((cell) => cell.includes(order)), charges.join());
    assert.match(charges[0], /reply lost/);
    assert.ok(!readAll().includes('hunter2'));
  });

  it('should pass with a key, confirm faults of the worker, and migrate once for two runs', async () => {
    const MIGRATIONS_LOG = join(store.path, 'migrations.log');
    const { faults } = await run('--nemesis kill:biller,pause:biller --runs 2 --param web=start', 0, {
      MIGRATIONS_LOG,
    });
    const confirmed = faults
      .filter((fault) => fault.confirmed)
      .map(({ family, nodes }) => `${family} ${nodes}`);
    assert.deepEqual(new Set(confirmed), new Set(['kill biller', 'pause biller']));
    assert.equal(readFileSync(MIGRATIONS_LOG, 'utf8'), 'migrated\n');
  });

  it('should migrate in the run itself if the data of a service cannot be copied', async () => {
    const { read } = await run('--nemesis none --time-limit 1s --param other=true,migrate=function', 0);
    assert.match(read('statements.jsonl'), /"from":"migrate".*CREATE TABLE orders/);
  });

  it('should be refused if the migration fails, or does not use the database', async () => {
    assert.match(
      await refused('migrate=echo no such table; exit 3'),
      /system\.migrate failed \(exit code 3\)\. It printed: no such table/,
    );
    assert.match(await refused('migrate=true'), /system\.migrate did not connect to any service in `uses`/);
  });
});
