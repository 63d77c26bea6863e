/** What decides a run, and in which order its problems are told. */
import assert from 'node:assert/strict';
import { groupProblems } from '../../../reports/story.ts';
import { sumOperations } from '../../../harness/store/run-model.ts';
import { isDecisive, setupWords } from '../../../reports/words.ts';
import { sampleRecord } from '../../support/run-record.ts';

describe('words of the reports', () => {
  it('should put problems that decide first, then the harness, then those that do not', () => {
    const { results } = sampleRecord({ valid: false });
    const found = groupProblems({ ...results, harnessProblems: [{ title: 'engine gone', explanation: '' }] });
    assert.deepEqual(
      found.map(({ foundBy }) => foundBy),
      ['linearizable', 'linearizable', 'harness', 'availability'],
    );
  });

  it('should count a check as decisive unless all claims on it are beyond the faults', () => {
    const { results } = sampleRecord({ valid: true });
    const decisive = Object.fromEntries(
      results.checks.map((check) => [check.checker, isDecisive(check, results)]),
    );
    assert.deepEqual(decisive, {
      linearizable: true,
      'election-safety': true,
      stats: true,
      availability: false,
    });
    const second = { property: 'p', checker: 'availability', valid: false, claimed: 'yes' } as const;
    const availability = results.checks.find((check) => check.checker === 'availability');
    assert(availability);
    assert.equal(isDecisive(availability, { ...results, claims: [...results.claims, second] }), true);
  });

  it('should say how long a run took if it ended before its time limit', () => {
    const plan = { ...sampleRecord({ valid: true }).plan, timeLimitMs: 10_000 };
    const lengthOf = (seconds, stoppedAt?) =>
      setupWords(plan, { durationNs: seconds * 1e9, stopped: stoppedAt && { time: stoppedAt * 1e9 } })
        .split(', ')
        .at(-2);
    assert.deepEqual([lengthOf(12, 2), lengthOf(2)], ['2.0 s of 10.0 s', '2.0 s of 10.0 s']);
    assert.deepEqual([lengthOf(9.7), lengthOf(12), lengthOf(12, 11)], ['10.0 s', '10.0 s', '10.0 s']);
  });

  it('should add up outcomes over all functions', () => {
    const counts = { read: { ok: 1, fail: 2, info: 3 }, write: { ok: 10, fail: 20, info: 30 } };
    assert.deepEqual(sumOperations(counts), { ok: 11, fail: 22, info: 33, all: 66 });
  });
});
