import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseLogin } from '../../../../harness/project/login.ts';
import { describeProject, nameTestDatabase, readDatabases } from '../../../../harness/project/project.ts';
import {
  findDatabaseName,
  listSettings,
  pointVariables,
} from '../../../../harness/project/test-variables.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';

describe('a project without a target', () => {
  let project;
  beforeEach(() => (project = temporaryDirectory()));
  afterEach(() => project.remove());

  const write = (name, text) => writeFileSync(join(project.path, name), text);
  const depend = (...names) =>
    write(
      'package.json',
      JSON.stringify({ dependencies: Object.fromEntries(names.map((name) => [name, '*'])) }),
    );
  const listRoles = () => Object.keys(describeProject(project.path).system.roles);
  function listVariables(url, shell = {}) {
    const found = readDatabases(project.path);
    const settings = listSettings(found, shell);
    const name = nameTestDatabase(found, findDatabaseName(settings, found.main));
    const login = parseLogin(url, name, found.main);
    return pointVariables(settings, { [found.main]: login.port ?? 1, redis: 2 }, login);
  }

  it('should get Redis only if it uses it', () => {
    depend('prisma');
    assert.deepEqual(listRoles(), ['db', 'app']);
    depend('pg', 'mysql2', 'ioredis');
    assert.deepEqual(listRoles(), ['db', 'redis', 'app']);
  });

  it('should get MySQL if it uses that, and refuse a --database of another kind', () => {
    depend('mysql2');
    write('.env.test', 'DB_NAME=shop_test\nDB_PASSWORD=hunter22');
    assert.equal(describeProject(project.path).system.roles.db.protocol, 'mysql');
    const { DATABASE_URL, DB_PASSWORD, MYSQL_TCP_PORT } = listVariables();
    assert.deepEqual(
      [DATABASE_URL, DB_PASSWORD, MYSQL_TCP_PORT],
      ['mysql://root@127.0.0.1:1/shop_test', 'hunter22', 1],
    );
    assert.equal(
      listVariables('mysql://ann@localhost:3307/shop').DATABASE_URL,
      'mysql://ann@127.0.0.1:3307/shop',
    );
    assert.throws(() => listVariables('postgres://localhost/shop'), /the tests get mysql\(\)/);
  });

  it('should get every variable of its databases, and no other, with its own user, password and name', () => {
    write(
      '.env',
      '\ufeffREPORTS=postgres://ann:hunter22@db.test/live\r\nDB_HOST=db.test\r\nJWT_SECRET=a\r\nPORT=3000',
    );
    write('.env.example', 'DB_PASSWORD=hunter22\n# REDIS_PORT=6379\n');
    mkdirSync(join(project.path, '.env.local'));
    assert.deepEqual(listVariables(), {
      DATABASE_URL: 'postgresql://postgres@127.0.0.1:1/live',
      REPORTS: 'postgres://ann:hunter22@127.0.0.1:1/live',
      DB_HOST: '127.0.0.1',
      DB_PASSWORD: 'hunter22',
      PGHOST: '127.0.0.1',
      PGPORT: 1,
      PGUSER: 'postgres',
      PGDATABASE: 'live',
      REDIS_URL: 'redis://127.0.0.1:2',
      REDIS_PORT: 2,
    });
  });

  for (const [given, expected] of [
    ['postgres://<user>:<password>@<host>:<port>/<name>', 'postgres://postgres@127.0.0.1:1/splitbrain_test'],
    ['postgres://${OWNER}:${UNSET}@db:${PORT}/${NAME:-shop}', 'postgres://ann@127.0.0.1:1/shop'],
    [
      'postgres://a:p@ss@[::1]/b?sslmode=require&schema=c&host=/tmp',
      'postgres://a:p@ss@127.0.0.1:1/b?sslmode=disable&schema=c',
    ],
    ['rediss://:secret@cache.test:6380/3', 'redis://:secret@127.0.0.1:2/3'],
  ])
    it(`should get ${expected} for ${given}`, () => {
      write('.env.example', `OWNER=ann\nSTORE_URL=${given}`);
      assert.equal(listVariables().STORE_URL, expected);
    });

  it("should prefer the shell's values, and get a password if it has none", () => {
    write('.env', 'DB_USER=ann\nDB_PASSWORD=');
    const { DB_USER, DB_PASSWORD, OLD } = listVariables(undefined, {
      DB_USER: 'bob',
      OLD: 'postgres://db.test/old',
    });
    assert.deepEqual([DB_USER, DB_PASSWORD, OLD], ['bob', 'unused', 'postgres://postgres@127.0.0.1:1/old']);
  });

  it('should keep the name of its test database, unless --database has one', () => {
    write('.env.test', 'DB_NAME=shop_test');
    assert.equal(listVariables().DB_NAME, 'shop_test');
    assert.equal(
      listVariables('postgres://ann@localhost:5434/shop').DATABASE_URL,
      'postgresql://ann@127.0.0.1:5434/shop',
    );
  });

  it('should refuse a --database on another host, or with a password', () => {
    for (const url of [
      'postgres://db.test/shop',
      'postgres://ann:pw@localhost/shop',
      'postgres://localhost:70000',
      'shop',
    ])
      assert.throws(() => listVariables(url), /--database: expected the address on localhost/);
  });
});
