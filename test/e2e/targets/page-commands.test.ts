/** The commands on the pages of the primitives. package.test.ts runs their programs. */
import assert from 'node:assert/strict';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import dynamo from '../../../targets/dynamo-kv/linearizable.ts';
import { ROOT, temporaryDirectory } from '../../support/e2e/cli.ts';
import { hasCommands, runCommands } from '../../support/e2e/page-commands.ts';
import { PAGES } from '../../support/targets/examples.ts';

const DYNAMO = 'targets/dynamo-kv/README.md';

describe('the commands on the pages of the primitives', () => {
  const folder = temporaryDirectory();
  after(() => folder.remove());

  before(() => {
    symlinkSync(join(ROOT, 'targets'), join(folder.path, 'targets'));
    writeFileSync(join(folder.path, 'book.txt'), 'a line\nand a longer line\n');
    writeFileSync(join(folder.path, 'links.txt'), 'a b c\nb c\nc a\n');
  });

  it(`should end as ${DYNAMO} says: not linearizable, though nothing fails`, async () => {
    const output = await runCommands(DYNAMO, folder.path);
    const [{ property }] = dynamo.claims;
    const [, broken] =
      /violated its claim "(.*)"[^]*Faults +none injected/.exec(output) ?? assert.fail(output);
    assert.equal(broken, property);
    assert.match(readFileSync(join(folder.path, 'store/index.html'), 'utf8'), /1 failed/, 'the suite page');
  });

  for (const page of PAGES.filter((one) => one !== DYNAMO && hasCommands(one)))
    it(`should end as ${page} says`, () => runCommands(page, folder.path));
});
