/** `splitbrain demo`: two short tests. A correct Raft passes under faults, and one with a well-known bug is caught. */
import { join } from 'node:path';
import { Command } from 'commander';
import { terminalSummary } from '../../reports/index.ts';
import { EXIT, HarnessError } from '../base/errors.ts';
import { fromHere } from '../base/shell.ts';
import type { WrittenRun } from '../run/write-run.ts';
import type { RunOptions } from '../plan/options.ts';
import { loadSubject } from '../plan/plan.ts';
import { planTest, withRequiredFaults } from '../plan/test.ts';
import { prepareOutDirectory, listSeeds } from '../plan/values.ts';
import { findRuntime, runtimes } from '../stock/registry.ts';
import { findTestbed } from '../stock/testbed.ts';
import { type Watch, prepareRuntime, withWatch } from '../tasks/common/cluster-steps.ts';
import { summaryOptions } from '../tasks/common/terminal.ts';
import { runOnce } from '../tasks/test/run.ts';
import { print } from './common/print.ts';
import { verboseOption } from './common/verbose.ts';

type DemoOptions = RunOptions & { readonly out: string; readonly verbose?: boolean };

export const TARGET = 'raft';
export const VARIANT = 'no-dedup';
/**
 * The broken Raft is normally caught within 8 s. The limit is generous, so that the demo does not miss the bug by
 * chance.
 */
const BROKEN_LIMIT = '40s';
/** Real clusters test the claim of progress only on request. The correct Raft needs a small part of this time. */
const PROGRESS_LIMIT = '20s';
const INTRODUCTION = [
  'Raft is an algorithm that lets several machines keep the same data while some of them fail. Here, five of them',
  '(nodes) keep lists of numbers. Ten clients append to the lists and read them at the same time. Meanwhile, the',
  'leader of the nodes is cut off, killed or frozen again and again. Every request and every response is recorded.',
  'At the end, a checker decides whether a single machine that never fails could have given these responses.',
  'If so, no client noticed the faults.',
];
const BUG_EXPLANATION = [
  'Clients that get no response send their request again. A correct Raft notices that and acts once. This one acts',
  'twice, so a number that was appended once is in its list twice. A payment would have been made twice.',
  'The history is checked while it grows, and the test stops at the first violation.',
];

export const BASE: RunOptions = {
  // In a list, a bug is easy to see: a number is duplicated, missing or misplaced.
  workload: 'append',
  // Faults hit the leader, because clients talk to it. In so short a run they seldom notice other faults.
  nemesis: 'partition:leader,kill:leader,pause:leader',
  timeLimit: '12s',
};

const EXAMPLES = `
Examples:
  splitbrain demo                      both tests, in containers if Docker is running, otherwise as processes
  splitbrain demo --runtime process    both tests as processes`;

export function demoCommand(): Command {
  return new Command('demo')
    .option('--runtime <name>', 'docker or process (default: docker if Docker is running)')
    .option('--out <directory>', 'results directory, in which each run gets its own folder', 'store')
    .addOption(verboseOption())
    .addHelpText('after', EXAMPLES)
    .action(async ({ runtime: runtimeName, out, verbose = false }: DemoOptions) => {
      const runtime = runtimeName === undefined ? await chooseRuntime() : findRuntime(runtimeName).name;
      const mayFallBack = runtimeName === undefined && runtime !== 'process';
      process.exitCode = await withWatch({ brief: !verbose }, (watch) =>
        runBoth({ ...BASE, runtime, out, verbose }, watch, { mayFallBack }),
      );
    });
}

async function runBoth(requested: DemoOptions, watch: Watch, { mayFallBack = false }): Promise<number> {
  let shared = requested;
  print(['', ...INTRODUCTION, '', 'Test 1 of 2: a correct Raft. It should pass.', ''].join('\n'));
  const runCorrect = (): Promise<WrittenRun | undefined> =>
    runAndPrint({ ...shared, progressLimit: PROGRESS_LIMIT }, watch);
  const correct = await runCorrect().catch((error: unknown) => {
    // Docker may answer and still be unusable: the image may be missing, or the ports unreachable.
    if (!mayFallBack || !(error instanceof HarnessError) || watch.signal.aborted) throw error;
    shared = { ...requested, runtime: 'process' };
    print(`Not running on ${requested.runtime}: ${error.message}\nRunning on process instead.\n`);
    return runCorrect();
  });
  if (correct === undefined) return EXIT.unknown;
  const passed = correct.record.results.valid === true;
  if (!passed) print('\nThe correct Raft should have passed. Please report this, with the run directory.');
  const mistake = (await findTestbed(TARGET)).target.variants?.[VARIANT]?.mistake;
  print(['', `Test 2 of 2: a Raft with a deliberate bug: ${mistake}`, ...BUG_EXPLANATION, ''].join('\n'));
  const broken = await runAndPrint(
    { ...shared, variant: VARIANT, timeLimit: BROKEN_LIMIT, failFast: true },
    watch,
  );
  if (broken === undefined) return EXIT.unknown;
  const caught = broken.record.results.valid === false;
  const page = ({ directory }: WrittenRun): string => fromHere(join(directory, 'report.html'));
  print(
    [
      '',
      `The correct Raft ${passed ? 'passed' : 'did NOT pass'}; ` +
        `the broken one was ${caught ? 'caught' : 'NOT caught this time'}.`,
      'README.md explains how to test your application or server. To see what happened, open these pages in a browser:',
      `  correct: ${page(correct)}`,
      `  broken:  ${page(broken)}`,
    ].join('\n'),
  );
  return passed && caught ? EXIT.valid : EXIT.invalid;
}

/** Docker if an engine answers, otherwise processes. Prints the reason. */
async function chooseRuntime(): Promise<string> {
  for (const runtime of runtimes) {
    const availability = await runtime.probe();
    if (availability.available) {
      print(`Running on ${runtime.name}: ${availability.detail}.`);
      return runtime.name;
    }
    print(`Not running on ${runtime.name}: ${availability.detail}; ${availability.remedy}.`);
  }
  return 'process';
}

/** Does one run. Undefined if the user stopped it. */
async function runAndPrint(options: DemoOptions, watch: Watch): Promise<WrittenRun | undefined> {
  const subject = await loadSubject(TARGET, options);
  // The user has not named these faults, so one of them is enough.
  const test = withRequiredFaults(planTest(subject, options));
  const store = prepareOutDirectory(options.out);
  await prepareRuntime(test.runtime, watch.observer);
  // Stopping early is the demo's choice, so the output and the report do not mention the flag.
  const { command, invocation } = planTest(subject, { ...options, failFast: undefined });
  const [seed] = listSeeds(undefined, 1);
  const run = await runOnce(
    { ...test, command, invocation },
    seed,
    { store, shrinkTime: 'default' },
    watch,
  ).finally(() => watch.observer.end());
  print(terminalSummary(run.record, summaryOptions(run.directory, options.verbose)));
  return watch.signal.aborted ? undefined : run;
}
