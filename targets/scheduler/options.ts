/** The options of a scheduler besides Raft's. All nodes need the same, because they decide what a command does. */
import type { JsonObject } from '../../harness/base/json.ts';
import {
  count,
  flag,
  defaultValues,
  parseOptions,
  splitOptions,
  option,
  type OptionValues,
} from '../lib/options.ts';
import { LOG_OPTIONS } from '../lib/replicated-log/options.ts';

const OPTIONS = {
  /** How many of the jobs that are done or cancelled the queue remembers. */
  keepJobs: option(count, 10_000),
  keepDeadLetters: option(count, 10_000),
  /** How many of the schedules that are over it remembers. */
  keepSchedules: option(count, 100),
  /** The limit on the records of open jobs, and again on those of ended jobs. A snapshot must fit into one string. */
  queueBytes: option(count, 32 * 2 ** 20),
  /** The most records in one answer. */
  pageRecords: option(count, 500),
  /** True: a node logs each record that it forgets, and each time that a schedule waits for room, for the checkers. */
  logForgotten: option(flag, false),
};

export const DEFAULTS = defaultValues(OPTIONS);

export type Limits = OptionValues<typeof OPTIONS>;

/** Splits a node's options. Throws a UsageError that names an unknown or impossible option. */
export function schedulerOptions(given: JsonObject): { readonly limits: Limits; readonly raft: JsonObject } {
  const [, raft] = splitOptions(OPTIONS, given);
  const all = { ...LOG_OPTIONS, leaseReads: option(flag, false), ...OPTIONS };
  return { limits: parseOptions('scheduler', all, given), raft };
}
