import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rewriteMysql } from '../../../../harness/databases/mysql/programs.ts';
import { rewritePostgres } from '../../../../harness/databases/postgres/programs.ts';
import { rewriteRedis } from '../../../../harness/databases/redis/programs.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

/** The server is at port 1, and a second one at port 2. */
const choosePort = (given) => (given === '2' ? 2 : 1);
/** Double quotes hold a word together. */
const split = (line) => line.match(/"[^"]*"|\S+/g)?.map((word) => word.replaceAll('"', '')) ?? [];

describe("a call of PostgreSQL's clients", () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  const ADDRESS = { PGHOST: '127.0.0.1', PGPORT: '1', PGSSLMODE: 'disable' };
  function rewrite(line, variables = {}) {
    const [program, ...given] = split(line);
    const { args, env } = rewritePostgres(program, { args: given, env: variables }, choosePort);
    return { args, env: JSON.parse(JSON.stringify(env)) };
  }

  for (const [given, expected] of [
    ['psql -h db -p 5 -U ann shop', '-U ann shop'],
    ['psql -Xqhdb -tp 5 --ho db --port=5 --cluster 15/main', '-Xq -t'],
    ['psql postgres://ann:p%27@db:5/shop', String.raw`"user='ann' password='p\'' dbname='shop' port=1"`],
    ['psql -d postgresql://a:5,[::1]:6/shop?sslmode=require', `-d "dbname='shop' port=1"`],
    ['psql -Xdpostgres:///?%68ost=/run&port=5&user=ann', `"-Xduser='ann' port=1"`],
    [`pg_dump "--dbname=hostaddr = 10.0.0.1 dbname='a host=b'"`, `"--dbname=dbname='a host=b' port=1"`],
    ['dropdb --maint host=db a=b', '--maint port=1 a=b'],
    ['vacuumdb -z -- host=db', '-z -- port=1'],
    ['pgbench -d -h db', '-d'],
    ['createuser -dh db ann', '-d ann'],
    ['pg_restore -d host=db a=b.dump', '-d port=1 a=b.dump'],
    ['psql -c -- -h db', '-c --'],
  ])
    it(`should have no address in ${given}`, () =>
      assert.deepEqual(rewrite(given), { args: split(expected), env: ADDRESS }));

  for (const line of [
    `psql -c "UPDATE t SET host=2" --command "SELECT 'postgres://db:2/shop'"`,
    'psql -v host=db --set port=2 -f -h --field-separator =',
    'psql --version',
  ])
    it(`should keep ${line}`, () =>
      assert.deepEqual(rewrite(line), { args: split(line).slice(1), env: ADDRESS }));

  it('should reach a second server only by the port that counts', () => {
    const findPort = (line, PGPORT) => rewrite(line, { PGPORT }).env.PGPORT;
    assert.deepEqual(
      [findPort('psql', '2'), findPort('psql -p2'), findPort('psql postgres://db:2')],
      ['2', '2', '2'],
    );
    assert.deepEqual([findPort('psql -p5', '2'), findPort('psql -p2 port=5')], ['1', '1']);
  });

  it('should keep only the login of its variables', () => {
    const variables = {
      PGHOSTADDR: '10.0.0.1',
      PGSSLROOTCERT: 'system',
      PGDATABASE: 'postgres://ann@db/shop',
    };
    assert.deepEqual(rewrite('vacuumdb', variables).env, { ...ADDRESS, PGUSER: 'ann', PGDATABASE: 'shop' });
  });

  it('should keep only the login of its service', () => {
    const PGSERVICEFILE = join(scratch.path, 'services');
    writeFileSync(
      PGSERVICEFILE,
      '[a]\nuser=bob\n[b]\nhostaddr=10.0.0.1\nuser=ann\n#user=eve\ndbname=shop\n[c]\nuser=cy',
    );
    const env = { ...ADDRESS, PGSERVICEFILE, PGUSER: 'ann', PGDATABASE: 'shop' };
    assert.deepEqual(rewrite('psql', { PGSERVICEFILE, PGSERVICE: 'b', PGUSER: 'eve' }), { args: [], env });
    assert.deepEqual(rewrite('psql service=b', { PGSERVICEFILE, PGSERVICE: 'a' }), { args: ['port=1'], env });
  });
});

describe("a call of MySQL's clients", () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  function rewrite(line, help = '--ssl-mode') {
    const file = join(scratch.path, 'mysql');
    writeFileSync(file, `#!/bin/sh\necho ${help}`, { mode: 0o755 });
    return rewriteMysql(file, { args: split(line), env: {} }, choosePort).args.join(' ');
  }
  const ADDED = '--ssl-mode=DISABLED --protocol=tcp --host=127.0.0.1 --port=';

  for (const [given, expected] of [
    ['--defaults-file=my.cnf -S /run/my.sock shop', `--defaults-file=my.cnf -S /run/my.sock shop ${ADDED}1`],
    ['-h db -- shop', `-h db ${ADDED}1 -- shop`],
    ['--dns-srv-name db --dns-srv-name=db shop', `shop ${ADDED}1`],
    ['-e "SELECT 2 + 2"', `-e SELECT 2 + 2 ${ADDED}1`],
    ['-P 2', `-P 2 ${ADDED}2`],
  ])
    it(`should end its options with the address in ${given}`, () => assert.equal(rewrite(given), expected));

  it("should turn TLS off in the words of MariaDB's client", () =>
    assert.match(rewrite('', '--ssl'), /^--skip-ssl /));

  it('should be refused for mysqlsh', () =>
    assert.throws(() => rewriteMysql('mysqlsh', { args: [], env: {} }, choosePort), /Use mysql instead/));
});

describe("a call of Redis's clients", () => {
  const rewrite = (line) => rewriteRedis({ args: split(line), env: {} }, choosePort).args.join(' ');

  for (const [given, expected] of [
    ['-h db -n 5 -p 6 -s /run/redis.sock --tls flushdb', '-u redis://127.0.0.1:1 -n 5 flushdb'],
    ['--raw -u rediss://ann:p/?@db:6/3 get a', '-u redis://ann:p/?@127.0.0.1:1/3 --raw get a'],
    ['rpush list -p 2 --tls', '-u redis://127.0.0.1:1 rpush list -p 2 --tls'],
    ['-p 2 ping', '-u redis://127.0.0.1:2 ping'],
  ])
    it(`should be ${expected} for ${given}`, () => assert.equal(rewrite(given), expected));

  it('should be refused for a cluster', () =>
    assert.throws(() => rewrite('--cluster fix db:6'), /single Redis/));
});
