import assert from 'node:assert/strict';
import { leaderTerms } from '../../../../checkers/standard/leader-terms.ts';
import { failureName } from '../../../../harness/history/failure-name.ts';
import { decides } from '../../../../harness/store/results.ts';

/** The node was seen just before `time`. With `wrote`, it has acknowledged a write that began then. */
const led = (node, term, time, { wrote, ...more } = {}) => ({
  f: 'leader-terms',
  node,
  time,
  value: { term, group: '', seenNs: time - 2, ...more, ...(wrote && { write: { index: 0, time: wrote } }) },
});
const fault = (family, start, end) => [
  { f: `start-${family}`, time: start, value: { id: start } },
  { f: `stop-${family}`, time: end, value: { id: start } },
  { f: `stop-${family}`, time: end, value: 'healed' },
];

function check(entries, context = {}) {
  const history = entries
    .flat()
    .toSorted((a, b) => a.time - b.time)
    .map((entry, index) => ({ index, process: 'nemesis', type: 'info', ...entry }));
  const { valid, problems, notes = [] } = leaderTerms.check(history, context);
  assert.equal(valid, problems.length === 0);
  return [...problems.map((problem) => failureName(leaderTerms.name, problem)), ...notes].join('\n');
}

const TWO_LEADERS = 'leader-terms: two leaders in one term';
const WENT_BACK = 'leader-terms: term went back';
const START = [led('n1', 1, 10), fault('partition', 20, 90), led('n2', 5, 40)];
const SECOND_LEADER = led('n3', 5, 60, { wrote: 59 });

describe('leader-terms', () => {
  it('should fail two leaders in one term', () => {
    assert.equal(check([...START, SECOND_LEADER]), TWO_LEADERS);
    assert.equal(check([...START, led('n3', 6, 60, { wrote: 59 })]), '');
  });

  it('should fail a new leader with a lower term, also on the same node', () => {
    assert.equal(check([...START, led('n3', 4, 60, { afterNs: 45, wrote: 59 })]), WENT_BACK);
    assert.equal(check([...START, led('n2', 4, 60, { afterNs: 39, wrote: 59 })]), WENT_BACK);
    assert.equal(check([...START, led('n3', 6, 60, { afterNs: 45, wrote: 59 })]), '');
  });

  it('should accept an old term from a leader that has acknowledged no write since', () => {
    assert.equal(check([...START, led('n3', 5, 60)]), '');
    assert.equal(check([...START, led('n3', 4, 60, { afterNs: 45 })]), '');
    assert.equal(check([...START, led('n3', 5, 60, { wrote: 39 })]), '');
  });

  it('should accept writes at a deposed leader, even if it is seen late or has paused its claim', () => {
    assert.equal(check([...START, led('n3', 4, 60, { afterNs: 35, wrote: 59 })]), '');
    assert.equal(check([...START, led('n1', 1, 60, { afterNs: 45, wrote: 59 })]), '');
  });

  it('should keep the terms of roles apart', () => {
    assert.equal(check([...START, led('n3', 5, 60, { wrote: 59, group: 'store' })]), '');
  });

  const allowed = {
    'a restart': [...START, fault('kill', 45, 50), SECOND_LEADER],
    'a restart between a vote and its leader': [...START, fault('power', 25, 30), SECOND_LEADER],
    'a fault of the user': [...START, fault('wipe', 45, 50), SECOND_LEADER],
    'a supervisor': [...START, led('n3', 5, 60, { wrote: 59, isSupervised: true })],
    'two leaders before the first fault': [...START, led('n3', 2, 15, { hasRival: true }), SECOND_LEADER],
    'a second leader that is first seen after that fault': [
      ...START,
      led('n3', 2, 25, { hasRival: true, afterNs: 9 }),
      SECOND_LEADER,
    ],
    'a constant': [led('n1', 5, 10), fault('partition', 20, 90), SECOND_LEADER],
  };
  for (const [name, entries] of Object.entries(allowed))
    it(`should only note a conflict after ${name}, unless a claim names the checker`, () => {
      assert.match(check(entries), /^The terms from `leads` contradict each other: n. led term 5 /);
      assert.equal(check(entries, { hasClaim: true }), TWO_LEADERS);
    });

  it('should not take a change of leader, or a deposed leader, for a shard', () => {
    for (const early of [
      led('n3', 2, 15),
      led('n3', 1, 30),
      led('n3', 2, 30, { hasRival: true, afterNs: 21 }),
    ])
      assert.equal(check([...START, early, SECOND_LEADER]), TWO_LEADERS);
  });

  it('should not let a restart excuse the terms long after it, or those before it', () => {
    const restarts = [fault('kill', 22, 25), fault('kill', 70, 80)];
    assert.equal(check([...START, ...restarts, led('n1', 3, 30), SECOND_LEADER]), TWO_LEADERS);
  });

  it('should count only under the faults of a claim', () => {
    assert.equal(decides('leader-terms', [{ checker: 'linearizable', claimed: 'no' }]), false);
    assert.equal(decides('leader-terms', [{ checker: 'linearizable', claimed: 'yes' }]), true);
  });
});
