import { run } from 'graphile-worker';
import { app, defineTarget, postgres } from 'splitbrain';
import { backgroundJobs } from 'splitbrain/workloads';

export default defineTarget({
  name: 'graphile-worker',
  system: app({
    uses: { db: postgres() },
    async start({ db, ran, step }) {
      const mail = ({ value }) => step().then(() => ran(value));
      const runner = await run({ connectionString: db.url, concurrency: 3, taskList: { mail } });
      return { enqueue: async ({ value }) => void (await runner.addJob('mail', { value })) };
    },
  }),
  // A job stays locked for four hours if its worker dies or never gets it, so these faults do neither.
  nemesis: 'statements:delay,steps:wait,pause',
  workloads: [backgroundJobs],
});
