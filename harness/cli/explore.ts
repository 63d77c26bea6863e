/**
 * `splitbrain explore`: simulates a target many times on all cores, each time with other settings and faults, until a
 * run fails. Then it looks for the smallest run that fails in the same way. On real clusters it makes one run
 * at a time.
 */
import { Command } from 'commander';
import { explorationSummary } from '../../reports/index.ts';
import { annotate } from '../tasks/common/annotations.ts';
import { withWatch } from '../tasks/common/cluster-steps.ts';
import { terminalStyle } from '../tasks/common/terminal.ts';
import { type ExploreOptions, prepareExploration } from '../tasks/search/plan.ts';
import { runSearch } from '../tasks/search/search.ts';
import { toExitCode } from './common/exit-code.ts';
import { addRunOptions } from './common/options.ts';
import { print } from './common/print.ts';
import { collect } from './common/repeatable.ts';
import { type RunsOptions, parseRuns } from './common/runs.ts';
import { verboseOption } from './common/verbose.ts';

const EXAMPLES = `
Examples:
  splitbrain explore raft                             search for a minute on all cores
  splitbrain explore raft --runs 2000                 the seeds 1 to 2000, however long they take
  splitbrain explore raft --seeds 100..199            these hundred seeds
  splitbrain explore raft --budget 8h --keep-going    overnight; lists every distinct failure, each with its repro
  splitbrain explore raft --runs 2000 --shard 3/20    the seeds 201 to 300
  splitbrain explore raft --variant stale-vote        a broken Raft, to see how it is caught and shrunk
  splitbrain explore ./my-target.ts --nemesis kill    your own target, with kills only
  splitbrain explore ./my-target.ts --coverage        also names the code that no run has reached
  splitbrain explore ./shop.ts --runtime sim          a Node application, in the simulator
  splitbrain explore ./etcd.ts --budget 10m           a server, on real clusters

Each run picks at random everything that you do not set: the faults, their density and length, the workload, the
number of nodes (the target's, or 3) and of clients, the rate, the network and the disks. A fault type is rare if
the target makes only some of its claims under it. If the target makes none, the fault type is used only if --nemesis
names it, or with --claims all.

A failure gets a run directory as "test" writes it. Its repro.json is the smallest run found that fails in the same way:
"replay" repeats it. Next to it is a mocha test that fails until the bug is fixed. Shrinking takes a minute at most
for each failure, and for all of them as long as --budget (60s without it, and 10s at least).

With --keep-going the search ends with a list of findings. Failures are distinct if their checks differ, their places
in the code, or the kinds of fault that they need. Reruns find those faults, in a third of --budget at most, and later
runs mostly avoid them. An instance that crashes is restarted, and its run goes on. --known-failure takes the name of a
finding. If that name has faults ("… under statements:reply"), it excuses only runs that had them.

A run is cut short a few seconds after --budget, or if it alone takes a third of it (30s at least). It never passes.

A run whose verdict is unknown is listed with its seed, and the search continues. To get its report, run its seed
alone (--seeds 583..583). If the whole search is unknown, it prints the command that continues it.

A server is searched on real clusters, one run at a time. So is an application without --runtime sim, and a node program
with --runtime docker or process. Workloads and fault types take turns. Every run keeps its directory, and shrinking
gets the rest of --budget (30s at least). A pass there needs a valid run with a confirmed fault for each workload.

Exit codes: 0 no failure, 1 a failure, 2 unknown: more than half of the runs were unknown, or all
            runs of a workload or a fault type, or a fault that --nemesis names never occurred, or acknowledged
            writes were not read back, or a required sometimes(…) was never true, or the search was interrupted,
            254 bad usage or configuration, 255 the harness failed in more than half of the runs.`;

export function exploreCommand(): Command {
  return addRunOptions(new Command('explore'))
    .argument(
      '<target>',
      'the system to test: a built-in target (see splitbrain list) or the path of a target file',
    )
    .option('--runs <number>', 'number of runs, with seeds from 1 (default: as many as fit into --budget)')
    .option(
      '--seeds <range>',
      'first and last seed to run, such as 100..199; a single number is the same as --runs',
    )
    .option(
      '--budget <duration>',
      'time limit for the search (default: 60s, 5m on real clusters, no limit with --runs or --seeds)',
    )
    .option('--keep-going', 'continue searching after a failure, and list all distinct findings')
    .option(
      '--known-failure <name>',
      'search past this failure, named as in the summary, such as "linearizable: stale read"; can be repeated',
      collect,
    )
    .option(
      '--coverage [file]',
      'measure coverage of the simulated code and write an lcov file (default: lcov.info in the results directory)',
    )
    .option(
      '--require-sometimes [names...]',
      'pass only if each of these sometimes(…) assertions is true in at least one run (default: all of them)',
    )
    .option('--jobs <number>', 'number of parallel worker processes (default: one per CPU core)')
    .option(
      '--shard <i/n>',
      'run only this share of the seeds, on one of n machines; splitbrain merge combines the results',
    )
    .option('--no-shrink', 'do not reduce failing runs to minimal ones')
    .option(
      '--shrink-budget <duration>',
      'time limit for shrinking each failure (default: all failures share a limit equal to --budget)',
    )
    .option('--out <directory>', 'results directory, in which each run gets its own folder', 'store')
    .option('--json', 'print one JSON object instead of a summary')
    .addOption(verboseOption())
    .addHelpText('after', EXAMPLES)
    .action(explore);
}

async function explore(
  target: string,
  options: ExploreOptions & RunsOptions & { verbose?: boolean },
): Promise<void> {
  const { json, shard } = options;
  // To the planner, a number of runs is the range of seeds from 1 to that number.
  const range = options.runs === undefined ? {} : { seeds: String(parseRuns(options)) };
  const prepared = await prepareExploration(target, { ...options, ...range });
  await withWatch(
    { json, brief: !options.verbose, runtime: prepared.runtime, interruption: 'stopping' },
    async (watch) => {
      const { report, harnessFailed } = await runSearch(prepared, watch);
      // The failures of a shard are annotated when the shards are merged.
      if (shard === undefined)
        annotate(
          (report.findings?.flatMap(({ example }) => example ?? []) ?? report.found).map((one) => ({
            ...one,
            title: one.kind,
            sentence: one.sentence ?? one.summary,
          })),
        );
      watch.observer.end();
      print(json ? report : explorationSummary(report, { ...terminalStyle(), brief: !options.verbose }));
      process.exitCode = toExitCode([report.valid], harnessFailed);
    },
  );
}
