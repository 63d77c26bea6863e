/**
 * `splitbrain cap`: measures, for each fault type, which claims a target keeps and which clients it still serves. Under
 * a partition, a system cannot both serve all clients and stay consistent, and this shows which one it gives up.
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
  splitbrain cap                                      all targets under all fault types; takes minutes
  splitbrain cap raft                                 one target, with a line for each fault type
  splitbrain cap raft redlock --nemesis partition     two targets under partitions only
  splitbrain cap raft --nemesis partition:leader      the same partition in each run: the leader alone
  splitbrain cap ./my-target.ts --seed 7 --runs 10    your node program, repeatable, with less noise in the numbers

Each run has three phases of five seconds: before a fault, during the fault, and after it. If a fault can be aimed at
nodes, it affects the largest minority of the nodes, such as two nodes out of five. A partition also cuts off the
clients of these nodes. The table has these columns:

  served     requests that succeeded during the fault, as a percentage of those that succeeded before it
  minority   the same percentage, for clients whose side of a partition has at most half of the nodes
  majority   the same percentage, for clients on the other side of the partition
  back       how long the slowest client was kept waiting after the fault (median of the runs)`;

export function capCommand(): Command {
  return addRunOptions(new Command('cap'))
    .argument(
      '[target...]',
      'built-in targets (see splitbrain list) or paths of target files (default: all built-in targets)',
    )
    .option('--runs <number>', 'number of runs for each target and fault type', '3')
    .option('--jobs <number>', 'number of parallel worker processes (default: one per CPU core)')
    .option('--out <directory>', 'results directory, in which the HTML report is written', 'store')
    .option('--json', 'print the table as a JSON object')
    .addOption(verboseOption())
    .addHelpText('after', EXAMPLES)
    .action(async (targets: string[], options: CapOptions) => {
      process.exitCode = await cap(targets, options);
    });
}

async function cap(
  references: readonly string[],
  options: CapOptions & { verbose?: boolean },
): Promise<number> {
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
  const harnessFailures = runs.filter(({ harnessFailed }) => harnessFailed === true).length;
  return toExitCode([valid], harnessFailures > runs.length / 2);
}
