/** `splitbrain races` as a command, and what the other commands do with its run. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommand } from '../../support/e2e/command-lines.ts';
import { requirePrograms } from '../../support/programs.ts';
import { listFiles } from '../../../harness/store/list.ts';

const STORED = join(ROOT, 'test/fixtures/stored/races');
const [PAID, LOST] = ['races: duplicate row [payment]', 'races: lost update [stock.count]'];
const COOKIE = 'Zx81kQ9pLm22Tt70';

describe('splitbrain races', () => {
  const project = temporaryDirectory();
  const cwd = project.path;
  const read = (...path) => readFileSync(join(cwd, ...path), 'utf8');
  const run = (...words) => runCommand(words, { cwd });
  before(() => {
    cpSync(join(ROOT, 'test/fixtures/external/payments'), join(cwd, 'shop'), { recursive: true });
    mkdirSync(join(cwd, 'node_modules'));
    symlinkSync(join(ROOT, 'node_modules/pg'), join(cwd, 'node_modules/pg'));
    writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }');
    writeFileSync(join(cwd, 'splitbrain.config.ts'), "export default { tests: [{ target: 'raft' }] };");
  });
  after(project.remove);

  /** The stored repro for this project, with two findings. */
  function writeRepro(races, pair = ['pay', 'pay']) {
    const repro = JSON.parse(readFileSync(join(STORED, 'repro.json'), 'utf8'));
    Object.assign(repro.scenario, { target: './shop/target.ts', recordedIn: '.' });
    Object.assign(repro.scenario.races, races);
    writeFileSync(
      join(cwd, 'repro.json'),
      JSON.stringify({ ...repro, findings: { [PAID]: pair, [LOST]: pair } }),
    );
    return 'repro.json';
  }

  it('should fail with a finding, annotate its line, and show no credential', async function () {
    requirePrograms(this, 'pg_createcluster');
    const { code, stdout, stderr } = await splitbrain(
      ['races', './shop/target.ts', '--only', 'pay,pay', '--json'],
      {
        cwd,
        env: { GITHUB_ACTIONS: 'true', GITHUB_WORKSPACE: cwd },
      },
    );
    assert.equal(code, 1, stderr);
    assert.match(
      JSON.parse(stdout).results.summary,
      /^The search found a bug in payments\. pay and pay at once/,
    );
    assert.match(stderr, /^::error file=shop\/target.ts,line=\d+,.*title=payments%2C races::pay and pay/m);
    assert.deepEqual(JSON.parse(read('store/latest/repro.json')).findings, { [PAID]: ['pay', 'pay'] });
    assert.match(read('store/latest/history.jsonl'), /"payer":"hidden\(/);
    for (const file of listFiles(join(cwd, 'store'))) assert.ok(!read('store', file).includes(COOKIE), file);
    assert.ok(!(stdout + stderr).includes(COOKIE));
  });

  it("should replay a recording from its command's directory, and tell which findings occur", async function () {
    requirePrograms(this, 'pg_createcluster');
    const file = writeRepro({ record: 'node client.js' }, ['POST /pay', 'POST /pay']);
    const { code, stdout, stderr } = await splitbrain(['replay', file], { cwd });
    assert.equal(code, 1, stdout + stderr);
    assert.ok(stdout.endsWith(`  reproduced: ${PAID}\n${' '.repeat(12)}not reproduced: ${LOST}\n`), stdout);
  });

  it('should keep each finding as a regression, or the one that is named', async () => {
    const listKept = () =>
      readdirSync(join(cwd, 'regressions')).map((name) => JSON.parse(read('regressions', name)).kept.failure);
    assert.equal((await run('keep', writeRepro({}), '--finding', 'lost update')).code, 0);
    assert.deepEqual(listKept(), [LOST]);
    assert.equal((await run('keep', writeRepro({}))).code, 0);
    assert.deepEqual(listKept(), [PAID, LOST]);
  });

  it('should refuse by name what it cannot do', async () => {
    for (const [races, words, message] of [
      [{}, ['races', './shop/target.ts', '--only', 'a,b,c'], /--only: expected the names of one or two/],
      [{}, ['races', './shop/target.ts', '--record', ' '], /--record: expected a command/],
      [{}, ['races'], /expected a target or tests/],
      [{}, ['races', 'npm', 'test'], /the command of tests follows --/],
      [{}, ['races', '--', './gone.ts'], /there is no file/],
      [{}, ['races', './package.json'], /Or race the requests inside its tests/],
      [{}, ['races', '--record', 'a', '--', 'b'], /--record: it is for tests of a separate server/],
      [{}, ['races', '--runtime', 'docker', '--', 'b'], /--runtime: tests run as local processes/],
      [{}, ['races', './shop/target.ts', '--migrate', 'a'], /--migrate: it needs --tests/],
      [{ tests: 'API_TOKEN=a1b2c3d4 npm test' }, ['keep', 'repro.json'], /--tests has a secret/],
      [{}, ['replay', 'repro.json', '--trace'], /--trace needs the simulator/],
      [{}, ['replay', 'repro.json', '--runtime', 'sim'], /races does not work in the simulator/],
      [{}, ['shrink', 'repro.json'], /shrink has nothing to remove from a run of races/],
      [{}, ['keep', 'repro.json', '--name', 'paid'], /--name: .* pick one with --finding/],
      [{ record: true }, ['keep', 'repro.json'], /cannot repeat the requests that a person has sent/],
      [{ record: 'API_TOKEN=a1b2c3d4 npm test' }, ['keep', 'repro.json'], /has a secret/],
    ]) {
      writeRepro(races);
      const { code, stderr } = await run(...words);
      assert.match(stderr, message);
      assert.equal(code, 254);
    }
  });
});
