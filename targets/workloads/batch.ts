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
import { readEveryKey } from './keys.ts';
import { examples } from '../lib/batch-jobs/index.ts';

const CLASSICS = ['word-count', 'inverted-index', 'sort', 'page-rank', 'join', 'k-means'];
const MOST = { lines: 12, splits: 4, oddSplits: 6, partitions: 6, parameter: 3 };
const FETCH_MS = [25, 100, 1500];
/** Time between two operations, over all clients. A job costs as much as hundreds of reads and writes. */
const GAP_MS = 80;

/** The system must remember this many jobs that ended. */
export const JOBS_KEPT = 32;
/** With so little memory, a task spills after a few records, and merges its spills in several passes. */
const SPILL_BYTES = [150, 400, 1000];
/** With these, a cache holds no partition, a few, or all. */
const CACHE_BYTES = [300, 1000, 3000, 100_000];
/** The shares of jobs with a wrong line or with no line, of those that are cancelled or followed, and of odd lines. */
const SHARE = { wrong: 0.1, empty: 0.05, cancelled: 0.3, followed: 0.6, odd: 0.25 };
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
  summary: 'run batch jobs on small inputs: word count, inverted index, sort, PageRank, a join and k-means',
  operations: {
    submit: '{ key, value: { name, lines, parameters, … } } stores the input lines, and starts the job',
    result:
      '{ key } waits for the end of the job; returns { state, parts, counters } or { state, parts, error }',
    drain: 'waits for all jobs to finish; after 5 s, it also succeeds if the oldest job makes progress',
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
  // Each client can leave a job running. On a slow network, a cluster ends only one or two in a second.
  finalLimitMs: 60_000,
  checkers: [batchResult(examples, JOBS_KEPT)],
};

type Draw = (names: readonly string[], random: Random) => JsonObject;

function spillingJob(names: readonly string[], random: Random): JsonObject {
  const usual = submission(random, random.pick(names));
  const wrong = random.chance(SHARE.wrong) ? ['left,1,from a spreadsheet'] : [];
  return { ...usual, lines: [...(usual.lines as string[]), ...wrong], spillBytes: random.pick(SPILL_BYTES) };
}

/** How the lines of a job lie in files. */
export type Layout = {
  /** The lines are shared out among this many files, so some may be empty. */
  readonly files: number;
  /** The number of chunks of each file. */
  readonly chunks: number;
  /** The beginning of each file, and the end of each line. */
  readonly start: string;
  readonly end: string;
  /** Whether the last line of a file lacks its end. */
  readonly isOpen: boolean;
};

/** Changes of a line that leave it fit for each job. A job that takes only numbers fails by the last, as it should. */
const ODD_LINES: readonly ((line: string) => string[])[] = [
  (line) => ['', line],
  (line) => [line, ''],
  (line) => [line, line, line],
  (line) => [line.replace(' ', ' '.repeat(200))],
  (line) => [`${line} ü€😀`],
];

function oddJob(names: readonly string[], random: Random): JsonObject {
  const { lines: usual, partitions, spillBytes, ...rest } = spillingJob(names, random);
  const lines = (random.chance(SHARE.empty) ? [] : (usual as string[])).flatMap((line) =>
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
    splitBytes: Math.ceil((1 + lines.join('\n').length) / (1 + random.int(MOST.oddSplits))),
    backups: random.pick(['none', 'stragglers', 'all']),
    cacheBytes: random.pick(CACHE_BYTES),
    ...(random.chance(0.8) && { partitions }),
    ...(random.chance(0.5) && { spillBytes }),
  };
}

/** Each client paces itself, so that a cancellation follows its submission at once. */
function spilling(
  name: string,
  summary: string,
  names: readonly string[],
  draw: Draw = spillingJob,
): Workload {
  const steps = (random: Random, concurrency: number): Generator =>
    sequence(
      op('submit', draw(names, random)),
      ...(random.chance(SHARE.cancelled) ? [op('cancel', { afterMs: random.int(CANCEL_MS) })] : []),
      untilOk(delay(GAP_MS, RESULTS)),
      ...(random.chance(SHARE.followed) ? [op('events', draw === oddJob ? 'new' : null)] : []),
      sleep(random.int(2 * SPILLING_GAP_MS * concurrency)),
    );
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
  'run batch jobs with so little memory that they spill to disk, and cancel some of them',
  FOLDING,
);

export const lineages = spilling(
  'lineages',
  'run batch jobs that spill to disk, including a graph search that uses union, distinct, take and checkpoints',
  [...FOLDING, ...new Array<string>(4).fill('reachable')],
);

const ODD_SUMMARY =
  'run batch jobs that spill to disk, on several files with empty, long and repeated lines and mixed line endings';
const ODD_NAMES = [...FOLDING, 'frequent', 'frequent', 'frequent'];

export const oddSpills = spilling('odd-spills', ODD_SUMMARY, ODD_NAMES, oddJob);

export const oddLineages = spilling(
  'odd-lineages',
  `${ODD_SUMMARY}, and with small caches`,
  [...ODD_NAMES, 'reachable', 'page-rank'],
  oddJob,
);
