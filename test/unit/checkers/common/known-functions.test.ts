/** What each checker for a workload says that it examined, and what it does with functions that it does not know. */
import assert from 'node:assert/strict';
import * as stock from '../../../../checkers/index.ts';
import { alone, type Entry } from '../histories.ts';
import { judged } from '../workloads/any-history.ts';

const added = alone(0, 'add', 1);
const sent: Entry[] = [
  [0, 'invoke', 'send', 'a', { key: 'k' }],
  [0, 'ok', 'send', [0, 'a'], { key: 'k' }],
];

/** A checker, operations in which it has nothing to judge, and further ones with which it passes. */
const WORKLOADS = [
  [stock.set, added, alone(1, 'read', null, [1])],
  [stock.setFull(), added, alone(1, 'read', null, [1])],
  [stock.counter(), added, alone(1, 'read', null, 1)],
  [stock.eventualSet, added, alone(1, 'final-read', 'n1', [1])],
  [stock.eventualCounter, added, alone(1, 'final-read', 'n1', 1)],
  [stock.bank({ total: 5 }), alone(0, 'transfer', {}), alone(1, 'read', null, { a: 5 })],
  [stock.causalReverse(), alone(0, 'write', 1), alone(1, 'read', null, [1])],
  [
    stock.totalQueue,
    alone(0, 'drain', null, []),
    [...alone(0, 'enqueue', 1), ...alone(0, 'drain', null, [1])],
  ],
  [stock.uniqueIds, alone(0, 'generate', null, 1), alone(0, 'generate', null, 2)],
  [stock.longFork(), alone(0, 'txn', [['w', 0, 1]]), alone(0, 'txn', [['r', 0, null]], [['r', 0, 1]])],
  [stock.kafka, sent, alone(1, 'poll', { k: 0 }, { k: [[0, 'a']] })],
] as const;

const wipe = (type: 'ok' | 'fail' | 'info'): Entry[] => [
  [7, 'invoke', 'wipe', 1],
  [7, type, 'wipe', 1],
];

for (const [checker, before, proof] of WORKLOADS) {
  describe(`the evidence of ${checker.name}`, () => {
    it('should give a pass only if something was judged', () => {
      for (const entries of [[], before]) {
        const { valid, examined, summary } = judged(checker, ...entries);
        assert.deepEqual([valid, examined?.judged], ['unknown', 0]);
        assert.ok(summary.endsWith(examined?.remedy ?? 'a remedy'), summary);
      }
      const { valid, examined } = judged(checker, ...before, ...proof);
      assert.deepEqual([valid, Number(examined?.judged) > 0], [true, true]);
    });

    it('should list harmless functions without withholding the verdict', () => {
      const { valid, examined } = judged(checker.ignoring('wipe'), ...before, ...wipe('ok'), ...proof);
      assert.deepEqual([valid, examined?.leftOut], [true, [{ f: 'wipe', count: 1, matters: false }]]);
    });

    // Long forks have no functions of their own: each operation must be a transaction.
    if (checker.name === 'long-fork') return;
    it('should withhold the verdict if an unknown function may have had an effect', () => {
      const [ok, info, fail] = (['ok', 'info', 'fail'] as const).map((type) =>
        judged(checker, ...before, ...wipe(type), ...proof),
      );
      assert.deepEqual([ok.valid, info.valid, fail.valid], ['unknown', 'unknown', true]);
      assert.match(
        ok.summary,
        /could change the verdict: wipe \(1\)\..*--rename wipe=.*\.ignoring\('wipe'\)/,
      );
    });
  });
}

describe('a read that succeeded with nil', () => {
  for (const [checker, before, proof] of WORKLOADS.filter(([, , [[, , f]]]) => f === 'read')) {
    it(`should withhold the pass of ${checker.name} if it is last, or wrong for an empty object`, () => {
      const blank = alone(1, 'read', null, null);
      assert.equal(judged(checker, ...before, ...proof, ...blank).valid, 'unknown');
      const { valid, examined } = judged(checker, ...before, ...blank, ...proof);
      // The other checkers allow stale reads.
      const matters = ['counter', 'bank'].includes(checker.name);
      assert.equal(valid, matters ? 'unknown' : true);
      assert.deepEqual(examined?.leftOut, [{ f: 'read', count: 1, matters }]);
    });
  }
});

describe('a function that a checker does not know', () => {
  it('should keep a correct system from being blamed', () => {
    const [shown, gone] = [alone(1, 'read', null, [1]), alone(1, 'read', null, [])];
    assert.equal(judged(stock.set, ...added, ...shown, ...alone(0, 'remove', 1), ...gone).valid, 'unknown');
    assert.equal(judged(stock.set, ...added, ...shown, ...gone).valid, false);
  });
});
