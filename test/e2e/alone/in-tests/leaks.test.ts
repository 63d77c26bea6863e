/** Transactions that requests leave open, with requests from the target, from a recording, and inside tests. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { quoted } from '../../../../harness/base/shell.ts';
import { findPlace } from '../../../../harness/history/external/races.ts';
import { listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';

const FOLDER = join(import.meta.dirname, '../../../fixtures/external/races/leaks');
const TARGET = join(FOLDER, 'target.ts');
const LINES = readFileSync(join(FOLDER, 'app.js'), 'utf8').split('\n');
const BEGIN_LINE = 1 + LINES.findIndex((line) => line.includes("client.query('BEGIN')"));

const sendAll = (routes) => `node ${quoted(join(FOLDER, 'api-tests.js'))} ${routes.join(' ')}`;
/** A lost connection shows when the pool is used up, and a request has timed out. */
const SHORT_TIMEOUT = '--operation-timeout=10s';
const SOURCES = {
  written: (routes) => [SHORT_TIMEOUT, ...routes.map((route) => `--only=${route},${route}`)],
  recorded: (routes) => [SHORT_TIMEOUT, '--record', sendAll(routes)],
  tests: (routes) => ['--', sendAll(routes)],
};

const listFlags = (source, routes, ...parameters) => [
  ...[`requests=${routes.join('+')}`, ...parameters].map((parameter) => `--param=${parameter}`),
  ...SOURCES[source](routes),
];
const search = (...args) => searchRaces(TARGET, listFlags(...args));

function assertLeaks({ code, output, findings }, origins) {
  assert.equal(code, 1, output);
  assert.deepEqual(
    findings.map((finding) => [finding.kind, finding.origin, findPlace(finding)?.line, finding.cause]),
    origins.map((origin) => ['leaked transaction', origin, BEGIN_LINE, undefined]),
    output,
  );
}

describe('a transaction that a request leaves open', () => {
  before(function () {
    requirePrograms(this, 'pg_createcluster', 'mariadb-install-db');
  });

  it('should be found in written requests, but not if it ends late or is used again', async () => {
    const found = await search('written', ['keeps', 'releases', 'locks', 'endsLate', 'lazy']);
    assertLeaks(found, ['keeps', 'releases', 'locks']);
    assert.deepEqual(
      found.pairs.filter(({ state }) => state === 'failed').map(({ requests }) => requests[0]),
      ['keeps', 'releases', 'locks'],
    );
    assert.ok(listPairs(found, 'passed').includes('endsLate,endsLate'), found.output);
  });

  it('should be found in a recording, on MySQL', async () => {
    assertLeaks(await search('recorded', ['releases'], 'sql=mysql'), ['POST /releases']);
  });

  it('should be found inside tests, whose other routes are still raced', async () => {
    const found = await search('tests', ['keeps', 'locks', 'plain']);
    assertLeaks(found, ['POST /keeps', 'POST /locks']);
    assert.ok(listPairs(found, 'passed').includes('POST /plain,POST /plain'), found.output);
  });

  it("should be found if the test's own request leaks, and is in no pair", async () => {
    const { code, output, findings } = await search('tests', ['plain', 'reads']);
    assert.deepEqual([code, findings.map(({ origin }) => origin)], [1, ['POST /reads']], output);
  });

  it('should not be found in the corrected routes', async () => {
    const { code, output, findings } = await search('tests', ['keeps', 'locks', 'reads'], 'fix=true');
    assert.deepEqual([code, findings], [0, []], output);
  });

  it('should be replayed, inside tests on MySQL', async () => {
    const store = temporaryDirectory();
    try {
      const out = ['--out', store.path];
      for (const args of [
        ['races', TARGET, ...out, ...listFlags('tests', ['keeps'], 'sql=mysql')],
        ['replay', join(store.path, 'latest'), ...out],
      ]) {
        const { code, stdout, stderr } = await splitbrain(args);
        assert.equal(code, 1, stdout + stderr);
        assert.match(stdout, /races: leaked transaction \[POST \/keeps\]/);
      }
    } finally {
      store.remove();
    }
  });
});
