/** Folds the events of batch jobs, and shows them in the terminal and on the page. */
import assert from 'node:assert/strict';
import type { LogEntry } from '../../../../../harness/history/checker.ts';
import { jobPage, jobsSection } from '../../../../../targets/batch/report/jobs-section.ts';
import { html } from '../../../../../harness/stock/html-report.ts';
import { printable } from '../../../../../harness/base/words.ts';
import { attemptWords, newsOf, progressLine } from '../../../../../targets/batch/report/job-words.ts';
import { JobBook, jobsIn, tasksOf, type Job } from '../../../../../checkers/computation/jobs.ts';
import { jobEvents, oneTask, SECOND_COMMIT } from '../../../../support/targets/job-events.ts';
import { sampleRecord } from '../../../../support/run-record.ts';

const jobOf = (steps: string[]): Job => jobsIn({ n1: jobEvents('a', steps) })[0];
const attemptsOf = (steps: string[]): string[] => tasksOf(jobOf(steps))[0].attempts.map(attemptWords);

describe('jobs in logs', () => {
  it('should mark a second commit, unless the first one was lost before', () => {
    const isTwice = (...steps: string[]): boolean => tasksOf(jobOf(oneTask(...steps)))[0].committedTwice;
    assert.equal(isTwice(...SECOND_COMMIT), true);
    assert.equal(isTwice(...SECOND_COMMIT, '0.0 1 n2 lost'), true);
    assert.equal(isTwice('0.0 3 n4 lost', ...SECOND_COMMIT), true);
    assert.equal(isTwice('0.0 1 n2 lost', ...SECOND_COMMIT), false);
    assert.equal(isTwice('running', ...SECOND_COMMIT), false);
    assert.equal(isTwice('0.0 2 n3 discarded'), false);
  });

  it('should end running attempts at a restart of the master, and at the end of the job', () => {
    assert.deepEqual(attemptsOf(['running', '0.0 1 n2 running', 'running', '0.0 1 n3 running', 'failed']), [
      'attempt 1 on n2: lost (the master restarted)',
      'attempt 1 on n3: discarded (the job ended)',
    ]);
  });

  it('should begin in the middle of a job', () => {
    assert.deepEqual(attemptsOf(['3.4 2 n2 committed', '3.4 2 n2 lost']), [
      'attempt 2 on n2: committed, then lost',
    ]);
  });

  it('should keep time from going back with the clock', () => {
    const [job] = jobsIn({
      n1: jobEvents('a', oneTask()).map((entry) => ({ ...entry, time: entry.time % 30 })),
    });
    const [{ from, to }] = tasksOf(job)[0].attempts;
    assert.deepEqual([from, to, job.to], [20, 20, 20]);
  });

  it('should ignore entries of other targets that have the same names', () => {
    const fields = { time: 1, level: 'info', job: 'a', name: 'mail', attempt: 1, state: 'running' } as const;
    assert.deepEqual(jobsIn({ n1: ['job', 'stage', 'attempt'].map((event) => ({ ...fields, event })) }), []);
  });
});

describe('jobs in the terminal', () => {
  it('should keep a line for stages and for attempts out of the routine', () => {
    const book = new JobBook();
    const lines = jobEvents('a', oneTask('0.0 1 n2 lost', ...SECOND_COMMIT)).flatMap((entry) =>
      newsOf(book.take(entry) ?? assert.fail()),
    );
    assert.deepEqual(lines, [
      'running',
      'stage 0 (map) begins',
      'stage 0 (map): 1 of 1 task committed: 1 by n2',
      'task 0.0, attempt 1 on n2: committed, then lost',
      'task 0.0, attempt 2 on n3: running',
      'task 0.0, attempt 2 on n3: committed',
      'stage 0 (map): 1 of 1 task committed: 1 by n3',
      'succeeded after 70 ms, 1 stage, 1 task, 2 attempts (1 lost)',
    ]);
  });

  it('should count tasks in the live line', () => {
    const job = jobOf(['stage 0 5', '0.0 1 n10 committed', '0.1 1 n2 committed', '0.2 1 n2 running']);
    assert.equal(progressLine(job), 'stage 0 (map): 1 running, 2 of 5 tasks committed: 1 by n2, 1 by n10');
  });

  it('should escape control characters only', () => {
    assert.equal(printable('ä\u001b[2J\r'), String.raw`ä\x1b[2J\x0d`);
  });
});

describe('jobs on the page', () => {
  const record = sampleRecord({ valid: false, operations: 500 });

  it('should have no section in a run without jobs', async () => {
    assert.doesNotMatch(await html.render(record), /id="jobs"|href="#jobs"/);
  });

  it('should show the jobs with trouble first, and count those left out', async () => {
    const n1 = [
      ...Array.from({ length: 300 }, (_, index) => jobEvents(`calm${index}`, oneTask())),
      jobEvents('disturbed', oneTask('0.0 1 n2 lost', ...SECOND_COMMIT)),
      jobEvents('failed', ['running', 'failed']),
      jobEvents('twice', oneTask(...SECOND_COMMIT)),
      jobEvents('named', oneTask()),
    ].flat();
    const history = record.history.map((operation) => ({ ...operation, key: 'named' }));
    const page = await html.render({ ...record, history, logs: { n1 } });
    const ids = [...page.matchAll(/<strong>sort (\w+)</g)].map(([, id]) => id);
    assert.deepEqual(ids.slice(0, 5), ['named', 'twice', 'failed', 'disturbed', 'calm0']);
    assert.match(page, /omits 297 jobs: 297 without retries/);
    assert.equal(page.match(/Committed twice: task 0\.0/g)?.length, 1);
  });

  it('should bound the jobs with trouble as well', () => {
    const jobs = Array.from({ length: 25 }, () => jobOf(['stage 0 1', 'failed']));
    assert.match(jobsSection(jobs, new Map()).html, /omits 5 jobs: 5 failed/);
  });

  it('should bound a large job, and keep its disturbed tasks', () => {
    const commits = Array.from({ length: 10_000 }, (_, task) => `0.${task} 1 n2 committed`);
    const section = jobsSection([jobOf([...commits, '0.9999 1 n2 lost'])], new Map()).html;
    assert.match(section, /omit 7,000 attempts/);
    assert.match(section, /task 0\.9999, attempt 1 on n2: committed, then lost/);
    assert.ok(section.length < 1.5e6);
  });

  it('should show the texts of a job as text', () => {
    const text = '"><img>';
    const texts = { name: text, worker: text, why: text, error: text, counters: { [text]: text } };
    const n1 = jobEvents(text, oneTask(...SECOND_COMMIT)).map((entry): LogEntry => ({ ...entry, ...texts }));
    const page = jobPage(jobsIn({ n1 })[0], text);
    assert.match(page, /&lt;img&gt;/);
    assert.doesNotMatch(page, /<img/);
  });
});
