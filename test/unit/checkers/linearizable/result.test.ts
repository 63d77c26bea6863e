/**
 * The words for a result: the order of the problems, and the number of undecided keys.
 */
import assert from 'node:assert/strict';
import {
  type KeyResult,
  type LinearizableResult,
  type OperationEvidence,
  problemsOf,
  summaryOf,
} from '../../../../checkers/linearizable/result.ts';

const OPERATION: OperationEvidence = { process: 0, text: 'read → 1', invoked: 0, returned: 1 };

/** An invalid key with a core of `core` operations. */
const wrong = (key: number, core: number): KeyResult => ({
  key,
  valid: false,
  why: null,
  by: 'frontier',
  completed: 9,
  crashed: 0,
  explained: 3,
  linearization: [],
  last: [],
  state: '',
  stuck: [],
  prefix: null,
  core: Array.from({ length: core }, () => OPERATION),
  coreIsMinimal: true,
  reason: null,
  window: null,
  configurations: 1,
});

const resultOf = (...keys: readonly KeyResult[]): LinearizableResult => ({
  valid: false,
  model: 'register',
  algorithm: 'auto',
  why: null,
  operations: 40,
  configurations: 1,
  tookMs: 1,
  keys,
});

describe('result of a check', () => {
  it('should put keys with the smallest core first, and keys without a core last', () => {
    const problems = problemsOf(resultOf(wrong(1, 0), wrong(2, 9), wrong(3, 2), wrong(4, 2)));
    assert.deepEqual(
      problems.map(({ title }) => title),
      [3, 4, 2, 1].map((key) => `Key ${key} is not linearizable`),
    );
  });

  it('should say of a core that was not proved to be minimal that some of it may be unnecessary', () => {
    const note = { coreIsMinimal: false, coreNote: 'some may be unnecessary' };
    for (const size of [2, 9]) {
      const explained = (key: KeyResult): string => problemsOf(resultOf(key))[0]?.explanation ?? '';
      assert.match(
        explained({ ...wrong(1, size), ...note }),
        /impossible together.*\. A subset of them may be enough to show the violation\./,
      );
      assert.doesNotMatch(explained(wrong(1, size)), /A subset of them/);
    }
  });

  it('should count the keys that were left', () => {
    const left: KeyResult = { ...wrong(5, 0), valid: 'unknown', why: 'no time' };
    assert.match(summaryOf(resultOf(wrong(1, 2), left)), /on 1 of 2 keys; 1 was not fully checked/);
    assert.match(summaryOf(resultOf(wrong(1, 2), left, left)), /on 1 of 3 keys; 2 were not fully checked/);
    assert.doesNotMatch(summaryOf(resultOf(wrong(1, 2))), /not fully checked/);
  });
});
