/** The options of lock servers and of the resource. */
import type { OptionRange } from '../../../harness/run/target/search-options.ts';
import { JOURNAL_BYTES } from '../storage/durable-state.ts';
import { count, createOptionParser, defaultValues, option } from '../options.ts';

const OPTIONS = {
  /** A server remembers the last token of this many locks. */
  maxFences: option(count, 10_000),
  /** The resource remembers this many of the latest writes to each key. Workloads write less often to one key. */
  maxEffects: option(count, 256),
  journalBytes: option(count, JOURNAL_BYTES),
};

export const LOCK_DEFAULTS = defaultValues(OPTIONS);

export type LockOptions = typeof LOCK_DEFAULTS;

export const LOCK_RANGES: Readonly<Record<keyof LockOptions, OptionRange>> = {
  maxFences: { least: 1, most: 3 },
  maxEffects: { least: 1, most: 32 },
  journalBytes: { least: 1, most: 2048 },
};

export const lockOptions = createOptionParser('a lock server', OPTIONS);
