import assert from 'node:assert/strict';
import { readClues } from '../../../../../../harness/explore/shrink/guess/clues.ts';
import { scheduleTries } from '../../../../../../harness/explore/shrink/guess/schedule.ts';
import { zoomIn } from '../../../../../../harness/explore/shrink/guess/zoom.ts';
import { madeUp } from '../../scenarios.ts';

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
  const problems = [{ title: 'Wrong', explanation: '', ...evidence }];
  const guesses = zoomIn(
    readClues(scenario, { history, problems, startedMs: STARTED_MS, kind: 'program' }),
    [],
  );
  const withTries = (count) => guesses.filter(({ tries }) => tries === count).map((guess) => guess.scenario);
  return { inPlace: withTries(1), moved: withTries(Infinity) };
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
    const withOneCall = inPlace.filter((guess) => guess.operations.length === 1);
    assert.deepEqual(
      [...new Set(withOneCall.map(format))],
      ['100 | 2000 9800', '100 | 2000 9800 11500', '100 | 2000 9800 11500 18000'],
    );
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
  const guess = (workload, rank, cost, tries) => ({ scenario: { workload }, rank, cost, tries });
  const guesses = [
    guess('last', Infinity),
    guess('in place', 2, 20, 1),
    guess('costly', 14, 14, Infinity),
    guess('cheap', 4, 4, Infinity),
  ];
  const list = (some, effort) =>
    [...scheduleTries(some, effort)].map((one) => `${one.scenario.workload} ${one.index}`);

  it('should give each guess the same effort, and try a guess without a cost even after that is spent', () => {
    assert.deepEqual(list(guesses, 50), [
      'in place 0',
      'cheap 0',
      'cheap 1',
      'cheap 2',
      'costly 0',
      'cheap 3',
      'last 0',
    ]);
  });

  it('should let guesses of equal rank take turns, until each has had its tries', () => {
    assert.deepEqual(list([guess('a', 1, 1, 2), guess('b', 1, 1, 2)]), ['a 0', 'b 0', 'a 1', 'b 1']);
  });
});
