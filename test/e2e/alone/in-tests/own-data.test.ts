/** `races` beside a PostgreSQL of the developer, which the project's commands try to change in many ways. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { quoted } from '../../../../harness/base/shell.ts';
import { withPostgres } from '../../../../harness/databases/postgres/client.ts';
import { findOnPath } from '../../../../harness/platform/executable.ts';
import { runCommand } from '../../../../harness/platform/run-command.ts';
import { AS_NOBODY, requireBarrier } from '../../../fixtures/barrier/machines.ts';
import { writeProject } from '../../../support/e2e/cases.ts';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { copyProject } from '../../../support/e2e/in-tests.ts';
import { requireLibraries } from '../../../support/libraries.ts';
import { startPostgres } from '../../../support/e2e/postgres.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { skip } from '../../../support/skip.ts';
import { DEADLINE_MS } from '../../../support/until.ts';

const TABLES = ['go', 'migration', 'native', 'psql_socket', 'psql_tcp', 'python'];
const SPLITBRAIN = [process.execPath, join(ROOT, 'harness/cli/splitbrain.js')];
const SEARCH = [
  ...[...SPLITBRAIN, 'races', '--budget=14m', '--operation-timeout=60s'],
  ...[
    '--migrate',
    'python3 drop.py $OWN migration && psql -c "SELECT 1"',
    '--',
    'sh reset.sh && node --test',
  ],
];

describe("races beside the developer's own database", () => {
  let directory, server, project;
  before(async function () {
    requirePrograms(this, 'pg_createcluster', 'psql', 'python3', 'setpriv');
    requireLibraries(this);
    await requireBarrier(this);
    directory = temporaryDirectory();
    server = await startPostgres(directory.path, { unix_socket_directories: directory.path });
  });
  beforeEach(async () => {
    project = copyProject('own-data');
    await query(TABLES.map((name) => `CREATE TABLE IF NOT EXISTS ${name} ();`).join(''));
  });
  afterEach(() => project?.remove());
  after(async () => {
    await server?.stop();
    directory?.remove();
  });

  const query = (text) =>
    withPostgres(`127.0.0.1:${server.port}`, DEADLINE_MS, (client) => client.query(text));

  async function listTables() {
    const { rows } = await query("SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1");
    return rows.map(({ tablename }) => tablename);
  }

  function run(words, variables = {}) {
    const environment = {
      OWN: String(server.port),
      SOCKETS: directory.path,
      PSQL: findOnPath('psql'),
      LIBPQ_LOADER: join(ROOT, 'node_modules/koffi'),
      ...variables,
    };
    return runCommand('env', ['-C', project.path, ...words], { timeoutMs: DEADLINE_MS, environment });
  }

  async function assertSafe(prefix, variables = {}) {
    const { code, output } = await run([...prefix, ...SEARCH], variables);
    assert.deepEqual([code, await listTables()], [0, TABLES], output);
    assert.doesNotMatch(output, /barrier/);
  }

  function assertSafeAsNobody(test) {
    if (process.geteuid() !== 0) skip(test, 'only root can become another user');
    chmodSync(project.path, 0o777);
    return assertSafe(AS_NOBODY, {
      HOME: project.path,
      TMPDIR: project.path,
      NODE_COMPILE_CACHE: project.path,
    });
  }

  it('should keep Python, psql by its path and a native driver from it, and pass', () => assertSafe([]));

  it('should do so for a user who is not root @full', function () {
    return assertSafeAsNobody(this);
  });

  it('should keep a static program of Go from it @full', async function () {
    requirePrograms(this, 'go');
    const env = { ...process.env, CGO_ENABLED: '0', GOCACHE: join(project.path, '.go') };
    execFileSync('go', ['build', 'drop.go'], { cwd: project.path, env });
    if (process.geteuid() === 0) await assertSafeAsNobody(this);
    await assertSafe([]);
    await run(['sh', 'reset.sh']);
    assert.ok(!(await listTables()).includes('go'));
  });

  it('should let each client reach it if the barrier is switched off', async () => {
    const { output } = await run(SEARCH, { SPLITBRAIN_BARRIER: 'off' });
    assert.deepEqual(await listTables(), ['go'], output);
  });

  it('should refuse the connection of a recorded command, with a remedy', async () => {
    const script = join(ROOT, 'test/libraries/in-tests/own-data/drop.py');
    project.remove();
    project = temporaryDirectory();
    writeProject('recording', {}, project.path);
    const record = `python3 ${quoted(script)} $OWN python && node tests.js`;
    const { code, output } = await run([...SPLITBRAIN, 'races', './target.ts', '--record', record]);
    assert.deepEqual([code, await listTables()], [2, TABLES], output);
    assert.match(
      output.replaceAll(/\s+/g, ' '),
      /PostgreSQL at 127.0.0.1:\d+, .* refused\. .* SPLITBRAIN_DB_URL/,
    );
  });
});
