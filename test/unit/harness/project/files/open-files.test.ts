import assert from 'node:assert/strict';
import { closeSync, existsSync, mkdtempSync, openSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { findOnPath } from '../../../../../harness/platform/executable.ts';
import { listOpenFiles } from '../../../../../harness/project/files/open-files.ts';
import { skip } from '../../../../support/skip.ts';

describe('listOpenFiles', () => {
  for (const [source, isThere] of Object.entries({
    '/proc': existsSync('/proc/self'),
    lsof: findOnPath('lsof'),
  }))
    it(`should list the files that are open for writing, from ${source}`, async function () {
      if (!isThere) skip(this, `this machine has no ${source}`);
      const folder = realpathSync(mkdtempSync(join(tmpdir(), 'open-files-')));
      const descriptors = ['r', 'r+', 'w'].map((flags) => {
        writeFileSync(join(folder, flags), '');
        return openSync(join(folder, flags), flags);
      });
      try {
        const files = await listOpenFiles([process.pid], source === '/proc');
        const own = files.filter(({ path }) => path.startsWith(folder));
        const modes = Object.fromEntries(own.map(({ path, isWriteOnly }) => [basename(path), isWriteOnly]));
        assert.deepEqual(modes, { 'r+': false, w: true });
      } finally {
        descriptors.forEach(closeSync);
        rmSync(folder, { recursive: true });
      }
    });
});
