/** A client that always returns the wrong type is the user's mistake. Garbage after right results is the system's. */
import assert from 'node:assert/strict';
import { ResultValidator } from '../../../../harness/client/results.ts';
import { getSignatures } from '../../../../harness/run/target/define-workload.ts';
import { append, bank, counter, listAppend, register } from '../../../../targets/workloads/index.ts';

function watching(workload, f, value = null) {
  const state = { ms: 0, isCalm: true, found: [] };
  const results = new ResultValidator(getSignatures(workload), {
    time: { now: () => state.ms * 1e6 },
    isCalm: () => state.isCalm,
    found: (mistake) => state.found.push(mistake),
  });
  const give = (...all) => all.forEach((result) => results.returned({ f, value }, result, undefined));
  return { state, results, give };
}

const often = (result) => Array.from({ length: 10 }, () => result);
const STEPS = [
  ['append', 1, 7],
  ['r', 1, null],
];

describe("results of an outside system's client", () => {
  for (const [workload, f, value, wrong, right, message] of [
    [register, 'read', null, [null, '5'], 5, /"read" returned '5', .* expects number \| null; .*Number\(/],
    [register, 'read', null, [5n], 5, /returned 5n, .*Number\(/],
    [register, 'read', null, [Buffer.from('5')], 5, /returned <Buffer 35>, .*decode the bytes/],
    [register, 'read', null, [[{ v: 5 }]], 5, /returned \[ { v: 5 } \], .*the value itself/],
    [register, 'read', null, ['5'], { toJSON: () => 5 }, /If the system really returns this value/],
    [register, 'cas', [1, 2], [1, 0], false, /"cas" returned 0, .* expects boolean; return true or false/],
    [register, 'cas', [1, 2], ['OK', null], false, /"cas" returned null/],
    [register, 'cas', [1, 2], [true, undefined], false, /"cas" returned nothing/],
    [counter, 'read', null, [0, '1'], 1, /returned '1', .* expects number;/],
    [append, 'read', null, [[], ['1']], [1], /returned \[ '1' \], .* expects number\[\] \| null/],
    [append, 'read', null, ['[1]'], [1], /JSON.parse/],
    [bank, 'read', null, [new Map([['a', 1]])], { a: 1 }, /expects Record<string, number \| null>/],
    [listAppend, 'txn', STEPS, [STEPS, [STEPS[0], ['r', 1, ['7']]]], [STEPS[0], ['r', 1, [7]]], /'7'/],
  ]) {
    it(`should refuse with ${message}, unless a right result comes before or after`, () => {
      const slip = watching(workload, f, value);
      slip.give(...wrong);
      assert.throws(() => slip.results.conclude(false), { name: 'UsageError', message });
      for (const all of [
        [right, ...wrong],
        [...wrong, right],
      ]) {
        const corrupt = watching(workload, f, value);
        corrupt.give(...all);
        assert.deepEqual(corrupt.results.conclude(true), []);
      }
    });
  }

  it('should stop the run after two seconds of wrong results', () => {
    const { state, give } = watching(register, 'read');
    give('1', '2', '3');
    assert.deepEqual(state.found, []);
    state.ms = 2000;
    give('4');
    assert.match(state.found[0].message, /returned '1'/);
  });

  it('should leave results under a fault to the checkers', () => {
    const { state, results, give } = watching(register, 'read');
    state.isCalm = false;
    give(...often('garbage'));
    assert.deepEqual(results.conclude(true), []);
  });

  for (const [f, result, note] of [
    ['read', undefined, /^Check the client first: function "read" returned nothing/],
    ['cas', 'OK', /^Check the client first: function "cas" returned 'OK'/],
  ]) {
    it(`should only note a ${f} that a broken system explains too, if it is frequent or may have ended the run`, () => {
      const { state, results, give } = watching(register, f);
      give(result, result);
      assert.deepEqual(results.conclude(false), []);
      assert.match(results.conclude(true)[0], note);
      state.ms = 5000;
      give(...often(result));
      assert.match(results.conclude(false)[0], note);
      assert.deepEqual(state.found, []);
    });
  }

  it('should take a refusal as the no of a cas, but not as the value of a read', () => {
    const [cas, read] = ['cas', 'read'].map((f) => {
      const { results, give } = watching(register, f);
      give(...often('OK'));
      results.refused(f);
      return results;
    });
    assert.deepEqual(cas.conclude(true), []);
    assert.throws(() => read.conclude(false), /returned 'OK'/);
  });

  it('should know the types of a copy of a workload only while it has its generator and checkers', () => {
    assert.equal(getSignatures({ ...register, name: 'other' }), getSignatures(register));
    assert.equal(getSignatures({ ...register, generator: counter.generator }), undefined);
    assert.equal(getSignatures({ ...register, checkers: [] }), undefined);
  });
});
