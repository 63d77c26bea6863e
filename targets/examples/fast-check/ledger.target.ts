// Transfers between accounts, with random values.
import * as fc from 'fast-check';
import pg from 'pg';
import { app, defineTarget, postgres } from 'splitbrain';
import { randomOperations } from 'splitbrain/workloads';

type Transfer = { from: string; to: string; amount: number };

async function transfer(pool: pg.Pool, { from, to, amount }: Transfer): Promise<void> {
  const entries = { [from]: -amount, [to]: amount };
  await pool.query('INSERT INTO entry SELECT key, value::int FROM json_each_text($1)', [entries]);
}

const account = fc.constantFrom('ann', 'bob', 'eve');

export default defineTarget({
  name: 'ledger',
  system: app({
    uses: { db: postgres({ setup: 'CREATE TABLE entry (account text, amount int)' }) },
    start({ db }) {
      const pool = new pg.Pool({ connectionString: db.url }).on('error', console.error);
      return { transfer: ({ value }) => transfer(pool, value as Transfer) };
    },
  }),
  workloads: [
    randomOperations({
      transfer: fc.record({ from: account, to: account, amount: fc.integer({ min: 1, max: 100 }) }),
    }),
  ],
  invariants: { 'the books balance': 'SELECT sum(amount) FROM entry HAVING sum(amount) <> 0' },
});
