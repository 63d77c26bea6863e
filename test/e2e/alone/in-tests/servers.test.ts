/** `races -- <tests>` with the server and the init scripts of a Compose file. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { listFindings, listPairs, searchRaces } from '../../../fixtures/external/races/search.ts';
import { splitbrain } from '../../../support/e2e/cli.ts';
import { copyProject } from '../../../support/e2e/in-tests.ts';
import { requireLibraries } from '../../../support/libraries.ts';
import { requirePrograms } from '../../../support/programs.ts';

const PAIR = 'POST /like,POST /like';

describe('the servers that a project declares', () => {
  let project;
  before(function () {
    requirePrograms(this, 'pg_createcluster');
    requireLibraries(this);
  });
  beforeEach(() => (project = copyProject('declared')));
  afterEach(() => project.remove());

  const write = (name, text) => writeFileSync(join(project.path, name), text, { mode: 0o755 });
  const search = (command, env = {}) =>
    searchRaces('./package.json', ['--', command], { cwd: project.path, env });
  const run = (args, env = {}) => splitbrain(['races', ...args], { cwd: project.path, env });

  it('should race on another version with the data of the init scripts, and say so', async () => {
    write('init/2-users.sh', 'exit 1');
    const found = await search('node --test');
    assert.deepEqual(listFindings(found, PAIR), ['failure: lost update [note.likes]'], found.output);
    const output = found.output.replaceAll(/\s+/g, ' ');
    const versions = /The tests get PostgreSQL [\d.]+, but compose\.yaml has postgres:99/.source;
    assert.match(output, new RegExp(`${versions}.*running the tests.*FAIL.*${versions}`));
    assert.match(output, /init\/1-schema\.sql failed in line 2: relation "note" already exists/);
    assert.match(output, /init\/2-users\.sh was not run/);
  });

  it('should follow a script to another database, and keep the rights of its roles', async () => {
    write('.env.test', 'DATABASE_URL=postgres://reader:secret@db/shop_test');
    const schema = readFileSync(join(project.path, 'init/1-schema.sql'), 'utf8');
    write(
      'init/2-tests.sql',
      `CREATE USER reader; CREATE DATABASE shop_test;\n\\c shop_test\n${schema}GRANT ALL ON note TO reader;`,
    );
    const FIRST_SQL = "SELECT 1 / (current_setting('is_superuser') = 'off')::int";
    const found = await search('node --test', { FIRST_SQL, LOCK: '1' });
    assert.deepEqual([found.code, listPairs(found, 'passed')], [0, [PAIR]], found.output);
  });

  it('should run the scripts of MySQL, but give root no password', async function () {
    requirePrograms(this, 'mariadb-install-db');
    write(
      'compose.yaml',
      readFileSync(join(project.path, 'compose.yaml'), 'utf8').replace('postgres:', 'mysql:'),
    );
    write('init/0-root.sql', "ALTER USER root@'%' IDENTIFIED BY 'secret'");
    const found = await search('node --test');
    assert.deepEqual(listFindings(found, PAIR), ['failure: lost update [note.likes]'], found.output);
  });

  it('should name the server if the tests or the migration need more', async () => {
    const lacking = await run(['--', 'node --test'], { FIRST_SQL: 'CREATE EXTENSION future' });
    assert.equal(lacking.code, 254, lacking.stdout);
    assert.match(lacking.stderr, /the tests need more than their server has .*postgres:99/);
    const migrated = await run(['--migrate', 'false', '--', 'node --test']);
    assert.equal(migrated.code, 254, migrated.stdout);
    assert.match(migrated.stderr, /compose\.yaml has postgres:99/);
  });

  it('should give a command that works without Docker', async () => {
    mkdirSync(join(project.path, 'bin'));
    write('bin/docker', '#!/bin/sh\necho Cannot connect to the Docker daemon >&2; exit 1');
    const env = { LOCK: '1', PATH: join(project.path, 'bin') + delimiter + process.env.PATH };
    const { code, stderr } = await run(['--', 'npm test'], env);
    assert.equal(code, 254, stderr);
    const found = await search(/npx splitbrain races -- '(.*)'\n/.exec(stderr)[1], env);
    assert.deepEqual([found.code, listPairs(found, 'passed')], [0, [PAIR]], found.output);
  });
});
