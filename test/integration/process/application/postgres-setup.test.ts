/** The setup of `postgres()`, and its collation. All cases but the simulated one share a real server. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { choosePort } from '../../../../harness/cluster/ports.ts';
import { postgres } from '../../../../harness/databases/postgres/service.ts';
import { withPostgres } from '../../../../harness/databases/postgres/client.ts';
import { findLocalUser } from '../../../../harness/platform/process/user.ts';
import { runApp } from '../../../fixtures/external/app/run.ts';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { until } from '../../../support/until.ts';

const DUMP = readFileSync(join(ROOT, 'test/fixtures/external/dump/shop.sql'), 'utf8');

describe('the setup of PostgreSQL', () => {
  const directory = temporaryDirectory();
  const file = join(directory.path, 'dump.sql');
  const access = { reach: { db: '' }, timeoutMs: 60_000 };
  const query = (text: string) =>
    withPostgres(access.reach.db, access.timeoutMs, async (client) =>
      (await client.query({ text, rowMode: 'array' })).rows.flat(),
    );
  const setUp = (setup: string) => postgres({ setup }).setup(access);
  const setUpFile = (content: string) => {
    writeFileSync(file, content);
    return setUp(file);
  };
  let stop;
  before(async function () {
    requirePrograms(this, 'pg_createcluster');
    chmodSync(directory.path, 0o777);
    access.reach.db = `127.0.0.1:${await choosePort()}`;
    const system = postgres({ settings: { fsync: 'off' } });
    const { args, user } = system.locate();
    const node = { listen: access.reach, data: directory.path };
    const env = { PATH: process.env.PATH, ...system.env(node) };
    const server = spawn('sh', args(node), { ...findLocalUser(user), env, cwd: '/', stdio: 'ignore' });
    const exit = once(server, 'exit');
    stop = () => server.kill('SIGINT') && exit;
    await until(() => system.ready(access).catch(() => false));
  });
  after(() => stop?.());
  after(directory.remove);

  it('should load the text of a dump from Windows with its roles', async () => {
    await setUp(`\ufeff${DUMP.replaceAll('\n', '\r\n')}`);
    assert.deepEqual(await query('SELECT * FROM word ORDER BY 1'), ['\\.', 'ä', 'B', "z\t';", null]);
    assert.deepEqual(
      await query(`SELECT tableowner, has_table_privilege('writer', 'word', 'SELECT')
        FROM pg_tables WHERE tablename = 'word'`),
      ['Shop Owner', true],
    );
  });

  it('should sort as en_US.utf8 of glibc does', async () => {
    const words = ['1-1', '11', '1.2', 'a', 'A', 'a1@x', 'ab', 'a c', 'a+d', 'a@x', 'B', 'é', '_z'];
    assert.deepEqual(
      await query(`SELECT unnest('{${words.toReversed().join()}}'::text[]) ORDER BY 1`),
      words,
    );
  });

  it('should run other text as one transaction, and create a role only for a dump', async () => {
    const sql = 'CREATE TABLE mine (); GRANT ALL ON mine TO ann;';
    await assert.rejects(setUp(sql), { message: 'postgres: setup: role "ann" does not exist' });
    await setUp(`-- PostgreSQL database dump\n${sql}`);
    assert.deepEqual(await query("SELECT has_table_privilege('ann', 'mine', 'SELECT')"), [true]);
  });

  it('should name the line of an error in a text', () =>
    assert.rejects(setUp("SELECT 1;\nSELECT '😀😀',\nx"), /setup: line 3: column "x" does not exist/));

  for (const [content, place] of [
    ['SELECT 1;\n-- two\nSELECT\nx;', ':4: column "x" does not exist'],
    ['CREATE TEMP TABLE t (n int);\nCOPY t FROM stdin;\n1\nx\n\\.\n', ':4: invalid input syntax'],
    ['\nCOPY nothing FROM stdin;\n1\n\\.\n', ':2: relation "nothing" does not exist'],
    ['BEGIN;\nGRANT ALL ON SCHEMA public TO bob;\nCOMMIT;', ':2: role "bob" does not exist'],
    ['SELECT 1;\n\\i other.sql', ":2: psql's command \\i is not supported"],
    ['-- nothing\n', ': the file has no SQL'],
  ])
    it(`should say dump.sql${place}`, () =>
      assert.rejects(setUpFile(content), ({ name, message }) => {
        assert(name === 'UsageError' && message.startsWith(`postgres: setup: ${file}${place}`), message);
        return true;
      }));

  it('should load a file beside the target in the simulator, and sort alike there', async function () {
    requirePrograms(this, 'cc');
    await runApp(
      '../dump/target --runtime sim --nemesis none --time-limit 1s',
      join(directory.path, 'store'),
      0,
    );
  });
});
