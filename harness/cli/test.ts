/**
 * `splitbrain test`: runs a target under faults and says whether it kept its promises. To follow one run, go on here:
 * common/plan.ts turns the options into a plan, and run/run.ts has the steps of a test.
 */
import { Command, Option } from 'commander';
import { HarnessError, messageOf } from '../base/errors.ts';
import { plural, printable } from '../base/words.ts';
import { Tally, assertedIn, assertionWords } from '../explore/coverage/tally.ts';
import type { Validity } from '../history/checker.ts';
import type { RunRecord } from '../store/reporter.ts';
import { exitCodeOf } from './common/exit-code.ts';
import { claimsOption, duration, outDirectory, seedsOf, wholeNumber } from '../plan/values.ts';
import {
  type Prepared,
  type TestOptions,
  USUAL_NEMESIS,
  commandOf,
  prepare,
  requireSimulator,
} from '../plan/test.ts';
import type { Watch } from '../tasks/common/cluster-steps.ts';
import { summaryOptions, terminalObserver } from '../tasks/common/terminal.ts';
import { adaptToSuite } from '../tasks/common/suite-run.ts';

const EXAMPLES = `
Examples:
  splitbrain test raft                                          defaults: containers, partitions, kills and pauses, 30 s
  splitbrain test raft --nemesis partition:ring+leader,kill     two families; partitions of two kinds
  splitbrain test raft --nemesis partition:n1-n2/n3-n4-n5       exactly this partition
  splitbrain test raft --nemesis packets:loss@leader+corrupt    lossy links at the leader; damaged messages anywhere
  splitbrain test raft --schedule faults.json                   exactly these faults; every run leaves such a file
  splitbrain test raft --variant no-dedup --test-count 5        a broken Raft, five seeds, to see it caught
  splitbrain test ./my-target.ts --runtime process --seed 7     your own system, as processes, repeatable
  splitbrain test raft --runtime sim --verify-determinism       simulated, after a check that its runs are repeatable
  splitbrain test raft --runtime sim --shrink 20s               more time to shrink a failure and find its cause
  splitbrain test raft --nemesis none --rate 100 --json         no faults, 100 operations a second, results for machines

In the simulator, a node whose code never returns ends the command with exit code 1. A node that uses real time,
randomness, files or sockets ends it with 254.

Exit codes: 0 valid, 1 invalid, 2 unknown, 254 bad usage or configuration, 255 the harness failed.`;

export function testCommand(): Command {
  return new Command('test')
    .description('run a target under faults, check its history, write a report')
    .argument('<target>', 'a registered target (see splitbrain list), or the path of your own')
    .option('--runtime <name>', "docker, process or sim (default: docker, if the target's system runs there)")
    .option('--workload <name>', "what clients do (default: the target's first workload)")
    .option(
      '--nemesis <faults>',
      'families of faults, with or without kinds: partition:halves+ring,kill; or none ' +
        `(default: the target's own, or else ${USUAL_NEMESIS}, as far as they fit the target's system)`,
    )
    .addOption(
      new Option(
        '--schedule <file>',
        'faults given one by one, in place of --nemesis: ' +
          '[{ "family": "kill", "kind": "leader", "start": "2s", "lastsMs": 500 }, …]',
      ).conflicts(['nemesis', 'interval']),
    )
    .option('--interval <duration>', 'average time from one fault of a family to the next', '3s')
    .option('--nodes <number>', "number of nodes (default: the target's own)")
    .option('--spares <number>', 'number of nodes that can join later (default: as many as the faults need)')
    .option('--concurrency <number>', 'number of clients, or 2n for twice the number of nodes', '10')
    .option('--rate <number>', "operations of all clients in a second (default: the workload's, or no limit)")
    .option('--time-limit <duration>', 'how long clients work', '30s')
    .option('--operation-timeout <duration>', 'how long a client waits for one operation', '3s')
    .option(
      '--final-timeout <duration>',
      'the same for a final read (default: as above, but at least 10s for an outside system)',
    )
    .option(
      '--progress-limit <duration>',
      'after the faults, only a majority stays connected, and must make progress within this time; ' +
        '0 turns this off (default: 10s in the simulator, otherwise 0)',
    )
    .option(
      '--recovery-limit <duration>',
      'when nothing succeeds, and after the time limit, all faults are healed, and the system must serve again ' +
        'within this time; 0 turns this off (default: 1m)',
    )
    .option('--check-limit <duration>', 'real time for all checks of a run together (default: 2m)')
    .option('--seed <seed>', 'the same seed gives the same operations and faults (default: a random one)')
    .option('--variant <name>', 'a broken version of the target')
    .option(
      '--sim <settings>',
      'settings of the simulator for network, disks and timers: latency=exp:0.2+20,loss=0.01',
    )
    .option('--test-count <number>', 'number of runs, with consecutive seeds', '1')
    .option('--fail-fast', 'stop a run at its first violation, and after the first run that is not valid')
    .addOption(claimsOption())
    .option(
      '--verify-determinism',
      'simulator only: first run it twice; if the runs differ, name the first difference and exit with 254',
    )
    .addOption(
      new Option(
        '--shrink [budget]',
        'shrink a failing run for this much real time (default: a few seconds in the simulator, otherwise not)',
      ).preset('60s'),
    )
    .addOption(new Option('--no-shrink', 'leave a failing run as it is').env('SPLITBRAIN_NO_SHRINK'))
    .option('--out <directory>', 'store for the run directories', 'store')
    .option('--json', 'print a JSON object a line for each run')
    .addHelpText('after', EXAMPLES)
    .action(async (target: string, options: TestOptions) => {
      process.exitCode = await runPrepared(adaptToSuite(await prepare(target, options)), options);
    });
}

/** Runs the test once for each seed. Returns the exit code. */
export async function runPrepared(prepared: Prepared, options: TestOptions): Promise<number> {
  const count = wholeNumber('--test-count', options.testCount, 1);
  outDirectory(options.out);
  if (options.verifyDeterminism === true) requireSimulator('--verify-determinism', prepared);
  // Refuses a malformed budget before anything starts.
  shrinkBudget(options);
  const { interruptibly, reapLeftovers, requireRuntime } = await import('../tasks/common/cluster-steps.ts');
  const observer = terminalObserver(options.json === true);
  const say = (line: string): void => observer.phase(line);
  await requireRuntime(prepared.runtime);
  await reapLeftovers(prepared.runtime, say);
  return interruptibly(say, (signal) => runSuite(prepared, options, count, { observer, signal }));
}

function shrinkBudget({ shrink }: TestOptions): number | false | undefined {
  return typeof shrink === 'string' ? duration('--shrink', shrink) : shrink;
}

/** Runs the test once for each seed, until a run fails with --fail-fast, or the harness fails. */
async function runSuite(
  prepared: Prepared,
  options: TestOptions,
  count: number,
  watch: Watch,
): Promise<number> {
  const { observer, signal } = watch;
  const verdicts: Validity[] = [];
  const reached = new Tally();
  let harnessFailed = false;
  for (const [index, seed] of seedsOf(options.seed, count).entries()) {
    if (count > 1) observer.phase(`run ${index + 1} of ${count}, seed ${seed}`);
    try {
      if (options.verifyDeterminism === true) {
        const { verifyPrepared } = await import('../tasks/common/determinism.ts');
        await verifyPrepared(prepared, seed, watch);
      }
      if (signal.aborted) break;
      // Unless it is asked for, shrinking adds its seconds to the command only once.
      const once = verdicts.includes(false) && { shrink: options.shrink ?? (false as const) };
      const run = await runOnce(prepared, { ...options, ...once }, seed, watch);
      await printRun(run, options.json === true);
      const { valid, harnessProblems } = run.record.results;
      if (valid === false) {
        const { annotate, annotationsOf } = await import('../tasks/common/annotations.ts');
        annotate(annotationsOf(run.record));
      }
      verdicts.push(valid);
      reached.see({ valid, asserted: assertedIn(run.record.logs) });
      harnessFailed ||= harnessProblems.length > 0;
    } catch (error) {
      if (!(error instanceof HarnessError)) throw error;
      process.stderr.write(`splitbrain: ${error.message}\n`);
      harnessFailed = true;
    }
    const passed = verdicts.at(-1) === true && !harnessFailed;
    if (signal.aborted || harnessFailed || (options.failFast === true && !passed)) break;
  }
  if (options.json !== true && verdicts.includes(true) && !signal.aborted)
    await printUnreached(prepared, reached);
  if (count > 1 && !signal.aborted) await writeSuitePage(options.out, watch);
  if (count > 1 && options.json !== true) process.stdout.write(`${tally(verdicts, count)}\n`);
  // An interruption is no failure of the harness: the verdict of the interrupted run is unknown.
  return signal.aborted ? exitCodeOf([...verdicts, 'unknown'], false) : exitCodeOf(verdicts, harnessFailed);
}

/** One line, which names only the first assertion that no run has reached. A search names the others. */
async function printUnreached({ target, plan }: Prepared, reached: Tally): Promise<void> {
  const { programOf, writtenAssertions } = await import('../explore/coverage/program.ts');
  const written = await writtenAssertions(programOf(target, plan.variant));
  const never = reached.assertions(written).filter(({ runs }) => runs === 0);
  if (never.length === 0) return;
  const more = never.length === 1 ? '' : ` and ${plural(never.length - 1, 'more assertion')}`;
  process.stdout.write(`Not reached ${printable(assertionWords(never[0]))}${more}\n`);
}

/** The verdicts stand even if the page cannot be written. */
async function writeSuitePage(store: string, { observer }: Watch): Promise<void> {
  const { writeSuite } = await import('../tasks/pages/suite-page.ts');
  try {
    observer.phase(`the suite page: ${(await writeSuite(store)).page}`);
  } catch (error) {
    observer.phase(`no suite page: ${messageOf(error)}`);
  }
}

export interface FinishedRun {
  readonly directory: string;
  readonly record: RunRecord;
}

/** Runs the test once with this seed, in its own directory. Then follows up a failure. */
export async function runOnce(
  prepared: Prepared,
  options: TestOptions,
  seed: string,
  { observer, signal }: Watch,
): Promise<FinishedRun> {
  const { createRun, runTest } = await import('../run/run.ts');
  const { scheduleFor } = await import('../run/faults/schedule.ts');
  const { ableFamilies } = await import('../run/faults/nemesis-spec.ts');
  const { STANDARD_CHECKERS, faults, reporters } = await import('../stock/registry.ts');
  const { originOf, targetInCommand } = await import('../run/checkout.ts');
  const { reportRunAways } = await import('../tasks/common/run-away-report.ts');
  const { target, targetModule, workload, runtime, nemesis } = prepared;
  const { directory, runId, started } = createRun(options.out, target.name, seed);
  const reference = prepared.plan.target;
  const command =
    prepared.command?.(seed) ??
    commandOf({ ...prepared.plan, target: targetInCommand(reference) }, options, seed);
  const plan = { ...prepared.plan, seed, runId, started, command, ...originOf(reference) };
  reportRunAways(directory);
  try {
    const record = await runTest({
      plan,
      directory,
      target,
      targetModule,
      workload,
      runtime,
      nemesis,
      schedule: scheduleFor({ plan, nemesis, faults: prepared.faults }),
      final: true,
      families: ableFamilies(faults, runtime, target),
      standardModule: STANDARD_CHECKERS,
      reporters,
      signal,
      observer,
    });
    const [run, budgetMs, watch] = [{ directory, record }, shrinkBudget(options), { observer, signal }];
    if (record.results.valid !== false) return run;
    if (runtime.simulates === true) {
      const { followUp } = await import('../tasks/failure/follow-up.ts');
      return await followUp(run, budgetMs, watch);
    }
    if (typeof budgetMs !== 'number') return run;
    const { followUpOnClusters } = await import('../tasks/failure/shrink.ts');
    const { stockTestbed } = await import('../stock/testbed.ts');
    const testbed = stockTestbed(target, targetModule);
    return await followUpOnClusters(run, { testbed, runtime, budgetMs, watch });
  } finally {
    observer.end();
  }
}

async function printRun({ directory, record }: FinishedRun, json: boolean): Promise<void> {
  if (json) {
    const { plan, results, logs } = record;
    process.stdout.write(`${JSON.stringify({ directory, plan, results, asserted: assertedIn(logs) })}\n`);
    return;
  }
  const { terminalSummary } = await import('../../reports/index.ts');
  const summary = terminalSummary(record, summaryOptions(directory));
  process.stdout.write(`${summary}\n`);
}

function tally(verdicts: readonly Validity[], count: number): string {
  const number = (validity: Validity): number => verdicts.filter((verdict) => verdict === validity).length;
  return (
    `${verdicts.length} of ${count} runs: ${number(true)} valid, ${number(false)} invalid, ` +
    `${number('unknown')} unknown`
  );
}
