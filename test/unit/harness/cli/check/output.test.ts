/** How `splitbrain check` prints its verdicts. */
import assert from 'node:assert/strict';
import { checkLinearizable, type Algorithm } from '../../../../../checkers/index.ts';
import {
  formatDetails,
  formatRunBrief,
  formatTotals,
  type FileVerdict,
} from '../../../../../harness/cli/check/output.ts';
import type { Validity } from '../../../../../harness/history/checker.ts';
import type { CheckResult } from '../../../../../harness/store/results.ts';
import { alone, history, type Entry } from '../../../checkers/histories.ts';

function some(count: number, valid: Validity | undefined): FileVerdict[] {
  return Array.from({ length: count }, (_, index) => ({ path: `${String(valid)}-${index}`, valid }));
}

describe('many results', () => {
  it('should be summed up in a line', () => {
    assert.equal(formatTotals(some(3, true)), '3 files: 3 linearizable');
    const all = [...some(1, true), ...some(2, false), ...some(1, 'unknown'), ...some(1, undefined)];
    assert.equal(formatTotals(all), '5 files: 1 linearizable, 2 failed, 1 unknown, 1 not read');
  });

  it('should be named after the question', () => {
    assert.equal(
      formatTotals([...some(2, true), ...some(1, false)], 'sequentially consistent'),
      '3 files: 2 sequentially consistent, 1 failed',
    );
    assert.equal(formatTotals(some(3, true), '2-atomic'), '3 files: 3 2-atomic');
  });

  it('should name the bad ones again if there are more lines than on a screen', () => {
    const lines = formatTotals([...some(118, true), ...some(1, false), ...some(1, 'unknown')]).split('\n');
    assert.deepEqual(lines, [
      '120 files: 118 linearizable, 1 failed, 1 unknown',
      '  failed    false-0',
      '  unknown   unknown-0',
    ]);
    assert.equal(formatTotals(some(100, false)).split('\n').at(-1), '  … and 92 more');
    assert.equal(formatTotals(some(100, true)).split('\n').length, 1);
  });

  it('should name the checkers of a run that found a problem', () => {
    const check = (checker: string, valid: Validity): CheckResult => ({
      checker,
      valid,
      summary: '',
      problems: [],
      tookMs: 0,
    });
    const run = { directory: 'store/x', notes: [] };
    assert.equal(
      formatRunBrief({ ...run, valid: true, checks: [check('stats', true)] }),
      'PASS              store/x  (1 checkers)',
    );
    assert.equal(
      formatRunBrief({ ...run, valid: false, checks: [check('stats', true), check('linearizable', false)] }),
      'FAIL              store/x  (linearizable)',
    );
  });
});

describe('one result', () => {
  interface Asked {
    readonly path?: string;
    readonly algorithm?: Algorithm;
  }
  const inWords = async (
    entries: readonly Entry[],
    { path = 'x.jsonl', algorithm = 'auto' }: Asked = {},
  ): Promise<string> => {
    const result = await checkLinearizable(history(...entries), {
      model: 'register',
      algorithm,
      explainMs: 1000,
    });
    const { valid } = result;
    return formatDetails({ path, format: 'jsonl', notes: [], consistency: 'linearizable', valid, result });
  };
  const LOST = [...alone(0, 'write', 1), ...alone(0, 'write', 2), ...alone(1, 'read', null, 1)];
  const KEPT = [...alone(0, 'write', 1), ...alone(0, 'write', 2), ...alone(1, 'read', null, 2)];

  it('should show the operations that have no valid order, and where the longest valid order ends', async () => {
    const text = await inWords(LOST);
    assert.match(text, /^x\.jsonl: NOT linearizable\n/);
    assert.match(text, /missed write 2, .* Expected 2, got 1\.$/m);
    assert.match(
      text,
      /The history is not linearizable\. .* in the state 2\. 2 of the 3 operations shown are impossible/,
    );
    assert.match(text, /\n {2}These operations have no valid order:\n.*process.*\n {2}✗ {2}0 {8}write 2/);
    assert.match(
      text,
      /\n {2}Where the longest valid order ends:\n[^]* {2}✗ {2}1 +read → 1 +4–5 +not allowed in the state 2$/,
    );
    const kept = await inWords(KEPT);
    assert.match(kept, /^x\.jsonl: linearizable\n {2}Linearizable: 3 operations/);
    assert.doesNotMatch(kept, /no valid order|longest/);
  });

  it('should show one sentence and one table without --verbose', async () => {
    const result = await checkLinearizable(history(...LOST), { model: 'register', explainMs: 1000 });
    const checked = { path: 'x', notes: [], consistency: 'linearizable', valid: result.valid, result };
    const text = formatDetails(checked, false, false);
    assert.match(text, /got 1\.\n\n.*process.*\n.*write 2.*\n.*read → 1.*\n\nAdd --verbose .*$/);
    assert.match(formatDetails(checked, false, true), /longest valid order/);
  });

  it('should tell why it is undecided, without empty tables', async () => {
    const twice = [...alone(0, 'write', 1), ...alone(0, 'write', 1), ...alone(1, 'read', null, 1)];
    const text = await inWords(twice, { algorithm: 'monitor' });
    assert.match(
      text,
      /^ {2}Linearizability is unknown: no monitor .* \(register-zones: .*\) \(model register, 3 operations\)\.$/m,
    );
    assert.doesNotMatch(text, /process|would help/);
    assert.match(await inWords(twice, { algorithm: 'frontier' }), /^x\.jsonl: linearizable\n/);
  });

  it('should call standard input by its name', async () => {
    assert.match(await inWords(KEPT, { path: '-' }), /^standard input: linearizable\n/);
  });
});
