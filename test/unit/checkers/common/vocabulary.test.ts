/**
 * Functions that a checker does not know: they withhold the verdict only if they may be one that it lacks.
 */
import assert from 'node:assert/strict';
import { mutualExclusion } from '../../../../checkers/locks/mutual-exclusion.ts';
import type { Verdict } from '../../../../harness/history/checker.ts';
import { at, call } from '../timed.ts';

/** Two processes, one after the other, each perform these functions. */
function verdict(...functions: readonly string[]): Verdict {
  const calls = [0, 1].flatMap((process) =>
    functions.flatMap((f, step) => call(100 * process + 2 * step, 100 * process + 2 * step + 1, process, f)),
  );
  return mutualExclusion.check(at(...calls), { logs: {}, timeoutMs: 1000 }) as Verdict;
}

describe('the vocabulary of a checker', () => {
  it("should name a workload's own functions, and pass beside them", () => {
    const { valid, examined } = verdict('acquire', 'work', 'update', 'release');
    assert.deepEqual([valid, examined?.judged], [true, 2]);
    assert.deepEqual(examined?.leftOut, [{ f: 'work', count: 2, matters: false }]);
  });

  it('should not pass if a needed function may have another name', () => {
    const { valid, summary } = verdict('lock', 'renew', 'release');
    assert.equal(valid, 'unknown');
    assert.match(summary, /could change the verdict: lock \(2\)\. The checker needs "acquire" or "campaign"/);
    assert.equal(verdict('renew', 'release').valid, true);
  });

  it('should not blame if the function that excuses may have another name', () => {
    const { valid, summary } = verdict('acquire', 'unlock');
    assert.equal(valid, 'unknown');
    assert.match(summary, /could change the verdict: unlock \(2\)\. The checker needs "release" or "resign"/);
    assert.equal(verdict('acquire', 'update').valid, false);
    assert.equal(verdict('release', 'acquire', 'work').valid, false);
  });
});
