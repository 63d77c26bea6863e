/** The bugs of antietcd 1.3.1. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { runCommand, shareCommandProcess } from '../../../support/e2e/command-lines.ts';
import { requireLibraries } from '../../../support/libraries.ts';

const TARGET = join(import.meta.dirname, '../../../libraries/antietcd/target.ts');

describe('antietcd in the simulator', () => {
  const store = temporaryDirectory();
  async function search(line, code) {
    const flags = ['--runtime=sim', '--jobs=1', '--no-shrink', `--out=${store.path}`];
    const ended = await runCommand(['explore', TARGET, ...flags, ...line.split(' ')]);
    assert.equal(ended.code, code, ended.stdout + ended.stderr);
    return ended.stdout.replaceAll(/\s+/g, ' ');
  }
  before(function () {
    requireLibraries(this);
  });
  after(store.remove);
  shareCommandProcess();

  it('should crash', async () => {
    assert.match(await search('--nemesis=partition --seeds=30..30', 1), /revision \d+ not locked/);
  });

  it('should serve a stale read under partitions', async () => {
    assert.match(await search('--nemesis=partition --seeds=15..15', 1), /linearizable: stale read/);
  });

  it('should lose a write with its power, unless it syncs its directory', async () => {
    const line = '--rate=20 --nemesis=power:all --time-limit=8s --runs=4';
    assert.match(await search(`${line} --variant=supervised`, 1), /linearizable: (stale read|lost write)/);
    await search(`${line} --variant=sync-directory`, 0);
  });
});
