import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readRepro } from '../../../harness/repro/run/repro.ts';
import { splitbrain, temporaryDirectory } from '../../support/e2e/cli.ts';

/** Its checker rejects every history, so the one real run fails for sure. */
const TARGET = `
import gossip from '${import.meta.resolve('../../fixtures/targets/gossip-target.ts')}';
const check = () => ({ valid: false, summary: 'no', problems: [{ title: 'No', explanation: 'Never.' }] });
export default { ...gossip, workloads: [{ ...gossip.workloads[0], checkers: [{ name: 'linearizable', check }] }] };`;

describe('the repro of splitbrain cap', () => {
  const scratch = temporaryDirectory();
  before(() => writeFileSync(join(scratch.path, 'target.mjs'), TARGET));
  after(() => scratch.remove());

  for (const runtime of ['process', 'sim'])
    it(`should be repeated on ${runtime}, where it failed`, async () => {
      const args = [
        'cap',
        './target.mjs',
        '--runtime',
        runtime,
        '--nemesis',
        'none',
        '--runs',
        '1',
        '--json',
      ];
      const { code, stdout, stderr } = await splitbrain(args, { cwd: scratch.path });
      assert.equal(code, 1, stdout + stderr);
      const file = JSON.parse(stdout).targets[0].cells[0].repeat.split(' ')[3];
      assert.equal(readRepro(join(scratch.path, file)).runtime, runtime);
    });
});
