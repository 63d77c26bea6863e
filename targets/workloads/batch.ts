/**
 * Small batch jobs, one after another on each client. The inputs have a few lines and tiny splits. So a job has many
 * tasks for faults to hit, and its whole input and output fit into the history.
 */
import { batchResult } from '../../checkers/computation/batch-result.ts';
import {
  concurrentKeys,
  delay,
  fromFunction,
  once,
  onKey,
  op,
  repeat,
  sequence,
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
    result: '{ key } waits for the end of the job; returns { state, parts, counters } or { state, error }',
    drain: 'succeeds if no job is running, or after 5 s of attempts if the oldest job ends',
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
  checkers: [batchResult(examples)],
};
