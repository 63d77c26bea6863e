/** The commands on the pages of the primitives. package.test.ts runs their programs. */
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { hasCommands, runCommands } from '../../support/e2e/page-commands.ts';
import { PAGES } from '../../support/targets/examples.ts';

describe('the commands on the pages of the primitives', function () {
  this.timeout(600_000);
  const folder = temporaryDirectory();
  after(() => folder.remove());

  before(() => {
    symlinkSync(join(ROOT, 'targets'), join(folder.path, 'targets'));
    writeFileSync(join(folder.path, 'book.txt'), 'a line\nand a longer line\n');
    writeFileSync(join(folder.path, 'links.txt'), 'a b c\nb c\nc a\n');
  });

  for (const page of PAGES.filter(hasCommands))
    it(`should end as ${page} says`, () => runCommands(page, folder.path));
});
