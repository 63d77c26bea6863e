/**
 * Checks that jobs are on time. There are two checkers, because only the second one needs correct clocks. `job-timing`
 * is exact, on the queue's clock: no attempt starts or expires early, and no worker gets nothing while a job is due.
 * `queue-clock` compares the queue's clock with the history's.
 */
import { NANOS_PER_MS } from '../../../harness/base/time.ts';
import type { Call } from '../../../harness/history/operation.ts';
import { listDispatches, dueAfter } from './dispatches.ts';
import { flaw, queueChecker, quoted, type Flaw } from './checker.ts';
import { countAttempts, type Evidence } from './evidence.ts';
import { period, wrongAt } from './picture.ts';
import type { Job } from './records.ts';

/** How far a healthy wall clock may drift from the history's clock. */
const TOLERANCE_MS = 100;

function* findEarly(job: Job): Generator<Flaw> {
  const { id, spec } = job;
  for (const [count, { attempt, started, renewedAt, state, ended }] of job.attempts.entries()) {
    const earlyMs = dueAfter(count, job) - started.time;
    const due = count === 0 ? 'the job was due' : `the back-off after attempt ${count} was over`;
    if (earlyMs > 0)
      yield flaw('early', id, `Attempt ${attempt} started ${earlyMs} ms before ${due}.`, {
        wrong: [attempt],
        at: [started],
        marks: [period('not due yet', started.time, started.time + earlyMs)],
      });
    if (state === 'expired' && ended !== null && ended.time < renewedAt + spec.visibilityMs) {
      const silentMs = ended.time - renewedAt;
      const when = `after ${silentMs} ms, before its timeout of ${spec.visibilityMs} ms`;
      yield flaw('cut short', id, `Attempt ${attempt} expired ${when}.`, { wrong: [attempt], at: [ended] });
    }
  }
}

function* findIgnoredExtensions({ worked, byId }: Evidence): Generator<Flaw> {
  for (const { job, extended } of worked.map(({ result }) => result)) {
    if (job === null || extended === undefined) continue;
    const record = byId.get(job.id)?.attempts.at(job.attempt - 1);
    if (record === undefined || record.renewedAt >= extended.time) continue;
    const explanation = `Attempt ${job.attempt} was granted an extension, but its timeout was not extended.`;
    const marks = [wrongAt(extended.time, 'extension granted')];
    yield flaw('cut short', job.id, explanation, { wrong: [job.attempt], at: [record.ended], marks });
  }
}

function* findLate(evidence: Evidence): Generator<Flaw> {
  for (const { job, waiting, moment, call } of listDispatches(evidence)) {
    if (job !== undefined || waiting === undefined) continue;
    const lateMs = moment.time - waiting.dueAt;
    const explanation = `A worker got no job at command ${moment.index}, ${lateMs} ms after this job was due.`;
    yield flaw('late', waiting.job.id, explanation, {
      calls: [call],
      at: [moment],
      sentence: `A worker got no job, although ${quoted(waiting.job.id)} had been due for ${lateMs} ms.`,
      marks: [wrongAt(moment.time, 'due, but a worker got no job')],
    });
  }
}

/** Fails if an attempt starts or expires early, or if a worker gets no job although a job is due. */
export const jobTiming = queueChecker({
  name: 'job-timing',
  rule: 'No attempt may start or expire early, and no worker may be left without work while a job is due.',
  subjects: 'job attempts',
  count: countAttempts,
  *flaws(evidence) {
    for (const job of evidence.jobs) yield* findEarly(job);
    yield* findIgnoredExtensions(evidence);
    yield* findLate(evidence);
  },
});

/**
 * Fails if the offset between the job queue's clock and the history's clock changed. The queue reads its clock within
 * each operation, so each operation bounds that offset.
 */
export const queueClock = queueChecker({
  name: 'queue-clock',
  rule: 'The clock of the queue must not jump or drift.',
  subjects: 'clock readings',
  count: ({ accepted, worked }) => accepted.length + worked.length,
  *flaws({ accepted, worked }) {
    let atLeast: { ms: number; call?: Call } = { ms: -Infinity };
    let atMost: typeof atLeast = { ms: Infinity };
    for (const { call, result } of [...accepted, ...worked]) {
      const low = result.moment.time - (call.completion?.time ?? Infinity) / NANOS_PER_MS;
      const high = result.moment.time - call.invoke.time / NANOS_PER_MS;
      if (low > atLeast.ms) atLeast = { ms: low, call };
      if (high < atMost.ms) atMost = { ms: high, call };
    }
    const movedMs = Math.round(atLeast.ms - atMost.ms);
    if (movedMs <= TOLERANCE_MS) return;
    const explanation =
      `Between these operations, the queue's clock gained or lost at least ${movedMs} ms. ` +
      'Jobs can be early or late by the same amount.';
    const calls = [atLeast.call, atMost.call];
    yield flaw('shifted', 'clock', explanation, {
      calls,
      at: calls,
      sentence: `The queue's clock gained or lost at least ${movedMs} ms between two operations.`,
    });
  },
});
