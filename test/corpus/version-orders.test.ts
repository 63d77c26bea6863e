/**
 * Histories of registers with verdicts of PolySI, AWDIT and C4. The search for version orders gets the transactions
 * alone, without the checks that come before it in `splitbrain check`.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { startOrderSearch } from '../../checkers/isolation/version-orders/index.ts';
import { pairCalls, type History } from '../../harness/history/operation.ts';
import { readHistory } from '../../harness/history/formats/read.ts';
import type { Transaction } from '../unit/checkers/isolation/version-orders/version-order-problems.ts';
import { problemOf, verify } from '../unit/checkers/isolation/version-orders/version-order-problems.ts';
import { describeCorpus, expectedRows } from './corpus.ts';

type Step = readonly [f: 'r' | 'w', key: number, value: number | null];

/** The committed transactions: what each one read from others, and what it wrote last. */
function committed(history: History): Transaction[] {
  return pairCalls(history).flatMap(({ completion }) => {
    if (completion?.type !== 'ok') return [];
    const writes = new Map<string, number>();
    const reads = new Map<string, readonly [key: string, value: number]>();
    for (const [f, key, value] of completion.value as unknown as readonly Step[]) {
      if (f === 'w') writes.set(`${key}`, value ?? 0);
      else if (!writes.has(`${key}`)) reads.set(`${key} ${value}`, [`${key}`, value ?? 0]);
    }
    return [{ session: Number(completion.process), reads: [...reads.values()], writes: [...writes] }];
  });
}

describeCorpus('version orders', {
  'should give the recorded verdicts, and prove them': async (directory) => {
    const columns = { PC: 'prefix', SI: 'separate-rw', SER: 'all' } as const;
    const rows = expectedRows('transactions').filter(
      ({ format, internal }) => format === 'plume-text' && internal === '-',
    );
    assert.ok(rows.length > 0);
    for (const row of rows) {
      const { history } = await readHistory(join(directory, 'transactions', row.file));
      for (const [column, forbids] of Object.entries(columns)) {
        const problem = problemOf(committed(history), forbids);
        const result = startOrderSearch(problem, () => 10_000)(() => 10_000);
        assert.equal(result.valid, row[column] === 'ok', `${row.file} ${column}`);
        if (result.valid === false) verify(problem, result.refutation);
      }
    }
  },
});
