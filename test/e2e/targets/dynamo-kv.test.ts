/** The command in the manual shows that dynamo-kv is not linearizable. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import dynamo from '../../../targets/dynamo-kv/linearizable.ts';
import { ROOT, splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

const PAGE = readFileSync(join(ROOT, 'docs/primitives/dynamo-kv.md'), 'utf8');

describe('dynamo-kv with a promise that it cannot keep', () => {
  const scratch = temporaryDirectory();
  after(() => scratch.remove());

  it('should not be linearizable, though nothing fails', async () => {
    const [, args] = /npx splitbrain (test \S*linearizable.ts [^#]*)#/.exec(PAGE) ?? assert.fail();
    const { code, stdout } = await splitbrain([...args.trim().split(/[\s\\]+/), '--out', scratch.path]);
    assert.equal(code, 1, stdout);
    const [{ property }] = dynamo.claims;
    const [, broken] =
      /broke its promise "(.*)"[^]*Faults +none injected/.exec(stdout) ?? assert.fail(stdout);
    assert.equal(broken, property);
    assert.match(readFileSync(`${scratch.path}/index.html`, 'utf8'), /1 failed/, 'the suite page');
  });
});
