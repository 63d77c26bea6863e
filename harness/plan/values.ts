/** Parsers for the values of flags. Each throws a UsageError. */
import { randomInt } from 'node:crypto';
import { accessSync, constants } from 'node:fs';
import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';
import { UsageError, messageOf } from '../base/errors.ts';
import { LIMITS, type Limit, withinLimit } from '../base/limits.ts';
import { seedAfter } from '../base/seeds.ts';
import { parseDuration } from '../base/time.ts';
import { OWNER_ONLY, makeDirectory } from '../store/directory.ts';

/** A flag has the same limit in every command, but `--runs` here is that of `cap`. Run options are in options.ts. */
const FLAG_LIMITS: Readonly<Record<string, Limit | undefined>> = {
  '--jobs': LIMITS.jobs,
  '--key-count': LIMITS.keys,
  '--latency': LIMITS.duration,
  '--max-txn-length': LIMITS.steps,
  '--node-count': LIMITS.nodes,
  '--runs': LIMITS.trials,
  '--workers': LIMITS.nodes,
};

export function wholeNumber(
  option: string,
  text: string,
  least: number,
  limit = FLAG_LIMITS[option],
): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < least || text.trim() === '')
    throw new UsageError(`${option}: expected an integer of at least ${least}, got "${text}"`);
  return limit === undefined ? value : withinLimit(limit, option, value, `"${text}"`);
}

export function duration(option: string, text: string): number {
  const ms = parseDuration(text);
  if (ms !== undefined && ms > 0) return withinLimit(LIMITS.duration, option, ms, `"${text}"`);
  throw new UsageError(`${option}: expected a duration such as 500ms, 30s or 2m, got "${text}"`);
}

export function parseJobs(text: string | undefined): number {
  return text === undefined ? availableParallelism() : wholeNumber('--jobs', text, 1);
}

/** The directory that `--out` names. It is made before anything that takes time. */
export function prepareOutDirectory(path: string): string {
  try {
    makeDirectory(resolve(path), OWNER_ONLY);
    accessSync(path, constants.W_OK);
  } catch (error) {
    throw new UsageError(`--out: cannot write into the directory ${path}: ${messageOf(error)}`, {
      cause: error,
    });
  }
  return path;
}

export function listSeeds(first: string | undefined, count: number): string[] {
  const seed = first ?? String(randomInt(1_000_000));
  return Array.from({ length: count }, (_, index) => seedAfter(seed, index));
}

export interface ClusterOptions {
  readonly runtime?: string;
  readonly memory?: string;
  readonly out: string;
}
