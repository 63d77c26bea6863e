/** Other people's sync engines and messaging, under the default faults of a search. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { runCommand } from '../../../support/e2e/command-lines.ts';
import { LIBRARIES, PACKAGES, requireLibraries } from '../../../support/libraries.ts';

describe('sync engines in the simulator', () => {
  let directory;
  before(function () {
    requireLibraries(this);
  });
  beforeEach(() => (directory = temporaryDirectory()));
  afterEach(() => directory.remove());

  const search = (target, seeds) =>
    runCommand(['explore', target, ...`--runtime sim --jobs 1 --no-shrink --seeds ${seeds}`.split(' ')], {
      cwd: directory.path,
    });

  for (const name of ['sharedb', 'yjs', 'pouchdb', 'mqtt'])
    it(`should pass ${name} with a target of at most 30 lines`, async () => {
      const target = join(LIBRARIES, name, 'target.ts');
      assert.ok(readFileSync(target, 'utf8').trimEnd().split('\n').length <= 30);
      const { code, stdout, stderr } = await search(target, '1..6');
      assert.equal(code, 0, stdout + stderr);
    });

  it('should find the lost edit of ShareDB 1.0.0-beta.23 with the same target and seeds', async () => {
    const { path } = directory;
    cpSync(join(LIBRARIES, 'sharedb'), path, { recursive: true });
    writeFileSync(join(path, 'package.json'), '{ "type": "module" }');
    mkdirSync(join(path, 'node_modules'));
    symlinkSync(join(PACKAGES, 'sharedb-1.0.0-beta.23'), join(path, 'node_modules/sharedb'));
    symlinkSync(join(PACKAGES, 'ws'), join(path, 'node_modules/ws'));
    const { code, stdout, stderr } = await search('./target.ts', '1..6');
    assert.equal(code, 1, stdout + stderr);
    assert.match(stdout, /devices-converge: missing edit/);
  });
});
