/** `splitbrain suite`, step by step: plan.ts checks and plans, run.ts runs, and verdict.ts judges and reports. */
import { availableParallelism } from 'node:os';
import { dirname, resolve } from 'node:path';
import { EXIT, UsageError, messageOf } from '../../base/errors.ts';
import { joinAttempts } from '../../suite/attempts.ts';
import { findConfig, loadConfig, placeIn } from '../../suite/config-shape.ts';
import { findBase } from '../../suite/git.ts';
import { parseShard } from '../../suite/shards.ts';
import { interruptibly } from '../common/cluster-steps.ts';
import { outDirectory, wholeNumber } from '../../plan/values.ts';
import { terminalObserver } from '../common/terminal.ts';
import { planText } from '../../cli/suite/list.ts';
import { type Selection, type SuiteSource, planSuite } from './plan.ts';
import { Simulators, runShard } from './run.ts';
import { clearVerdict, lastFailed, tellVerdict } from './verdict.ts';
import { printable } from '../../base/words.ts';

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
}

export async function sourceOf(given: string | undefined): Promise<SuiteSource> {
  const file = findConfig(given);
  return { config: await loadConfig(file), home: dirname(resolve(file)), file, place: placeIn(file) };
}

export function selectionOf(options: SuiteOptions): Selection {
  const { profile, runtime, seed, budget, durations } = options;
  const last = options.lastFailed === true ? lastFailed(options.out) : {};
  return {
    shard: parseShard(options.shard),
    grep: patternOf(options.grep),
    only: last.only,
    profile: profile ?? last.profile,
    seed: seed ?? last.seed,
    runtime,
    budget,
    durations,
    hasBase: Boolean(options.base),
  };
}

function patternOf(text: string | undefined): RegExp | undefined {
  try {
    return text === undefined ? undefined : new RegExp(text);
  } catch (error) {
    throw new UsageError(`--grep: expected a regular expression: ${messageOf(error)}`, { cause: error });
  }
}

/** Returns the exit code. */
export async function runSuite(given: string | undefined, options: SuiteOptions): Promise<number> {
  const jobs = options.jobs === undefined ? availableParallelism() : wholeNumber('--jobs', options.jobs, 1);
  const json = options.json === true;
  const selection = selectionOf(options);
  const source = await sourceOf(given);
  const { config, home } = source;
  // A pipeline passes an empty `--base` if the event that started it has no base commit.
  const base = options.base ? { ...findBase(home, options.base), home, setup: config.baseSetup } : undefined;
  const observer = terminalObserver(json);
  if (options.list !== true) observer.phase(`checking ${source.file ?? ''}`);
  const plan = await planSuite(source, selection);
  if (options.list === true) {
    for (const warning of plan.header.warnings ?? [])
      process.stderr.write(`warning: ${printable(warning)}\n`);
    process.stdout.write(`${planText(plan, json)}\n`);
    return EXIT.valid;
  }
  const store = outDirectory(options.out);
  clearVerdict(store, options.lastFailed);
  const simulators = new Simulators(jobs);
  return interruptibly(
    (line) => observer.phase(line),
    async (signal) => {
      const running = { store, simulators, base, watch: { observer, signal } };
      const journal = await runShard(plan, running).finally(() => simulators.close());
      const expected = { shard: selection.shard.index };
      return tellVerdict(joinAttempts([journal], expected), { store, json, expected });
    },
    'stopping; finished runs are kept (once more to stop at once)',
  );
}
