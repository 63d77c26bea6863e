/**
 * `splitbrain cap`: measures, for each family of faults, which promises a target keeps and which clients it serves.
 * Under a partition, a system can answer all clients or stay consistent, but not both (Gilbert and Lynch, 2002). This
 * command shows what a target gave up.
 *
 * plan/cap.ts turns the options into runs, explore/trial.ts defines and measures a run, and tasks/cap makes the table.
 */
import { Command } from 'commander';
import { capSummary } from '../../reports/index.ts';
import { EXIT } from '../base/errors.ts';
import { type CapOptions, planCap } from '../plan/cap.ts';
import { measureTargets, writeCapPage } from '../tasks/cap/run.ts';
import { withWatch } from '../tasks/common/cluster-steps.ts';
import { terminalStyle } from '../tasks/common/terminal.ts';
import { toExitCode } from './common/exit-code.ts';
import { addRunOptions } from './common/options.ts';
import { print } from './common/print.ts';
import { verboseOption } from './common/verbose.ts';

const EXAMPLES = `
Examples:
  splitbrain cap                                      all targets under all families of faults: some minutes
  splitbrain cap raft                                 one target, with a line for each family
  splitbrain cap raft redlock --nemesis partition     two targets under partitions only
  splitbrain cap raft --nemesis partition:leader      the same partition in each run: the leader alone
  splitbrain cap ./my-target.ts --seed 7 --runs 10    your own system, repeatable, with less chance in the numbers

Each run has five seconds without faults, five seconds with one, and five seconds after it. A fault strikes the largest
minority of the nodes if its family can be aimed. Clients live beside their nodes: a partition cuts them off as well.

  served     share of requests that succeeded during the fault; 100% is as many as in the quiet phase
  minority   the same for clients whose side of a partition has at most half of the nodes
  majority   the same for clients on the other side
  back       how long the slowest client was kept waiting after the fault (median of the runs)

Exit codes: 0 every promise that was tested was kept, 1 a promise was broken, 2 a promise was not decided or not tested,
            254 bad usage or configuration, 255 the harness failed in more than half of the runs.`;

export function capCommand(): Command {
  return addRunOptions(new Command('cap'))
    .description('measure what targets keep, and whom they serve, under each family of faults')
    .argument(
      '[target...]',
      'registered targets (see splitbrain list), or paths of your own (default: all targets)',
    )
    .option('--runs <number>', 'number of runs for each target and family', '3')
    .option('--jobs <number>', 'number of processes (default: one for each core)')
    .option('--out <directory>', 'store for the page', 'store')
    .option('--json', 'print the table as a JSON object')
    .addOption(verboseOption())
    .addHelpText('after', EXAMPLES)
    .action(async (targets: string[], options: CapOptions) => {
      process.exitCode = await cap(targets, options);
    });
}

async function cap(references: readonly string[], options: CapOptions): Promise<number> {
  const { json } = options;
  const plan = await planCap(references, options);
  const report = await withWatch(
    { json, brief: !options.verbose, runtime: plan.runtime, interruption: 'stopping' },
    (watch) => measureTargets(plan, watch),
  );
  const { targets, valid } = report;
  if (targets.length === 0) return EXIT.unknown;
  const page = writeCapPage(report, plan.out);
  print(json ? { ...report, page } : capSummary(report, { ...terminalStyle(), page }));
  const runs = targets.flatMap(({ cells }) => cells.flatMap((cell) => cell.runs));
  const failed = runs.filter(({ harnessFailed }) => harnessFailed === true).length;
  return toExitCode([valid], 2 * failed > runs.length);
}
