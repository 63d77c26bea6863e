import * as fc from 'fast-check';
import { run } from 'graphile-worker';
import { app, defineTarget, postgres } from 'splitbrain';
import { randomOperations } from 'splitbrain/workloads';

export default defineTarget({
  name: 'graphile-worker',
  system: app({
    uses: { db: postgres({ setup: 'CREATE TABLE invoice (shop text, number int)' }) },
    async start({ db, step }) {
      async function bill({ shop }, { query }) {
        const { rows } = await query('SELECT count(*)::int FROM invoice WHERE shop = $1', [shop]);
        await step();
        await query('INSERT INTO invoice VALUES ($1, $2)', [shop, rows[0].count + 1]);
      }
      const preset = { worker: { localQueue: { size: 5 } } };
      const runner = await run({ connectionString: db.url, concurrency: 5, preset, taskList: { bill } });
      // The jobs of a named queue run one after another.
      return {
        bill: async ({ value }) => void (await runner.addJob('bill', value, { queueName: value.shop })),
      };
    },
  }),
  workloads: [randomOperations({ bill: fc.record({ shop: fc.constantFrom('north', 'south', 'east') }) })],
  invariants: { 'numbers are unique': 'SELECT shop, number FROM invoice GROUP BY 1, 2 HAVING count(*) > 1' },
});
