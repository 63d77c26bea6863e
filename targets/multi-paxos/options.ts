/**
 * Options of a Multi-Paxos node: those that all logs with a leader share, and leases for reads.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { flag, optionsOf } from '../lib/options.ts';
import { LOG_DEFAULTS, LOG_SETTINGS, type LogOptions } from '../lib/replicated-log/options.ts';

export interface PaxosOptions extends LogOptions {
  /**
   * True: a leader with a lease answers reads without asking a majority. That relies on the monotonic clocks
   * of the nodes running at nearly the same rate. Without it, safety does not depend on any clock. Default
   * false.
   */
  readonly readLeases: boolean;
}

export const DEFAULTS: PaxosOptions = { ...LOG_DEFAULTS, maxInflight: 4, readLeases: false };

/**
 * Merges the given options into the defaults. Throws a UsageError that names an unknown or impossible option.
 */
export function paxosOptions(given: JsonObject): PaxosOptions {
  return optionsOf<PaxosOptions>('multi-paxos', DEFAULTS, { ...LOG_SETTINGS, readLeases: flag }, given);
}
