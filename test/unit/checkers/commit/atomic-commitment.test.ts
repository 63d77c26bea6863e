/** Each condition of atomic commitment: logs that violate it, and the same logs mended. */
import assert from 'node:assert/strict';
import { atomicCommitment } from '../../../../checkers/index.ts';

const T = 7;
const yes = { event: 'voted', transaction: T, vote: 'yes' };
const no = { event: 'voted', transaction: T, vote: 'no', reason: 'conflict' };
const commit = { event: 'decided', transaction: T, decision: 'commit' };
const abort = { event: 'decided', transaction: T, decision: 'abort' };
const recovered = (known) => ({ event: 'recovered', inDoubt: [], committed: [], aborted: [], ...known });
const BOTH = { n2: 'yes', n3: 'yes' };

function check(logs, history = []) {
  const timed = Object.entries(logs).map(([node, log]) => [
    node,
    log.map((entry, index) => ({ time: 1000 * index, level: 'info', ...entry })),
  ]);
  return atomicCommitment.check(history, { logs: Object.fromEntries(timed), timeoutMs: 1000 });
}

/** The final question, and its answer. */
const asked = (answer) => [
  { index: 0, time: 0, process: 0, type: 'invoke', f: 'in-doubt', value: null },
  { index: 1, time: 1, process: 0, f: 'in-doubt', value: null, ...answer },
];

const CASES = [
  {
    condition: 'AC1',
    wrong: { n1: [{ ...commit, votes: BOTH }], n2: [yes, commit], n3: [yes, abort] },
    right: { n1: [{ ...commit, votes: BOTH }], n2: [yes, commit], n3: [yes, commit] },
    names: /n1 and n2 committed transaction 7, and n3 aborted it/,
  },
  {
    condition: 'AC2',
    wrong: { n2: [yes, commit, abort], n3: [yes, commit] },
    right: { n2: [yes, commit, commit], n3: [yes, commit] },
    names: /n2 reversed its decision/,
  },
  {
    condition: 'AC2',
    wrong: { n2: [yes, commit, recovered({ aborted: [T] })] },
    right: { n2: [yes, commit, recovered({ committed: [T] })] },
    names: /n2 reversed its decision/,
  },
  {
    condition: 'AC3',
    wrong: { n1: [{ ...commit, votes: { n2: 'yes', n3: 'none' } }], n2: [yes, commit], n3: [] },
    right: { n1: [{ ...abort, votes: { n2: 'yes', n3: 'none' } }], n2: [yes, abort], n3: [] },
    names: /n3 had not voted yes/,
  },
  {
    condition: 'AC3',
    wrong: { n2: [yes, commit], n3: [no, commit] },
    right: { n2: [yes, abort], n3: [no, abort] },
    names: /n3 had not voted yes/,
  },
  {
    condition: 'AC4',
    wrong: { n1: [{ ...abort, votes: BOTH }], n2: [yes, abort], n3: [yes, abort] },
    right: { n1: [{ ...abort, votes: { n2: 'yes', n3: 'none' } }], n2: [yes, abort], n3: [yes, abort] },
    names: /aborted, though all participants had voted yes/,
  },
  {
    condition: 'AC5',
    wrong: { n1: [{ ...commit, votes: BOTH }], n2: [yes, commit], n3: [yes, recovered({})] },
    right: { n1: [{ ...commit, votes: BOTH }], n2: [yes, commit], n3: [yes, recovered({ inDoubt: [T] })] },
    names: /n3 forgot its vote/,
  },
];

describe('atomic-commitment', () => {
  for (const { condition, wrong, right, names } of CASES) {
    it(`should find a violation of ${condition}, and accept the logs without it: ${names.source}`, () => {
      const verdict = check(wrong);
      assert.equal(verdict.valid, false);
      assert.equal(verdict.problems.length, 1);
      assert.match(verdict.problems[0].title, new RegExp(`^${condition}: `));
      assert.match(verdict.problems[0].title, names);
      assert.match(verdict.summary, names);
      assert.deepEqual(check(right).problems, []);
      assert.equal(check(right).valid, true);
    });
  }

  it('should find a transaction without an outcome after the faults, but not a blocked one', () => {
    const logs = { n1: [], n2: [yes], n3: [yes, abort] };
    const stuck = check(logs, asked({ type: 'fail', error: { n2: [T] } }));
    assert.match(stuck.problems[0].title, /^AC5: n2 does not know the outcome of transaction 7/);
    assert.deepEqual(stuck.problems[0].operations, [0]);
    // n1 is down, and may be the only node that knows.
    assert.equal(check(logs, asked({ type: 'fail', error: { n1: null, n2: [T] } })).valid, 'unknown');
    assert.equal(check(logs, asked({ type: 'ok' })).valid, true);
    const again = [...asked({ type: 'ok' }), ...asked({ type: 'fail', error: { n2: [T] } })];
    assert.equal(check(logs, again).valid, true);
    assert.equal(check(logs).valid, true);
  });

  it('should tell the story of the transaction in order', () => {
    const { problems } = check({ n2: [yes, { ...commit, why: 'n1 was silent' }], n3: [no] });
    assert.match(
      problems[0].explanation,
      /n2 voted yes; n3 voted no; n2 decided to commit \(n1 was silent\)\.$/,
    );
  });

  it('should be undecided without any decision', () => {
    assert.equal(check({ n1: [], n2: [yes] }).valid, 'unknown');
    assert.equal(check({}).valid, 'unknown');
  });

  it('should count all violations, and explain the first ones', () => {
    const log = Array.from({ length: 100 }, (_, transaction) => [
      { ...no, transaction },
      { ...commit, transaction },
    ]).flat();
    const { problems, details, summary } = check({ n2: log });
    assert.equal(problems.length, 20);
    assert.equal(details.violations, 100);
    assert.match(summary, /and 99 more \(100 transactions committed, 0 aborted\)/);
  });
});
