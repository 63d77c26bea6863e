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
import type { Workload } from '../../harness/run/target/workload.ts';
import { examples } from '../lib/batch-jobs/index.ts';
import { readEveryKey } from './keys.ts';

const BASIC_JOBS = ['word-count', 'inverted-index', 'sort', 'page-rank', 'join', 'k-means'];
const MAX = { lines: 12, splits: 4, oddSplits: 6, partitions: 6, parameter: 3 };
const FETCH_MS = [25, 100, 1500];
/** Time between two operations, over all clients. A job costs as much as hundreds of reads and writes. */
const GAP_MS = 80;

/** The system must remember this many jobs that ended. */
export const JOBS_KEPT = 32;
/** With so little memory, a task spills after a few records, and merges its spills in several passes. */
const SPILL_BYTES = [150, 400, 1000];
/** With these, a cache holds no partition, a few, or all. */
const CACHE_BYTES = [300, 1000, 3000, 100_000];
const SHARE = {
  /** Of jobs. A `followed` job also has its event log read. */
  malformed: 0.1,
  empty: 0.05,
  cancelled: 0.3,
  followed: 0.6,
  /** Of the lines of a job. */
  odd: 0.25,
};
/** A cancellation comes up to this long after the submission, and so sometimes too late. */
const CANCEL_MS = 250;
/** The mean time between two jobs that spill, over all clients. */
const SPILLING_GAP_MS = 400;

const RESULTS = repeat(op('result'));

function submission(random: Random, name = random.pick(BASIC_JOBS)): JsonObject {
  const upTo = (most: number): number => 1 + random.int(most);
  const lines = [...examples[name].generate(random, upTo(MAX.lines))];
  return {
    name,
    lines,
    parameters: Object.fromEntries(
      examples[name].parameters.map((parameter) => [parameter, upTo(MAX.parameter)]),
    ),
    partitions: upTo(MAX.partitions),
    splitBytes: Math.ceil((1 + lines.join('\n').length) / upTo(MAX.splits)),
    // Eager backup tasks and short fetch limits make attempts of tasks and stages race. Results must not change.
    backups: random.pick(['stragglers', 'all']),
    fetchMs: random.pick(FETCH_MS),
    // The examples always end, and watching a deadline would take longer than their tiny tasks.
    deadlineMs: null,
  };
}

const jobKey = (index: number): string => `job-${index}`;

function job(): Generator {
  const submit = fromFunction((_, { random }) => ({ f: 'submit', value: submission(random) }));
  return sequence(once(submit), untilOk(RESULTS));
}

export const batch: Workload = {
  name: 'batch',
  summary: 'run batch jobs on small inputs: word count, inverted index, sort, PageRank, a join and k-means',
  operations: {
    submit: '{ key, value: { name, lines, parameters, … } } stores the input lines, and starts the job',
    result:
      '{ key } waits for the end of the job; returns { state, parts, counters } or { state, parts, error }',
    drain: 'waits for all jobs to finish; after 5 s, it also succeeds if the oldest job makes progress',
  },
  generator: () => delay(GAP_MS, concurrentKeys(1, jobKey, job)),
  // A new job must end, and so must all jobs that the faults have hit.
  progressGenerator() {
    const submit = op('submit', submission(createRandom('progress'), 'word-count'));
    const steps = [submit, op('drain')].map((step) => untilOk(delay(GAP_MS, repeat(step))));
    return onKey('progress', sequence(...steps));
  },
  // The newest jobs come first, because their results may not have been read yet.
  finalGenerator: ({ keys }) => readEveryKey(keys.toReversed(), () => delay(GAP_MS, RESULTS)),
  // Each client can leave a job running. On a slow network, a cluster ends only one or two in a second.
  finalLimitMs: 60_000,
  checkers: [batchResult(examples, JOBS_KEPT)],
};

function spillingJob(names: readonly string[], random: Random): JsonObject {
  const base = submission(random, random.pick(names));
  const malformed = random.chance(SHARE.malformed) ? ['left,1,from a spreadsheet'] : [];
  return {
    ...base,
    lines: [...(base.lines as string[]), ...malformed],
    spillBytes: random.pick(SPILL_BYTES),
  };
}

/** How the input lines of a job are stored in files. */
export type Layout = {
  /** The lines are shared out among this many files, so some may be empty. */
  readonly files: number;
  readonly chunks: number;
  /** The beginning of each file, and the end of each line. */
  readonly start: string;
  readonly end: string;
  /** Whether the last line of a file lacks its end. */
  readonly isOpen: boolean;
};

/** Unusual but valid forms of a line. The last one correctly fails a job that expects only numbers. */
const ODD_LINES: readonly ((line: string) => string[])[] = [
  (line) => ['', line],
  (line) => [line, ''],
  (line) => [line, line, line],
  (line) => [line.replace(' ', ' '.repeat(200))],
  (line) => [`${line} ü€😀`],
];

function oddJob(names: readonly string[], random: Random): JsonObject {
  const { lines: generated, partitions, spillBytes, ...rest } = spillingJob(names, random);
  const plainLines = random.chance(SHARE.empty) ? [] : (generated as string[]);
  const lines = plainLines.flatMap((line) =>
    random.chance(SHARE.odd) ? random.pick(ODD_LINES)(line) : line,
  );
  const layout: Layout = {
    files: random.pick([1, 1, 2, 3]),
    // An upload takes many round trips, and on a bad network it misses the operation's timeout.
    chunks: random.pick([1, 1, 1, 2, 3]),
    start: random.pick(['', '', '\uFEFF']),
    end: random.pick(['\n', '\r\n']),
    isOpen: random.chance(0.5),
  };
  return {
    ...rest,
    lines,
    layout,
    // A split of a few bytes can begin or end within a character, a line end or the byte-order mark.
    splitBytes: Math.ceil((1 + lines.join('\n').length) / (1 + random.int(MAX.oddSplits))),
    backups: random.pick(['none', 'stragglers', 'all']),
    cacheBytes: random.pick(CACHE_BYTES),
    // Jobs that omit these settings test the engine's defaults.
    ...(random.chance(0.8) && { partitions }),
    ...(random.chance(0.5) && { spillBytes }),
  };
}

function spillingWorkload(
  name: string,
  summary: string,
  names: readonly string[],
  input: 'plain' | 'odd' = 'plain',
): Workload {
  const steps = (random: Random, concurrency: number): Generator => {
    const parts = [op('submit', input === 'odd' ? oddJob(names, random) : spillingJob(names, random))];
    if (random.chance(SHARE.cancelled)) parts.push(op('cancel', { afterMs: random.int(CANCEL_MS) }));
    parts.push(untilOk(delay(GAP_MS, RESULTS)));
    if (random.chance(SHARE.followed)) parts.push(op('events', input === 'odd' ? 'new' : null));
    // Each client paces itself, because a shared rate would delay the cancellation of a job.
    return sequence(...parts, sleep(random.int(2 * SPILLING_GAP_MS * concurrency)));
  };
  return {
    ...batch,
    name,
    summary,
    operations: {
      ...batch.operations,
      cancel: '{ key, value: { afterMs } } waits, and cancels the job; returns { state }',
      events:
        '{ key } returns the job states in the job\'s event log; with the value "new", only those of unread events',
    },
    generator: ({ concurrency }) =>
      concurrentKeys(1, jobKey, () => defer(({ random }) => steps(random, concurrency))),
    checkers: [...batch.checkers, batchEnds],
  };
}

/** A name that is listed several times is picked more often. */
const SPILLING_JOBS = [...BASIC_JOBS, 'fingerprint', 'fingerprint'];

export const spills = spillingWorkload(
  'spills',
  'run batch jobs with so little memory that they spill to disk, and cancel some of them',
  SPILLING_JOBS,
);

export const lineages = spillingWorkload(
  'lineages',
  'run batch jobs that spill to disk, including a graph search that uses union, distinct, take and checkpoints',
  [...SPILLING_JOBS, ...new Array<string>(4).fill('reachable')],
);

const ODD_SUMMARY =
  'run batch jobs that spill to disk, on several files with empty, long and repeated lines and mixed line endings';
const ODD_NAMES = [...SPILLING_JOBS, 'frequent', 'frequent', 'frequent'];

export const oddSpills = spillingWorkload('odd-spills', ODD_SUMMARY, ODD_NAMES, 'odd');

export const oddLineages = spillingWorkload(
  'odd-lineages',
  `${ODD_SUMMARY}, and with small caches`,
  [...ODD_NAMES, 'reachable', 'page-rank'],
  'odd',
);
