/** `races` beside a PostgreSQL of the developer, which the project's commands try to change in many ways. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { quoted } from '../../../../harness/base/shell.ts';
import { withPostgres } from '../../../../harness/databases/postgres/client.ts';
import { findOnPath } from '../../../../harness/platform/executable.ts';
import { runCommand } from '../../../../harness/platform/run-command.ts';
import { AS_NOBODY, WITHOUT_BARRIER, requireBarrier } from '../../../fixtures/barrier/machines.ts';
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
    requirePrograms(this, 'pg_createcluster', 'psql', 'python3', 'strace', 'script', 'setpriv');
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

  /** `script` gives the command a terminal. */
  function runInTerminal(words, answer, variables) {
    const line = `echo ${answer} | script -qec ${quoted(words.map(quoted).join(' '))} /dev/null`;
    return run(['sh', '-c', line], { CI: '', ...variables });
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

  it('should do so for a user who is not root', function () {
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

  it('should warn first and go on in CI if the machine has no barrier, and then each client reaches it', async () => {
    writeFileSync(join(project.path, '.env'), 'DATABASE_URL=postgres://ann:hunter2@db.invalid:5433/shop');
    const { output } = await runInTerminal([...WITHOUT_BARRIER, ...SEARCH], 'n', { CI: 'true' });
    assert.match(output, /^[n\s]*warning: .*SYS_PTRACE[^]*PostgreSQL at db.invalid:5433 \(DATABASE_URL\)/);
    assert.doesNotMatch(output, /hunter2|\[y\/N]/);
    assert.deepEqual(await listTables(), ['go'], output);
  });

  describe('in a terminal, on a machine without a barrier', () => {
    const touch = [...WITHOUT_BARRIER, ...SPLITBRAIN];
    const hasRun = () => existsSync(join(project.path, 'ran'));

    it('should run nothing if the user declines, also in a suite', async () => {
      const config = { tests: [{ target: './package.json', races: { tests: 'touch ran' } }] };
      writeFileSync(join(project.path, 'splitbrain.config.ts'), `export default ${JSON.stringify(config)};`);
      for (const words of [['races', '--', 'touch ran'], ['suite']]) {
        const { code, output } = await runInTerminal([...touch, ...words], 'n');
        assert.deepEqual([code, hasRun()], [254, false], output);
        assert.match(output, /anyway\? \[y\/N][^]*nothing was run/);
      }
    });

    it('should go on if the user agrees, and say so in the summary', async () => {
      const { output } = await runInTerminal([...touch, 'races', '--', 'touch ran'], 'y');
      assert.ok(hasRun(), output);
      assert.match(output, /UNKNOWN[^]*ran without the barrier/);
    });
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
