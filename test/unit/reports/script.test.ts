/** The script of a page is kept between processes, and must never be stale. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { temporaryDirectory } from '../../support/e2e/cli.ts';

describe('the script of a page', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  it('should be bundled again only after a file that it imports has changed', () => {
    const [main, part] = ['main.ts', 'part.ts'].map((name) => join(scratch.path, name));
    const code = `import('${import.meta.resolve('../../../reports/html/script.ts')}')
      .then(({ bundledScript }) => bundledScript('${pathToFileURL(main)}', './main'))
      .then((script) => console.log(script, Object.keys(require.cache).some((file) => /esbuild/.test(file))))`;
    const env = { NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE ?? scratch.path };
    const bundle = (): string => execFileSync(process.execPath, ['-e', code], { env, encoding: 'utf8' });
    writeFileSync(main, "import './part.ts';");
    writeFileSync(part, 'alert(1);');
    assert.match(bundle(), /alert\(1\).*true/s);
    assert.match(bundle(), /alert\(1\).*false/s);
    writeFileSync(part, 'alert(2);');
    assert.match(bundle(), /alert\(2\).*true/s);
  });
});
