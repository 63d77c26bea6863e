/** Parameters on the command line and in a suite. Whatever repeats a run must use the values of that run. */
import assert from 'node:assert/strict';
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../support/e2e/command-lines.ts';

/** The node, the checker and the target share a file. It fails only if both node and checker get their values. */
const TARGET = `
import { defineTarget, fromFunction, parameters } from 'splitbrain';
const { answer, forbidden } = parameters({ answer: 1, forbidden: 0 });
export const node = { start: async ({ clients }) => (clients.serve({ read: () => answer }), { status: () => ({}) }) };
const allowed = {
  name: 'allowed',
  check(history) {
    const reads = history.filter(({ type, f }) => type === 'ok' && f === 'read');
    const valid = !reads.some(({ value }) => value === forbidden);
    const examined = { judged: reads.length };
    return { valid, summary: valid ? 'fine' : 'read ' + forbidden, problems: [], examined };
  },
};
const generator = () => fromFunction(() => ({ f: 'read', value: null }));
export default defineTarget({
  name: 'oracle',
  summary: 'always gives the same answer',
  nodeModule: import.meta.url,
  nodes: 1,
  workloads: [{ name: 'ask', summary: 'reads', generator, checkers: [allowed] }],
  claims: [{ property: 'allowed', checker: 'allowed', under: 'any' }],
});`;
const TEST = 'test ./oracle.ts --runtime sim --nemesis none --time-limit 1s --rate 50 --seed 1 --no-shrink';

describe('parameters of a target, through the command line', () => {
  shareCommandProcess();
  const home = temporaryDirectory();
  before(() => writeFileSync(join(home.path, 'oracle.ts'), TARGET));
  after(() => home.remove());
  const readPlan = () => JSON.parse(readFileSync(join(home.path, 'store/latest/test.json'), 'utf8'));

  async function run(line, expected) {
    const { code, stdout, stderr } = await runCommand(line.split(' '), { cwd: home.path });
    assert.equal(code, expected, stdout + stderr);
    return stdout + stderr;
  }

  it('should pass with the defaults, and store no values', async () => {
    assert.doesNotMatch(await run(TEST, 0), /param/);
    assert.equal('param' in readPlan(), false);
  });

  it('should fail with values, and use them in the repeat command and in replay', async () => {
    assert.match(
      await run(`${TEST} --param answer=7 --param forbidden=7`, 1),
      /oracle with answer=7,forbidden=7/,
    );
    const { param, command } = readPlan();
    const directory = realpathSync(join(home.path, 'store/latest'));
    assert.equal(param, 'answer=7,forbidden=7');
    assert.match(await run(`${command.replace('npx splitbrain ', '')} --no-shrink`, 1), /read 7/);
    assert.match(await run(`replay ${directory}`, 1), /read 7/);
  });

  it('should refuse a second flag without a name', async () => {
    const output = await run(`${TEST} --param answer=7 --param 8`, 254);
    assert.match(output, /--param: expected name=value, such as batch=10, got "8"/);
    assert.doesNotMatch(output, /^\s+at /m);
  });

  it('should give each entry of a suite its own values', async () => {
    const param = ['answer=7', 'answer=7,forbidden=7'];
    const test = { target: './oracle.ts', runtime: 'sim', nemesis: 'none', timeLimit: '1s', rate: 50, param };
    const config = { tests: [{ ...test, name: 'oracle', search: false, runs: 1, shrink: false }] };
    writeFileSync(join(home.path, 'suite.mjs'), `export default ${JSON.stringify(config)};`);
    const output = await run('suite suite.mjs --jobs 1', 1);
    assert.match(output, /2 entries: 1 failed, 1 passed/);
    assert.match(output, /oracle param=answer=7,forbidden=7: failed/);
    assert.equal(readPlan().param, param[1]);
  });
});
