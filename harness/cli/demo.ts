/**
 * `splitbrain demo`, which `npm start` runs: the main job in two short tests. A correct Raft passes under faults, and
 * a Raft with a famous mistake is caught under the same faults.
 */
import { Command } from 'commander';
import { join } from 'node:path';
import { EXIT, HarnessError } from '../base/errors.ts';
import type { TestOptions } from '../plan/test.ts';
import type { Watch } from '../tasks/common/cluster-steps.ts';
import { summaryOptions, terminalObserver } from '../tasks/common/terminal.ts';
import { seedsOf } from '../plan/values.ts';
import { type FinishedRun, runOnce } from './test.ts';

const TARGET = 'raft';
const VARIANT = 'no-dedup';
/**
 * Time limit for the broken Raft. With faults at the leader it is caught within 8 s in all measured runs, so bad luck
 * does not spoil a first look.
 */
const BROKEN_LIMIT = '40s';
const HOW_IT_SHOWS = [
  'Clients that get no answer send their request again. A correct Raft notices that and acts once. This one acts',
  'twice, so a number that was appended once is in its list twice. A payment would have been made twice.',
  'The history is checked while it grows, and the test stops at the first violation.',
];

/** The demo appends to lists, where a mistake is easy to see: a number is duplicated, missing or misplaced. */
const WORKLOAD = 'append';

const BASE: TestOptions = {
  workload: WORKLOAD,
  // Faults strike the leader, because clients talk to it. In so short a run they seldom notice other faults.
  nemesis: 'partition:leader,kill:leader,pause:leader',
  interval: '3s',
  concurrency: '10',
  timeLimit: '12s',
  operationTimeout: '3s',
  testCount: '1',
  out: 'store',
};

const EXAMPLES = `
Examples:
  splitbrain demo                      both tests, in containers if Docker answers, otherwise as processes
  splitbrain demo --runtime process    both tests as processes

Exit codes: 0 the correct Raft passed and the broken one was caught, 1 otherwise, 2 interrupted,
            255 the harness failed.`;

export function demoCommand(): Command {
  return new Command('demo')
    .description('see how it works: a correct Raft passes, a broken one is caught')
    .option('--runtime <name>', 'docker or process (default: docker if an engine answers)')
    .option('--out <directory>', 'store for the run directories', 'store')
    .addHelpText('after', EXAMPLES)
    .action(async (options: { runtime?: string; out: string }) => {
      process.exitCode = await runDemo(options);
    });
}

const say = (text: string): void => {
  process.stdout.write(`${text}\n`);
};

async function runDemo(options: { runtime?: string; out: string }): Promise<number> {
  const { interruptibly } = await import('../tasks/common/cluster-steps.ts');
  const observer = terminalObserver(false);
  const runtime = options.runtime === undefined ? await chooseRuntime() : await named(options.runtime);
  const base = { ...BASE, runtime, out: options.out };
  return interruptibly(
    (line) => observer.phase(line),
    (signal) => runBoth(base, { observer, signal }, options.runtime === undefined && runtime !== 'process'),
  );
}

async function runBoth(asked: TestOptions, watch: Watch, mayFallBack: boolean): Promise<number> {
  let base = asked;
  say(
    [
      '',
      'Raft is an algorithm that lets several machines keep the same data while some of them fail. Here, five of them',
      '(nodes) keep lists of numbers. Ten clients append to the lists and read them at the same time. Meanwhile, the',
      'leader of the nodes is cut off, killed or frozen again and again. Every request and every answer is recorded.',
      'At the end, a checker asks of the record: could a single machine that never fails have given these answers?',
      'If so, no client noticed the faults.',
      '',
      'Test 1 of 2: a correct Raft. It should pass.',
      '',
    ].join('\n'),
  );
  const correct = await one(base, watch).catch((error: unknown) => {
    // Docker may answer and still be unusable: the image may be missing, or the ports unreachable.
    if (!mayFallBack || !(error instanceof HarnessError) || watch.signal.aborted) throw error;
    base = { ...asked, runtime: 'process' };
    say(`Not running on ${asked.runtime}: ${error.message}\nRunning on process instead.\n`);
    return one(base, watch);
  });
  if (correct === undefined) return EXIT.unknown;
  const passed = correct.record.results.valid === true;
  if (!passed) say('\nThe correct Raft should have passed. Please report this, with the run directory.');
  say(
    ['', `Test 2 of 2: the same with a mistake built in: ${await mistakeOf()}`, ...HOW_IT_SHOWS, ''].join(
      '\n',
    ),
  );
  const broken = await one({ ...base, variant: VARIANT, timeLimit: BROKEN_LIMIT, failFast: true }, watch);
  if (broken === undefined) return EXIT.unknown;
  const caught = broken.record.results.valid === false;
  const page = ({ directory }: FinishedRun): string => join(directory, 'report.html');
  say(
    [
      '',
      `The correct Raft ${passed ? 'passed' : 'did NOT pass'}; ` +
        `the broken one was ${caught ? 'caught' : 'NOT caught this time'}.`,
      'README.md tells how to test your own system. To see what happened and why, open these pages in a browser:',
      `  correct: ${page(correct)}`,
      `  broken:  ${page(broken)}`,
    ].join('\n'),
  );
  return passed && caught ? EXIT.valid : EXIT.invalid;
}

/** The runtime's name. Throws a UsageError if there is none, before the demo prints anything. */
async function named(runtime: string): Promise<string> {
  const { findRuntime } = await import('../stock/registry.ts');
  return findRuntime(runtime).name;
}

/** Docker if an engine answers, otherwise processes. Prints the reason. */
async function chooseRuntime(): Promise<string> {
  const { runtimes } = await import('../stock/registry.ts');
  for (const runtime of runtimes) {
    const availability = await runtime.probe();
    if (availability.available) {
      say(`Running on ${runtime.name}: ${availability.detail}.`);
      return runtime.name;
    }
    say(`Not running on ${runtime.name}: ${availability.detail}. To change that, ${availability.remedy}.`);
  }
  return 'process';
}

async function mistakeOf(): Promise<string> {
  const { loadTarget } = await import('../run/load-target.ts');
  const { targets } = await import('../stock/registry.ts');
  const target = await loadTarget(targets[TARGET] ?? '');
  return target.variants?.[VARIANT]?.mistake ?? VARIANT;
}

/** Does one run. Undefined if the user stopped it. */
async function one(options: TestOptions, watch: Watch): Promise<FinishedRun | undefined> {
  const { outDirectory } = await import('../plan/values.ts');
  const { prepare } = await import('../plan/test.ts');
  const { reapLeftovers, requireRuntime } = await import('../tasks/common/cluster-steps.ts');
  const { terminalSummary } = await import('../../reports/index.ts');
  const prepared = await prepare(TARGET, options);
  outDirectory(options.out);
  await requireRuntime(prepared.runtime);
  await reapLeftovers(prepared.runtime, (line) => watch.observer.phase(line));
  const [seed] = seedsOf(undefined, 1);
  // The user has not named these faults, so one of them is enough.
  const { requires: _named, ...plan } = prepared.plan;
  const run = await runOnce({ ...prepared, plan }, options, seed, watch);
  const { directory, record } = run;
  say(terminalSummary(record, summaryOptions(directory)));
  return watch.signal.aborted ? undefined : run;
}
