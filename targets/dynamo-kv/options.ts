/** Options of a node. With the defaults, `r + w > n`, so every strict read reaches an owner of the last write. */
import { UsageError } from '../../harness/base/errors.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import { count, flag, defaultValues, parseOptions, option, type OptionValues } from '../lib/options.ts';
import { PIECE_BYTES_MAX } from '../lib/sizes.ts';
import { FEW_KEYS } from './merkle-tree.ts';

const OPTIONS = {
  /** Number of owners of each key. */
  n: option(count, 3),
  /** Number of owners that must answer a read. */
  r: option(count, 2),
  /** Number of owners that must confirm a write. */
  w: option(count, 2),
  /** Whether another node can answer in place of an owner that does not, unless a request is `strict`. */
  sloppy: option(flag, false),
  /** Whether only the latest version by the coordinators' wall clocks is kept, in place of siblings. */
  lastWriterWins: option(flag, false),
  /** A node that holds tombstones of this many keys starts the rounds after which they are forgotten. */
  forgetAt: option(count, 1000),
  /** A context that gains more ranges of dots in one era starts rounds, after which it shrinks. */
  rangesMax: option(count, 64),
  /** The most bytes of siblings in one message or answer. A larger version travels alone. */
  pieceBytes: option(count, PIECE_BYTES_MAX),
  /** A Merkle tree with more keys is split into parts. */
  leafKeys: option(count, FEW_KEYS),
  /** Number of keys that a former owner hands over at the same time. */
  keysAtOnce: option(count, 16),
};

export type DynamoOptions = OptionValues<typeof OPTIONS>;

export const DEFAULTS = defaultValues(OPTIONS);

export function dynamoOptions(given: JsonObject, nodes: number): DynamoOptions {
  const options = parseOptions('dynamo-kv', OPTIONS, given);
  const { n, r, w, pieceBytes } = options;
  if (n > nodes) throw tooLarge('n', n, `there are only ${nodes} nodes`);
  if (r > n) throw tooLarge('r', r, `a key has only ${n} replicas`);
  if (w > n) throw tooLarge('w', w, `a key has only ${n} replicas`);
  if (pieceBytes > PIECE_BYTES_MAX)
    throw tooLarge('pieceBytes', pieceBytes, `the maximum is ${PIECE_BYTES_MAX}`);
  return options;
}

function tooLarge(name: string, value: number, why: string): UsageError {
  return new UsageError(`dynamo-kv option "${name}" is ${value}, but ${why}; choose a smaller value`);
}
