/** A new run option needs one row in the table, and its use. This test adds a dummy to a copy of the project. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, splitbrain } from '../../support/e2e/cli.ts';
import { copyOfProject } from '../../support/e2e/copy.ts';

const ROW = "patience: { type: types.count(1, LIMITS.steps), help: 'a dummy', default: '7' },";
const USE = 'finalTimeoutMs: 1000 * values.patience,';
/** It fails, so each command stores a run with its plan. */
const TARGET = './test/fixtures/targets/gossip-target.ts';
const FLAGS = `${TARGET} --runtime sim --nemesis partition --time-limit 5s --no-shrink`;

describe('a new run option', () => {
  const copy = copyOfProject();
  after(() => copy.remove());
  const run = (line) => splitbrain(line.split(' '), { root: copy.path, cwd: copy.path });

  function insertBefore(file, marker, line) {
    const text = readFileSync(join(copy.path, file), 'utf8');
    assert.ok(text.includes(marker), `${file} has ${marker}`);
    writeFileSync(join(copy.path, file), text.replace(marker, `${line}\n${marker}`));
  }

  async function storedPlan(line) {
    const { code, stdout, stderr } = await run(line);
    assert.equal(code, 1, stdout + stderr);
    return JSON.parse(readFileSync(join(copy.path, 'store/latest/test.json'), 'utf8'));
  }

  function writeSuite(patience) {
    const test = { target: TARGET, runtime: 'sim', nemesis: 'partition', timeLimit: '5s', seed: 1, runs: 3 };
    const config = { tests: [{ ...test, shrink: false, patience }] };
    writeFileSync(join(copy.path, 'dummy.mjs'), `export default ${JSON.stringify(config)};`);
  }

  before(async () => {
    cpSync(join(ROOT, TARGET), join(copy.path, TARGET));
    assert.match((await run(`test ${FLAGS} --patience 4`)).stderr, /unknown option '--patience'/);
    insertBefore('harness/plan/options.ts', '  claims: {', ROW);
    insertBefore('harness/plan/plan.ts', '    final: true,', USE);
  });

  for (const line of [
    `test ${FLAGS} --seed 1 --patience 4`,
    `explore ${FLAGS} --seeds 3 --patience 4`,
    'suite dummy.mjs',
  ])
    it(`should reach the runs of ${line.split(' ')[0]}, and their repeat command`, async () => {
      writeSuite(4);
      const { finalTimeoutMs, command } = await storedPlan(line);
      assert.equal(finalTimeoutMs, 4000);
      const repeated = await storedPlan(`${command.replace('npx splitbrain ', '')} --no-shrink`);
      assert.deepEqual([repeated.finalTimeoutMs, repeated.command], [4000, command]);
    });

  it('should get its help, default, type and limit from the row', async () => {
    assert.match((await run('explore --help')).stdout, /--patience <number> +a dummy \(default: 7\)/);
    assert.equal((await storedPlan(`test ${FLAGS} --seed 1`)).finalTimeoutMs, 7000);
    assert.match((await run(`test ${FLAGS} --patience 10001`)).stderr, /--patience: expected at most 10,000/);
    writeSuite(true);
    assert.match((await run('suite dummy.mjs')).stderr, /tests\[0\]\.patience: expected an integer/);
  });
});
