/** The scheduler as a target: a task queue on three Raft nodes, its claims, and its broken variants. */
import { agreement } from '../../checkers/replication/agreement.ts';
import { electionSafety } from '../../checkers/replication/election-safety.ts';
import { progress } from '../../checkers/replication/progress.ts';
import type { Audit, Decided, Forgotten } from '../../checkers/computation/scheduler/records.ts';
import { equal } from '../../harness/base/json.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import type { Happenings, Need } from '../../harness/run/target/claim.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import { logged, noNodeFails, progressOf, safe, succeeded, variantsBeside } from '../lib/claims.ts';
import { jobControl, jobs } from '../workloads/jobs.ts';
import { RULE_FIELDS } from '../raft/invariants.ts';
import { raftSearchOptions } from '../raft/options.ts';
import { client } from './client.ts';
import type { Digest } from './machine.ts';
import { DEFAULTS } from './options.ts';

function accepted(run: Happenings, f: string): Decided[] {
  return succeeded(run, f)
    .map(({ value }) => value as Decided)
    .filter((decision) => decision.accepted);
}

function need(unmet: string, isMet: Need['isMet']): Need {
  return { unmet, remedy: 'run longer', isMet };
}

const retriedJobDone = need('the run never had a job succeed on a retry', (run) =>
  succeeded(run, 'audit').some(({ value }) =>
    (value as Audit).jobs.some(({ state, attempts }) => state === 'done' && attempts.length > 1),
  ),
);
const cancelled = need('the run never cancelled a job', (run) => accepted(run, 'cancel').length > 0);
const sentBack = need('the run never requeued a dead-letter job', (run) => accepted(run, 'retry').length > 0);
const idInUse = need('the run never had a request reuse an ID', (run) =>
  succeeded(run, 'reuse').some(({ value }) => (value as Decided).reason === 'id-in-use'),
);
const addedAgain = need('the run never removed and re-added a schedule', (run) => {
  const added = accepted(run, 'schedule');
  return accepted(run, 'unschedule').some(({ id, moment }) =>
    added.some((later) => later.id === id && later.moment.index > moment.index),
  );
});
const copyOfForgotten = need('the run never repeated a request for a purged job', (run) => {
  const forgotten = logged(run, 'forgotten') as unknown as Forgotten[];
  const forgottenAt = new Map(forgotten.map(({ job, moment }) => [job?.id, moment.index]));
  const copies = succeeded(run, 'resend').map(({ value }) => value as Decided);
  return copies.some(({ id, moment }) => moment.index > (forgottenAt.get(id) ?? Infinity));
});

export default defineTarget({
  name: 'scheduler',
  summary:
    'A durable task queue on Raft, with timeouts, retries, priorities, schedules, dependencies and ' +
    'a dead-letter queue.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 3,
  // Small enough that a test of half a minute takes snapshots, and forgets jobs and schedules.
  options: {
    snapshotThreshold: 2000,
    snapshotTrailing: 200,
    maxBatch: 128,
    keepJobs: 100,
    keepDeadLetters: 20,
    keepSchedules: 2,
    logForgotten: true,
  },
  upOptions: DEFAULTS,
  searchOptions: {
    ...raftSearchOptions(),
    // The queue has many commands, and a large state.
    snapshotThreshold: { least: 30, most: 500 },
    snapshotChunk: { least: 4000, most: 30_000 },
    // One round trip may carry a single batch. With fewer commands, 50 clients on a slow network would mostly time out.
    maxBatch: { least: 8, most: 32 },
    // A client must see its job done before the queue forgets it.
    keepJobs: { least: 8, most: 100 },
    keepDeadLetters: { least: 1, most: 20 },
    keepSchedules: { least: 1, most: 4 },
    queueBytes: { oneOf: [20_000, 60_000, DEFAULTS.queueBytes] },
    // An inspection needs all dead letters on one page.
    pageRecords: { least: 20, most: 50 },
  },
  unrecorded: [...RULE_FIELDS, 'digest'],
  invariants: {
    'replicas at one command have the same queue': (statuses) => {
      const digests = Object.values(statuses).map(({ digest }) => digest as Digest);
      return digests.every((digest) =>
        equal(digest, digests.find(({ index }) => index === digest.index) ?? digest),
      );
    },
  },
  client,
  workloads: [jobs, jobControl],
  checkers: [electionSafety, agreement, progress],
  claims: [
    safe('no accepted job is lost', 'jobs-kept'),
    safe('a job that is done has exactly one effect', 'job-effects', retriedJobDone),
    safe('jobs start after their dependencies', 'job-dependencies'),
    safe('jobs start by priority', 'job-priority'),
    safe("jobs are on time by the queue's clock", 'job-timing'),
    {
      property: "the queue's clock keeps real time",
      checker: 'queue-clock',
      under: { except: ['clock', 'files'] },
    },
    safe('a cancelled job has no effect', 'job-cancel', cancelled),
    safe('a dead letter that is sent back runs again', 'job-retry', sentBack),
    safe('a schedule runs exactly while it is added', 'job-schedules', addedAgain),
    safe('a late copy of a request changes nothing', 'job-copies'),
    safe('a forgotten job is not run again', 'job-copies', copyOfForgotten),
    safe('an id in use is refused for other fields', 'job-ids', idInUse),
    safe('lists and counts match the records', 'job-lists'),
    safe('one leader a term', 'election-safety'),
    safe('one command an index', 'agreement'),
    noNodeFails,
    progressOf('majority'),
  ],
  variants: variantsBeside(import.meta.url, {
    'unnumbered-ack': [
      "The queue accepts a worker's acknowledgement without checking which attempt it belongs to.",
      'job-effects',
    ],
    'early-removal': [
      'A job is removed from the queue when a worker takes it, before it has run.',
      'jobs-kept',
    ],
    'any-dependency': [
      'A job starts as soon as any one of its dependencies is done, instead of all of them.',
      'job-dependencies',
    ],
    'demoted-retry': ['A job loses its priority when it is retried.', 'job-priority'],
    'flat-backoff': ['The delay between retries of a job does not increase.', 'job-timing'],
    'waiting-only-cancel': ['Cancelling a job has no effect if the job is already running.', 'job-cancel'],
    'stuck-schedule': ['A schedule that is removed and added again never runs.', 'job-schedules'],
    'reused-token': [
      'A worker that repeats its request token gets the same job again after that attempt has ended.',
      'job-copies',
    ],
    'ignored-since': [
      "A delayed duplicate request is treated as new after the original's record was purged.",
      'job-copies',
    ],
  }),
});
