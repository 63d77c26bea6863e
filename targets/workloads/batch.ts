/**
 * Small batch jobs, one after another on each client. The inputs have a few lines and tiny splits. So a job has many
 * tasks for faults to hit, and its whole input and output fit into the history.
 */
import { batchEnds } from '../../checkers/computation/batch-ends.ts';
import { batchResult } from '../../checkers/computation/batch-result.ts';
import {
  concurrentKeys,
  defer,
  delay,
  fromFunction,
  once,
  onKey,
  op,
  repeat,
  sequence,
  sleep,
  untilOk,
  type Generator,
} from '../../harness/generator/index.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import { createRandom, type Random } from '../../harness/base/random.ts';
import type { Workload } from '../../harness/run/target.ts';
import { readEveryKey } from './keys.ts';
import { examples } from '../lib/batch-jobs/index.ts';

const CLASSICS = ['word-count', 'inverted-index', 'sort', 'page-rank', 'join', 'k-means'];
const MOST = { lines: 12, splits: 4, partitions: 6, parameter: 3 };
const FETCH_MS = [25, 100, 1500];
/** Time between two operations, over all clients. A job costs as much as hundreds of reads and writes. */
const GAP_MS = 80;

/** The system must remember this many jobs that ended. */
export const JOBS_KEPT = 32;
/** With so little memory, a task spills after a few records, and merges its spills in several passes. */
const SPILL_BYTES = [150, 400, 1000];
/** The share of jobs with a wrong line, and the shares of those that are cancelled or followed. */
const SHARE = { wrong: 0.1, cancelled: 0.3, followed: 0.6 };
/** A cancellation comes up to this long after the submission, and so sometimes too late. */
const CANCEL_MS = 250;
/** The mean time between two jobs that spill, over all clients. */
const SPILLING_GAP_MS = 400;

const RESULTS = repeat(op('result'));

function submission(random: Random, name = random.pick(CLASSICS)): JsonObject {
  const upTo = (most: number): number => 1 + random.int(most);
  const lines = [...examples[name].generate(random, upTo(MOST.lines))];
  return {
    name,
    lines,
    parameters: Object.fromEntries(examples[name].parameters.map((each) => [each, upTo(MOST.parameter)])),
    partitions: upTo(MOST.partitions),
    splitBytes: Math.ceil((1 + lines.join('\n').length) / upTo(MOST.splits)),
    // Eager backup tasks and short fetch limits make attempts of tasks and stages race. Results must not change.
    backups: random.pick(['stragglers', 'all']),
    fetchMs: random.pick(FETCH_MS),
    // The examples always end, and watching a deadline would take longer than their tiny tasks.
    deadlineMs: null,
  };
}

function job(): Generator {
  const submit = fromFunction((_, { random }) => ({ f: 'submit', value: submission(random) }));
  return sequence(once(submit), untilOk(RESULTS));
}

export const batch: Workload = {
  name: 'batch',
  summary: 'run word count, inverted index, sort, PageRank, a join and k-means on small inputs',
  operations: {
    submit: '{ key, value: { name, lines, parameters, … } } stores the lines, and starts the job',
    result:
      '{ key } waits for the end of the job; returns { state, parts, counters } or { state, parts, error }',
    drain: 'succeeds if no job is running, or after 5 s of attempts if the oldest job ends or advances',
  },
  generator: () =>
    delay(
      GAP_MS,
      concurrentKeys(1, (index) => `job-${index}`, job),
    ),
  // A new job must end, and so must all jobs that the faults have hit.
  progressGenerator() {
    const submit = op('submit', submission(createRandom('progress'), 'word-count'));
    const steps = [submit, op('drain')].map((step) => untilOk(delay(GAP_MS, repeat(step))));
    return onKey('progress', sequence(...steps));
  },
  // The newest jobs come first, because their results may not have been read yet.
  finalGenerator: ({ keys }) => readEveryKey(keys.toReversed(), () => delay(GAP_MS, RESULTS)),
  checkers: [batchResult(examples, JOBS_KEPT)],
};

function spillingJob(names: readonly string[], random: Random): JsonObject {
  const usual = submission(random, random.pick(names));
  const wrong = random.chance(SHARE.wrong) ? ['left,1,from a spreadsheet'] : [];
  return { ...usual, lines: [...(usual.lines as string[]), ...wrong], spillBytes: random.pick(SPILL_BYTES) };
}

/** Each client paces itself, so that a cancellation follows its submission at once. */
function spilling(name: string, summary: string, names: readonly string[]): Workload {
  const steps = (random: Random, concurrency: number): Generator =>
    sequence(
      op('submit', spillingJob(names, random)),
      ...(random.chance(SHARE.cancelled) ? [op('cancel', { afterMs: random.int(CANCEL_MS) })] : []),
      untilOk(delay(GAP_MS, RESULTS)),
      ...(random.chance(SHARE.followed) ? [op('events')] : []),
      sleep(random.int(2 * SPILLING_GAP_MS * concurrency)),
    );
  return {
    ...batch,
    name,
    summary,
    operations: {
      ...batch.operations,
      cancel: '{ key, value: { afterMs } } waits, and cancels the job; returns { state }',
      events: '{ key } returns the states that the events of the job name',
    },
    generator: ({ concurrency }) =>
      concurrentKeys(
        1,
        (index) => `job-${index}`,
        () => defer(({ random }) => steps(random, concurrency)),
      ),
    checkers: [...batch.checkers, batchEnds],
  };
}

const FOLDING = [...CLASSICS, 'fingerprint', 'fingerprint'];

export const spills = spilling(
  'spills',
  'run batch jobs with so little memory that they spill, and cancel some',
  FOLDING,
);

export const lineages = spilling(
  'lineages',
  'as spills, with a graph search that uses union, distinct, take and checkpoints',
  [...FOLDING, ...new Array<string>(4).fill('reachable')],
);
