/** The sentence, the figure and the proof for a history without an order. */
import assert from 'node:assert/strict';
import { linearizable } from '../../../../../checkers/index.ts';
import { register } from '../../../../../checkers/models/register.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import { randomHistory } from '../../../../tools/fuzz/random-history.ts';
import { alone, history, TICK } from '../../histories.ts';
import { SUBJECTS } from '../subjects.ts';

const problemsOf = async (model, entries, options = {}) =>
  (await linearizable(model, options).check(entries, { logs: {}, timeoutMs: 60_000 })).problems;

const read = (value) => alone(9, 'read', null, value);
const txn = (list) => alone(9, 'txn', [['r', 'x', null]], [['r', 'x', list]]);

/** A user's counter, whose state is not a number at first. */
const LIKES = {
  name: 'likes',
  summary: 'a counter',
  operations: { add: 'adds', read: 'returns the sum' },
  init: () => null,
  step: (sum, { f, argument, result }) => (f === 'add' ? sum + argument : result === sum ? sum : undefined),
  pure: ({ f }) => f === 'read',
};

/** Model, the beginning, a wrong end, a right end, and the words for the wrong one. */
const CASES = [
  [
    'register',
    alone(0, 'write', 5),
    read(null),
    read(5),
    'stale read: Read by process 9 missed write 5, which had finished 1 µs earlier.',
  ],
  // Writes 1 and 2 are concurrent, so neither was missed.
  [
    'register',
    [
      [0, 'invoke', 'write', 1],
      ...alone(1, 'write', 2),
      [0, 'ok', 'write', 1],
      [2, 'invoke', 'write', 3],
      ...read(3),
    ],
    read(1),
    read(3),
    'stale read: Read by process 9 missed the value 3, which had been read 1 µs earlier.',
  ],
  [
    'register',
    alone(0, 'write', 1),
    read(7),
    read(1),
    'impossible answer: Read → 7 by process 9 is impossible when the register state is 1, ' +
      'or in any other state possible at that time.',
  ],
  [
    'list-append',
    alone(0, 'append', 1),
    read([1, 1]),
    read([1]),
    'duplicated write: Read by process 9 saw element 1 twice, though it was added only once.',
  ],
  [
    'list-append',
    alone(0, 'append', 1),
    [...read([]), ...read([1])],
    read([1]),
    'stale read: Read by process 9 missed element 1, which had been added 1 µs earlier.',
  ],
  [
    'set',
    alone(0, 'add', 1),
    [...read([]), ...read([])],
    read([1]),
    'lost write: Read by process 9 missed element 1, which had been added 1 µs earlier.',
  ],
  [
    'multi-list',
    [[0, 'invoke', 'txn', [['append', 'x', 1]]], ...txn([1])],
    txn(null),
    txn([1]),
    'stale read: A transaction by process 9 missed element 1 of list "x", which another read had seen 1 µs earlier.',
  ],
  [
    'mutex',
    alone(0, 'acquire', null),
    alone(1, 'acquire', null),
    alone(0, 'release', null),
    'impossible answer: Acquire by process 1 is impossible when the mutex state is locked.',
  ],
  [
    'counter',
    alone(0, 'add', 1),
    read(0),
    read(1),
    'stale read: Read by process 9 missed add 1, which had finished 1 µs earlier.',
  ],
  [
    LIKES,
    alone(0, 'add', 2),
    read(null),
    read(2),
    'stale read: Read by process 9 missed add 2, which had finished 1 µs earlier.',
  ],
  [
    'kv',
    [...alone(0, 'append', 'a'), ...alone(0, 'append', 'b')],
    read('a'),
    read('ab'),
    'stale read: Read by process 9 missed append "b", which had finished 1 µs earlier.',
  ],
];

describe('diagnosis of a history without an order', () => {
  for (const [model, start, wrong, right, words] of CASES) {
    it(`should say "${words}"`, async () => {
      const [{ kind, sentence }] = await problemsOf(model, history(...start, ...wrong));
      assert.equal(`${kind}: ${sentence}`, words);
      assert.deepEqual(await problemsOf(model, history(...start, ...right)), []);
    });
  }

  it('should say what the culprit returned, and not a state that would fit it', async () => {
    const writes = [...alone(0, 'write', 1), ...alone(0, 'write', 2)];
    const cas = (expected, result) => alone(9, 'cas', [expected, 3], result);
    const [contains, dequeue] = [
      (is) => alone(9, 'contains', 1, is),
      (one) => alone(9, 'dequeue', null, one),
    ];
    for (const [model, start, wrong, right, expected, got] of [
      ['cas-register', writes, cas(2, false), cas(2, true), 'a match with 2', 'no match'],
      ['cas-register', writes, cas(1, true), cas(1, false), '2', 'a match with 1'],
      [
        'set',
        alone(0, 'add', 1),
        contains(false),
        contains(true),
        'a result that fits the state {1}',
        'false',
      ],
      [
        'fifo-queue',
        alone(0, 'enqueue', 1),
        dequeue(null),
        dequeue(1),
        'a result that fits the state [1]',
        'nothing',
      ],
      ['counter', alone(0, 'add', 1), read(0), read(1), '1', '0'],
    ]) {
      const [{ mismatch }] = await problemsOf(model, history(...start, ...wrong));
      assert.deepEqual(mismatch, { expected, got });
      assert.deepEqual(await problemsOf(model, history(...start, ...right)), []);
    }
  });

  it('should quote a long list only as the wrong read and as the state', async () => {
    const list = Array.from({ length: 60 }, (_, at) => at);
    const start = [...list.flatMap((at) => alone(0, 'append', at)), ...read(list)];
    for (const wrong of [[...list, 59], list.slice(0, -1)]) {
      const [{ explanation }] = await problemsOf('list-append', history(...start, ...read(wrong)));
      assert.equal(explanation.match(/56,57,58|elements without 59/g).length, 2, explanation);
      assert.match(explanation, /process 9's operation \(index 122–123\)/);
    }
  });

  const stale = history(...alone(0, 'write', 5), ...read(null));

  it('should name the node, draw the value in force, and give the state after each step', async () => {
    const [problem] = await problemsOf(
      'register',
      stale.map((entry) => ({ ...entry, node: `n${entry.process}` })),
    );
    assert.match(problem.sentence, /^Read on n9 missed write 5/);
    assert.deepEqual(problem.mismatch, { expected: '5', got: 'nothing' });
    assert.deepEqual(
      problem.figures[0].lanes.flatMap(({ marks }) => marks),
      [
        { from: 0, to: TICK, label: 'write 5 on n0' },
        { from: 2 * TICK, to: 3 * TICK, label: 'read → nil on n9', look: 'wrong' },
        { from: TICK, to: 3 * TICK, label: '5', look: 'state' },
      ],
    );
    assert.deepEqual(problem.linearization, {
      order: [0],
      states: ['nil', '5'],
      stuck: [{ operation: 2, why: 'not allowed in the state 5' }],
    });
  });

  it('should walk up to the impossible step even if the explanation has too few steps for that', async () => {
    const writes = Array.from({ length: 5000 }, (_, value) => alone(0, 'write', value)).flat();
    const entries = history(...writes, ...read(4998));
    // The order of a plain register is replayed whatever the budget.
    assert.match(
      (await problemsOf('register', entries, { explainMs: 0 }))[0].explanation,
      /longest valid order/,
    );
    const [problem] = await problemsOf({ ...register, foresee: () => ({ admits: () => true }) }, entries, {
      explainMs: 0,
    });
    assert.doesNotMatch(problem.explanation, /longest valid order/);
    assert.match(problem.sentence, /missed write 4999/);
    assert.equal(problem.linearization.order.length, 5000);
    assert.deepEqual(problem.linearization.stuck, [
      { operation: 10_000, why: 'not allowed in the state 4999' },
    ]);
  });

  it('should name no length of time in a history without times', async () => {
    const [{ sentence }] = await problemsOf(
      'register',
      stale.map((entry) => ({ ...entry, time: entry.index })),
    );
    assert.match(sentence, /had finished earlier\.$/);
  });

  it('should ask another algorithm than the one that gave the verdict', async () => {
    const second = async (algorithm) => (await problemsOf('register', stale, { algorithm }))[0].secondOpinion;
    assert.deepEqual(await second('auto'), { algorithm: 'wgl', valid: false });
    assert.deepEqual(await second('wgl'), { algorithm: 'stream', valid: false });
  });

  for (const [name, subject] of Object.entries(SUBJECTS)) {
    it(`should draw one impossible step among at most five in random histories of ${name}`, async () => {
      let [failures, walks] = [0, 0];
      for (let seed = 0; seed < 100; seed++) {
        const entries = randomHistory(subject, createRandom(`${name}/${seed}`));
        const [problem] = await problemsOf(subject.model, entries, { init: subject.init });
        if (problem === undefined) continue;
        failures++;
        const { figures, mismatch, sentence, secondOpinion, linearization } = problem;
        const bars = figures[0].lanes.flatMap(({ marks }) => marks).filter(({ look }) => look !== 'state');
        assert.ok(bars.length <= 5 && bars.filter(({ look }) => look === 'wrong').length === 1, sentence);
        assert.ok(mismatch === undefined || mismatch.expected !== mismatch.got, sentence);
        assert.equal(secondOpinion.valid, false);
        // No order reaches the culprit if an open call could only help with another answer than it got later.
        if (linearization === undefined) continue;
        walks++;
        assert.ok(linearization.stuck.some(({ operation }) => operation === problem.culprit));
        assert.equal(linearization.states.length, linearization.order.length + 1);
      }
      assert.ok(walks > 0.8 * failures, `${walks} of ${failures}`);
    });
  }
});
