/** A race that release 5d2d113 has found, kept in a project without a configuration. PostgreSQL is real. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { findProcess } from '../../../harness/platform/process-table.ts';
import { ROOT, splitbrain } from '../../support/e2e/cli.ts';
import { Project } from '../../support/e2e/gate-project.ts';
import { requirePrograms } from '../../support/programs.ts';
import { until } from '../../support/until.ts';

const STORED = join(ROOT, 'test/fixtures/stored/wallet');
const WALLET = readFileSync(join(STORED, 'wallet.ts'), 'utf8');

describe('a race that is kept', () => {
  let project: Project;
  const buy = (how: string) => project.write('wallet.ts', WALLET.replace("buys: 'racily'", `buys: '${how}'`));
  before(function () {
    requirePrograms(this, 'pg_createcluster');
    project = new Project({});
    rmSync(join(project.path, 'splitbrain.config.ts'));
    symlinkSync(join(ROOT, 'node_modules'), join(project.path, 'node_modules'));
    cpSync(STORED, project.path, { recursive: true });
  });
  after(() => project?.remove());

  it('should need no configuration, and run as keep says', async () => {
    const { code, stdout, stderr } = await project.run(
      'keep store/wallet/20261231T204107Z-races/repro.json --name again',
    );
    assert.equal(code, 0, stderr);
    const replayed = await project.run(/npx splitbrain (replay regressions\/again.*)/.exec(stdout)[1]);
    assert.equal(replayed.code, 1, replayed.stderr);
    assert.match(replayed.stdout, /Replay +reproduced: races: lost update \[wallet.balance\]/);
    project.write('splitbrain.config.ts', /export default .*/.exec(stdout)[0]);
  });

  it('should pass once its bug is fixed', async () => {
    buy('safely');
    await project.assertGate('suite --grep wallet-races', { code: 0, junit: ['passed'], says: /1 passed/ });
  });

  it('should not pass if its requests no longer change its table', async () => {
    buy('for free');
    const says = /no longer change `wallet.balance`.* renamed/;
    await project.assertGate('suite --grep wallet-races', { code: 2, junit: ['error'], says });
  });

  it('should end at SIGTERM although a request never returns, and stop its instances', async () => {
    const stuck =
      "process.getBuiltinModule('fs').writeFileSync('pid', `${process.pid}`); await new Promise(() => {});";
    project.write('wallet.ts', WALLET.replace('async buy() {', `async buy() { ${stuck}`));
    const { code, stderr } = await splitbrain(['races', 'wallet.ts', '--operation-timeout', '1h'], {
      cwd: project.path,
      started: (child) => void until(() => existsSync(join(project.path, 'pid'))).finally(() => child.kill()),
    });
    assert.equal(code, 2, stderr);
    // The instance dies with its parent, the barrier, so the system may not have reaped it yet.
    assert.equal(findProcess(Number(project.read('pid')))?.state ?? 'down', 'down');
  });
});
