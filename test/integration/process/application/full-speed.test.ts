/** The turn of a search on processes in which many clients work without a pause. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { ROOT, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../../support/e2e/command-lines.ts';
import { requirePrograms } from '../../../support/programs.ts';

/** The race is a matter of chance, though few runs miss it. */
const TRIES = 5;

describe('a search of an application at full speed', () => {
  const store = temporaryDirectory();
  async function search(param) {
    const flags = '--runtime process --seeds 2..2 --time-limit 2s --no-shrink --json';
    const line = `explore ./signups.ts ${flags} --param ${param}`;
    const cwd = join(ROOT, 'test/fixtures/external/app');
    const { stdout, stderr } = await runCommand([...line.split(' '), '--out', store.path], { cwd });
    assert.notEqual(stdout, '', stderr);
    return JSON.parse(stdout).found.map(({ summary }) => summary);
  }
  before(function () {
    requirePrograms(this, 'pg_createcluster');
  });
  after(store.remove);
  shareCommandProcess();

  it('should find a race inside one statement', async () => {
    let found = [];
    for (let tries = 0; tries < TRIES && found.length === 0; tries++) found = await search('unique=false');
    assert.match(found.join(), /"one row for each name" is violated/);
  });

  it('should find none with a unique index', async () => {
    assert.deepEqual(await search('unique=true'), []);
  });
});
