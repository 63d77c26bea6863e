/**
 * Follows the tutorial and the worked example of a report, with the files, edits, commands and output of the pages
 * themselves. These steps run in a folder where splitbrain is not installed, which must work too. package.test.ts
 * follows the tutorial's first and last steps, the installation and the gate, with the packed archive.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Step, argumentsOf, follow, sectionsOf } from '../../support/e2e/page-steps.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

const LINES_MAX = 60;

describe('the manual', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());
  const emptyFolder = (): string => mkdtempSync(join(scratch.path, 'reader-'));

  describe('tutorial', () => {
    const [above, _installing, target, finding, mending, killing, _gating, ...below] =
      sectionsOf('docs/tutorial.md');
    const cwd = emptyFolder();

    // Simulated runs have no package.json beside them, and the others have the one that npm init writes.
    const shell = async (line: string) => {
      const manifest = join(cwd, 'package.json');
      if (line.includes('--runtime process')) writeFileSync(manifest, '{ "type": "commonjs" }\n');
      else rmSync(manifest, { force: true });
      return splitbrain(argumentsOf(line), { cwd });
    };
    const outcomes = (steps: Step[]): string[] =>
      steps.flatMap(({ kind, line, code }) =>
        kind === 'command' ? `${/--runtime (\w+)/.exec(line)[1]} ${code}` : [],
      );

    it('should have a target of at most sixty lines', () => {
      assert.ok(target[0].text.split('\n').length <= LINES_MAX);
    });

    it('should have no steps that no test takes', () => {
      assert.deepEqual([above, ...below].flat(), []);
    });

    it('should catch the stale read in the simulator and as processes, and pass once it is mended', async () => {
      assert.deepEqual(outcomes([...finding, ...mending]), ['sim 1', 'process 1', 'process 0', 'sim 0']);
      await follow([...target, ...finding, ...mending], cwd, shell);
    });

    it('should catch the missing sync only if nodes are killed', async () => {
      assert.deepEqual(outcomes(killing), ['sim 0', 'sim 1']);
      await follow([...target, ...mending.filter(({ kind }) => kind === 'edit'), ...killing], cwd, shell);
    });
  });

  it('should show a real failure in its worked example', async () => {
    const cwd = emptyFolder();
    const steps = sectionsOf('docs/guides/reports.md').flat();
    await follow(steps, cwd, (line) => splitbrain(argumentsOf(line), { cwd }));
  });
});
