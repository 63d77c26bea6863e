/**
 * Options of a node. With the defaults, every read meets every write: of three owners, two confirm a write and two
 * answer a read, so at least one owner does both. Lower numbers answer faster, and give up that promise.
 */
import { UsageError } from '../../harness/base/errors.ts';
import type { JsonObject } from '../../harness/base/json.ts';
import { count, flag, optionsOf, type Setting } from '../lib/options.ts';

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
}

export const DEFAULTS: DynamoOptions = {
  n: 3,
  r: 2,
  w: 2,
  sloppy: false,
  lastWriterWins: false,
  forgetAt: 1000,
};

const SETTINGS: Readonly<Record<keyof DynamoOptions, Setting>> = {
  n: count,
  r: count,
  w: count,
  sloppy: flag,
  lastWriterWins: flag,
  forgetAt: count,
};

/** Throws a UsageError that names the option that is unknown or impossible. */
export function dynamoOptions(given: JsonObject, nodes: number): DynamoOptions {
  const options = optionsOf('dynamo-kv', DEFAULTS, SETTINGS, given);
  const { n, r, w } = options;
  if (n > nodes) throw tooLarge('n', n, `there are ${nodes} nodes`);
  if (r > n) throw tooLarge('r', r, `a key has ${n} owners`);
  if (w > n) throw tooLarge('w', w, `a key has ${n} owners`);
  return options;
}

function tooLarge(option: string, value: number, why: string): UsageError {
  return new UsageError(`dynamo-kv option "${option}" is ${value}, and ${why}`);
}
