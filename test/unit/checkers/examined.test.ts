/** What the checkers of consistency count as judged: only answers that could have shown a violation. */
import assert from 'node:assert/strict';
import {
  checkIsolation,
  checkLinearizable,
  checkSequential,
  checkSessions,
  checkTwoAtomicity,
  defineModel,
  durability,
  isolation,
  linearizable,
  measureStaleness,
  models,
  oneOf,
} from '../../../checkers/index.ts';
import { requireEvidence } from '../../../harness/history/examined.ts';
import { alone, history, type Entry } from './histories.ts';

/** One client's operations, each as function, argument and result. */
const inTurn = (operations): Entry[] =>
  operations.flatMap(([f, argument = null, result]) => alone(0, f, argument, result));
const timedOut = (f, value = null): Entry[] => [
  [1, 'invoke', f, value],
  [1, 'info', f, value],
];
const verdictOf = async (checker, entries) =>
  requireEvidence(await checker.check(history(...entries), { logs: {}, timeoutMs: 60_000 }));
/** The model as a user would write it, without any declaration. */
const bare = ({ name, summary, operations, init, step }) =>
  defineModel({ name, summary, operations, init, step });

/** For each model, operations that fit every order, and operations after them that observe. */
const CASES = {
  register: [[['write', 1]], [['read', null, 1]]],
  'cas-register': [
    [['write', 1]],
    [
      ['cas', [1, 2]],
      ['cas', [1, 3], false],
    ],
  ],
  kv: [
    [['put', 'a'], ['append', 'b'], ['delete']],
    [['get'], ['cas', [null, 'c']]],
  ],
  mutex: [[], [['acquire'], ['release']]],
  'fifo-queue': [[['enqueue', 1]], [['dequeue', null, 1], ['dequeue']]],
  stack: [[['push', 1]], [['pop', null, 1]]],
  set: [
    [
      ['add', 1],
      ['remove', 1],
    ],
    [
      ['contains', 1, false],
      ['read', null, []],
    ],
  ],
  counter: [
    [
      ['add', 1],
      ['add', -1],
    ],
    [['read', null, 0]],
  ],
  'multi-register': [
    [['txn', [['w', 'x', 1]]]],
    [
      [
        'txn',
        [
          ['r', 'y', null],
          ['w', 'x', 2],
        ],
      ],
    ],
  ],
  'multi-list': [
    [['txn', [['append', 'x', 1]]]],
    [
      [
        'txn',
        [
          ['r', 'y', []],
          ['append', 'x', 2],
        ],
      ],
    ],
  ],
};

describe('what checks against a model examine', () => {
  for (const [name, [blind, observing]] of Object.entries(CASES)) {
    it(`should count only the operations of ${name} that observe, with and without declarations`, async () => {
      for (const model of [models[name], bare(models[name])]) {
        for (const more of [[], observing]) {
          const entries = history(...inTurn([...blind, ...more]));
          const results = [await checkLinearizable(entries, { model }), checkSequential(entries, { model })];
          for (const { valid, examined } of results)
            assert.deepEqual([valid, examined.judged], [true, more.length]);
        }
      }
    });
  }

  it('should find the one transaction that observes after many that do not', async () => {
    const writes = Array.from({ length: 100 }, (_, value) => ['txn', [['w', 'x', value]]]);
    const entries = history(...inTurn([...writes, ['txn', [['r', 'x', 99]]]]));
    const { examined } = await checkLinearizable(entries, { model: bare(models['multi-register']) });
    assert.equal(examined.judged, 1);
  });

  it('should have no verdict if all reads timed out', async () => {
    const entries = [...inTurn([['write', 1]]), ...timedOut('read')];
    const { valid, summary } = await verdictOf(linearizable('register'), entries);
    assert.equal(valid, 'unknown');
    assert.match(summary, /no responses to check.*Make sure that reads/);
    const read = inTurn([['read', null, 1]]);
    assert.equal((await verdictOf(linearizable('register'), [...entries, ...read])).valid, true);
  });

  it('should take an empty choice as a refusal, and an exception in a trial as nothing', async () => {
    const model = defineModel({
      ...bare(models.register),
      step(state, { f, argument, result }) {
        if (f === 'read') return oneOf(result === state ? [state] : []);
        if (result !== argument) throw new Error('a write returns its argument');
        return oneOf([argument]);
      },
    });
    const entries = history(
      ...inTurn([
        ['write', 1],
        ['write', 2],
        ['read', null, 2],
      ]),
    );
    const { valid, examined } = await checkLinearizable(entries, { model });
    assert.deepEqual([valid, examined.judged], [true, 1]);
  });
});

describe('what the checks of registers examine', () => {
  for (const check of [checkSessions, measureStaleness, checkTwoAtomicity]) {
    it(`should count the completed reads in ${check.name}, and not ignore other functions`, () => {
      const unread = [...inTurn([['write', 1]]), ...timedOut('read')];
      const read = [...unread, ...inTurn([['read', null, 1]])];
      assert.equal(check(history(...unread)).examined.judged, 0);
      assert.equal(check(history(...read)).examined.judged, 1);
      assert.equal(check(history(...read)).valid, true);
      assert.equal(check(history(...read, ...inTurn([['incr', 1]]))).valid, 'unknown');
    });
  }

  it('should not let durability ignore a function that may have changed a key', async () => {
    const kept = inTurn([
      ['write', 1],
      ['read', null, 1],
    ]);
    const failed: Entry[] = [
      [1, 'invoke', 'put', 2],
      [1, 'fail', 'put', 2],
    ];
    const { valid, examined } = await verdictOf(durability(), [...failed, ...kept]);
    assert.deepEqual([valid, examined?.judged], [true, 1]);
    assert.match(
      (await verdictOf(durability(), [...inTurn([['put', 2]]), ...kept])).summary,
      /could change the verdict: put \(1\)/,
    );
  });
});

describe('what isolation examines', () => {
  const append = ['txn', [['append', 'x', 1]]];
  const read = (list) => ['txn', [['r', 'x', null]], [['r', 'x', list]]];

  it('should count the committed transactions that read', async () => {
    const unread = [...inTurn([append]), ...timedOut('txn', read([])[1])];
    assert.equal((await checkIsolation(history(...unread))).examined.judged, 0);
    assert.match((await verdictOf(isolation(), unread)).summary, /nothing to check\..* Make sure/);
    const { valid, examined } = await verdictOf(isolation(), [...unread, ...inTurn([read([1])])]);
    assert.deepEqual([valid, examined?.judged], [true, 1]);
  });

  it('should have no verdict beside other functions that may touch its keys', async () => {
    const beside = async (other, list) => verdictOf(isolation(), inTurn([append, other, read(list)]));
    const harmless = await beside(['compact'], [1]);
    assert.equal(harmless.valid, true);
    assert.deepEqual(harmless.examined?.leftOut, [{ f: 'compact', count: 1, matters: false }]);
    assert.equal((await beside(['compact'], [])).valid, false);
    assert.equal((await beside(['batch', [['append', 'x', 2]]], [1])).valid, 'unknown');
    assert.equal((await beside(['push', 2], [1, 2])).valid, 'unknown');
  });
});
