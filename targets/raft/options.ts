/**
 * Options of a Raft node: those that all logs with a leader share, leases for reads, and a limit on a
 * leader's tenure.
 */
import type { JsonObject } from '../../harness/base/json.ts';
import type { OptionRange } from '../../harness/run/search-options.ts';
import { flag, natural, optionsOf } from '../lib/options.ts';
import { LOG_DEFAULTS, LOG_RANGES, LOG_SETTINGS, type LogOptions } from '../lib/replicated-log/options.ts';

export interface RaftOptions extends LogOptions {
  /**
   * True: a leader with a lease answers reads without asking a majority (section 6.4.1). That relies on
   * clocks.
   */
  readonly leaseReads: boolean;
  /** A leader hands over to another voter after this long. 0 means never. */
  readonly tenureMs: number;
}

export const DEFAULTS: RaftOptions = { ...LOG_DEFAULTS, leaseReads: false, tenureMs: 0 };

/** The ranges that suit any service on Raft. Whether it copes with few sessions or short tenures is its own matter. */
const RANGES: Readonly<Partial<Record<keyof RaftOptions, OptionRange>>> = {
  ...LOG_RANGES,
  maxInflight: { least: 1, most: 8 },
  leaseReads: { oneOf: [true] },
};

/** Raft's part of a target's `searchOptions`. @param prefix such as `raft.`, if the target nests Raft's options */
export function raftSearchOptions(prefix = ''): Record<string, OptionRange> {
  return Object.fromEntries(Object.entries(RANGES).map(([name, range]) => [prefix + name, range]));
}

/**
 * Merges the given options into the defaults. Throws a UsageError that names an unknown or impossible option.
 */
export function raftOptions(given: JsonObject): RaftOptions {
  return optionsOf<RaftOptions>(
    'raft',
    DEFAULTS,
    { ...LOG_SETTINGS, leaseReads: flag, tenureMs: natural },
    given,
  );
}
