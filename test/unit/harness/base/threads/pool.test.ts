/** The pool's queue and the life cycle of its workers, with workers that the test controls. */
import assert from 'node:assert/strict';
import { Pool, PoolWorker } from '../../../../../harness/base/threads/pool.ts';

describe('Pool', () => {
  let events: string[];
  beforeEach(() => (events = []));

  class Echo extends PoolWorker<string, string> {
    start() {
      events.push('start');
      return {
        post: (task: string) => {
          events.push(task);
          if (task === 'die') this.abandon('died');
          else if (task !== 'hang') this.pending.resolve(task);
        },
        end: async () => void events.push('end'),
      };
    }
  }
  const submit = (pool: Pool<Echo>, ...tasks: string[]) =>
    tasks.map((task) => pool.use((worker) => worker.run(task)));

  it('should start a worker only if all running ones are busy, and no more than its size', async () => {
    const pool = new Pool(2, () => new Echo());
    for (const tasks of [['a'], ['b'], ['c', 'd', 'e', 'f']])
      assert.deepEqual(await Promise.all(submit(pool, ...tasks)), tasks);
    assert.deepEqual(events, ['start', 'a', 'b', 'c', 'start', 'd', 'e', 'f']);
  });

  it('should replace a dead worker only when there is a task for it', async () => {
    const pool = new Pool(1, () => new Echo());
    assert.deepEqual(await Promise.all(submit(pool, 'die', 'a', 'die')), ['died', 'a', 'died']);
    assert.deepEqual(events, ['start', 'die', 'end', 'start', 'a', 'die', 'end']);
  });

  it('should reject running, waiting and later tasks once it is closed', async () => {
    const pool = new Pool(1, () => new Echo());
    const rejections = submit(pool, 'hang', 'a').map((task) => assert.rejects(task, /were stopped/));
    await Promise.all([...rejections, pool.close(), pool.close()]);
    await assert.rejects(submit(pool, 'b')[0], /were stopped/);
    assert.deepEqual(events, ['start', 'hang', 'end']);
  });
});
