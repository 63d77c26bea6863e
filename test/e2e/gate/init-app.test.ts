/** The target that `init --template app` writes for a project's own server, run on a real PostgreSQL. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';
import { requirePrograms } from '../../support/programs.ts';

const CONNECT = `process.loadEnvFile();
const db = new (require('pg').Pool)({ connectionString: process.env.DATABASE_URL });`;
const FILES = {
  'package.json': JSON.stringify({ scripts: { start: 'node server.js', migrate: 'node migrate.js' } }),
  '.env.example': 'DATABASE_URL=postgres://\nPAYMENTS_URL=\nJWT_SECRET=\n',
  // If this value reached the driver, it would look for a socket in a folder that does not exist.
  '.env': 'DATABASE_URL=/nonexistent shop\n',
  'migrate.js': `${CONNECT}
require('node:fs').writeFileSync('migrated', '');
db.query('CREATE TABLE item AS SELECT 3 AS stock').then(() => db.end());`,
  Procfile: 'web: npm start\nmail: node mailer.js\n',
  'mailer.js': `${CONNECT}
setInterval(() => db.query('SELECT 1'), 100);`,
  'server.js': `${CONNECT}
require('node:http')
  .createServer((_, response) => db.query('UPDATE item SET stock = stock - 1').then(() => response.end()))
  .listen(process.env.PORT);`,
};

const RACES = ['races', './app.target.mts'];
const TEST = ['test', './app.target.mts', '--nemesis', 'none', '--time-limit', '2s'];

describe("init's target for a project's own server", () => {
  const scratch = temporaryDirectory();
  const cwd = scratch.path;
  after(() => scratch.remove());

  async function run(args: readonly string[], code: number, says: RegExp): Promise<void> {
    const result = await splitbrain(args, { cwd });
    const output = (result.stdout + result.stderr).replaceAll(/\s+/g, ' ');
    assert.equal(result.code, code, output);
    assert.match(output, says);
  }

  it('should start nothing until it is filled in, and then find a bug', async function () {
    requirePrograms(this, 'pg_createcluster');
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
    symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'));
    await run(['init', '--template', 'app'], 0, /splitbrain races \.\/app\.target\.mts/);
    for (const args of [RACES, TEST])
      await run(args, 254, /TODO: check that the application gets all its addresses.*app\.target\.mts:\d+/);
    assert.equal(existsSync(join(cwd, 'migrated')), false);

    const file = join(cwd, 'app.target.mts');
    const filled = readFileSync(file, 'utf8')
      .replaceAll(/^.*(?:\.\.\.|=> )todo\(.*/gm, '')
      .replaceAll(/\/\/ (?=buy:|'never oversold':)/g, '');
    writeFileSync(file, filled);
    await run(TEST, 1, /"never oversold" is violated/);
    assert.equal(existsSync(join(cwd, 'migrated')), true);
    assert.match(readFileSync(join(cwd, 'store/latest/statements.jsonl'), 'utf8'), /"from":"mail_worker"/);
  });
});
