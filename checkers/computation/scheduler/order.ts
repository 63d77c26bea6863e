/**
 * Checks the order in which jobs start. It compares positions in the queue's order of commands, so concurrent
 * operations leave no ambiguity.
 */
import { byUrgency, listDispatches, indexOfDone } from './dispatches.ts';
import { flaw, queueChecker, quoted } from './checker.ts';
import { countAttempts, requestOf } from './evidence.ts';
import { failuresOf, phaseAt } from './lives.ts';
import { wrongAt } from './picture.ts';
import type { Submission } from './records.ts';

/** Fails if a job starts before its dependencies are done, or keeps waiting for a dependency that failed. */
export const jobDependencies = queueChecker({
  name: 'job-dependencies',
  rule: 'A job must wait for all its dependencies, and fail if any of them fails.',
  subjects: 'dependencies',
  // The audit may show no dependency, because the queue has forgotten those jobs.
  appliesTo: ({ jobs, accepted }) =>
    jobs.some(({ spec }) => spec.after.length > 0) ||
    accepted.some(({ call }) => ((call.invoke.value as Submission).after ?? []).length > 0),
  count: ({ jobs }) => jobs.reduce((total, { spec }) => total + spec.after.length, 0),
  *flaws(evidence) {
    const { jobs, byId, horizon } = evidence;
    for (const job of jobs) {
      const { id, spec, submitted, attempts } = job;
      const start = attempts.at(0)?.started.index ?? Infinity;
      for (const other of spec.after) {
        const dependency = byId.get(other);
        const done = indexOfDone(dependency);
        const focus = { calls: [requestOf(other, evidence)], other: dependency && { job: dependency } };
        // The job was still open at a moment at which it existed and its dependency had failed.
        const isStranded = failuresOf(dependency).some(({ from, until }) => {
          const index = Math.max(from, submitted.index);
          return index < until && index <= horizon.index && phaseAt(index, job) === 'open';
        });
        if (start <= horizon.index && start <= done) {
          const when = done === Infinity ? 'is not done' : `was done only at command ${done}`;
          const explanation = `The job started at command ${start}, but its dependency ${quoted(other)} ${when}.`;
          const sentence = `${quoted(id)} started although ${quoted(other)}, which it depends on, was not done.`;
          yield flaw('started too soon', id, explanation, {
            ...focus,
            sentence,
            wrong: [1],
            at: [attempts[0].started],
          });
        } else if (isStranded) {
          const explanation = `Dependency ${quoted(other)} was dead-lettered or cancelled, but the job kept waiting.`;
          yield flaw('stranded', id, explanation, focus);
        }
      }
    }
  },
});

/** Fails if a worker does not get the oldest due job of the highest priority. */
export const jobPriority = queueChecker({
  name: 'job-priority',
  rule: 'A worker must get the due job with the highest priority, and the oldest among equals.',
  subjects: 'job attempts',
  count: countAttempts,
  *flaws(evidence) {
    for (const { job, waiting, moment, call } of listDispatches(evidence)) {
      if (job === undefined || waiting === undefined || byUrgency(waiting.job, job) >= 0) continue;
      const { priority } = waiting.job.spec;
      const rival =
        job.spec.priority === priority ? 'was submitted later' : `has priority ${job.spec.priority}`;
      const explanation =
        `The job has priority ${priority} and was due at command ${moment.index}. ` +
        `The worker got ${quoted(job.id)}, which ${rival}.`;
      const wrong = job.attempts.filter(({ started }) => started === moment).map(({ attempt }) => attempt);
      yield flaw('overtaken', waiting.job.id, explanation, {
        calls: [call, requestOf(job.id, evidence)],
        sentence:
          `${quoted(waiting.job.id)} was due with priority ${priority}, ` +
          `but a worker got ${quoted(job.id)}, which ${rival}.`,
        marks: [wrongAt(moment.time, 'due, but skipped')],
        other: { job, wrong },
        at: [moment],
      });
    }
  },
});
