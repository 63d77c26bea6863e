/** Clients can see every bug of the yardstick, so a search that misses a bug has missed a real bug. */
import assert from 'node:assert/strict';
import { readBugs } from '../../tools/mutants/yardstick/bugs.ts';
import { runWitness } from '../../tools/mutants/yardstick/witness.ts';

const bugs = await readBugs();
const { signal } = new AbortController();

describe('the witnesses of the yardstick', () => {
  for (const bug of bugs)
    it(`should show ${bug.name}, and pass the correct server`, async () => {
      const { isShown, summary } = await runWitness(bug, signal);
      assert.ok(isShown, summary);
    });

  it('should show nothing if the patch is harmless', async () => {
    const patch = [{ file: 'quorum/server.ts', find: 'RESEND_MS = 200', replace: 'RESEND_MS = 150' }];
    const witness = {
      options: '--time-limit 1s --rate 20',
      faults: [{ family: 'kill', kind: 'n1', start: 200, end: 400 }],
    };
    const { isShown, summary } = await runWitness({ ...bugs[0], target: 'quorum', patch, witness }, signal);
    assert.equal(isShown, false);
    assert.match(summary, /^none of \d+ seeds fails/);
  });
});
