/**
 * Producers and unreliable workers at a task queue. Workers fail, vanish, and acknowledge after their timeout, so
 * retries and fencing happen even without faults. Submissions and work alternate, because priorities show only in a
 * long queue, and a job that runs early or late shows best in an empty one.
 *
 * `job-control` adds an operator's requests, and copies of requests that arrive long after they were answered.
 */
import {
  jobCancel,
  jobCopies,
  jobIds,
  jobRetry,
  jobSchedules,
} from '../../checkers/computation/scheduler/controls.ts';
import { jobLists } from '../../checkers/computation/scheduler/lists.ts';
import { jobDependencies, jobPriority } from '../../checkers/computation/scheduler/order.ts';
import { jobEffects, jobsKept } from '../../checkers/computation/scheduler/outcomes.ts';
import type { Shift, Spec, Submission } from '../../checkers/computation/scheduler/records.ts';
import { jobTiming, queueClock } from '../../checkers/computation/scheduler/timing.ts';
import { fromFunction, op, phases, repeat, timeLimit } from '../../harness/generator/index.ts';
import type { Invocation } from '../../harness/client/client.ts';
import type { Random } from '../../harness/base/random.ts';
import type { Workload } from '../../harness/run/target/workload.ts';
import { retried } from './keys.ts';

/** Operations in a round. Each round begins with its submissions, and its jobs depend only on each other. */
const ROUND = { operations: 40, submissions: 12 };
const VISIBILITY_MS = 200;
/** Limits for the final drain. Its time limit leaves room for the audit that follows. */
const DRAIN = { perClient: 3, limitMs: 5000 };
const FAILING_CALL = { function: 'sum', input: 'no list' };

function pickPolicy(random: Random): Partial<Spec> {
  return {
    priority: random.int(4),
    visibilityMs: VISIBILITY_MS,
    attemptsMax: 2 + random.int(4),
    backoffMs: random.pick([0, 50, 150]),
    backoffMsMax: 500,
  };
}

function addition(number: number): Omit<Submission, 'id'> {
  return { function: 'sum', input: [number, 1], returns: number + 1 };
}

function submission(index: number, random: Random): Submission {
  const earlier = Array.from({ length: index % ROUND.operations }, (_, back) => `job ${index - 1 - back}`);
  const call = random.chance(0.8) ? addition(index) : FAILING_CALL;
  const job = { id: `job ${index}`, ...pickPolicy(random) };
  const dependencies = random.chance(0.3)
    ? { after: random.shuffle(earlier).slice(0, 1 + random.int(3)) }
    : {};
  const delay = random.chance(0.2) ? { delayMs: random.int(1000) } : {};
  const hasFunction = random.chance(0.1);
  return { ...job, ...dependencies, ...delay, ...(hasFunction && call) };
}

function pickWork(index: number, random: Random): Shift {
  const isSlow = random.chance(0.2);
  return {
    token: `work ${index}`,
    holdMs: isSlow ? VISIBILITY_MS + random.int(VISIBILITY_MS) : random.int(20),
    extend: isSlow && random.chance(0.3),
    end: random.chance(0.75) ? 'ack' : random.pick(['fail', 'fail', 'vanish'] as const),
  };
}

/** Cron fields, after the seconds, that match at all times. If both are given, the day or the weekday must match. */
const ALWAYS_FIELDS = [
  '0-59 0-23 1-31 jan-dec sun-sat',
  '* * * 1-12 1-7',
  '*/1 * 1-31 * MON',
  '0-29,30-59 * 31 * 0-6',
];

function pickCron(everySeconds: number, random: Random): string {
  const step = `/${everySeconds}`;
  return `${random.pick([`*${step}`, `0-59${step}`, `0,${everySeconds}-59${step}`])} ${random.pick(ALWAYS_FIELDS)}`;
}

/** Only the runs of a search write schedules as cron expressions. */
function pickOperation(index: number, random: Random, isSearch: boolean): Invocation {
  if (index % ROUND.operations < ROUND.submissions) return { f: 'submit', value: submission(index, random) };
  if (random.chance(0.98)) return { f: 'work', value: pickWork(index, random) };
  const recurs = { everySeconds: 1 + random.int(2), times: 1 + random.int(4) };
  const schedule = isSearch ? { ...recurs, cron: pickCron(recurs.everySeconds, random) } : recurs;
  return { f: 'submit', value: { id: `cron ${index}`, recurs: schedule, ...pickPolicy(random) } };
}

export const jobs: Workload = {
  name: 'jobs',
  summary:
    'submit jobs with priorities, delays, recurrences and dependencies; unreliable workers run the jobs',
  operations: {
    submit:
      '{ value: { id, priority, after, delayMs, inMs, recurs, … } } adds a job; returns { moment, submitted }',
    run: 'submits a job, and waits until it is done',
    work:
      '{ value: { token, holdMs, extend, end } } takes a job, holds it, then acknowledges, fails or abandons it; ' +
      'returns { moment, job, extended, accepted }',
    drain:
      'takes and acknowledges jobs until all jobs have ended or time runs out; ' +
      'repeats `work` for this, and returns its last result',
    audit:
      'returns the records of all jobs and recurring jobs that the queue still stores: { moment, jobs, schedules }',
  },
  generator({ contention, keyLife }) {
    const isSearch = contention !== undefined || keyLife !== undefined;
    return fromFunction((index, { random }) => pickOperation(index, random, isSearch));
  },
  // `run` proves progress, because its job must be submitted, dispatched, run and acknowledged.
  progressGenerator: () => {
    const attempts = fromFunction((index) => ({
      f: 'run',
      value: { id: `late job ${index}`, priority: 100, visibilityMs: 2000, ...addition(index) },
    }));
    return retried(attempts);
  },
  finalGenerator: ({ concurrency }) =>
    phases(
      timeLimit(DRAIN.limitMs, repeat(op('drain'), DRAIN.perClient * concurrency)),
      retried(repeat(op('audit'))),
    ),
  checkers: [jobsKept, jobEffects, jobDependencies, jobPriority, jobTiming, queueClock],
};

/** The operator's requests by their position in a round. The positions are fixed, so a short run has them all. */
const CONTROLS: Readonly<Partial<Record<number, string>>> = {
  12: 'schedule',
  13: 'run',
  15: 'cancel',
  16: 'reuse',
  18: 'resend',
  19: 'reuse',
  21: 'cancel',
  24: 'retry',
  27: 'resend',
  30: 'inspect',
  33: 'retry',
  36: 'unschedule',
  39: 'resend',
};
/** Few ids, so that each is removed and added again. An id always has the same fields. */
const SCHEDULES = [5, 5, 1, 3].map((times, number) => ({
  id: `tick ${number}`,
  recurs: { everySeconds: 1, times },
  visibilityMs: VISIBILITY_MS,
}));
/** This input is just below the size limit. */
const LARGE_INPUT = 'x'.repeat(16_000);

function pickControlOperation(index: number, random: Random): Invocation {
  const round = Math.floor(index / ROUND.operations);
  const position = index % ROUND.operations;
  const f = CONTROLS[position] ?? (position < ROUND.submissions ? 'submit' : 'work');
  switch (f) {
    case 'submit': {
      const job = { ...submission(index, random), attemptsMax: 1 + random.int(3) };
      // The first job of a round always fails, so there are dead letters, and jobs that die with them.
      if (position === 0) return { f, value: { id: job.id, ...FAILING_CALL, attemptsMax: 1 } };
      // Some of these times are already past.
      if (position % 4 === 1) return { f, value: { ...job, inMs: random.int(1000) - 200 } };
      return { f, value: random.chance(0.01) ? { input: LARGE_INPUT, ...job } : job };
    }
    case 'run':
      return { f, value: { id: `sum ${index}`, priority: 100, visibilityMs: 500, ...addition(index) } };
    case 'work':
      return { f, value: pickWork(index, random) };
    case 'cancel':
      return { f, value: { id: `job ${index - position + random.int(ROUND.submissions)}` } };
    case 'reuse':
      return { f, value: random.pick(['submit', 'schedule']) };
    case 'schedule':
      return { f, value: SCHEDULES[round % SCHEDULES.length] };
    case 'unschedule':
      return { f, value: { id: SCHEDULES[Math.max(0, round - random.int(3)) % SCHEDULES.length].id } };
    case 'inspect':
      return { f, value: null };
    default:
      // `retry` and `resend` take a relative position in a list.
      return { f, value: random.next() };
  }
}

export const jobControl: Workload = {
  ...jobs,
  name: 'job-control',
  summary:
    'run the jobs workload while clients cancel jobs, requeue dead-letter jobs, change schedules ' +
    'and repeat old requests',
  operations: {
    ...jobs.operations,
    cancel: '{ value: { id } } cancels a job; returns { request, id, moment, accepted }',
    retry:
      '{ value: 0 to 1 } requeues the job at this relative position in the dead-letter queue; ' +
      'returns the same fields as cancel',
    schedule: '{ value: { id, recurs } } adds or re-adds a schedule; returns the same fields as cancel',
    unschedule: '{ value: { id } } removes a schedule; returns the same fields as cancel',
    resend:
      "{ value: 0 to 1 } resends the command at this relative position among the client's earlier commands; " +
      'returns the same fields as cancel',
    reuse:
      "{ value: 'submit' or 'schedule' } repeats the client's last request of that type with a " +
      'different priority; returns the same fields as cancel',
    inspect:
      'returns the IDs of dead-letter jobs and schedules, and the job counts: { dead, schedules, summary }',
  },
  generator: () => fromFunction((index, { random }) => pickControlOperation(index, random)),
  mayFail: ['retry', 'resend', 'reuse'],
  checkers: [...jobs.checkers, jobCancel, jobRetry, jobSchedules, jobCopies, jobIds, jobLists],
};
