/** Takes the steps of the tutorial for applications, with a real PostgreSQL as a process and in a container. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { requireDocker } from '../../integration/docker/engine.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { argumentsOf, follow, sectionsOf } from '../../support/e2e/page-steps.ts';
import { requirePrograms } from '../../support/programs.ts';

const [above, CREATING, RACE, DOUBLE_CHARGE, GATING, ...below] = sectionsOf('docs/tutorial-app.md');
const INSTALL = 'npm install --save-dev ';

describe('the tutorial for applications', () => {
  const folder = temporaryDirectory();
  const cwd = folder.path;
  before(function () {
    requirePrograms(this, 'pg_createcluster');
  });
  before(requireDocker);
  after(folder.remove);

  /** The packages come from this checkout. Each test gets a seed, so that it has the same faults every time. */
  async function shell(line) {
    if (!line.startsWith(INSTALL)) {
      const args = argumentsOf(line);
      return splitbrain(['init', 'races'].includes(args[0]) ? args : [...args, '--seed', '1'], { cwd });
    }
    for (const name of line.slice(INSTALL.length).split(' ')) {
      mkdirSync(dirname(join(cwd, 'node_modules', name)), { recursive: true });
      symlinkSync(join(ROOT, 'node_modules', name), join(cwd, 'node_modules', name));
    }
    return { code: 0, stdout: '', stderr: '' };
  }

  /** Takes the steps, and returns the runtime, the output and the problem of each run. */
  async function findProblems(steps) {
    const found = [];
    const read = (file) => JSON.parse(readFileSync(join(cwd, 'store/latest', file), 'utf8'));
    await follow(steps, cwd, async (line) => {
      const result = await shell(line);
      const output = `${line}\n${result.stdout}${result.stderr}`;
      assert.equal(result.code, 1, output);
      const { problems } = read('results.json').checks.find(({ valid }) => valid === false);
      found.push({ ...problems[0], output, runtime: read('test.json').runtime });
      return result;
    });
    return found;
  }

  it('should have no steps that this test does not take', () =>
    assert.deepEqual([above, ...below].flat(), []));

  it('should find the lost update, and show its statements', async () => {
    await follow(CREATING, cwd, shell);
    const [{ kind, runtime, output }] = await findProblems(RACE);
    assert.deepEqual([kind, runtime], ['lost update', 'process'], output);
    assert.match(readFileSync(join(cwd, 'store/latest/report.html'), 'utf8'), /SELECT stock FROM item/);
  });

  it('should find the double charge as processes and in Docker, and show the commit without its reply', async () => {
    const found = await findProblems(DOUBLE_CHARGE);
    assert.deepEqual(
      found.map(({ kind, runtime }) => `${kind} on ${runtime}`),
      ['charged once on process', 'charged once on docker'],
      found.map(({ output }) => output).join('\n'),
    );
    for (const { statements, output } of found)
      assert.match(JSON.stringify(statements.rows), /COMMIT → /, output);
  });

  it('should end with a green gate', () => follow(GATING, cwd, shell));
});
