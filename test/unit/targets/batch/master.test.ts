/** How the master guards the output of jobs, cancels jobs, and forgets them. */
import assert from 'node:assert/strict';
import mapreduce from '../../../../targets/mapreduce/target.ts';
import { actor, ask, logged, resultOf, run, submit, until, up, world } from './world.ts';

const cancel = async (id) => (await actor('cancel', { afterMs: 0 }, id)).value.state;

describe('the master of a batch engine', () => {
  beforeEach(() => up({ ...mapreduce, options: { jobsKept: 2 } }));
  afterEach(() => world.stop());

  it('should cancel a job that has committed a part of its output, for good and without a trace', async () => {
    await submit('word-count', { partitions: 20 });
    await until(() => logged({ stage: 1, state: 'committed' }).length > 0);
    assert.equal(await cancel('word-count'), 'cancelled');
    await world.restart('n1');
    await world.sleep(3000);
    assert.deepEqual(await resultOf('word-count'), { state: 'cancelled', parts: [] });
    assert.deepEqual((await ask('list', { path: '/_attempts' })).body, []);
    assert.match((await ask('cancel', { id: 'other' })).error, /there is no job other/);
  });

  it('should not cancel a job whose output was renamed before a crash', async () => {
    await world.cluster.crashes.arm('n1', { name: 'after-rename', passes: 1 });
    await submit('word-count');
    await until(async () => (await world.cluster.state('n1')) === 'down');
    await world.cluster.crashes.arm('n1', undefined);
    await world.cluster.restart('n1');
    assert.equal(await cancel('word-count'), 'succeeded');
    assert.equal(logged({ event: 'job', state: 'succeeded' }).length, 1);
    await resultOf('word-count');
    assert.equal(await world.verdict('batch-ends'), true);
  });

  it('should forget all but the last jobs, and refuse a late copy of a forgotten submission', async () => {
    await ask('write', { path: '/text', text: 'a\n' });
    const first = { id: 'first', name: 'sort', input: '/text', output: '/first', since: 0 };
    await ask('submit', first);
    assert.equal(await cancel('first'), 'cancelled');
    await run('copy', { id: 'second', lines: [] });
    assert.deepEqual((await ask('job', { id: 'first' })).body, { state: 'cancelled' });
    await run('copy', { id: 'third', lines: [] });
    for (const restarts of [0, 1, 2]) {
      if (restarts > 0) await world.restart('n1');
      assert.match((await ask('job', { id: 'first' })).error, /no job first among .* the last 2/);
      assert.match((await ask('submit', first)).error, /^since: /);
    }
    assert.equal((await ask('_/status')).body.accepted, 3);
    assert.match((await ask('submit', { ...first, since: '1' })).error, /^since: expected/);
    assert.equal((await ask('submit', { ...first, since: 1 })).kind, 'answer');
  });

  it('should refuse an output folder that another job filled while the submission was checked', async () => {
    await ask('write', { path: '/text', text: 'a\n' });
    await ask('append', { path: '/log', text: 'b\n' });
    const usual = { name: 'word-count', partitions: 1, deadlineMs: null };
    const job = (id, input, output) => ask('submit', { ...usual, id, input, output });
    await job('quick', '/text', '/out');
    await until(() => logged({ stage: 1, state: 'committed' }).length > 0);
    // A listing of /log waits for its primary, while that of /out ends before the rename.
    await world.cluster.pause(logged({ event: 'lease-granted' })[0].lease.primary);
    const slow = [job('same', '/log', '/out'), job('apart', '/log', '/other')];
    assert.equal((await ask('job', { id: 'quick', waitMs: 4000 })).body.state, 'succeeded');
    const [same, apart] = await Promise.all(slow);
    assert.equal(same.kind, 'refused');
    assert.match(same.error, /^output: job quick writes to \/out/);
    assert.equal(apart.kind, 'answer');
  });

  it('should show batch-ends the output folder of a failed job', async () => {
    await run('join', { lines: ['left,1'] });
    await actor('events', null, 'join');
    assert.equal(await world.verdict('batch-ends'), true);
    await ask('write', { path: '/output/join/part-00000-1-1', text: 'a\n' });
    await resultOf('join');
    assert.equal(await world.verdict('batch-ends'), false);
  });

  it('should fail a job whose files cannot get their paths', async () => {
    await ask('write', { path: '/text', text: 'a\n' });
    await ask('submit', {
      id: 'j',
      name: 'sort',
      input: '/text',
      output: `/${'o'.repeat(1020)}`,
      deadlineMs: null,
    });
    assert.match(
      (await ask('job', { id: 'j', waitMs: 4000 })).body.error,
      /cannot be committed: bad-request/,
    );
  });
});
