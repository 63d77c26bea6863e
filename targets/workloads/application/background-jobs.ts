/** Jobs that clients enqueue and an application's own workers run. The workers report each job with `ran`. */
import { countWaitingJobs, hasRepeatedJob, jobsRun } from '../../../checkers/application/jobs.ts';
import { delay, fromFunction } from '../../../harness/generator/index.ts';
import { RAN } from '../../../harness/history/external/background.ts';
import { type TypedWorkload, defineWorkload, is } from '../../../harness/run/define-workload.ts';
import { requireOptions } from '../messages/common.ts';

/** The options of `backgroundJobs.with()`. */
export interface BackgroundJobsOptions {
  /** `at-least-once` (default): every accepted job runs. `exactly-once`: and none runs twice. */
  readonly delivery?: 'at-least-once' | 'exactly-once';
  /**
   * How long the queue may take to run a job whose worker has died, in milliseconds. The run waits this long after the
   * queue has last advanced; with `exactly-once`, also when every job has run. Default: 90,000.
   */
  readonly redeliveryMs?: number;
  /**
   * Set this to true if an instance may run no jobs while another does, as with a single active consumer. By default,
   * each instance must run a job again after every fault.
   */
  readonly standby?: boolean;
}

/** Queues commonly hold a dead worker's lock for 30 s, and look for such jobs as often. */
const REDELIVERY_MS = 90_000;
/** The run waits for every job, so they must not come faster than a slow queue works. */
const GAP_MS = 40;

const operations = {
  enqueue: { does: '{ value } adds a job; the worker that does it calls ran(value)', value: is.number },
};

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
    summary: `enqueue jobs for an application's workers; each must run ${delivery.replaceAll('-', ' ')}`,
    operations,
    generator: () =>
      delay(
        GAP_MS,
        fromFunction((index) => ({ f: 'enqueue', value: index + 1 })),
      ),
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
 */
export const backgroundJobs = { ...createWorkload({}), with: createWorkload };
