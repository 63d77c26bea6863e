/** `races --record` on the application with ten races: from its API tests, and from a browser. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { quoted } from '../../../../harness/base/shell.ts';
import { listFiles } from '../../../../harness/store/list.ts';
import { whyNoBrowser } from '../../../support/browser.ts';
import { splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms, skipUnlessRequired } from '../../../support/programs.ts';

const FIXTURES = 'test/fixtures/external/races';
const NODE = `${quoted(process.execPath)} --import ./harness/register.ts`;

describe('races --record', () => {
  const store = temporaryDirectory();
  before(function () {
    requirePrograms(this, 'pg_createcluster', 'redis-server');
  });
  after(store.remove);

  const read = (file) => readFileSync(join(store.path, 'latest', file), 'utf8');
  const readEntry = (f) =>
    read('history.jsonl')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
      .findLast((entry) => entry.f === f).value;

  /** Returns where the data of each failure is wrong. */
  async function findFailures(args) {
    const { code, stdout, stderr } = await splitbrain(args);
    assert.equal(code, 1, stdout + stderr);
    const { findings, doubts } = readEntry('races');
    assert.deepEqual(doubts, []);
    const failures = findings.filter(({ severity, cause }) => severity === 'failure' && cause === undefined);
    return failures.map(({ origin }) => origin.split(/[.:]/)[0]).sort();
  }

  const record = (file, ...options) =>
    findFailures([
      ...['races', `${FIXTURES}/target.ts`, '--out', store.path, '--budget', '14m'],
      ...['--record', `${NODE} ${FIXTURES}/${file}`, ...options],
    ]);

  const expected = 'POST /charges,booking,cart,comment,handle,orders,shift,subscriber,voucher,wallet'.split(
    ',',
  );

  it('finds all ten races from ordinary API tests', async () => {
    assert.deepEqual(await record('api-tests.js'), expected);
  });

  it('finds them on MySQL too @full', async function () {
    requirePrograms(this, 'mariadb-install-db');
    assert.deepEqual(await record('api-tests.js', '--param=sql=mysql'), expected);
  });

  it('finds the races of a page from a Playwright test, and shows no credential', async function () {
    const reason = whyNoBrowser();
    if (reason !== undefined) skipUnlessRequired(this, reason);
    assert.deepEqual(await record('page-test.js'), ['subscriber', 'wallet']);
    assert.match(read('report.html'), /FROM login WHERE token/);
    for (const file of listFiles(join(store.path, 'latest/')))
      assert.doesNotMatch(read(file), /secret-password|WHERE token = \$1 -- (?!\*|hidden)\w/, file);
  });
});
