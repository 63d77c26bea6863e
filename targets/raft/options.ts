/**
 * Options of a Raft node: those that all logs with a leader share, and leases for reads.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import { flag, optionsOf } from '../lib/options.ts';
import { LOG_DEFAULTS, LOG_SETTINGS, type LogOptions } from '../lib/replicated-log/options.ts';

export interface RaftOptions extends LogOptions {
  /**
   * True: a leader with a lease answers reads without asking a majority (section 6.4.1). That relies on
   * clocks.
   */
  readonly leaseReads: boolean;
}

export const DEFAULTS: RaftOptions = { ...LOG_DEFAULTS, leaseReads: false };

/**
 * Merges the given options into the defaults. Throws a UsageError that names an unknown or impossible option.
 */
export function raftOptions(given: JsonObject): RaftOptions {
  return optionsOf<RaftOptions>('raft', DEFAULTS, { ...LOG_SETTINGS, leaseReads: flag }, given);
}
