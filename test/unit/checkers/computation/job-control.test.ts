/** The checkers of `job-control` accept a true history with forgotten records, and reject each forgery of it. */
import assert from 'node:assert/strict';
import target from '../../../../targets/scheduler/target.ts';
import { jobControl } from '../../../../targets/workloads/jobs.ts';
import { StoryWorld } from '../../../support/targets/story-world.ts';

const TICK = { id: 'tick', recurs: { everySeconds: 1, times: 9 } };

async function record() {
  const world = await StoryWorld.up({ ...target, options: { ...target.options, keepJobs: 5 } });
  try {
    const act = world.actor();
    let count = 0;
    const work = (end: string) => act('work', { token: `work ${count++}`, holdMs: 0, end });
    await act('submit', { id: 'old' });
    await work('ack');
    await act('submit', { id: 'again', attemptsMax: 1 });
    await act('submit', { id: 'stopped' });
    await act('submit', { id: 'orphan', after: ['stopped'], inMs: 100 });
    await act('reuse', 'submit');
    await work('fail');
    await work('vanish');
    await act('cancel', { id: 'stopped' });
    await act('cancel', { id: 'old' });
    await act('inspect');
    await act('retry', 0);
    await act('retry', 0);
    await work('ack');
    for (const [f, value] of [
      ['schedule', TICK],
      ['unschedule', { id: 'tick' }],
      ['schedule', TICK],
    ]) {
      await act(f, value);
      await world.sleep(2000);
    }
    await act('reuse', 'schedule');
    await act('drain');
    await act('resend', 0);
    await act('inspect');
    await act('audit');
    return { history: world.history, logs: { n1: world.cluster.entries('n1') } };
  } finally {
    await world.stop();
  }
}

/** Two schedules find the queue full. One has its job late, and the other is removed before it has any. */
async function recordFull() {
  const world = await StoryWorld.up({ ...target, options: { ...target.options, queueBytes: 2000 } });
  try {
    const act = world.actor();
    await act('submit', { id: 'large', input: 'x'.repeat(2000), delayMs: 1500 });
    await act('schedule', TICK);
    await act('submit', { id: 'once', recurs: { everySeconds: 1, times: 1 } });
    await world.sleep(1200);
    await act('work', { token: 'too early', holdMs: 0, end: 'ack' });
    await act('unschedule', { id: 'tick' });
    await world.sleep(1000);
    await act('run', { id: 'sum', function: 'sum', input: [1], returns: 1 });
    await act('audit');
    return { history: world.history, entries: world.cluster.entries('n1') };
  } finally {
    await world.stop();
  }
}

describe('the checkers of job-control, with a full queue', () => {
  it('should allow late and missing occurrences only while the queue says that it is full', async () => {
    const { history, entries } = await recordFull();
    const failed = (n1) =>
      jobControl.checkers
        .filter((checker) => checker.check(history, { logs: { n1 }, timeoutMs: 1000 }).valid === false)
        .map(({ name }) => name);
    assert.deepEqual(failed(entries), []);
    const untold = failed(entries.filter(({ event }) => event !== 'schedules-wait'));
    assert.ok(untold.includes('job-timing') && untold.includes('job-schedules'), untold.join());
  });
});

/** The parts of a run that forgeries change. `job` finds forgotten records too. */
function partsOf({ history, logs }) {
  const audit = history.at(-1).value;
  const jobs = [
    ...audit.jobs,
    ...logs.n1.flatMap((entry) => (entry.event === 'forgotten' && entry.job) || []),
  ];
  return {
    audit,
    logs,
    job: (id: string) => jobs.find((job) => job.id === id),
    result: (f: string, nth = 0) =>
      history.filter((entry) => entry.f === f && entry.type === 'ok')[nth].value,
  };
}

const FORGERIES = [
  ['jobs-kept', 'lost', 'a job that is gone without a trace', ({ logs }) => (logs.n1 = [])],
  ['jobs-kept', 'lost', 'a job forgotten while it waits', ({ job }) => (job('old').state = 'ready')],
  [
    'jobs-kept',
    'duplicated',
    'a forgotten job submitted again',
    ({ job, audit }) => audit.jobs.push({ ...job('old'), submitted: audit.moment }),
  ],
  [
    'jobs-kept',
    'lost',
    'no attempts after a retry',
    ({ job }) => Object.assign(job('again'), { state: 'dead', attempts: job('again').attempts.slice(0, 1) }),
  ],
  [
    'job-timing',
    'late',
    'a dead letter that never runs again',
    ({ job }) =>
      Object.assign(job('again'), {
        state: 'ready',
        ended: null,
        attempts: job('again').attempts.slice(0, 1),
      }),
  ],
  [
    'job-dependencies',
    'stranded',
    'a wait for a cancelled job',
    ({ job }) => (job('orphan').state = 'blocked'),
  ],
  [
    'job-cancel',
    'wrongly accepted',
    'a cancelled job that is done',
    ({ job }) => (job('stopped').state = 'done'),
  ],
  ['job-cancel', 'not stopped', 'a cancelled job with an effect', ({ job }) => (job('stopped').effect = 1)],
  [
    'job-cancel',
    'not stopped',
    'an attempt that goes on',
    ({ job }) => (job('stopped').attempts[0].ended = null),
  ],
  [
    'job-cancel',
    'wrongly refused',
    'a refusal for an open job',
    ({ result }) => (result('cancel', 1).moment.index = result('submit').moment.index),
  ],
  [
    'job-cancel',
    'wrongly refused',
    'a refusal that cancels',
    ({ result }) => (result('cancel').accepted = false),
  ],
  [
    'job-cancel',
    'not asked for',
    'the wrong job cancelled',
    ({ job }) => (job('orphan').state = 'cancelled'),
  ],
  ['job-retry', 'wrongly accepted', 'an ignored retry', ({ job }) => job('again').revivals.pop()],
  [
    'job-retry',
    'wrongly refused',
    'a refusal for a job that could run',
    ({ job }) => (job('orphan').spec.after = []),
  ],
  [
    'job-retry',
    'not asked for',
    'a job sent back twice',
    ({ job }) => job('again').revivals.push(job('again').revivals[0]),
  ],
  ['job-schedules', 'lost', 'a missing occurrence of the second period', ({ audit }) => audit.jobs.pop()],
  [
    'job-schedules',
    'invented',
    'an occurrence after the removal',
    ({ audit, result }) => {
      const time = Math.ceil(result('unschedule').moment.time / 1000) * 1000;
      audit.jobs.push({ ...audit.jobs.at(-1), id: `tick@${new Date(time).toISOString()}` });
    },
  ],
  [
    'job-schedules',
    'wrongly accepted',
    'an ignored removal',
    ({ logs }) => (logs.n1.find(({ schedule }) => schedule).schedule.ended = null),
  ],
  [
    'job-schedules',
    'not asked for',
    'a schedule that stops by itself',
    ({ audit }) => (audit.schedules[0].ended = audit.moment),
  ],
  [
    'job-schedules',
    'wrongly refused',
    'a refusal to add again',
    ({ result }) => (result('schedule', 1).accepted = false),
  ],
  [
    'job-copies',
    'wrongly accepted',
    'a copy that makes a job',
    ({ audit, job, result }) => {
      audit.jobs.push({ ...job('old'), submitted: result('resend').moment });
      result('resend').accepted = true;
    },
  ],
  ['jobs-kept', 'changed', 'a job that has lost its start time', ({ job }) => (job('orphan').spec.at = 0)],
  ['job-ids', 'wrongly accepted', 'an id used twice', ({ result }) => (result('reuse').accepted = true)],
  [
    'job-ids',
    'wrongly refused',
    'a wrong reason for a job',
    ({ result }) => (result('reuse').reason = 'outdated'),
  ],
  [
    'job-ids',
    'wrongly refused',
    'a wrong reason for a schedule',
    ({ result }) => (result('reuse', 1).reason = 'outdated'),
  ],
  ['job-lists', 'wrongly listed', 'a hidden dead letter', ({ result }) => result('inspect').dead.ids.pop()],
  [
    'job-lists',
    'wrongly listed',
    'a hidden schedule',
    ({ result }) => result('inspect', 1).schedules.ids.pop(),
  ],
  [
    'job-lists',
    'wrongly listed',
    'a wrong count',
    ({ result }) => result('inspect', 1).summary.counts.done++,
  ],
];

describe('checkers of job-control', () => {
  let recorded;
  before(async () => void (recorded = await record()));

  const check = (name: string, { history, logs }) =>
    jobControl.checkers.find((checker) => checker.name === name).check(history, { logs, timeoutMs: 1000 });

  for (const { name } of jobControl.checkers) {
    it(`should accept the true history: ${name}`, () => {
      const { valid, summary } = check(name, recorded);
      assert.equal(valid, true, summary);
    });
  }

  for (const [name, kind, what, forge] of FORGERIES) {
    it(`should reject ${what}: ${name}`, () => {
      const run = JSON.parse(JSON.stringify(recorded));
      forge(partsOf(run));
      const { valid, summary } = check(name, run);
      assert.equal(valid, false);
      assert.ok(summary.includes(kind), summary);
    });
  }
});
