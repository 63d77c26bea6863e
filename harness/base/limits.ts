/**
 * The largest sizes that splitbrain accepts, wherever they are given: as options, in a suite, in a file or to a
 * function. Beyond them, a typo would fill the memory before the first line of output. docs/reference/limits.md
 * states them.
 */
import { UsageError } from './errors.ts';
import { formatCount } from './words.ts';

export interface Limit {
  readonly most: number;
  /** `1,000 nodes` */
  readonly words: string;
}

const limit = (count: number, unit: string, size = 1): Limit => ({
  most: count * size,
  words: `${formatCount(count)} ${unit}`,
});

export const LIMITS = {
  nodes: limit(250, 'nodes'),
  guestNodes: limit(15, 'nodes in a guest'),
  guestFiles: limit(100_000, 'files in an image'),
  clients: limit(10_000, 'clients'),
  rate: limit(10_000_000, 'operations per second'),
  /** In milliseconds. */
  duration: limit(10_000, 'hours', 3_600_000),
  faults: limit(250_000, 'faults in a run'),
  operations: limit(1_000_000, 'operations in a run'),
  runs: limit(10_000_000, 'runs'),
  trials: limit(10_000, 'runs under each fault'),
  jobs: limit(1024, 'jobs at once'),
  keys: limit(1_000_000, 'keys'),
  steps: limit(10_000, 'steps in a transaction'),
  changes: limit(500_000, 'changed rows in a trial'),
  mysqlRows: limit(1_000_000, 'rows in MySQL'),
  /** In bytes. A longer text does not fit into a string. */
  text: limit(500, 'MiB of JSON', 2 ** 20),
  /** In bytes. */
  decodedBody: limit(256, 'MiB in a decoded body', 2 ** 20),
  nesting: limit(500, 'levels of nesting'),
};

/** Returns the value, or throws a UsageError that begins with `place`. `given` is the value in the user's words. */
export function withinLimit(limit: Limit, place: string, value: number, given = formatCount(value)): number {
  if (value <= limit.most) return value;
  throw new UsageError(`${place}: ${atMost(limit)[1]}, got ${given}`);
}

/** The arguments for `max` of a schema: `z.int().max(...atMost(LIMITS.nodes))`. */
export function atMost({ most, words }: Limit): [most: number, message: string] {
  return [most, `expected at most ${words}`];
}
