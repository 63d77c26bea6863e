/** The migration, the worker and the mock of an application, in the simulator. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runApp } from '../../../fixtures/external/app/run.ts';
import { splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../../support/e2e/command-lines.ts';
import { requirePrograms } from '../../../support/programs.ts';

describe('a simulated application with a migration, a worker and a mock', () => {
  const store = temporaryDirectory();
  const cwd = join(import.meta.dirname, '../../../fixtures/external/app');
  const run = (flags, code) => runApp(`orders --runtime sim --rate 5 --no-shrink ${flags}`, store.path, code);
  before(function () {
    requirePrograms(this, 'pg_createcluster', 'cc');
  });
  after(store.remove);
  shareCommandProcess();

  it('should migrate once for a search in two processes, whose finding another migration repeats', async () => {
    const env = { MIGRATIONS_LOG: join(store.path, 'migrations.log') };
    const line =
      'explore ./orders.ts --runtime sim --param hasKey=false --nemesis statements:commit --seeds 1..4';
    const flags = ['--jobs', '2', '--no-shrink', '--json', '--out', store.path];
    const { stdout, stderr } = await runCommand([...line.split(' '), ...flags], { cwd, env });
    assert.notEqual(stdout, '', stderr);
    const [found] = JSON.parse(stdout).found;
    assert.match(found.summary, /"charged once" is violated/);
    assert.equal(readFileSync(env.MIGRATIONS_LOG, 'utf8'), 'migrated\n');

    const replayed = await splitbrain(['replay', found.repro, '--json', '--out', store.path], { cwd, env });
    const { problems } = JSON.parse(replayed.stdout).results.checks.find(({ valid }) => valid === false);
    assert.equal(problems[0].sentence, found.summary);
    assert.equal(JSON.stringify(problems[0].statements).match(/POST \/charges/g).length, 2);
    assert.equal(readFileSync(env.MIGRATIONS_LOG, 'utf8'), 'migrated\nmigrated\n');
  });

  it('should pass with a key under lost responses and faults of the worker', async () => {
    const nemesis = 'statements:commit+delay,kill:biller,pause:biller';
    const { faults, read } = await run(`--nemesis ${nemesis} --time-limit 15s --param web=start`, 0);
    const confirmed = faults.filter((fault) => fault.confirmed).map(({ family }) => family);
    assert.deepEqual(new Set(confirmed), new Set(['statements', 'kill', 'pause']));
    assert.match(read('statements.jsonl'), /POST \/charges.*"fault":"reply lost","to":"payments"/);
    assert.match(read('statements.jsonl'), /POST \/charges.*"fault":"delayed by \d+ ms","to":"payments"/);
    assert.doesNotMatch(read('results.json'), /never connected/);
  });

  it('should fail at the line of an error in the mock', async () => {
    const { findings, problem } = await run('--nemesis none --param mock=throws', 1);
    assert.match(findings, /^uncaught: payments threw .*no such customer/m);
    assert.match(problem.place.source.lines.join('\n'), /throw new RangeError/);
  });

  it('should check the invariants on what the worker does after the last operation', async () => {
    const { findings } = await run('--nemesis none --time-limit 1s --param worker=orders/late.mjs', 1);
    assert.match(findings, /^invariants: The invariant "charged once" is violated/);
  });

  it('should say so if the worker never connects', async () => {
    const { read } = await run(
      '--nemesis none --time-limit 1s --recovery-limit 6s --param worker=orders/idle.mjs',
      1,
    );
    assert.match(read('results.json'), /The worker biller never connected to a service/);
  });
});
