import assert from 'node:assert/strict';
import { readClues } from '../../../../../harness/explore/shrink/clues.ts';
import { pickTimedProblem } from '../../../../../harness/explore/shrink/pick-problem.ts';
import { estimateCost } from '../../../../../harness/explore/shrink/size.ts';
import { scheduleTries } from '../../../../../harness/explore/shrink/zoom-schedule.ts';
import { zoomIn } from '../../../../../harness/explore/shrink/zoom.ts';
import { madeUp } from '../scenarios.ts';

const STARTED_MS = 1_000_000;
const plan = { family: 'kill', kind: 'one', parameters: ['n1'] };
const faults = [2000, 9800, 11_500, 18_000].map((start, id) => ({ id, start, end: start + 100, plan }));
/** A write every 100 ms, on five keys in turn. */
const operations = Array.from({ length: 200 }, (_, value) => {
  return { at: 100 * value, thread: value % 10, f: 'write', value, key: value % 5 };
});
const scenario = { ...madeUp('7'), operations, faults };
const history = [...operations, { at: 21_000, thread: 0, f: 'read', value: 'final', key: 0 }]
  .flatMap(({ at, thread, ...call }) => [
    { ...call, process: thread, type: 'invoke', time: at * 1e6 },
    { ...call, process: thread, type: 'ok', time: (at + 50) * 1e6 },
  ])
  .map((entry, index) => ({ ...entry, index }));
const indexOf = (wanted): number => history.findIndex(({ value }) => value === wanted);

function findGuesses(evidence) {
  const problem = pickTimedProblem([{ title: 'Wrong', explanation: '', ...evidence }], STARTED_MS);
  return zoomIn(readClues({ scenario, history, problem, accesses: [] }, 'program'));
}

const format = (guess): string =>
  `${guess.operations.map(({ value }) => value).join(' ')} | ${guess.faults.map(({ start }) => start).join(' ')}`;

describe('the guesses of a simulated failure', () => {
  const stale = { operations: [indexOf(95), indexOf(100)], culprit: indexOf(100) };

  it('should widen from the cited operations to their key and to all, in place', () => {
    const { inPlace } = findGuesses(stale);
    assert.deepEqual(inPlace.slice(0, 3).map(format), [
      '95 100 | 2000 9800',
      '90 95 100 | 2000 9800',
      '90 91 92 93 94 95 96 97 98 99 100 | 2000 9800',
    ]);
    assert.ok(inPlace.every((guess) => guess.seed === '7' && guess.timeLimitMs === 10_150));
    assert.ok(inPlace.every((guess) => guess.operations.every(({ at, value }) => at === 100 * value)));
  });

  it('should also move the evidence to the start, with only the faults around it', () => {
    const guess = findGuesses(stale).moved.find((one) => format(one) === '95 100 | 800');
    assert.deepEqual([guess.operations[0].at, guess.timeLimitMs, guess.progressLimitMs], [500, 1150, 0]);
  });

  it('should look for the fault after a write that only a final read shows to be lost', () => {
    const { inPlace } = findGuesses({ operations: [indexOf(100)], culprit: indexOf('final') });
    assert.deepEqual(inPlace.filter((guess) => guess.operations.length === 1).map(format), [
      '100 | 2000 9800',
      '100 | 2000 9800 11500',
      '100 | 2000 9800 11500 18000',
      '100 | 2000 9800 11500 18000',
    ]);
  });

  it('should start from the operation in flight if the evidence is a log entry', () => {
    const rows = [[{ at: { logged: STARTED_MS + 10_020 } }]];
    assert.equal(format(findGuesses({ figures: [{ shape: 'table', rows }] }).inPlace[0]), '100 | 2000 9800');
  });

  it('should be missing if the problem has neither operations nor a time', () => {
    const { inPlace, moved } = findGuesses({});
    assert.deepEqual([inPlace, moved], [[], []]);
  });
});

describe('the tries of guesses', () => {
  const guess = (workload, count) => ({ ...scenario, workload, timeLimitMs: 0, operations: Array(count) });
  const guesses = {
    inPlace: [guess('in place', 170)],
    moved: [guess('costly', 110), guess('cheap', 10)],
    cost: 250,
  };

  it('should give each moved guess the same effort, and a guess in place one early try', () => {
    assert.deepEqual(
      [...scheduleTries(guesses, 2)].map(({ workload, seed }) => `${workload} ${seed}`),
      ['in place 7', 'cheap 7', 'cheap 1', 'cheap 2', 'costly 7', 'cheap 3'],
    );
  });

  it('should end when the effort is spent, or when no guess is left', () => {
    const spent = [...scheduleTries(guesses, 40)].reduce((sum, one) => sum + estimateCost(one), 0);
    assert.ok(spent >= 10_000 && spent < 10_140, String(spent));
    assert.equal([...scheduleTries({ ...guesses, moved: [] }, 40)].length, 1);
  });
});
