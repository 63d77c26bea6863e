// Runs random transactions on PostgreSQL that append to lists and read them.
import pg from 'pg';
import { Refusal, app, defineTarget, postgres } from 'splitbrain';
import { listAppend } from 'splitbrain/workloads';

type Step = [f: 'r' | 'append', list: number, value: number | number[] | null];

const READ = 'SELECT items FROM list WHERE key = $1';
const APPEND = `INSERT INTO list VALUES ($1, ARRAY[$2::int])
  ON CONFLICT (key) DO UPDATE SET items = list.items || excluded.items`;

async function transact(db: pg.PoolClient, group: string, steps: Step[]): Promise<Step[]> {
  await db.query('BEGIN ISOLATION LEVEL REPEATABLE READ');
  try {
    for (const step of steps) {
      const [f, list, value] = step;
      const key = `${group}/${list}`;
      if (f === 'append') await db.query(APPEND, [key, value]);
      else step[2] = (await db.query<{ items: number[] }>(READ, [key])).rows[0]?.items ?? [];
    }
    await db.query('COMMIT');
    return steps;
  } catch (error) {
    await db.query('ROLLBACK');
    // Class 40 means that PostgreSQL has rolled the transaction back.
    const isRolledBack = error instanceof pg.DatabaseError && error.code?.startsWith('40');
    throw isRolledBack ? new Refusal(error.message) : error;
  }
}

export default defineTarget({
  name: 'lists',
  system: app({
    uses: {
      db: postgres({
        setup: 'CREATE TABLE list (key text PRIMARY KEY, items int[])',
        settings: { deadlock_timeout: '20ms' },
      }),
    },
    start({ db }) {
      const pool = new pg.Pool({ connectionString: db.url });
      return {
        async txn({ key, value }) {
          const connection = await pool.connect();
          return transact(connection, key, value as Step[]).finally(() => connection.release());
        },
      };
    },
  }),
  workloads: [listAppend.with({ consistency: 'serializable' })],
});
