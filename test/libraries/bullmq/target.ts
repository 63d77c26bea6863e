import { Queue, Worker } from 'bullmq';
import { app, defineTarget, redis } from 'splitbrain';
import { backgroundJobs } from 'splitbrain/workloads';

export default defineTarget({
  name: 'bullmq',
  system: app({
    uses: { db: redis() },
    start({ db, ran, step }) {
      const connection = { host: db.host, port: db.port };
      const defaultJobOptions = { attempts: 100, backoff: { type: 'fixed', delay: 100, jitter: 0.5 } };
      const queue = new Queue('mail', { connection, defaultJobOptions }).on('error', console.error);
      const send = async (job) => {
        await step();
        if (Math.random() < 0.1) throw new Error('the mail server is busy');
        console.log('sent', job.id, job.token, job.processedOn);
        ran(job.data);
      };
      const stalls = { lockDuration: 2000, stalledInterval: 1000, maxStalledCount: 100 };
      new Worker('mail', send, { connection, concurrency: 3, ...stalls }).on('error', console.error);
      return { enqueue: async ({ value }) => void (await queue.add('send', value)) };
    },
  }),
  workloads: [backgroundJobs],
});
