import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describeService } from '../../../../../harness/external/app/place.ts';
import { parseLogin } from '../../../../../harness/external/project/login.ts';
import {
  describeProject,
  nameTestDatabase,
  pointVariables,
  readDatabases,
} from '../../../../../harness/external/project/project.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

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
  function listVariables(url) {
    const found = readDatabases(project.path);
    const services = {
      [found.sql]: describeService(['127.0.0.1:1'], found.sql),
      redis: describeService(['127.0.0.1:2'], 'redis'),
    };
    return pointVariables(found, services, parseLogin(url, nameTestDatabase(found), found.sql));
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
      ['mysql://root@127.0.0.1:1/shop_test', '', 1],
    );
    assert.equal(
      listVariables('mysql://ann@localhost:3307/shop').DATABASE_URL,
      'mysql://ann@127.0.0.1:3307/shop',
    );
    assert.throws(() => listVariables('postgres://localhost/shop'), /the tests get mysql\(\)/);
  });

  it('should get every variable of its databases, no other, and no value of its own', () => {
    write(
      '.env',
      '\ufeffREPORTS=postgres://ann:hunter22@db.test/live\r\nDB_HOST=db.test\r\nJWT_SECRET=a\r\nPORT=3000',
    );
    write('.env.example', 'DB_PASSWORD=hunter22\n# REDIS_PORT=6379\n');
    mkdirSync(join(project.path, '.env.local'));
    assert.deepEqual(listVariables(), {
      DATABASE_URL: 'postgresql://postgres@127.0.0.1:1/splitbrain_test',
      REPORTS: 'postgres://postgres@127.0.0.1:1/splitbrain_test',
      DB_HOST: '127.0.0.1',
      DB_PASSWORD: 'unused',
      PGHOST: '127.0.0.1',
      PGPORT: 1,
      PGUSER: 'postgres',
      PGDATABASE: 'splitbrain_test',
      REDIS_URL: 'redis://127.0.0.1:2',
      REDIS_PORT: 2,
    });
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
