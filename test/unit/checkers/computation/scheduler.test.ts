/** The checkers of task queues accept one true history, and reject each forgery of it. */
import assert from 'node:assert/strict';
import type { History } from '../../../../harness/history/operation.ts';
import target from '../../../../targets/scheduler/target.ts';
import { jobs } from '../../../../targets/workloads/jobs.ts';
import { StoryWorld } from '../../../support/targets/story-world.ts';
import { drawn } from '../drawn.ts';

async function record(): Promise<History> {
  const world = await StoryWorld.up(target);
  try {
    const act = world.actor();
    await act('submit', { id: 'a', visibilityMs: 100, backoffMs: 0 });
    await act('submit', { id: 'doomed', attemptsMax: 1 });
    await act('submit', { id: 'orphan', after: ['doomed'] });
    await act('submit', { id: 'b', after: ['a'], delayMs: 1000 });
    await act('work', { token: 'slow', holdMs: 50, extend: true, end: 'vanish' });
    await act('work', { token: 'fails', holdMs: 200, end: 'fail' });
    await act('work', { token: 'commits', holdMs: 0, end: 'ack' });
    await act('work', { token: 'idle', holdMs: 0, end: 'ack' });
    await act('run', { id: 'sum', function: 'sum', input: [1, 2], returns: 3 });
    await act('submit', { id: 'cron', recurs: { everySeconds: 1, times: 2 } });
    await world.sleep(3000);
    await act('drain');
    await act('audit');
    return world.history;
  } finally {
    await world.stop();
  }
}

const check = (name: string, history: History, startedMs?: number) =>
  jobs.checkers
    .find((checker) => checker.name === name)
    .check(history, { logs: {}, startedMs, timeoutMs: 1000 });

/** Each forgery changes the audit's jobs, which it gets by id and as a list, or the history. */
const FORGERIES = [
  ['jobs-kept', 'lost', 'a missing job', (_, all) => all.shift()],
  ['jobs-kept', 'lost', 'a skipped occurrence', (_, all) => all.pop()],
  ['jobs-kept', 'lost', 'a death with attempts left', ({ a }) => (a.state = 'dead')],
  ['jobs-kept', 'duplicated', 'a repeated occurrence', (_, all) => all.push({ ...all.at(-1) })],
  ['jobs-kept', 'invented', 'an unknown job', ({ a }, all) => all.push({ ...a, id: 'z' })],
  ['jobs-kept', 'invented', 'an extra occurrence', (_, all) => all.push({ ...all.at(-1), id: 'cron@2000' })],
  ['jobs-kept', 'changed', 'a dropped dependency', ({ b }) => (b.spec.after = [])],
  ['jobs-kept', 'changed', 'a job that was only seen done', ({ sum }) => (sum.state = 'ready')],
  ['jobs-kept', 'past the last attempt', 'endless retries', ({ doomed }) => (doomed.state = 'ready')],
  ['job-effects', 'not committed once', 'two commits', ({ a }) => (a.attempts[0].state = 'committed')],
  ['job-effects', 'not fenced', 'a run after the commit', ({ a }) => a.attempts.push(a.attempts[0])],
  ['job-effects', 'forgotten', 'an attempt with two workers', ({ a }) => (a.attempts[0].token = 'other')],
  ['job-effects', 'wrongly answered', 'a lost commit', ({ a }) => (a.attempts[1].state = 'expired')],
  ['job-effects', 'with a wrong effect', 'a stale effect', ({ a }) => (a.effect = 'slow')],
  ['job-effects', 'with a wrong effect', 'a wrong result', ({ sum }) => (sum.effect = 4)],
  ['job-dependencies', 'started too soon', 'a wrong order', ({ a }) => (a.spec.after = ['b'])],
  ['job-dependencies', 'stranded', 'an endless wait', ({ orphan }) => (orphan.state = 'blocked')],
  ['job-priority', 'overtaken', 'an ignored priority', ({ doomed }) => (doomed.spec.priority = 1)],
  ['job-priority', 'overtaken', 'an ignored age', ({ doomed }) => (doomed.submitted.index = 0)],
  ['job-timing', 'early', 'an ignored delay', ({ a }) => (a.spec.delayMs = 500)],
  ['job-timing', 'early', 'an ignored back-off', ({ a }) => (a.spec.backoffMs = 500)],
  ['job-timing', 'cut short', 'an early expiry', ({ a }) => (a.spec.visibilityMs = 500)],
  ['job-timing', 'cut short', 'an ignored extension', ({ a }) => a.attempts[0].renewedAt--],
  ['job-timing', 'late', 'an idle worker beside a due job', ({ b }) => (b.spec.delayMs = 0)],
  ['queue-clock', 'shifted', 'a jump', (_, __, history) => (history[3].value.moment.time += 200)],
];

describe('checkers of task queues', () => {
  let recorded: History;
  before(async () => void (recorded = await record()));

  for (const { name, applies } of jobs.checkers) {
    it(`should accept the true history, but not without its audit or its jobs: ${name}`, () => {
      assert.equal(check(name, recorded).valid, true);
      assert.equal(check(name, recorded.slice(0, -1)).valid, 'unknown');
      const onlyAudit = structuredClone(recorded.slice(-2));
      onlyAudit[1].value.jobs = [];
      assert.equal(check(name, onlyAudit).valid, 'unknown');
      assert.deepEqual([applies(recorded), applies(onlyAudit)], [true, name !== 'job-dependencies']);
    });
  }

  for (const [name, kind, what, forge] of FORGERIES) {
    it(`should reject ${what}: ${name}`, () => {
      const history = structuredClone(recorded);
      const all = history.at(-1).value.jobs;
      forge(Object.fromEntries(all.map((job) => [job.id, job])), all, history);
      const { valid, summary, problems } = check(name, history);
      assert.equal(valid, false);
      assert.ok(summary.includes(kind), summary);
      for (const { sentence } of problems) assert.doesNotMatch(sentence, /command \d|undefined/);
    });
  }

  it('should end the time of an early attempt at its start, even if the clock of the queue is wrong', () => {
    const history = structuredClone(recorded);
    const [job] = history.at(-1).value.jobs;
    job.spec.after = ['b'];
    const [asked, answered] = history.filter(({ f }) => f === 'work').map(({ time }) => time);
    const startMs = Math.ceil(asked / 1e6) + 1;
    const problems = [0, 60_000, -60_000].map(
      (skewMs) =>
        check('job-dependencies', history, job.attempts[0].started.time - startMs + skewMs).problems[0],
    );
    assert.deepEqual(
      problems.map(({ window }) => window[1]),
      [startMs * 1e6, asked, answered],
    );
    assert.equal(problems[0].culprit, undefined);
  });

  it('should end the time of a missing job at the audit', () => {
    const history = structuredClone(recorded);
    history.at(-1).value.jobs.shift();
    assert.deepEqual(check('jobs-kept', history).problems[0].window, [history[0].time, history.at(-1).time]);
  });

  it('should draw the attempt that started too soon beside its dependency', () => {
    const history = structuredClone(recorded);
    history.at(-1).value.jobs[0].spec.after = ['b'];
    const [{ culprit, figures }] = check('job-dependencies', history).problems;
    const [own, dependency] = drawn(figures[0]);
    assert.equal(history[culprit].value.token, 'slow');
    assert.match(own, /^a \| submitted \| !attempt 1 by process \d+: expired \| attempt 2 .*: committed$/);
    assert.match(dependency, /^b \| submitted[^!]*$/);
  });
});
