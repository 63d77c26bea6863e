/** Jobs that clients enqueue and an application's own workers run. The workers report each job with `ran`. */
import { countWaitingJobs, hasRepeatedJob, jobsRun } from '../../../checkers/application/jobs.ts';
import { delay, fromFunction } from '../../../harness/generator/index.ts';
import { RAN } from '../../../harness/history/external/background.ts';
import { type TypedWorkload, defineWorkload, is } from '../../../harness/run/target/define-workload.ts';
import { requireOptions } from '../messages/common.ts';

/** The options of `backgroundJobs.with()`. */
export interface BackgroundJobsOptions {
  /** With `at-least-once` (default), every accepted job must run. With `exactly-once`, no job may run twice either. */
  readonly delivery?: 'at-least-once' | 'exactly-once';
  /**
   * How long the queue may take to rerun a job whose worker has died, in milliseconds. At the end of a run, splitbrain
   * waits for missing jobs until none has run for this long. With `exactly-once`, it waits even if every job has run,
   * to catch duplicates. Default: 90,000.
   */
  readonly redeliveryMs?: number;
  /**
   * Set to true if an instance may stay idle while another instance runs the jobs, as with a single active consumer. By
   * default, each instance must run a job again after every fault.
   */
  readonly standby?: boolean;
}

/** Queues commonly hold a dead worker's lock for 30 s, and look for such jobs as often. */
const REDELIVERY_MS = 90_000;
/** The run waits for every job, so jobs must not be enqueued faster than a slow queue runs them. */
const GAP_MS = 40;

const operations = {
  enqueue: {
    does: '{ value } adds a job; the worker that runs the job must call `ran(value)`',
    value: is.number,
  },
};

const enqueueJobs = fromFunction((index) => ({ f: 'enqueue', value: index + 1 }));

function createWorkload(
  options: BackgroundJobsOptions,
): TypedWorkload<'background-jobs', typeof operations, 'jobs-run'> {
  requireOptions('background-jobs', options, {
    delivery: ['at-least-once', 'exactly-once'],
    redeliveryMs: 'ms',
    standby: [true, false],
  });
  const { delivery = 'at-least-once', redeliveryMs = REDELIVERY_MS, standby = false } = options;
  return defineWorkload({
    name: 'background-jobs',
    summary: `enqueue jobs for an application's workers; each job must run ${delivery.replaceAll('-', ' ')}`,
    operations,
    generator: () => delay(GAP_MS, enqueueJobs),
    background: {
      recurring: standby ? {} : { [RAN]: 'ran no job' },
      backlog: {
        count: countWaitingJobs,
        patienceMs: redeliveryMs,
        ...(delivery === 'exactly-once' && { mayRecur: (history) => !hasRepeatedJob(history) }),
      },
    },
    checkers: [jobsRun(delivery === 'exactly-once')],
  });
}

/**
 * A workload for an application with workers: every accepted job must run. `start` must return `enqueue`, and its
 * workers must call `ran`. `backgroundJobs.with({ delivery: 'exactly-once' })` also forbids a second run.
 * @example
 * import { Redis } from 'ioredis';
 * const system = app({
 *   uses: { broker: redis() },
 *   start({ broker, ran }) {
 *     const client = new Redis(broker.url);
 *     // If this worker is killed between `rpop` and `ran`, the job is lost. The workload reports that loss.
 *     setInterval(() => client.rpop('jobs').then((job) => job && ran(Number(job)), console.error), 10);
 *     return { enqueue: async ({ value }) => void (await client.lpush('jobs', Number(value))) };
 *   },
 * });
 * export default defineTarget({ name: 'jobs', system, workloads: [backgroundJobs] });
 */
export const backgroundJobs = { ...createWorkload({}), with: createWorkload };
