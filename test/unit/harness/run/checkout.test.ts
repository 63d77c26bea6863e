/** The commit of a run, and the path of its target in other checkouts. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { locateTarget, readOrigin, relativeTargetPath } from '../../../../harness/run/checkout.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

describe('the origin of a run', () => {
  const scratch = temporaryDirectory();
  const cwd = scratch.path;
  before(() => writeFileSync(join(cwd, 'mine.ts'), ''));
  after(() => scratch.remove());
  const git = (line: string): string =>
    execFileSync('git', line.split(' '), { cwd, encoding: 'utf8' }).trim();

  it('should have the commit, and be dirty only if the commit lacks a change or the target', () => {
    git('init -q');
    assert.deepEqual(readOrigin('raft', cwd), { cwd });
    git('add mine.ts');
    git('-c user.name=test -c user.email=test@example.org -c commit.gpgsign=false commit -q -m first');
    writeFileSync(join(cwd, 'new.ts'), '');
    assert.deepEqual(readOrigin('./mine.ts', cwd).checkout, { commit: git('rev-parse HEAD'), dirty: false });
    assert.equal(readOrigin('./new.ts', cwd).checkout.dirty, true);
    writeFileSync(join(cwd, 'mine.ts'), 'changed');
    assert.equal(readOrigin('raft', cwd).checkout.dirty, true);
  });

  it('should find the target from another directory, and in another checkout', () => {
    assert.equal(locateTarget({ target: './mine.ts', cwd }, cwd), join(cwd, 'mine.ts'));
    assert.equal(
      locateTarget({ target: '/ci/targets/raft/target.ts', cwd: '/ci' }, cwd),
      './targets/raft/target.ts',
    );
    assert.equal(relativeTargetPath('/ci', 'raft'), 'raft');
  });

  it('should find a target that has moved with its store, and name one that is gone', () => {
    const runs = join(realpathSync(cwd), 'moved/node');
    mkdirSync(join(runs, 'run'), { recursive: true });
    symlinkSync('node/run', join(cwd, 'moved/latest'));
    const locate = (): string =>
      locateTarget({ target: '/ci/store/node/target.mjs', cwd: '/ci' }, join(cwd, 'moved/latest'));
    assert.throws(
      locate,
      /file \/ci\/store\/node\/target.mjs does not exist; .* copy it into .*moved\/node$/,
    );
    writeFileSync(join(runs, 'target.mjs'), '');
    assert.equal(locate(), join(runs, 'target.mjs'));
  });
});
