import { PgBoss } from 'pg-boss';
import { app, defineTarget, postgres } from 'splitbrain';
import { backgroundJobs } from 'splitbrain/workloads';

export default defineTarget({
  name: 'pg-boss',
  system: app({
    uses: { db: postgres() },
    async start({ db, ran, step }) {
      const boss = new PgBoss({
        connectionString: db.url,
        superviseIntervalSeconds: 2,
        monitorIntervalSeconds: 2,
      });
      await boss.on('error', console.error).start();
      await boss.createQueue('mail', { retryLimit: 100, expireInSeconds: 2 });
      await boss.work('mail', { pollingIntervalSeconds: 0.5, batchSize: 20 }, async (jobs) => {
        await step();
        for (const { id, data } of jobs) {
          console.log('sent', id);
          ran(data.value);
        }
      });
      return { enqueue: async ({ value }) => void (await boss.send('mail', { value })) };
    },
  }),
  workloads: [backgroundJobs],
});
