/** `splitbrain explore`: runs a target many times with random settings and faults, and shrinks the runs that fail. */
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
  splitbrain explore ./my-target.ts --nemesis kill    your own target, with kills only
  splitbrain explore raft --budget 8h --keep-going    overnight; lists every distinct failure, each with its repro
  splitbrain explore ./shop.ts --runtime sim          a Node application, in the simulator
  splitbrain explore ./etcd.ts --budget 10m           a server, on real clusters
  splitbrain explore raft --runs 2000                 the seeds 1 to 2000, however long they take
  splitbrain explore raft --seeds 100..199            these hundred seeds
  splitbrain explore raft --runs 2000 --shard 3/20    the seeds 201 to 300
  splitbrain explore raft --variant stale-vote        a broken Raft, to see how it is caught and shrunk
  splitbrain explore ./my-target.ts --coverage        also names the code that no run has reached

Each run picks at random every setting that you leave open: the faults with their frequency and length, the workload,
the number of clients, their rate, and the behaviour of the network and the disks. A run has the target's default
number of nodes. If that number is above 3, some runs have only 3 nodes.

The target's claims decide how often a fault type is picked. If only some claims cover a fault type, the search picks
that type rarely. If no claim covers a fault type, the search skips that type, unless you name it in --nemesis or pass
--claims all.

Each failure gets a run directory, as in "splitbrain test". The search shrinks the failure, and saves the smallest
failing run as repro.json, which "splitbrain replay" repeats. It also writes a mocha test that fails until the bug is
fixed. Shrinking takes at most a minute for each failure. The total time for shrinking all failures is as long as
--budget, but at least 10s. Without --budget, that total is the default budget. With --runtime vm, shrinking takes
at most five minutes, which all failures share.

With --keep-going, the search ends with a list of findings. Two failures are separate findings if they fail different
checks, occur at different places in the code, or need different kinds of fault. To learn which faults a failure needs,
the search reruns the failure, using at most a third of --budget. Later runs mostly avoid those faults. If an instance
of an application crashes, splitbrain restarts the instance and continues the run.

To search past a finding that you already know, pass its name to --known-failure. A name can end with faults, as in
"linearizable: stale read under kill". The search then tolerates the failure only in runs that had those faults.

The search stops a run that is still going a few seconds after --budget has ended. It also stops a run that takes more
than a third of --budget and more than 30s. A run that was stopped early never passes.

If the verdict of a run is unknown, the search lists the run's seed and continues. To get the report of that run, run
its seed alone, as in --seeds 583..583. If the verdict of the whole search is unknown, the summary has a command that
continues the search.

By default, servers and applications are searched on real clusters, one run at a time. Node programs are searched on
real clusters only with --runtime docker or --runtime process. On real clusters, the search tries the workloads and
fault types in turn, and stores every run. Shrinking gets the rest of --budget, but at least 30s. A search on real
clusters passes only if each workload had a passing run with a confirmed fault.

The verdict of a search is unknown in any of these cases:
  - More than half of the runs were unknown.
  - All runs of one workload, or of one fault type, were unknown.
  - A fault that --nemesis names never occurred.
  - Acknowledged writes were not read back.
  - A required sometimes(…) assertion was never true.
  - The search was interrupted.`;

export function exploreCommand(): Command {
  return addRunOptions(new Command('explore'))
    .argument(
      '<target>',
      'the system to test: a built-in target (see splitbrain list) or the path of a target file',
    )
    .option('--runs <number>', 'number of runs, with seeds from 1 (default: as many as fit into --budget)')
    .option(
      '--budget <duration>',
      'time limit for the search (default: 60s, 5m on real clusters and vm, no limit with --runs or --seeds)',
    )
    .option('--keep-going', 'continue searching after a failure, and list all distinct findings')
    .option(
      '--seeds <range>',
      'first and last seed to run, such as 100..199; --seeds 50 is the same as --runs 50',
    )
    .option(
      '--known-failure <name>',
      'tolerate the failure that has this name in the summary, such as "linearizable: stale read"; repeatable',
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
      'split the seeds into n shards, and run only shard i; splitbrain merge combines the shards',
    )
    .option('--no-shrink', 'do not reduce failing runs to minimal ones')
    .option(
      '--shrink-budget <duration>',
      'time limit for shrinking each failure (default: all failures share a limit equal to --budget, or 5m on vm)',
    )
    .option('--out <directory>', 'results directory, in which each run gets its own folder', 'store')
    .option('--json', 'print one JSON object instead of a summary')
    .addOption(verboseOption())
    .addHelpText('after', EXAMPLES)
    .action(explore);
}

async function explore(target: string, options: ExploreOptions & RunsOptions): Promise<void> {
  const { json, shard } = options;
  // To the planner, a number of runs is the range of seeds from 1 to that number.
  const range = options.runs === undefined ? {} : { seeds: String(parseRuns(options)) };
  const prepared = await prepareExploration(target, { ...options, ...range });
  await withWatch(
    { json, brief: !options.verbose, runtime: prepared.runtime, interruption: 'stopping' },
    async (watch) => {
      const { report, harnessFailed } = await runSearch(prepared, watch);
      const failures = report.findings?.flatMap(({ example }) => example ?? []) ?? report.found;
      // The failures of a shard are annotated when the shards are merged.
      if (shard === undefined)
        annotate(
          failures.map((failure) => ({
            ...failure,
            title: failure.kind,
            sentence: failure.sentence ?? failure.summary,
          })),
        );
      watch.observer.end();
      print(json ? report : explorationSummary(report, { ...terminalStyle(), brief: !options.verbose }));
      process.exitCode = toExitCode([report.valid], harnessFailed);
    },
  );
}
