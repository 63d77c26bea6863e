/** `splitbrain shrink`: minimises a failing run, and writes the result as a `repro.json`. */
import { realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { Command } from 'commander';
import type { Testbed } from '../explore/testbed.ts';
import type { Watch } from '../tasks/common/cluster-steps.ts';
import { exitCodeOf } from './common/exit-code.ts';
import type { WrittenShrunk } from '../tasks/failure/follow-up.ts';
import { EXIT, UsageError } from '../base/errors.ts';
import type { Outcome } from '../explore/evaluate/evaluate.ts';
import type { Earlier } from '../explore/replay.ts';
import { isRunDirectory } from '../store/directory.ts';
import { duration, outDirectory, wholeNumber } from '../plan/values.ts';
import {
  type AboutShrunk,
  interruptedWords,
  nothingToShrink,
  notRepeatedWords,
  shrunkJson,
  shrunkWords,
} from '../tasks/failure/messages.ts';
import { terminalObserver } from '../tasks/common/terminal.ts';

const EXAMPLES = `
Examples:
  splitbrain shrink store/latest                        the newest run, which failed
  splitbrain shrink store/latest --budget 5m            with five minutes for it
  splitbrain shrink repro.json --out tests/regressions  shrink further, and write the result elsewhere

Operations, faults, nodes, clients, times and delays are removed or made smaller while the same checker still fails. The
result is a repro.json, which "splitbrain replay" repeats, and a test for mocha that fails until the bug is fixed. Both
are written into the run's directory, or beside the given repro.json. The run's report then has the new repro.
In the simulator, it also names the faults that the failure needs, and the event at which it became certain.

An outside system is shrunk on real clusters. So is a node program with --runtime, or if it failed on real nodes and
does not fail in the simulator. A failure there does not show every time, so each candidate is tried several times, and
the result says how often it fails. It has no test for mocha. Ctrl-C keeps the smallest run so far.

Exit codes: 0 the run does not fail, so there is nothing to shrink, 1 it fails, and was shrunk, 2 it has no verdict,
            254 bad usage or configuration, 255 the harness failed.`;

const BUDGET = { simulated: '60s', real: '5m' };

export interface ShrinkCommandOptions {
  readonly budget?: string;
  readonly runtime?: string;
  readonly jobs?: string;
  readonly out?: string;
  readonly json?: boolean;
}

export function shrinkCommand(): Command {
  return new Command('shrink')
    .description('make a failing run small, and write it as repro.json')
    .argument('<run>', "a run's directory, such as store/latest, or a repro.json")
    .option(
      '--budget <duration>',
      `real time for shrinking (default: ${BUDGET.simulated}, or ${BUDGET.real} on real clusters)`,
    )
    .option('--runtime <name>', 'sim, docker or process (default: sim; an outside system runs where it ran)')
    .option('--jobs <number>', 'simulator only: number of processes (default: one for each core)')
    .option('--out <directory>', 'directory for repro.json (default: beside the given run)')
    .option('--json', 'print a JSON object')
    .addHelpText('after', EXAMPLES)
    .action(async (path: string, options: ShrinkCommandOptions) => {
      process.exitCode = await shrinkRun(path, options);
    });
}

interface Job {
  readonly earlier: Earlier;
  readonly testbed: Testbed;
  readonly directory: string;
  readonly options: ShrinkCommandOptions;
  readonly watch: Watch;
}

async function shrinkRun(path: string, options: ShrinkCommandOptions): Promise<number> {
  if (options.budget !== undefined) duration('--budget', options.budget);
  if (options.jobs !== undefined) wholeNumber('--jobs', options.jobs, 1);
  const { testbedFor } = await import('../stock/testbed.ts');
  const { readEarlier, usualRuntime } = await import('../explore/replay.ts');
  const { interruptibly } = await import('../tasks/common/cluster-steps.ts');
  const earlier = await readEarlier(path);
  const testbed = await testbedFor(earlier);
  const directory = directoryFor(earlier.path, options.out);
  const observer = terminalObserver(options.json === true);
  const isSimulated =
    testbed.target.system === undefined && (options.runtime ?? usualRuntime(earlier, testbed)) === 'sim';
  if (!isSimulated && options.jobs !== undefined && options.jobs !== '1')
    throw new UsageError(
      '--jobs works only in the simulator, since real clusters run one at a time; leave it out',
    );
  return interruptibly(
    () => observer.phase('interrupted: stopping (once more to stop at once)'),
    (signal) =>
      (isSimulated ? simulated : real)({ earlier, testbed, directory, options, watch: { observer, signal } }),
  );
}

async function simulated(job: Job): Promise<number> {
  const { earlier, testbed, directory, options, watch } = job;
  const { poolEvaluator } = await import('../explore/evaluate/pool.ts');
  const { shrinkInto } = await import('../tasks/failure/follow-up.ts');
  const { scenario, runtime = 'sim' } = earlier;
  const quiet = options.json === true;
  const evaluator = poolEvaluator(
    testbed.modules,
    options.jobs === undefined ? {} : { jobs: wholeNumber('--jobs', options.jobs, 1) },
  );
  try {
    watch.observer.phase('running it as it is');
    const before = await evaluator.evaluate(scenario);
    const { failure } = before;
    const failedElsewhere =
      runtime !== 'sim' && earlier.failure !== undefined && options.runtime === undefined;
    if (failure === undefined && !failedElsewhere) return passedOver(before, earlier, quiet);
    if (watch.signal.aborted) return interruptedBefore(earlier, quiet);
    if (failure !== undefined) {
      const budgetMs = duration('--budget', options.budget ?? BUDGET.simulated);
      // A run whose `test` has shrunk it a little goes on from there.
      const { symptoms } = before;
      const begun = earlier.path !== earlier.file && earlier.repro?.shrunk && earlier.repro.scenario;
      const leads =
        begun && symptoms ? { scenarios: [{ ...begun, target: scenario.target }], symptoms } : undefined;
      const shrunk = await shrinkInto(
        directory,
        { scenario, failure },
        { testbed, evaluator, budgetMs, leads, isThorough: options.budget === undefined, watch },
      );
      return await tell(shrunk, { failure }, job);
    }
  } finally {
    await evaluator.close();
  }
  watch.observer.phase(`it does not fail in the simulator; going on where it failed, on ${runtime}`);
  return real(job);
}

async function real(job: Job): Promise<number> {
  const { earlier, testbed, directory, options, watch } = job;
  const { runtimeFor } = await import('../stock/registry.ts');
  const { reapLeftovers, requireRuntime } = await import('../tasks/common/cluster-steps.ts');
  const { requireAble } = await import('../explore/replay.ts');
  const { loadRun } = await import('../store/load.ts');
  const { shrinkOnClusters } = await import('../tasks/failure/shrink.ts');
  const { scenario, failure, repro, path } = earlier;
  const quiet = options.json === true;
  const runtime = await runtimeFor(testbed.target, testbed.modules.targetModule, {
    runtime: options.runtime ?? earlier.runtime,
    variant: scenario.variant,
  });
  requireAble(earlier, testbed, runtime);
  const record = isRunDirectory(path) ? await loadRun(path) : undefined;
  if (failure === undefined) {
    const valid = record?.results.valid ?? 'unknown';
    say(quiet ? { valid } : 'The run did not fail, so there is nothing to shrink.');
    return exitCodeOf([valid], false);
  }
  await requireRuntime(runtime);
  await reapLeftovers(runtime, (line) => watch.observer.phase(line));
  const run = record?.plan.runtime === runtime.name && { run: { directory: path, record } };
  const found = { scenario, failure, ...run, ...(repro?.fails && { fails: repro.fails }) };
  const budgetMs = duration('--budget', options.budget ?? BUDGET.real);
  const shrunk = await shrinkOnClusters(directory, found, { testbed, runtime, budgetMs, watch });
  if (!Array.isArray(shrunk)) return tell(shrunk, { failure, runtime: runtime.name }, job);
  if (watch.signal.aborted) return interruptedBefore(earlier, quiet);
  const words = notRepeatedWords(shrunk, failure, runtime.name);
  const isValid = shrunk.every(({ valid }) => valid === true);
  say(quiet ? (isValid ? { valid: true } : { valid: 'unknown', unknown: words }) : words);
  return exitCodeOf(
    [isValid || 'unknown'],
    shrunk.every(({ harnessFailed }) => harnessFailed),
  );
}

/** Puts the new repro into the run's reports, and prints it. */
async function tell(
  shrunk: WrittenShrunk,
  first: Pick<AboutShrunk, 'failure' | 'runtime'>,
  { earlier, directory, options }: Job,
): Promise<number> {
  const { amendRun, withDiagnosis } = await import('../tasks/failure/follow-up.ts');
  const { loadRun } = await import('../store/load.ts');
  const isOwn = isRunDirectory(directory) && realpathSync(directory) === dirname(earlier.file);
  if (isOwn) await amendRun(withDiagnosis({ directory, record: await loadRun(directory) }, shrunk.diagnosis));
  const about = { ...shrunk, ...first, failure: shrunk.outcome.failure ?? first.failure };
  say(options.json === true ? shrunkJson(shrunk, about) : shrunkWords(shrunk, about));
  return EXIT.invalid;
}

function directoryFor(path: string, out: string | undefined): string {
  if (out !== undefined) return outDirectory(out);
  return statSync(path).isDirectory() ? path : dirname(path);
}

function passedOver(outcome: Outcome, { scenario, path }: Earlier, quiet: boolean): number {
  const { valid, unknown } = outcome;
  say(quiet ? { valid, unknown } : nothingToShrink(outcome, scenario.seed, path));
  return valid === true ? EXIT.valid : EXIT.unknown;
}

function interruptedBefore({ path }: Earlier, quiet: boolean): number {
  const words = interruptedWords(path);
  say(quiet ? { valid: 'unknown', unknown: words } : words);
  return EXIT.unknown;
}

function say(what: string | object): void {
  process.stdout.write(`${typeof what === 'string' ? what : JSON.stringify(what)}\n`);
}
