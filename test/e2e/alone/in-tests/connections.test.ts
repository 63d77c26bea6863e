/** `races -- <tests>` on tests that have their own addresses, users and databases. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { listenOnLoopback } from '../../../../harness/cluster/ports.ts';
import { listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { splitbrain } from '../../../support/e2e/cli.ts';
import { copyProject } from '../../../support/e2e/in-tests.ts';
import { requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { drainLoopback } from '../../../support/until.ts';

describe('the connections of tests', () => {
  let project, outside, port, reached;
  before(function () {
    requirePrograms(this, 'pg_createcluster', 'psql', 'redis-server', 'redis-cli');
    requireLibraries(this);
  });
  beforeEach(async () => {
    project = copyProject('addresses');
    reached = { connections: 0, bytes: 0 };
    outside = createServer((socket) => {
      reached.connections++;
      socket.on('error', () => undefined).on('data', ({ length }) => (reached.bytes += length));
    });
    port = await listenOnLoopback(outside);
  });
  afterEach(() => {
    outside.close();
    project.remove();
  });

  const options = (env = {}) => ({ cwd: project.path, env: { OUTSIDE: String(port), ...env } });
  const search = (flags, env) => searchRaces('./package.json', flags, options(env));

  for (const [server, flags] of [
    ['PostgreSQL', ['--migrate', 'NODE_OPTIONS= node migrate.js', '--', 'node postgres.js']],
    ['MySQL', ['--', 'node mysql.js']],
  ] as const)
    describe(`to ${server}`, () => {
      beforeEach(function () {
        if (server !== 'MySQL') return;
        requirePrograms(this, 'mariadb-install-db', 'mysql');
        writeFileSync(join(project.path, '.env'), 'DB_DIALECT=mysql');
      });

      it("should be redirected, and show the line of a race under the project's own role", async () => {
        const { code, findings, doubts, output } = await search(flags);
        assert.deepEqual([code, doubts, reached.connections], [1, [], 0], output);
        const { file, line } = findings[0].statements.find(({ event }) => event === 'held').place;
        assert.match(readFileSync(join(project.path, file), 'utf8').split('\n')[line - 1], /UPDATE note/);
      });

      it('should pass if the update is atomic @full', async () => {
        const found = await search(flags, { LOCK: '1' });
        assert.deepEqual([found.code, listPairs(found, 'passed').length], [0, 1], found.output);
      });
    });

  it('should stop the tests and the migration at a kind of server that is not started', async () => {
    const remedy =
      /MySQL at 127.0.0.1:\d+[^]*Add --database mysql:\/\/localhost, or name a target that has mysql\(\)/;
    assert.match((await search(['--', 'node retries.js mysql2'])).doubts[0].sentence, remedy);
    const words = ['races', '--migrate', 'node retries.js mysql2', '--', 'true'];
    assert.match((await splitbrain(words, options())).stderr, remedy);
    assert.equal(reached.connections, 0);
  });

  it('should stop an unknown driver before its first byte, with a remedy that works', async () => {
    const flags = ['--', 'node retries.js bundled'];
    const [, line] = /stopped.* Add (\S+) to .env.test/.exec((await search(flags)).doubts[0].sentence);
    writeFileSync(join(project.path, '.env.test'), line);
    assert.match((await search(flags)).doubts[0].sentence, /^No request/);
    await drainLoopback();
    assert.equal(reached.bytes, 0);
  });
});
