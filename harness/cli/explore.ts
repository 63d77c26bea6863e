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
import { verboseOption } from './common/verbose.ts';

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

export function exploreCommand(): Command {
  return addRunOptions(new Command('explore'))
    .description('run a target many times, each time with other faults, until something breaks')
    .argument('<target>', 'a registered target (see splitbrain list), or the path of your own')
    .option('--seeds <range>', 'number of runs, with seeds from 1, or the first and last seed: 100..199')
    .option(
      '--budget <duration>',
      'real time to search (default: 60s, 5m on real clusters, no limit with --seeds)',
    )
    .option('--keep-going', 'go on after a failure, and count failures')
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
    .addOption(verboseOption())
    .addHelpText('after', EXAMPLES)
    .action(explore);
}

async function explore(target: string, options: ExploreOptions): Promise<void> {
  const { json, shard } = options;
  const prepared = await prepareExploration(target, options);
  await withWatch(
    { json, brief: !options.verbose, runtime: prepared.runtime, interruption: 'stopping' },
    async (watch) => {
      const { report, harnessFailed } = await runSearch(prepared, watch);
      // The failures of a shard are annotated when the shards are merged.
      if (shard === undefined)
        annotate(
          report.found.map((one) => ({ ...one, title: one.kind, sentence: one.sentence ?? one.summary })),
        );
      watch.observer.end();
      print(json ? report : explorationSummary(report, terminalStyle()));
      process.exitCode = toExitCode([report.valid], harnessFailed);
    },
  );
}
