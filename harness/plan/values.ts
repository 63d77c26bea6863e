/** Options that several commands have, and parsers for their values. Each parser throws a UsageError. */
import { randomInt } from 'node:crypto';
import { accessSync, constants } from 'node:fs';
import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { UsageError, messageOf } from '../base/errors.ts';
import { LIMITS, type Limit, within } from '../base/limits.ts';
import { parseDuration } from '../base/time.ts';
import { makeDirectory } from '../store/directory.ts';

/** An option has the same limit in every command. */
const LIMIT_OF: Readonly<Record<string, Limit | undefined>> = {
  '--concurrency': LIMITS.clients,
  '--jobs': LIMITS.jobs,
  '--key-count': LIMITS.keys,
  '--latency': LIMITS.duration,
  '--max-txn-length': LIMITS.steps,
  '--node-count': LIMITS.nodes,
  '--nodes': LIMITS.nodes,
  '--rate': LIMITS.rate,
  '--runs': LIMITS.trials,
  '--spares': LIMITS.nodes,
  '--test-count': LIMITS.runs,
  '--times': LIMITS.runs,
  '--workers': LIMITS.nodes,
};

export function wholeNumber(option: string, text: string, least: number): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < least || text.trim() === '')
    throw new UsageError(`${option}: expected a whole number of at least ${least}, got "${text}"`);
  const limit = LIMIT_OF[option];
  return limit === undefined ? value : within(limit, option, value, `"${text}"`);
}

export function duration(option: string, text: string): number {
  const ms = parseDuration(text);
  if (ms !== undefined && ms > 0) return within(LIMITS.duration, option, ms, `"${text}"`);
  throw new UsageError(`${option}: expected a duration such as 500ms, 30s or 2m, got "${text}"`);
}

/** Number of clients: `10`, or `2n` for twice the number of nodes. */
export function concurrencyOf(text: string, nodes: number): number {
  const perNode = /^(\d+)n$/.exec(text);
  return perNode === null
    ? wholeNumber('--concurrency', text, 1)
    : within(LIMITS.clients, '--concurrency', wholeNumber('--concurrency', perNode[1], 1) * nodes);
}

/** The directory that `--out` names. It is made before anything that takes time. */
export function outDirectory(path: string): string {
  try {
    makeDirectory(resolve(path));
    accessSync(path, constants.W_OK);
  } catch (error) {
    throw new UsageError(`--out: cannot write into the directory ${path}: ${messageOf(error)}`, {
      cause: error,
    });
  }
  return path;
}

/** `count` consecutive seeds. They start at `first`, or at a random seed. */
export function seedsOf(first: string | undefined, count: number): string[] {
  const seed = first ?? String(randomInt(1_000_000));
  return Array.from({ length: count }, (_, index) => seedAfter(seed, index));
}

export function seedAfter(seed: string, steps: number): string {
  if (steps === 0) return seed;
  return /^\d{1,15}$/.test(seed) ? String(Number(seed) + steps) : `${seed}+${steps}`;
}

/** The option `--claims all`. With it, users can watch a target break a promise that it does not make. */
export function claimsOption(): Option {
  return new Option(
    '--claims <which>',
    'all: judge every claim, also under faults for which the target does not make it',
  ).choices(['all']);
}

export interface ClusterOptions {
  readonly runtime?: string;
  readonly memory?: string;
  readonly out: string;
}

/** Adds the options of every command that starts a cluster outside a test. */
export function clusterOptions(command: Command): Command {
  return command
    .option('--runtime <name>', 'docker or process (default: docker)')
    .option('--memory <size>', 'memory limit of each container, such as 256MB (default: 512MB)')
    .option('--out <directory>', 'store for logs and pages', 'store');
}
