import * as fc from 'fast-check';
import PgBoss from 'pg-boss';
import { app, defineTarget, postgres } from 'splitbrain';
import { randomOperations } from 'splitbrain/workloads';

export default defineTarget({
  name: 'pg-boss',
  system: app({
    uses: { db: postgres() },
    async start({ db, step }) {
      const boss = new PgBoss({ connectionString: db.url, maintenanceIntervalSeconds: 1 });
      await boss.on('error', console.error).start();
      await boss.createQueue('sync', { policy: 'stately' });
      await boss.work('sync', { pollingIntervalSeconds: 0.5 }, step);
      const options = { retryLimit: 3, expireInSeconds: 2 };
      return { send: ({ value }) => boss.send('sync', {}, { ...options, singletonKey: value }) };
    },
  }),
  workloads: [randomOperations({ send: fc.constantFrom('ann', 'bob', 'eve') })],
  invariants: {
    'every job ends': { eventually: "SELECT id, state FROM pgboss.job WHERE state < 'completed'" },
  },
});
