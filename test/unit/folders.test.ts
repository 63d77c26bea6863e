/** The layout of the project's files, as far as neither the compiler nor `npm run layers` checks it. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { ROOT } from '../support/e2e/cli.ts';

const SOURCES = ['harness', 'targets', 'checkers', 'nemesis', 'reports'];

function filesIn(...tops) {
  // A recursive listing would also walk through the packages of test/libraries.
  return tops.flatMap((top) =>
    readdirSync(join(ROOT, top), { withFileTypes: true })
      .filter(({ name }) => name !== 'README.md' && name !== 'node_modules')
      .flatMap((entry) => (entry.isDirectory() ? filesIn(join(top, entry.name)) : join(top, entry.name))),
  );
}

describe('the folders', () => {
  it('should be mirrored by those of the unit tests', () => {
    const folders = new Set(filesIn('test/unit').map((file) => relative('test/unit', dirname(file))));
    const subjectOf = (folder) => join(ROOT, folder.replace(/^tools\b/, 'test/tools'));
    assert.deepEqual(
      [...folders].filter((folder) => !existsSync(subjectOf(folder))),
      [],
    );
  });

  it('should have every module that the sources name by `moduleBeside`', () => {
    const modules = filesIn(...SOURCES).flatMap((file) => {
      const code = readFileSync(join(ROOT, file), 'utf8').replaceAll(/\/\*.*?\*\//gs, '');
      const calls = [...code.matchAll(/moduleBeside\(\s*import\.meta\.url,\s*'([^']+)'/g)];
      return calls.map(([, path]) => join(dirname(file), `${path}.ts`));
    });
    assert.ok(modules.includes('targets/raft/node.ts'), 'the calls were found');
    assert.deepEqual(
      modules.filter((module) => !existsSync(join(ROOT, module))),
      [],
    );
  });
});
