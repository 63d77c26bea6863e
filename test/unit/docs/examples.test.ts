/** The task pages against their folders in targets/examples. test/e2e/alone/tasks also runs the pages' commands. */
import assert from 'node:assert/strict';
import { cpSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { follow, hasExcerpt, sectionsOf } from '../../support/e2e/page-steps.ts';

const EXAMPLES = 'targets/examples';
const TASKS = readdirSync(join(ROOT, 'docs/tasks')).map((file) => basename(file, '.md'));

describe('the examples', () => {
  const scratch = temporaryDirectory();
  after(scratch.remove);

  it('should each belong to a task page', () => {
    const folders = readdirSync(join(ROOT, EXAMPLES)).filter((name) => name !== 'README.md');
    assert.deepEqual(folders.toSorted(), TASKS.toSorted());
  });

  for (const task of TASKS) {
    it(`should have the lines that the page shows and edits: ${task}`, async () => {
      const steps = sectionsOf(`docs/tasks/${task}.md`).flat();
      const copy = `cp -r node_modules/splitbrain/${EXAMPLES}/${task}/. .`;
      assert.ok(
        steps.some(({ line }) => line === copy),
        `the page should say: ${copy}`,
      );
      const folder = join(scratch.path, task);
      cpSync(join(ROOT, EXAMPLES, task), folder, { recursive: true });
      await follow(
        steps.filter(({ kind }) => kind === 'excerpt' || kind === 'edit'),
        folder,
        assert.fail,
      );
    });
  }
});

describe('an excerpt', () => {
  const FILE = 'if (a) {\n  b();\n  c();\n  d();\n}\n';

  for (const [what, excerpt, isFound] of [
    ['consecutive lines, without their indentation', 'b();\nc();\n', true],
    ['lines around a marked gap', 'b();\n// …\nd();\n', true],
    ['lines around a gap that is not marked', 'b();\nd();\n', false],
    ['lines in another order', 'd();\n// …\nb();\n', false],
    ['a changed line', 'b(1);\n', false],
    ['a part of a line', '(a) {\n', false],
  ]) {
    it(`should ${isFound ? '' : 'not '}match with ${what}`, () =>
      assert.equal(hasExcerpt(FILE, excerpt), isFound));
  }
});
