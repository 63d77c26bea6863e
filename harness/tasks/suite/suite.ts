/** `splitbrain suite`, step by step: plan.ts checks and plans, run.ts runs, and verdict.ts judges and reports. */
import { dirname, resolve } from 'node:path';
import { UsageError, messageOf } from '../../base/errors.ts';
import { joinAttempts } from '../../suite/attempts.ts';
import { findConfig, hasConfig, loadConfig, createPlaceFormatter } from '../../suite/config-shape.ts';
import { findBase } from '../../suite/git.ts';
import { parseShard } from '../../suite/shards.ts';
import { withWatch } from '../common/cluster-steps.ts';
import { prepareOutDirectory, parseJobs } from '../../plan/values.ts';
import { terminalObserver } from '../common/terminal.ts';
import type { RegressionsFolder } from '../../repro/tasks/keep.ts';
import { type Selection, type SuitePlan, type SuiteSource, planSuite, regressionsDirectory } from './plan.ts';
import { type ShardContext, Simulators, runShard } from './run.ts';
import { type WrittenVerdict, clearVerdict, readLastFailed, writeVerdict } from './verdict.ts';

export interface SuiteOptions {
  readonly profile?: string;
  readonly grep?: string;
  readonly runtime?: string;
  readonly list?: boolean;
  readonly lastFailed?: boolean;
  readonly budget?: string;
  readonly seed?: string;
  readonly base?: string;
  readonly shard?: string;
  readonly durations?: string;
  readonly jobs?: string;
  readonly out: string;
  readonly json?: boolean;
  readonly verbose?: boolean;
}

/** `keep` works without a configuration too, and then uses the default folder. */
export async function locateRegressions(config: string | undefined): Promise<RegressionsFolder> {
  const hasSuite = config !== undefined || hasConfig();
  const source = hasSuite ? await loadSource(config) : { config: { tests: [] }, home: '.' };
  return { directory: regressionsDirectory(source), hasSuite };
}

export async function loadSource(given: string | undefined): Promise<SuiteSource> {
  const file = findConfig(given);
  return {
    config: await loadConfig(file),
    home: dirname(resolve(file)),
    file,
    place: createPlaceFormatter(file),
  };
}

export function parseSelection(options: SuiteOptions): Selection {
  const { profile, runtime, seed, budget, durations } = options;
  const last = options.lastFailed === true ? readLastFailed(options.out) : {};
  return {
    shard: parseShard(options.shard),
    grep: parsePattern(options.grep),
    only: last.only,
    profile: profile ?? last.profile,
    seed: seed ?? last.seed,
    runtime,
    budget,
    durations,
    hasBase: Boolean(options.base),
  };
}

function parsePattern(text: string | undefined): RegExp | undefined {
  try {
    return text === undefined ? undefined : new RegExp(text);
  } catch (error) {
    throw new UsageError(`--grep: expected a regular expression: ${messageOf(error)}`, { cause: error });
  }
}

type PreparedSuite = SuitePlan & Pick<ShardContext, 'base'> & { readonly jobs: number };

export async function prepareSuite(given: string | undefined, options: SuiteOptions): Promise<PreparedSuite> {
  const jobs = parseJobs(options.jobs);
  const selection = parseSelection(options);
  const source = await loadSource(given);
  const { config, home } = source;
  // A pipeline passes an empty `--base` if the event that started it has no base commit.
  const base = options.base ? { ...findBase(home, options.base), home, setup: config.baseSetup } : undefined;
  terminalObserver(options.json ?? options.list ?? false).phase(`checking ${source.file ?? ''}`);
  return { ...(await planSuite(source, selection)), base, jobs };
}

export async function runSuite(
  { base, jobs, ...plan }: PreparedSuite,
  options: SuiteOptions,
): Promise<WrittenVerdict> {
  const store = prepareOutDirectory(options.out);
  clearVerdict(store, options.lastFailed);
  const simulators = new Simulators(jobs);
  return withWatch(
    { json: options.json, brief: !options.verbose, interruption: 'stopping; finished runs are kept' },
    async (watch) => {
      const journal = await runShard(plan, { store, simulators, base, watch }).finally(() =>
        simulators.close(),
      );
      const expected = { shard: plan.header.shard.index };
      return writeVerdict(joinAttempts([journal], expected), store, expected);
    },
  );
}
