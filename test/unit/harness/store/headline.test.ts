import assert from 'node:assert/strict';
import { findHeadline, rankCheck } from '../../../../harness/store/headline.ts';
import { findDecidingCheck } from '../../../../harness/store/results.ts';
import { durability } from '../../../../checkers/durability/checker.ts';
import { isolation } from '../../../../checkers/isolation/checker.ts';
import { alone, history } from '../../checkers/histories.ts';

const failing = (checker, kind) => ({
  checker,
  valid: false,
  summary: `${checker} failed.`,
  problems: [{ title: kind, kind, explanation: '', sentence: `Sentence of ${checker}.` }],
  tookMs: 0,
});
const order = (checks) =>
  checks.toSorted((a, b) => rankCheck(a) - rankCheck(b)).map(({ checker }) => checker);

describe('the headline of a failed run', () => {
  it('should be the lost write, and not the incompatible order that it leads to', async () => {
    const txn = (process, steps, done = steps) => alone(process, 'txn', steps, done);
    const entries = history(
      ...txn(0, [['append', 'x', 1]]),
      ...txn(1, [['r', 'x', null]], [['r', 'x', [1]]]),
      ...txn(0, [['append', 'x', 2]]),
      ...txn(1, [['r', 'x', null]], [['r', 'x', [2]]]),
    );
    const checks = [];
    for (const checker of [isolation(), durability()])
      checks.push({
        ...(await checker.check(entries, { logs: {}, timeoutMs: 60_000 })),
        checker: checker.name,
      });
    assert.deepEqual(
      checks.map(({ problems }) => problems[0].kind),
      ['incompatible order', 'lost write'],
    );
    assert.deepEqual(order(checks), ['durability', 'isolation']);
  });

  it('should be the stale token or an invariant, and not the update that overwrote another', () => {
    const checks = [
      failing('lost-update', 'lost update'),
      failing('assertions', 'invariant'),
      failing('fencing', 'write with an old fencing token'),
    ];
    assert.deepEqual(order(checks), ['assertions', 'fencing', 'lost-update']);
  });

  it('should be a duplicate, whichever checker has found it', () => {
    for (const kind of ['duplicated write', 'duplicate', 'duplicated message', 'committed twice'])
      assert.deepEqual(
        order([failing('other', 'wrong count'), failing('own', kind)]),
        ['own', 'other'],
        kind,
      );
  });

  it('should keep the order of checks that say equally much, or that have passed', () => {
    const passed = { ...failing('durability', 'lost write'), valid: true };
    assert.deepEqual(order([failing('b', 'other'), passed, failing('a', 'own')]), ['b', 'durability', 'a']);
  });

  it('should be the problem of the shrunk run, unless shrinking found another failure', () => {
    const results = { checks: [failing('a', 'own')], claims: [] };
    const shrunkTo = (checker) => ({ ...results, diagnosis: { checker, problem: { title: 'Small' } } });
    assert.deepEqual(
      [results, shrunkTo('a'), shrunkTo('b')].map((each) => findHeadline(each).sentence),
      ['Sentence of a.', 'Small.', 'Sentence of a.'],
    );
    assert.equal(findHeadline({ checks: [], claims: [] }), undefined);
  });

  it('should not hide from a replay the check that an older release recorded', () => {
    const results = { checks: [failing('durability', 'lost write'), failing('isolation', 'G0')], claims: [] };
    assert.deepEqual(
      [undefined, 'isolation', 'passed'].map((recorded) => findDecidingCheck(results, false, recorded).kind),
      ['durability', 'isolation', 'durability'],
    );
  });
});
