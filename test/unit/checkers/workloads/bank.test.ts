/** Banks: each read must show the same total. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { bank } from '../../../../checkers/index.ts';
import type { BankOptions } from '../../../../checkers/index.ts';
import type { Json } from '../../../../harness/base/json.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { alone, type Entry } from '../histories.ts';
import { changed, performed, planned } from '../interleaved.ts';
import { judged, verdictOf } from './any-history.ts';

const valid = (options: BankOptions, ...balances: readonly Json[]): unknown =>
  judged(bank(options), ...balances.flatMap((read) => alone(0, 'read', null, read))).valid;

describe('bank', () => {
  it('should reject another total than that of other reads, or than the given one', () => {
    assert.equal(valid({}, { a: 10, b: 0 }, { a: 4, b: 6 }), true);
    assert.equal(valid({}, { a: 10, b: 0 }, { a: 4, b: 7 }), false);
    assert.deepEqual(
      [10, 11].map((total) => valid({ total }, { a: 10, b: 0 })),
      [true, false],
    );
  });

  it('should blame the reads that are wrong, without being told the total', () => {
    const reads = (...totals: readonly number[]): Entry[] =>
      totals.flatMap((a) => alone(0, 'read', null, { a }));
    const [begin, end] = alone(1, 'transfer', {});
    const blamed = (...entries: readonly Entry[]): string[] => [
      ...new Set(judged(bank(), ...entries).problems.map(({ title }) => title)),
    ];
    const right = ['Total of 95 instead of 100'];
    assert.deepEqual(blamed(begin, end, ...reads(95, 95, 100, 100, 100)), right);
    assert.deepEqual(blamed(begin, ...reads(95), end, ...reads(100)), right);
    // The money is gone for good, so most reads are wrong.
    assert.deepEqual(blamed(...reads(100), begin, end, ...reads(95, 95, 95)), right);
    assert.deepEqual(blamed(begin, end, ...reads(...Array(10).fill(100), ...Array(50).fill(95))), right);
  });

  it('should reject a negative balance, unless the bank gives credit', () => {
    const overdrawn = { a: 11, b: -1 };
    assert.deepEqual(
      [valid({}, overdrawn), valid({ negativeBalances: true, total: 10 }, overdrawn)],
      [false, true],
    );
  });

  it('should reject an account without a balance', () => {
    assert.deepEqual([valid({}, { a: 10, b: null }), valid({ total: 10 }, { a: 10, b: 0 })], [false, true]);
  });

  it('should reject money in an account that comes or goes, unless a transfer had named it', () => {
    const [few, more] = [{ a: 10 }, { a: 5, z: 5 }].map((balances) => alone(0, 'read', null, balances));
    const to = (account: string): Entry[] => alone(1, 'transfer', { from: 'a', to: account, amount: 5 });
    const kinds = (...calls: Entry[][]) => judged(bank(), ...calls.flat()).problems.map(({ kind }) => kind);
    for (const calls of [
      [few, to('b'), more],
      [more, to('b'), few],
      [few, more, to('z')],
    ])
      assert.deepEqual(kinds(...calls), ['unexpected account']);
    assert.deepEqual(kinds(few, to('z'), more), []);
    assert.deepEqual(kinds(few, alone(1, 'transfer', ['a', 'z', 5]), more), []);
    assert.equal(valid({}, { a: 10 }, { a: 10, z: 0 }), true);
  });

  it('should not compare a single read with itself', () => {
    assert.deepEqual([valid({}, { a: 10 }), valid({ total: 10 }, { a: 10 })], ['unknown', true]);
  });

  it('should not mistake rounding for a lost cent', () => {
    assert.equal(valid({}, { a: 0.3, b: 0, c: 0 }, { a: 0.1, b: 0.1, c: 0.1 }), true);
    assert.equal(valid({}, { a: 0.3, b: 0, c: 0 }, { a: 0.1, b: 0.1, c: 0.11 }), false);
  });

  it('should be unknown without a read, and refuse what is no balance', () => {
    assert.equal(judged(bank(), ...alone(0, 'transfer', { from: 'a', to: 'b', amount: 1 })).valid, 'unknown');
    assert.throws(() => valid({}, 3), {
      name: 'UsageError',
      message: /operation 1: .* balances by account/,
    });
    assert.throws(() => valid({}, { a: '5' }), {
      name: 'UsageError',
      message: /operation 1: .* account a, got "5"/,
    });
  });

  it('should accept all reads of a correct bank, and reject any that misses a part of a transfer', async () => {
    await fc.assert(
      fc.property(fc.nat(), (seed) => {
        const random = createRandom(seed);
        const balances: Record<string, number> = { a: 50, b: 50, c: 0 };
        const plan = planned(random, 4, 6, () => (random.next() < 0.5 ? { f: 'read' } : { f: 'transfer' }));
        const operations = performed(plan, ({ f }) => {
          if (f === 'read') return { type: 'ok', value: { ...balances } };
          const [from, to] = [random.pick(['a', 'b', 'c']), random.pick(['a', 'b', 'c'])];
          if ((balances[from] ?? 0) < 5) return { type: 'fail', error: 'too little' };
          balances[from] = (balances[from] ?? 0) - 5;
          balances[to] = (balances[to] ?? 0) + 5;
          return random.next() < 0.2 ? { type: 'info', error: 'timeout' } : { type: 'ok', value: null };
        });
        if (!operations.some(({ type, f }) => f === 'read' && type === 'ok')) return;
        assert.equal(verdictOf(bank(), operations).valid, true);
        const wrong = changed(operations, random, (entry) => {
          const { a = 0, ...others } = (entry.value as Record<string, number> | null) ?? {};
          return entry.f === 'read' ? { ...entry, value: { ...others, a: a + 5 } } : undefined;
        });
        assert.equal(verdictOf(bank({ total: 100 }), wrong ?? []).valid, false);
      }),
      { numRuns: 200, seed: 7 },
    );
  });
});
