/** Node 26.1 gives an imported CommonJS module a `require` of its own, so these tests matter most there. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { importUserModule } from '../../../../../harness/base/loading/loader.ts';
import { defineTarget } from '../../../../../harness/index.ts';
import { temporaryDirectory } from '../../../../support/e2e/cli.ts';

describe('importing TypeScript that is written as CommonJS', () => {
  let home: ReturnType<typeof temporaryDirectory>;
  beforeEach(() => (home = temporaryDirectory()));
  afterEach(() => home.remove());

  function write(name: string, text: string): string {
    writeFileSync(join(home.path, name), text);
    return pathToFileURL(join(home.path, name)).href;
  }

  for (const name of ['common.cts', 'common.ts'])
    for (const importer of ['splitbrain', 'an ES module'])
      it(`should let ${name} require splitbrain and a source file, if ${importer} imports it`, async () => {
        write('size.ts', 'export const size: number = 3;');
        const common = write(
          name,
          "exports.define = require('splitbrain').defineTarget; exports.size = require('./size').size;",
        );
        const url = importer === 'splitbrain' ? common : write('main.ts', `export * from './${name}';`);
        const { define, size } = await importUserModule(url);
        assert.deepEqual([define, size], [defineTarget, 3]);
      });

  for (const [start, isStrict] of [
    ['', false],
    ["'use strict';", true],
    ["#!/usr/bin/env node\n/*! MIT */\n'use strict';", true],
  ] as const)
    it(`should keep the mode of a file that starts with ${JSON.stringify(start)}`, async () => {
      const url = write('mode.cts', `${start}\nexports.isStrict = (function () { return !this; })();`);
      assert.equal((await importUserModule(url))['isStrict'], isStrict);
    });
});
