/** `mysql()` in whole runs. ../statements/mysql.test.ts has the details. */
import assert from 'node:assert/strict';
import { runApp } from '../../../fixtures/external/app/run.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';

const RUN = 'charges --nemesis statements:commit --time-limit 2s';

describe('an application on a local MySQL', () => {
  const store = temporaryDirectory();
  before(function () {
    requirePrograms(this, 'mariadb-install-db');
  });
  after(store.remove);

  it('should fail if it repeats a write whose reply was lost', async () => {
    const { findings, read } = await runApp(RUN, store.path, 1);
    assert.match(findings, /^invariants: The invariant "once" is violated/);
    assert.match(read('statements.jsonl'), /"INSERT IGNORE [^\n]*"outcome":"INSERT 1"[^\n]*"reply lost"/);
  });

  it('should pass if a key makes that safe', async () => {
    await runApp(`${RUN} --param keyed=true`, store.path, 0);
  });
});
