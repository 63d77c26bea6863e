/** Entries of a suite as tests of mocha, and as a plain function. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { verifyTarget } from '../../../harness/api/suite.ts';
import { Project, QUICK } from '../../support/e2e/gate-project.ts';
import { mocha } from '../../support/e2e/mocha.ts';

const { target, ...options } = QUICK;

describe('verify', () => {
  let project: Project;
  before(() => void (project = new Project({ tests: [QUICK] })));
  after(() => project.remove());

  it('should define a test for each entry, with its own time-out, and name the report of a failure', async () => {
    const calls = [{ variant: ['harmless', 'late'] }, { variant: 'late', expect: 'caught' }].map(
      (more) => `verify('${target}', ${JSON.stringify({ ...options, ...more, jobs: 1, seed: 1 })});`,
    );
    project.write('oracle.test.mts', ["import { verify } from 'splitbrain/mocha';", ...calls].join('\n'));
    const { code, stdout } = await mocha('oracle.test.mts', project.path, '--timeout', '50');
    assert.equal(code, 1, stdout);
    assert.match(stdout, /✔ .* harmless .* should satisfy its claims[^]*✔ .* should be caught[^]*2 passing/);
    assert.ok(
      existsSync(join(project.path, /store\/oracle\/\S+\/report.html/.exec(stdout)?.[0] ?? 'none')),
      stdout,
    );
  });

  it('should resolve for a pass, and reject for no verdict and for a wrong option', async () => {
    const url = pathToFileURL(join(project.path, target));
    const given = { ...options, out: join(project.path, 'plain'), jobs: 1, seed: 1 };
    assert.equal((await verifyTarget(url, given)).entries[0].runs.passed, 2);
    const check = ({ succeeded }) => assert.fail(`${succeeded.ask} answers`);
    await assert.rejects(verifyTarget(url, { ...given, check }), /: [1-9]\d* answers/);
    await assert.rejects(verifyTarget(url, { ...given, variant: 'unclear' }), /Unknown verdict in 2 of 2/);
    await assert.rejects(verifyTarget(url, { ...given, timelimit: '1s' }), /verify .*did you mean timeLimit/);
  });
});
