/**
 * Options of a Paxos node.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { count, optionsOf, positive, range } from '../lib/options.ts';
import { STORE_BYTES_DEFAULT } from '../lib/replicated-log/options.ts';

/** All times are in milliseconds. */
export type PaxosOptions = {
  /** A message without an answer is sent again after this time. */
  readonly resendMs: number;
  /**
   * [base, limit]: after the nth rejected ballot, a proposer waits for a random time up to base × 2^n, but at
   * most `limit`.
   */
  readonly backOffMs: readonly [number, number];
  /** After its first rejection, a ballot has this long to succeed. Then the proposer tries a higher one. */
  readonly stallMs: number;
  /** A node gives up on a client's request after this time. */
  readonly patienceMs: number;
  /** A node takes no more proposals once its keys and values have this size. */
  readonly maxStoreBytes: number;
  /** The journal is rewritten once it has doubled, and grown by this much. Every ballot adds a record. */
  readonly journalBytes: number;
};

export const DEFAULTS: PaxosOptions = {
  resendMs: 300,
  backOffMs: [10, 400],
  stallMs: 1000,
  patienceMs: 10_000,
  maxStoreBytes: STORE_BYTES_DEFAULT,
  journalBytes: 2 ** 17,
};
const SETTINGS = {
  resendMs: positive,
  backOffMs: range,
  stallMs: positive,
  patienceMs: positive,
  maxStoreBytes: count,
  journalBytes: count,
};

/**
 * Merges the given options into the defaults. Throws a UsageError that names an unknown or impossible option.
 */
export function paxosOptions(given: JsonObject): PaxosOptions {
  return optionsOf<PaxosOptions>('paxos', DEFAULTS, SETTINGS, given);
}
