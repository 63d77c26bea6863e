/** The checker of `always` and of the invariants over all nodes. */
import assert from 'node:assert/strict';
import { assertions } from '../../../../checkers/standard/assertions.ts';
import { downgradeExpectedErrors } from '../../../../harness/run/checks/expected-errors.ts';
import { history } from '../histories.ts';

const logged = (name, held, more = {}) => ({
  time: 1500,
  level: held ? 'debug' : 'error',
  event: 'always',
  name,
  held,
  ...more,
});
const mark = (value) => ['nemesis', 'info', 'assertions', value];
const WATCHED = ['one leader'];

/** Undefined if the checker does not apply. */
function check(logs, watched, ...entries) {
  const run = history(...entries);
  return assertions.applies(run, logs, watched)
    ? assertions.check(run, { logs, watched, startedMs: 1000 })
    : undefined;
}

describe('assertions', () => {
  it('should apply only if an invariant was tested', () => {
    assert.equal(check({ n1: [{ ...logged('a', true), event: 'sometimes' }] }), undefined);
    assert.equal(check({}, WATCHED).summary, '1 invariant held.');
    const { valid, summary } = check({ n1: [logged('a', true)], n2: [logged('a', true)] }, WATCHED);
    assert.deepEqual([valid, summary], [true, '2 invariants held.']);
  });

  it('should name the first failure by the true time, with its line and details', () => {
    const skewed = logged('b', false, { time: 9e6, trueTime: 1200, at: 'node.ts:3', details: { n: 1 } });
    const { valid, summary, problems } = check({ n1: [logged('a', false)], n2: [skewed] });
    assert.deepEqual([valid, summary], [false, 'n2 violated its invariant "b" after 200 ms, at node.ts:3.']);
    assert.match(problems[0].explanation, /^Its condition was false, with \{"n":1\}/);
  });

  it('should take names that differ only in numbers for one kind', () => {
    const { problems } = check({ n1: ['entry 1', 'entry 25', 'other'].map((name) => logged(name, false)) });
    assert.deepEqual(
      problems.map(({ kind }) => kind),
      ['entry …', 'entry …', 'other'],
    );
  });

  it('should fail although a fault explains errors of the node', () => {
    const logs = { n1: [logged('no ENOSPC', false)] };
    assert.equal(check(downgradeExpectedErrors(logs, [{ nodes: ['n1'], errors: ['ENOSPC'] }])).valid, false);
  });

  it('should fail by the history if the log was lost, and otherwise tell of the failure once', () => {
    const seen = mark({ broken: 'a', node: 'n1' });
    assert.equal(check({ n1: [] }, [], seen).valid, false);
    assert.equal(check({ n1: [logged('a', false)] }, [], seen).problems.length, 1);
  });

  it('should fail for an invariant over all nodes, and give no verdict if it is unconfirmed', () => {
    const broken = { broken: 'one leader', statuses: { n1: { leads: true } } };
    const { valid, problems } = check({}, WATCHED, mark(broken));
    assert.equal(valid, false);
    assert.match(problems[0].explanation, /statuses were: n1 \{"leads":true\}/);
    assert.equal(check({}, WATCHED, mark({ ...broken, unconfirmed: true })).valid, 'unknown');
  });
});
