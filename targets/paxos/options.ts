/** Options of a Paxos node. */
import { count, createOptionParser, defaultValues, option, positive, range } from '../lib/options.ts';
import { STORE_BYTES_DEFAULT } from '../lib/replicated-log/options.ts';

const OPTIONS = {
  /** A message without an answer is sent again after this time. */
  resendMs: option(positive, 300),
  /**
   * [base, limit]: after the nth rejected ballot, a proposer waits for a random time up to base × 2^n, but at
   * most `limit`.
   */
  backOffMs: option<readonly [number, number]>(range, [10, 400]),
  /** After its first rejection, a ballot has this long to succeed. Then the proposer tries a higher one. */
  stallMs: option(positive, 1000),
  /** A node gives up on a client's request after this time. */
  patienceMs: option(positive, 10_000),
  /** A node takes no more proposals once its keys and values have this size. */
  maxStoreBytes: option(count, STORE_BYTES_DEFAULT),
  /** The journal is rewritten once it has doubled, and grown by this much. Every ballot adds a record. */
  journalBytes: option(count, 2 ** 17),
};

export const DEFAULTS = defaultValues(OPTIONS);

export const paxosOptions = createOptionParser('paxos', OPTIONS);
