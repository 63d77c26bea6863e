/** A drain must tell one long task from a job that hangs or goes in circles. */
import assert from 'node:assert/strict';
import { client } from '../../../../targets/batch/client.ts';
import mapreduce from '../../../../targets/mapreduce/target.ts';
import { endOf, valueOf } from '../../../support/targets/story-world.ts';
import { logged, resultOf, run, submit, until, up, verdict, WORKERS, world } from './world.ts';

/** How a late drain ends, if the master and its worker say this at each time. */
async function lateDrain(at: (ms: number) => { live: string; writes: Record<string, number> }) {
  let ms = 0;
  const answer = (node, path, { waitMs = 0 }) => {
    const { live, writes } = at(ms);
    if (node === 'n2') return { writes };
    ms += waitMs;
    if (path === 'job') return { state: 'running' };
    return { running: ['a'], oldestStage: 1, oldestAttempts: { [live]: 'n2' } };
  };
  const call = async (node, path, body) => ({ kind: 'answer', body: answer(node, path, body) });
  const drainer = client({ nodes: ['n1', 'n2'], now: () => ms, call } as never);
  const drain = async () => endOf(await drainer.invoke({ f: 'drain', key: 'x', value: null }, 3000));
  assert.match(await drain(), /a is running/);
  ms = 5000;
  return drain();
}

const slowDisks = (slowMs) =>
  Promise.all(WORKERS.map((worker) => world.cluster.disks.break(worker, { slowMs })));

describe('a drain during a long task', () => {
  after(() => world?.stop());

  it('should succeed while the task spills to a slow disk, and not while the disk hangs', async () => {
    await up(mapreduce);
    valueOf(await submit('word-count', { partitions: 1, spillBytes: 150, backups: 'none' }));
    await until(() => logged({ stage: 1 }).length > 0);
    await slowDisks(50);
    const actor = world.actor();
    assert.match(endOf(await actor('drain')), /word-count is running/);
    await world.sleep(5000);
    assert.deepEqual(valueOf(await actor('drain')), { left: ['word-count'] });
    await slowDisks(60_000);
    await world.sleep(200);
    assert.match(endOf(await actor('drain')), /word-count is running/);
    assert.equal(logged({ stage: 1, event: 'attempt' }).length, 1);
  });

  it('should not make a pass of a job that goes in circles, although each attempt writes for long', async () => {
    const reducers = () => logged({ job: 'word-count', stage: 1, event: 'attempt', state: 'running' });
    await up(mapreduce);
    await run('sort');
    valueOf(await submit('word-count', { partitions: 1, spillBytes: 150, backups: 'none' }));
    await until(() => reducers().length > 0);
    await slowDisks(50);
    const actor = world.actor();
    const drains: string[] = [];
    for (let circle = 1; circle <= 4; circle++) {
      await world.sleep(1000);
      drains.push(endOf(await actor('drain')));
      await world.restart(reducers().at(-1).worker);
      await slowDisks(50);
      await until(() => reducers().length > circle);
    }
    assert.equal(drains.at(-1), 'ok');
    assert.match(endOf(await actor('result', null, 'word-count')), /the job is running/);
    assert.equal(await verdict(), 'unknown');
    await slowDisks(0);
    await resultOf('word-count');
    assert.equal(await verdict(), true);
  });

  it('should count the files of an attempt that goes on', async () => {
    assert.equal(await lateDrain((ms) => ({ live: 'x', writes: { x: ms / 100 } })), 'ok');
  });

  for (const [what, at] of Object.entries({
    'an attempt that the master has given up': (ms) => ({ live: 'y', writes: { x: ms / 100, y: 1 } }),
    'ever new attempts': (ms) => ({ live: `x${ms}`, writes: { [`x${ms}`]: ms / 100 } }),
    'an attempt that writes without end': (ms) => ({ live: 'x', writes: { x: ms } }),
  }))
    it(`should not count the files of ${what}`, async () => {
      assert.match(await lateDrain(at), /a is running/);
    });
});
