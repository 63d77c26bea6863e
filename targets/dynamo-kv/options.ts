/**
 * Options of a node. With the defaults, every read meets every write: of three owners, two confirm a write and two
 * answer a read, so at least one owner does both. Lower numbers answer faster, and give up that promise.
 */
import { UsageError } from '../../harness/base/errors.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import { count, flag, optionsOf, type Setting } from '../lib/options.ts';
import { PIECE_BYTES_MAX } from '../lib/sizes.ts';
import { FEW_KEYS } from './merkle-tree.ts';

export interface DynamoOptions {
  /** Number of owners of each key. */
  readonly n: number;
  /** Number of owners that must answer a read. */
  readonly r: number;
  /** Number of owners that must confirm a write. */
  readonly w: number;
  /** Whether another node can answer in place of an owner that does not, unless a request is `strict`. */
  readonly sloppy: boolean;
  /** Whether only the latest version by the coordinators' wall clocks is kept, in place of siblings. */
  readonly lastWriterWins: boolean;
  /** A node that holds tombstones of this many keys starts the rounds after which they are forgotten. */
  readonly forgetAt: number;
  /** A context that gains more ranges of dots in one era starts rounds, after which it shrinks. */
  readonly rangesMax: number;
  /** The most bytes of siblings in one message or answer. A larger version travels alone. */
  readonly pieceBytes: number;
  /** A Merkle tree with more keys is split into parts. */
  readonly leafKeys: number;
  /** Number of keys that a former owner hands over at the same time. */
  readonly keysAtOnce: number;
}

export const DEFAULTS: DynamoOptions = {
  n: 3,
  r: 2,
  w: 2,
  sloppy: false,
  lastWriterWins: false,
  forgetAt: 1000,
  rangesMax: 64,
  pieceBytes: PIECE_BYTES_MAX,
  leafKeys: FEW_KEYS,
  keysAtOnce: 16,
};

const SETTINGS: Readonly<Record<keyof DynamoOptions, Setting>> = {
  n: count,
  r: count,
  w: count,
  sloppy: flag,
  lastWriterWins: flag,
  forgetAt: count,
  rangesMax: count,
  pieceBytes: count,
  leafKeys: count,
  keysAtOnce: count,
};

/** Throws a UsageError that names the option that is unknown or impossible. */
export function dynamoOptions(given: JsonObject, nodes: number): DynamoOptions {
  const options = optionsOf('dynamo-kv', DEFAULTS, SETTINGS, given);
  const { n, r, w, pieceBytes } = options;
  if (n > nodes) throw tooLarge('n', n, `there are ${nodes} nodes`);
  if (r > n) throw tooLarge('r', r, `a key has ${n} owners`);
  if (w > n) throw tooLarge('w', w, `a key has ${n} owners`);
  if (pieceBytes > PIECE_BYTES_MAX)
    throw tooLarge('pieceBytes', pieceBytes, `a piece has at most ${PIECE_BYTES_MAX}`);
  return options;
}

function tooLarge(option: string, value: number, why: string): UsageError {
  return new UsageError(`dynamo-kv option "${option}" is ${value}, and ${why}`);
}
