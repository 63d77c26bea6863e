/** Options of a Raft node. */
import type { OptionRange } from '../../harness/run/target/search-options.ts';
import {
  createOptionParser,
  defaultValues,
  flag,
  natural,
  option,
  type OptionValues,
} from '../lib/options.ts';
import { LOG_RANGES, LOG_OPTIONS } from '../lib/replicated-log/options.ts';

const OPTIONS = {
  ...LOG_OPTIONS,
  /** True: a leader with a lease answers reads without asking a majority (section 6.4.1). That relies on clocks. */
  leaseReads: option(flag, false),
  /** A leader hands over to another voter after this long. 0 means never. */
  tenureMs: option(natural, 0),
};

export type RaftOptions = OptionValues<typeof OPTIONS>;

export const DEFAULTS = defaultValues(OPTIONS);

/** The ranges that suit any service on Raft. Not every service copes with few sessions or short tenures. */
const RANGES: Readonly<Partial<Record<keyof RaftOptions, OptionRange>>> = {
  ...LOG_RANGES,
  maxInflight: { least: 1, most: 8 },
  leaseReads: { oneOf: [true] },
};

/** Raft's part of a target's `searchOptions`. @param prefix such as `raft.`, if the target nests Raft's options */
export function raftSearchOptions(prefix = ''): Record<string, OptionRange> {
  return Object.fromEntries(Object.entries(RANGES).map(([name, range]) => [prefix + name, range]));
}

export const raftOptions = createOptionParser('raft', OPTIONS);
