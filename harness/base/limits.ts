/**
 * The largest sizes that splitbrain accepts, wherever they are given: as options, in a suite, in a file or to a
 * function. Beyond them, a typo would fill the memory before the first line of output. Each group is a table in
 * docs/reference/limits.md, which `npm run tool -- reference` writes.
 */
import { UsageError } from './errors.ts';
import { formatCount } from './words.ts';

export interface Limit {
  /** Durations are in milliseconds, and sizes in bytes. */
  readonly most: number;
  /** `1,000 nodes` */
  readonly words: string;
  /** What the limit applies to, for the manual. */
  readonly scope: string;
}

const HOUR_MS = 3_600_000;
const MIB = 2 ** 20;

const limit = (count: number, unit: string, scope: string, size = 1): Limit => ({
  most: count * size,
  words: `${formatCount(count)} ${unit}`,
  scope,
});

const options = {
  nodes: limit(250, 'nodes', '`--nodes`, `--node-count`, `--spares`, `--workers`, and `nodes` in a target'),
  /** The nodes of a cluster share a subnet with 256 addresses, and begin at .11. */
  dockerNodes: limit(240, 'nodes in Docker', '`--runtime docker`'),
  guestNodes: limit(15, 'nodes in a guest', '`--runtime vm`'),
  replicas: limit(50, 'replicas', 'One service of a Compose file'),
  clients: limit(10_000, 'clients', '`--concurrency`, after `2n` is multiplied by the number of nodes'),
  rate: limit(10_000_000, 'operations per second', '`--rate`'),
  duration: limit(10_000, 'hours', 'Durations such as `--time-limit` and `--budget`', HOUR_MS),
  simulatedDelay: limit(1, 'hour', 'A delay in `--sim`', HOUR_MS),
  faults: limit(250_000, 'faults in a run', '`--time-limit` divided by `--interval`, times the fault types'),
  operations: limit(1_000_000, 'operations in a run', '`rate` times `timeLimit` in `clusterProperty`'),
  runs: limit(10_000_000, 'runs', '`--runs`, and `runs` in a suite'),
  trials: limit(10_000, 'runs under each fault', '`cap --runs`'),
  jobs: limit(1024, 'jobs at once', '`--jobs`'),
  shards: limit(10_000, 'shards', 'The total in `--shard`'),
  /** Each running pod needs a kubectl process on this machine. */
  pods: limit(500, 'pods', '`--shards`'),
  keys: limit(1_000_000, 'keys', '`--key-count`'),
  steps: limit(10_000, 'steps in a transaction', '`--max-txn-length`'),
  partitions: limit(10_000, 'partitions', '`--partitions`'),
};

const files = {
  /** A longer text does not fit into a string. */
  text: limit(
    500,
    'MiB of text',
    "A schedule, a repro, a run's JSON file, or the SQL file of a `setup`",
    MIB,
  ),
  /** Checkers recurse into values, and survive this depth. Real histories nest less than twenty deep. */
  nesting: limit(500, 'levels of nesting', 'JSON files and histories'),
  composeFile: limit(1, 'MiB', 'A Compose file, or a file of its variables', MIB),
  mountCopy: limit(1024, 'MiB', 'A writable bind mount in a Compose file, which splitbrain copies', MIB),
  guestFiles: limit(100_000, 'files in an image', 'What a guest takes from this machine'),
};

const messages = {
  decodedBody: limit(256, 'MiB in a decoded body', 'A response that the HTTP helpers decompress', MIB),
  /** The largest messages are Raft snapshots. */
  message: limit(16, 'MiB in a message', 'What one node of a node program sends to another', MIB),
  request: limit(8, 'MiB in a request', 'What a client sends to a node program', MIB),
};

const histories = {
  /** A read of a set of ten million numbers fits. Twice as much could overflow an array. */
  historyEntry: limit(
    128,
    'MiB',
    'One line or entry. A history that is one JSON or EDN list may be a longer line',
    MIB,
  ),
};

/** The entries must fit into the heap of the harness, and into that of the checkers. */
const logs = {
  logLines: limit(4_000_000, 'lines', 'The logs of all nodes of a run together'),
  logBytes: limit(500, 'MiB', 'The same logs', MIB),
};

const races = {
  /** Recorded bodies stay in memory. */
  recordedBody: limit(
    1,
    'MiB',
    'The body of a recorded request. A larger request is served, but not raced',
    MIB,
  ),
  pairs: limit(1000, 'pairs', 'One recording, or one test. With more, the search cannot pass'),
  changes: limit(500_000, 'changed rows in a trial', 'Each PostgreSQL database. With more, the search stops'),
  mysqlRows: limit(1_000_000, 'rows in MySQL', 'All tables of MySQL or MariaDB. With more, the search stops'),
};

const memory = {
  checkerHeap: limit(4, 'GiB of heap', 'The checkers of one run of `test`, `explore` or `suite`', 1024 * MIB),
};

export const LIMIT_GROUPS = { options, files, messages, histories, logs, races, memory };

export const LIMITS = { ...options, ...files, ...messages, ...histories, ...logs, ...races, ...memory };

/** Returns the value, or throws a UsageError that begins with `place`. `given` is the value in the user's words. */
export function withinLimit(limit: Limit, place: string, value: number, given = formatCount(value)): number {
  if (value <= limit.most) return value;
  throw new UsageError(`${place}: ${atMost(limit)[1]}, got ${given}`);
}

/** The arguments for `max` of a schema: `z.int().max(...atMost(LIMITS.nodes))`. */
export function atMost({ most, words }: Limit): [most: number, message: string] {
  return [most, `expected at most ${words}`];
}
