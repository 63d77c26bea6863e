/**
 * Three queues behind one function, which starts a worker and returns a way to add a job. Their intervals and leases
 * are short, as the manual recommends. graphile-worker's lease is always four hours.
 */
const ignore = () => undefined;

export const QUEUES = {
  async bullmq({ kv }, handle) {
    const { Queue, Worker } = await import('bullmq');
    const connection = { host: kv.host, port: kv.port };
    const options = { connection, lockDuration: 3000, stalledInterval: 1000, drainDelay: 1 };
    new Worker('bill', ({ data }) => handle(data), options).on('error', ignore);
    const queue = new Queue('bill', { connection }).on('error', ignore);
    return (data) => queue.add('bill', data, { attempts: 3 });
  },

  async 'pg-boss'({ db }, handle) {
    const { PgBoss } = await import('pg-boss');
    const boss = new PgBoss({
      connectionString: db.url,
      superviseIntervalSeconds: 1,
      monitorIntervalSeconds: 1,
    });
    await boss.on('error', ignore).start();
    await boss.createQueue('bill', { expireInSeconds: 4 });
    await boss.work('bill', { pollingIntervalSeconds: 0.5 }, ([{ data }]) => handle(data));
    return (data) => boss.send('bill', data);
  },

  async 'graphile-worker'({ db }, handle) {
    const { run } = await import('graphile-worker');
    // A broken connection in an acknowledgement ends the process. With batches, it only ends the runner.
    const preset = { worker: { completeJobBatchDelay: 0, failJobBatchDelay: 0 } };
    const runner = await run({
      connectionString: db.url,
      preset,
      pollInterval: 500,
      taskList: { bill: handle },
    });
    return (data) => runner.addJob('bill', data);
  },
};
