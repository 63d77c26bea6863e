/**
 * Options of a Multi-Paxos node: those that all logs with a leader share, and leases for reads.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { flag, defaultValues, parseOptions, count, option, type OptionValues } from '../lib/options.ts';
import { LOG_OPTIONS } from '../lib/replicated-log/options.ts';

const OPTIONS = {
  ...LOG_OPTIONS,
  maxInflight: option(count, 4),
  /**
   * True: a leader with a lease answers reads without asking a majority. That relies on the monotonic clocks
   * of the nodes running at nearly the same rate. Without it, safety does not depend on any clock.
   */
  readLeases: option(flag, false),
};

export type PaxosOptions = OptionValues<typeof OPTIONS>;

export const DEFAULTS = defaultValues(OPTIONS);

/**
 * Merges the given options into the defaults. Throws a UsageError that names an unknown or impossible option.
 */
export function paxosOptions(given: JsonObject): PaxosOptions {
  return parseOptions('multi-paxos', OPTIONS, given);
}
