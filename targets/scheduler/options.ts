/** The options of a scheduler besides Raft's. All nodes need the same, because they decide what a command does. */
import type { JsonObject } from '../../harness/base/json.ts';
import { count, flag, optionsOf } from '../lib/options.ts';
import { LOG_SETTINGS } from '../lib/replicated-log/options.ts';

export const DEFAULTS = {
  /** How many of the jobs that are done or cancelled the queue remembers. */
  keepJobs: 10_000,
  keepDeadLetters: 10_000,
  /** How many of the schedules that are over it remembers. */
  keepSchedules: 100,
  /** The room for the records of open jobs. Ended jobs have as much again. A snapshot must fit into one string. */
  queueBytes: 32 * 2 ** 20,
  /** The most records in one answer. */
  pageRecords: 500,
  /** True: a node logs each record that it forgets, and each time that a schedule waits for room, for the checkers. */
  logForgotten: false,
};

export type Limits = Readonly<typeof DEFAULTS>;

const SETTINGS = {
  keepJobs: count,
  keepDeadLetters: count,
  keepSchedules: count,
  queueBytes: count,
  pageRecords: count,
  logForgotten: flag,
};

/** Splits a node's options. Throws a UsageError that names an unknown or impossible option. */
export function schedulerOptions(given: JsonObject): { readonly limits: Limits; readonly raft: JsonObject } {
  const settings = { ...LOG_SETTINGS, leaseReads: flag, ...SETTINGS };
  const raft = Object.fromEntries(Object.entries(given).filter(([name]) => !Object.hasOwn(SETTINGS, name)));
  return { limits: optionsOf('scheduler', DEFAULTS, settings, given), raft };
}
