/** A race in a merge gate, on a real PostgreSQL. test/unit/harness/suite/races.test.ts has the rules. */
import assert from 'node:assert/strict';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../support/e2e/cli.ts';
import { Project } from '../../support/e2e/gate-project.ts';
import { requirePrograms } from '../../support/programs.ts';

const RACY = readFileSync(join(ROOT, 'test/fixtures/external/races/operations.ts'), 'utf8');
const FIXED = RACY.replace('atomic: false', 'atomic: true');

describe('a suite with races', () => {
  let project: Project;
  before(function () {
    requirePrograms(this, 'pg_createcluster');
    project = new Project({ tests: [{ target: './counter.ts' }], oldFailures: 'report' });
    symlinkSync(join(ROOT, 'node_modules'), join(project.path, 'node_modules'));
    project.write('counter.ts', FIXED);
    project.commit();
  });
  after(() => project?.remove());

  it('should fail on a race that the base commit does not have, and keep it', async () => {
    project.write('counter.ts', RACY);
    const says = /New failure race-operations: races: lost update \[counter.total\].* add and add at once/;
    await project.assertGate('suite --base HEAD', { code: 1, junit: ['failure'], says });
    const { code, stderr } = await project.run('keep store/latest');
    assert.equal(code, 0, stderr);
  });

  it('should pass the regression after a fix that changes the statements', async () => {
    project.write('counter.ts', FIXED);
    await project.assertGate('suite --grep ^regression', { code: 0, junit: ['passed'], says: /Runs 1 run / });
  });

  it('should not pass the regression if its request is gone', async () => {
    project.write('counter.ts', FIXED.replace('{ add: ()', '{ plus: ()'));
    await project.assertGate('suite --grep ^regression', { code: 254, junit: ['error'], says: /"add"/ });
  });
});
