/** The scheduler through its requests, in virtual time. */
import assert from 'node:assert/strict';
import type { JsonObject } from '../../../../harness/base/json.ts';
import { schedulerNode } from '../../../../targets/scheduler/node.ts';
import target from '../../../../targets/scheduler/target.ts';
import { StoryWorld } from '../../../support/targets/story-world.ts';
import { askLeader } from './leader.ts';
import { node } from './user-node.ts';

const nodeModule = new URL('./user-node.ts', import.meta.url).href;

describe('scheduler', () => {
  let world: StoryWorld;
  beforeEach(async () => {
    world = await StoryWorld.up({
      ...target,
      nodeModule,
      options: { snapshotThreshold: 3, snapshotTrailing: 0 },
    });
  });
  afterEach(() => world.stop());

  const ask = (path: string, body?: JsonObject) => askLeader(world, path, body);
  const jobOf = async (id: string) => (await ask('job', { id })).job;
  const take = async (token: string | null = null) => (await ask('take', { token })).job;

  it('should recognise repeated requests, also after a restart from a snapshot', async () => {
    const { submitted } = await ask('submit', { id: 'a', input: 1 });
    await ask('submit', { id: 'b', after: ['a'] });
    const taken = await take('mine');
    await world.restart(...world.cluster.nodes);
    assert.deepEqual((await ask('submit', { id: 'a', input: 1 })).submitted, submitted);
    assert.match(await ask('submit', { id: 'a', input: 2 }), /^id-in-use/);
    assert.deepEqual(await take('mine'), taken);
    assert.equal(await take(), null);
    for (const effect of ['first', 'second'])
      assert.ok((await ask('ack', { id: 'a', attempt: 1, effect })).moment);
    assert.equal((await jobOf('a')).effect, 'first');
    assert.equal((await take()).id, 'b');
  });

  it('should hide a job while its attempt is extended, and fence that attempt afterwards', async () => {
    await ask('submit', { id: 'a', visibilityMs: 500, backoffMs: 0 });
    await take();
    await world.sleep(300);
    await ask('extend', { id: 'a', attempt: 1 });
    await world.sleep(300);
    assert.equal(await take(), null);
    await world.sleep(300);
    assert.equal((await take()).attempt, 2);
    for (const f of ['ack', 'fail', 'extend'])
      assert.match(await ask(f, { id: 'a', attempt: 1 }), /has expired/);
    assert.match(await ask('ack', { id: 'a', attempt: 3 }), /has not begun/);
    await ask('ack', { id: 'a', attempt: 2 });
    const { committed, attempts } = await jobOf('a');
    assert.deepEqual([committed, ...attempts.map(({ state }) => state)], [2, 'expired', 'committed']);
  });

  it('should list a dead job with all that depend on it', async () => {
    await ask('submit', { id: 'a', attemptsMax: 1 });
    await ask('submit', { id: 'alive' });
    await ask('submit', { id: 'b', after: ['alive', 'a'] });
    await ask('submit', { id: 'c', after: ['b'] });
    await take();
    await ask('fail', { id: 'a', attempt: 1, error: 'no paper' });
    await ask('submit', { id: 'd', after: ['c'] });
    assert.deepEqual(
      (await ask('dead-letters')).jobs.map(({ error }) => error),
      ['attempt 1 of 1 failed: no paper', ...['a', 'b', 'c'].map((id) => `its dependency "${id}" is dead`)],
    );
  });

  it('should hold a job until its time', async () => {
    await ask('submit', { id: 'a', at: (await ask('take')).moment.time + 1000 });
    await world.sleep(900);
    assert.equal(await take(), null);
    await world.sleep(100);
    assert.equal((await take()).id, 'a');
  });

  it('should make each occurrence once through an outage, until the schedule is ended', async () => {
    const request = { id: 'tick', cron: '* * * * * *' };
    const { next, submitted } = await ask('schedule', request);
    await world.sleep(2500);
    for (const id of world.cluster.nodes) await world.cluster.kill(id);
    await world.sleep(600_000);
    for (const id of world.cluster.nodes) await world.cluster.restart(id);
    await world.sleep(3000);
    const { moment } = await ask('unschedule', { id: 'tick' });
    assert.match(await ask('schedule', { ...request, since: submitted.index - 1 }), /^outdated/);
    await world.sleep(2000);
    const { value } = await world.actor()('audit');
    assert.deepEqual(
      value.jobs.map(({ spec }) => spec.at),
      Array.from({ length: 1 + (moment.time - next) / 1000 }, (_, count) => next + 1000 * count),
    );
  });

  for (const [name, reason] of [
    ['shout', 'threw TypeError: text.toUpperCase is not a function'],
    ['forgets', 'must return plain JSON, but returned undefined in "total"'],
    ['collects', 'must return plain JSON, but returned an instance of Map'],
    ['awaits', 'must return plain JSON, but returned an instance of Promise'],
    ['spins', 'did not end within'],
  ]) {
    it(`should fail the job and go on serving if its function ${reason}`, async () => {
      // The time-out is shorter than the endless function's deadline, so the node must extend it.
      const limits = { attemptsMax: 2, backoffMs: 0, deadlineMs: 100, visibilityMs: 80 };
      await ask('submit', { id: 'bad', function: name, input: [7], ...limits });
      await world.sleep(1000);
      await ask('submit', { id: 'good', function: 'shout', input: 'hi' });
      assert.equal(await take(), null);
      await world.sleep(500);
      const { error } = await jobOf('bad');
      assert.ok(
        error.includes(`the function ${name} ${reason}`) && error.endsWith('(input [7], attempt 2)'),
        error,
      );
      assert.equal((await jobOf('good')).effect, 'HI');
    });
  }

  it('should take only functions from a module', () => {
    assert.ok(node.functions.shout);
    assert.throws(() => schedulerNode({ limit: 5 }), /"limit" is not a function/);
  });

  it('should refuse a bad request and name its field', async () => {
    const deep = JSON.parse('['.repeat(100) + ']'.repeat(100));
    for (const [path, body, expected] of [
      ['submit', {}, /"id" must be/],
      ['submit', { id: 'a@b' }, /without "@"/],
      ['submit', { id: 'a', afer: [] }, /no field "afer".*after/],
      ['submit', { id: 'a', after: ['a'] }, /unknown-dependency: "a"/],
      ['submit', { id: 'a', attemptsMax: 0 }, /"attemptsMax" must be an integer from 1/],
      ['submit', { id: 'a', function: 'toString' }, /one of sum, shout/],
      ['submit', { id: 'a', input: deep }, /"input" must not contain more than 64 levels/],
      ['submit', { id: 'a', input: 'x'.repeat(20_000) }, /"input" must not contain more than 16384/],
      ['schedule', { id: 'a', cron: '0 0 30 2 *' }, /a date that exists/],
      ['unschedule', { id: 'a' }, /unknown-schedule/],
      ['ack', { id: 'a' }, /"attempt" must be/],
      ['job', { id: 'a' }, /unknown-job/],
    ])
      assert.match(await ask(path, body), expected);
    await ask('submit', { id: 'a' });
    assert.equal((await ask('summary')).counts.ready, 1);
  });
});
