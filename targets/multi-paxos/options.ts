/** Options of a Multi-Paxos node: those that all logs with a leader share, and leases for reads. */
import { count, createOptionParser, defaultValues, flag, option, type OptionValues } from '../lib/options.ts';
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

export const paxosOptions = createOptionParser('multi-paxos', OPTIONS);
