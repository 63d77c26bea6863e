/** `splitbrain test`: runs a target under faults, and says whether its claims hold. */
import { Command, Option } from 'commander';
import { terminalSummary } from '../../reports/index.ts';
import { plural, printable } from '../base/words.ts';
import { type Assertion, findReachedAssertions, formatAssertionName } from '../explore/coverage/tally.ts';
import type { WrittenRun } from '../run/write-run.ts';
import type { Validity } from '../history/checker.ts';
import type { RunOptions } from '../plan/options.ts';
import { loadSubject, requireSimulator } from '../plan/plan.ts';
import { type PlannedTest, planTest } from '../plan/test.ts';
import { duration, prepareOutDirectory, listSeeds } from '../plan/values.ts';
import { annotate, createAnnotations } from '../tasks/common/annotations.ts';
import { withWatch } from '../tasks/common/cluster-steps.ts';
import { adaptToSuite } from '../tasks/common/suite-run.ts';
import { summaryOptions } from '../tasks/common/terminal.ts';
import { mergeResults } from '../tasks/test/merge-results.ts';
import { type Series, type ShrinkTime, findUnreachedAssertions, runSeries } from '../tasks/test/run.ts';
import { toExitCode } from './common/exit-code.ts';
import { addRunOptions } from './common/options.ts';
import { print, printError } from './common/print.ts';
import { type RunsOptions, parseRuns, runsAlias } from './common/runs.ts';
import { verboseOption } from './common/verbose.ts';
import type { RunResults } from '../store/results.ts';
import { withoutSecrets } from '../store/secrets.ts';

export interface TestOptions extends RunOptions, RunsOptions {
  readonly shrink?: string | false;
  readonly out: string;
  readonly json?: boolean;
  readonly verbose?: boolean;
}

const EXAMPLES = `
Examples:
  splitbrain test raft                                          defaults: containers, partitions, kills and pauses, 30 s
  splitbrain test ./my-target.ts --runtime process --seed 7     your own target, as processes, with a fixed seed
  splitbrain test raft --nemesis partition:ring+leader,kill     two fault types; partitions of two kinds
  splitbrain test raft --nemesis partition:n1-n2/n3-n4-n5       exactly this partition
  splitbrain test raft --nemesis packets:loss@leader+corrupt    lossy links at the leader; corrupt messages anywhere
  splitbrain test raft --schedule faults.json                   exactly these faults; every run leaves such a file
  splitbrain test raft --variant no-dedup --runs 5              a broken Raft, five seeds, to see it caught
  splitbrain test raft --runtime sim --verify-determinism       simulated, after a check that its runs are repeatable
  splitbrain test raft --runtime sim --shrink 20s               more time to shrink a failure and find its cause
  splitbrain test raft --nemesis none --rate 100 --json         no faults, 100 operations a second, results as JSON

In the simulator, an endless loop in a node ends the command with exit code 1. If a node uses a feature that the
simulator lacks, such as threads, the command exits with 254.`;

export function testCommand(): Command {
  return addRunOptions(new Command('test'))
    .argument(
      '<target>',
      'the system to test: a built-in target (see splitbrain list) or the path of a target file',
    )
    .option(
      '--runs <number>',
      'number of runs, with consecutive seeds. Alias: --test-count (default: 1, or as many as the claims need)',
    )
    .addOption(runsAlias('--test-count'))
    .addOption(
      new Option(
        '--shrink [budget]',
        'time for reducing a failing run to a minimal one (default: seconds in the simulator, 5m on vm, otherwise off)',
      ).preset('60s'),
    )
    .addOption(
      new Option('--no-shrink', 'do not reduce a failing run to a minimal one').env('SPLITBRAIN_NO_SHRINK'),
    )
    .option('--out <directory>', 'results directory, in which each run gets its own folder', 'store')
    .option('--json', 'print the result of each run as one line of JSON')
    .addOption(verboseOption())
    .addHelpText('after', EXAMPLES)
    .action(async (target: string, options: TestOptions) => {
      await runAndPrint(adaptToSuite(planTest(await loadSubject(target, options), options)), options);
    });
}

export async function runAndPrint(test: PlannedTest, options: TestOptions): Promise<void> {
  const { json = false, verbose, shrink } = options;
  const { runsMin = 1 } = test;
  const wantedRuns = parseRuns(options) ?? 1;
  const count = Math.max(wantedRuns, runsMin);
  const printer = createRunPrinter(runsMin, options);
  if (options.verifyDeterminism === true) requireSimulator('--verify-determinism', test);
  const settings = {
    seeds: listSeeds(test.values.seed, count),
    store: prepareOutDirectory(options.out),
    shrinkTime: parseShrinkTime(shrink),
    failFast: options.failFast === true,
    wantedRuns,
    onRun: printer.add,
  };
  await withWatch({ json, brief: !verbose, runtime: test.runtime }, async (watch) => {
    const series = await runSeries(test, settings, watch);
    const { verdicts, harnessFailed, error } = series;
    printer.end(series);
    if (error) printError(error);
    // A single run is not expected to reach every rare state.
    if (verbose && !json && verdicts.includes(true) && !watch.signal.aborted)
      printUnreached(await findUnreachedAssertions(test, series));
    if (!json && count > 1) printTotal(verdicts, count);
    process.exitCode = toExitCode(verdicts, harnessFailed, watch.signal);
  });
}

function parseShrinkTime(option: TestOptions['shrink']): ShrinkTime {
  if (option === undefined) return 'default';
  return option === false ? 'off' : duration('--shrink', option);
}

/** If the claims need several runs, only failures are printed at once. The other runs get one summary at the end. */
function createRunPrinter(
  runsMin: number,
  options: TestOptions,
): { add: (run: WrittenRun) => void; end: (series: Series) => void } {
  const heldResults: RunResults[] = [];
  // Only one whole record is kept: the first unknown run, or else the first run.
  let representative: WrittenRun | undefined;
  return {
    add(run) {
      const { results } = run.record;
      if (runsMin === 1 || options.json === true || results.valid === false) {
        printRun(run, options);
        return;
      }
      heldResults.push(results);
      const isFirstUnknown = representative?.record.results.valid === true && results.valid !== true;
      if (representative === undefined || isFirstUnknown) representative = run;
    },
    end({ verdicts, harnessFailed }) {
      if (representative === undefined || verdicts.includes(false)) return;
      const { record } = representative;
      // A merged pass would be wrong if some of the runs that the claims need are missing.
      const isIncomplete = harnessFailed || verdicts.length < runsMin;
      if (isIncomplete && record.results.valid === true) return;
      const results = mergeResults(record.plan, [
        record.results,
        ...heldResults.filter((held) => held !== record.results),
      ]);
      printRun({ ...representative, record: { ...record, results } }, options);
    },
  };
}

function printRun({ directory, record }: WrittenRun, { json, verbose }: TestOptions): void {
  const { plan, results, logs } = withoutSecrets(record);
  if (json) print({ directory, plan, results, asserted: findReachedAssertions(logs) });
  else print(terminalSummary(record, summaryOptions(directory, verbose)));
  annotate(createAnnotations(record));
}

/** Names only the first assertion. A search names the others. */
function printUnreached(assertions: readonly Assertion[]): void {
  if (assertions.length === 0) return;
  const more = assertions.length === 1 ? '' : ` and ${plural(assertions.length - 1, 'more assertion')}`;
  print(`Not reached ${printable(formatAssertionName(assertions[0]))}${more}`);
}

function printTotal(verdicts: readonly Validity[], planned: number): void {
  const count = (validity: Validity): number => verdicts.filter((verdict) => verdict === validity).length;
  const counts = `${count(true)} passed, ${count(false)} failed, ${count('unknown')} unknown`;
  print(`${verdicts.length} of ${planned} runs: ${counts}`);
}
