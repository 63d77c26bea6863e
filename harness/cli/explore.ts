/**
 * `splitbrain explore`: simulates a target many times on all cores, each time with other settings and faults, until a
 * run fails. Then it looks for the smallest run that fails in the same way. On real clusters it makes one run
 * at a time (search/real.ts).
 */
import { Command } from 'commander';
import type { ExplorationReport } from '../../reports/index.ts';
import { defined } from '../base/json.ts';
import { messageOf } from '../base/errors.ts';
import { type Assertion, Tally, unmet } from '../explore/coverage/tally.ts';
import type { Exploration, ExploreRequest, Found } from '../explore/explore.ts';
import { areEnoughJudged } from '../explore/unjudged.ts';
import type { Validity } from '../history/checker.ts';
import type { SearchContext } from '../tasks/search/failures.ts';
import type { ExploreOptions } from '../tasks/search/plan.ts';
import type { RealRuns } from '../tasks/search/real.ts';
import { USUAL_SEARCH } from '../plan/test.ts';
import { Checklist, describeMissing } from '../run/checks/requirements.ts';
import { terminalObserver, terminalWidth, useColour } from '../tasks/common/terminal.ts';
import { claimsOption } from '../plan/values.ts';
import { exitCodeOf } from './common/exit-code.ts';

const EXAMPLES = `
Examples:
  splitbrain explore raft                             a minute on all cores
  splitbrain explore raft --seeds 2000                the seeds 1 to 2000, however long they take
  splitbrain explore raft --seeds 100..199            these hundred seeds
  splitbrain explore raft --budget 8h --keep-going    a night; counts failures by kind, and shrinks the first of each
  splitbrain explore raft --seeds 2000 --shard 3/20   the seeds 201 to 300
  splitbrain explore raft --variant stale-vote        a broken Raft, to see how it is caught and shrunk
  splitbrain explore ./my-target.ts --nemesis kill    your own system, with kills only
  splitbrain explore ./my-target.ts --coverage        also names the code that no run has reached
  splitbrain explore ./etcd.ts --budget 10m           an outside system, on real clusters

Each run draws from its seed everything that you do not set: the faults, their density and length, the workload, the
number of nodes (the target's, or 3) and of clients, the rate, the network and the disks. A family of faults is rare if
the target makes only some of its claims under it. If the target makes none, the family takes part only if --nemesis
names it, or with --claims all.

A failure gets a run directory as "test" writes it. Its repro.json is the smallest run found that fails in the same way:
"replay" repeats it. Beside it is a test for mocha that fails until the bug is fixed. Shrinking takes a minute at most
for each failure, and for all of them as long as --budget (60s without it, and 10s at least).

A run without a verdict is counted and named with its seed, and the search goes on. To get its report, run its seed
alone (--seeds 583..583). A search without a verdict tells which runs had none, and which command continues it.

An outside system, or a node program with --runtime, is searched on real clusters, one run at a time. Every run keeps
its directory, and shrinking gets the rest of --budget (30s at least). A pass there needs a valid run with a confirmed
fault for each workload.

Exit codes: 0 no failure, 1 a failure, 2 no failure but no verdict either: more than half of the runs had none, or all
            runs of a workload or a family of faults, or a fault that --nemesis names never occurred, or acknowledged
            writes were not read back, or a required sometimes was never true, or the search was interrupted,
            254 bad usage or configuration, 255 the harness failed in more than half of the runs.`;

/** A real cluster that does not start takes a minute to say so. */
const REAL_HOPELESS = 2;
/** The time in which the first real run may begin, however small the budget is. */
const FIRST_RUN_MS = 500;

export function exploreCommand(): Command {
  return new Command('explore')
    .description('run a target many times, each time with other faults, until something breaks')
    .argument('<target>', 'a registered target (see splitbrain list), or the path of your own')
    .option('--runtime <name>', 'sim, docker or process (default: sim, or where an outside system runs)')
    .option('--seeds <range>', 'number of runs, with seeds from 1, or the first and last seed: 100..199')
    .option(
      '--budget <duration>',
      'real time to search (default: 60s, 5m on real clusters, no limit with --seeds)',
    )
    .option(
      '--time-limit <duration>',
      'time for which clients work in each run; on real clusters 10s unless given',
      USUAL_SEARCH.timeLimit,
    )
    .option('--keep-going', 'go on after a failure, and count failures')
    .option('--variant <name>', 'a broken version of the target')
    .option('--workload <name>', 'what clients do (default: chosen at random for each run)')
    .option(
      '--nemesis <faults>',
      'families of faults to draw from, with or without kinds: partition:halves+ring,kill',
    )
    .addOption(claimsOption())
    .option('--nodes <number>', 'number of nodes')
    .option('--concurrency <number>', 'number of clients, or 2n for twice the number of nodes')
    .option('--rate <number>', 'operations of all clients in a second')
    .option(
      '--operation-timeout <duration>',
      'how long a client waits for one operation',
      USUAL_SEARCH.operationTimeout,
    )
    .option('--sim <settings>', 'fixed settings for network, disks and timers: latency=exp:0.2+20,loss=0.01')
    .option(
      '--coverage [file]',
      'name the code of the node program that no run reaches, and write lcov (default: lcov.info in the store)',
    )
    .option(
      '--require-sometimes [names...]',
      'no pass unless these sometimes(…) of the node program are true in some run (default: all of them)',
    )
    .option('--jobs <number>', 'number of processes (default: one for each core)')
    .option(
      '--shard <i/n>',
      'this part of the seeds, for one of n machines; splitbrain merge joins the parts',
    )
    .option('--no-shrink', 'do not shrink failures')
    .option(
      '--shrink-budget <duration>',
      'real time to shrink each failure (default: all of them together as long as --budget)',
    )
    .option('--out <directory>', 'store for the run directories', 'store')
    .option('--json', 'print one JSON object instead of a summary')
    .addHelpText('after', EXAMPLES)
    .action(async (target: string, options: ExploreOptions, command: Command) => {
      const { withRuntime } = await import('../tasks/search/plan.ts');
      const hasTimeLimit = command.getOptionValueSource('timeLimit') !== 'default';
      process.exitCode = await explore(target, await withRuntime(target, options, hasTimeLimit));
    });
}

/** The verdict on a whole search. A failure outranks everything. */
export function verdictOf({ found, runs, unjudged, interrupted }: Exploration): Validity {
  if (found.length > 0) return false;
  return areEnoughJudged(runs, unjudged) && !interrupted ? true : 'unknown';
}

/** Whether the harness itself failed in most runs, so that the search has no verdict. */
export function didHarnessFail({ runs, unjudged, interrupted }: Exploration): boolean {
  return 2 * unjudged.harnessFailures > runs && !interrupted;
}

async function explore(target: string, options: ExploreOptions): Promise<number> {
  const { prepareExploration } = await import('../tasks/search/plan.ts');
  const { poolEvaluator } = await import('../explore/evaluate/pool.ts');
  const { interruptibly, reapLeftovers, requireRuntime } = await import('../tasks/common/cluster-steps.ts');
  const prepared = await prepareExploration(target, options);
  const observer = terminalObserver(options.json === true);
  const interrupted = (): void => observer.phase('interrupted: stopping (once more to stop at once)');
  const { runtime } = prepared;
  if (runtime !== undefined) {
    const { RealRuns } = await import('../tasks/search/real.ts');
    await requireRuntime(runtime);
    await reapLeftovers(runtime, (line) => observer.phase(line));
    return interruptibly(interrupted, (signal) => {
      const watch = { observer, signal };
      const evaluator = new RealRuns(runtime, prepared, options, watch);
      return searchAndTell({ prepared, options, evaluator, watch }, evaluator);
    }).finally(() => observer.end());
  }
  const evaluator = poolEvaluator(prepared.testbed.modules, {
    jobs: prepared.jobs,
    coverage: prepared.coverage !== undefined,
  });
  try {
    return await interruptibly(interrupted, (signal) => {
      // Stop the runs in progress, so that the user need not wait for them.
      signal.addEventListener('abort', () => void evaluator.close(), { once: true });
      const fitted = { ...prepared, jobs: evaluator.width };
      return searchAndTell({ prepared: fitted, options, evaluator, watch: { observer, signal } });
    });
  } finally {
    observer.end();
    await evaluator.close();
  }
}

async function searchAndTell(context: SearchContext, realRuns?: RealRuns): Promise<number> {
  const { keepFailures, keepUnjudged } = await import('../tasks/search/failures.ts');
  const { explorationSummary } = await import('../../reports/index.ts');
  const { reportOf } = await import('../tasks/search/report.ts');
  const { programOf, writtenAssertions } = await import('../explore/coverage/program.ts');
  const { prepared, options } = context;
  // The program is read while the search runs.
  const written =
    prepared.coverage?.program.assertions ??
    writtenAssertions(programOf(prepared.testbed.target, options.variant));
  const tally = new Tally();
  const journal =
    options.shard === undefined
      ? undefined
      : (await import('../tasks/search/journal.ts')).searchJournal(prepared, options, await written);
  const checklist = new Checklist(prepared.requirements);
  const exploration = await search(context, (scenario, outcome, ms) => {
    tally.see(outcome);
    checklist.add(outcome.shown, scenario.seed);
    journal?.ended(scenario, outcome, ms);
  });
  // Shards cover the requirements together, so `merge` checks them.
  const missing = (journal?.shards ?? 1) === 1 && exploration.found.length === 0 ? checklist.missing : [];
  const reach = await reachOf(context, tally, await written);
  const verdict = verdictOf(exploration);
  const real = realRuns && {
    ...realRuns.reach,
    missing: missing.map(({ requirement }) => `the ${requirement}`),
  };
  const isOpen = reach.unmet !== undefined || missing.length > 0;
  const report = {
    ...reportOf(exploration, verdict === true && isOpen ? 'unknown' : verdict, prepared, options),
    ...(real && { real }),
    ...(missing.length > 0 && {
      missing: describeMissing(missing, 'raise --budget or --seeds, or change --nemesis'),
    }),
    ...reach,
    found: await keepFailures(exploration, context),
    ...(await keepUnjudged(exploration, context)),
  };
  journal?.close(report);
  // The failures of a shard are annotated when the shards are merged.
  if (journal === undefined && report.found.length > 0) {
    const { annotate } = await import('../tasks/common/annotations.ts');
    annotate(report.found.map((one) => ({ ...one, title: one.kind, sentence: one.sentence ?? one.summary })));
  }
  if (options.json === true) process.stdout.write(`${JSON.stringify(report)}\n`);
  else
    process.stdout.write(`${explorationSummary(report, { colour: useColour(), width: terminalWidth() })}\n`);
  return exitCodeOf([report.valid], didHarnessFail(exploration));
}

/** Writes the coverage. One shard of several has too few runs to be held to the required `sometimes`. */
async function reachOf(
  { prepared: { required = [], coverage }, options }: SearchContext,
  tally: Tally,
  written: readonly Assertion[],
): Promise<Pick<ExplorationReport, 'assertions' | 'unmet' | 'coverage'>> {
  const { writeCoverage } = await import('../tasks/common/coverage-files.ts');
  const { parseShard } = await import('../suite/shards.ts');
  const assertions = tally.assertions(written);
  const missing = parseShard(options.shard).count === 1 ? unmet(assertions, required) : [];
  return {
    assertions,
    ...(missing.length === 0 ? {} : { unmet: missing }),
    ...(coverage && { coverage: writeCoverage(tally.coverage(coverage.program.files), coverage.file) }),
  };
}

/** Searches, with a live line of progress. */
async function search(
  { prepared, options, evaluator, watch: { observer, signal } }: SearchContext,
  ended: NonNullable<ExploreRequest['ended']>,
): Promise<Exploration> {
  const { explorationLine } = await import('../../reports/index.ts');
  const { Explorer } = await import('../explore/explore.ts');
  const { drawScenario } = await import('../explore/swarm.ts');
  const { awaitedChecker } = await import('../explore/testbed.ts');
  const { stateOf } = await import('../tasks/search/report.ts');
  const { runs, budgetMs, firstSeed, space, jobs, coverage } = prepared;
  const explorer = new Explorer({
    draw: (seed) => drawScenario(space, seed),
    evaluator,
    firstSeed,
    ...defined({ runs, budgetMs }),
    ...(space.real && { hopeless: REAL_HOPELESS }),
    // A real run takes its time limit at least, so none but the first begins unless it fits.
    ...(space.real &&
      budgetMs !== undefined && { budgetMs: Math.max(FIRST_RUN_MS, budgetMs - space.timeLimitMs) }),
    keepGoing: options.keepGoing === true,
    caughtBy: awaitedChecker(prepared.testbed, space),
    signal,
    counted: coverage?.program.counted,
    ended,
  });
  observer.phase(`exploring from seed ${firstSeed} on, ${jobs} at a time`);
  observer.watch((columns) => {
    const state = stateOf(explorer.state);
    return explorationLine(state, budgetMs === undefined ? undefined : budgetMs - state.elapsedMs, columns);
  });
  try {
    await explorer.run();
  } catch (error) {
    // An error that ends the search must not hide earlier failures.
    if (explorer.state.found.length === 0) throw error;
    observer.phase(`ended early: ${messageOf(error)}`);
  }
  const exploration = explorer.state;
  observer.end();
  for (const found of exploration.found) observer.phase(foundWords(found));
  return exploration;
}

function foundWords({ failure, scenario, after }: Found): string {
  return `found by ${failure.kind} in run ${after}, seed ${scenario.seed}: ${failure.summary}`;
}
