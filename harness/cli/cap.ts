/**
 * `splitbrain cap`: measures, for each family of faults, which promises a target keeps and which clients it serves.
 * Under a partition, a system can answer all clients or stay consistent, but not both (Gilbert and Lynch, 2002). This
 * command shows what a target gave up.
 *
 * plan.ts turns the options into runs, explore/trial.ts defines and measures a run, and cell.ts merges runs into a cell
 * of the table.
 */
import { join } from 'node:path';
import { Command } from 'commander';
import { EXIT } from '../base/errors.ts';
import { fromHere } from '../base/shell.ts';
import { writeRunFile } from '../base/run-file.ts';
import { createRunDirectory, writeRunJson } from '../store/directory.ts';
import { version } from '../base/version.ts';
import type { CapReport, CapTarget } from '../../reports/index.ts';
import { validityOf } from '../tasks/cap/cell.ts';
import type { CapOptions, CapPlan } from '../plan/cap.ts';
import { terminalObserver, terminalWidth, useColour } from '../tasks/common/terminal.ts';
import { exitCodeOf } from './common/exit-code.ts';

const PAGE = 'report.html';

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
  return new Command('cap')
    .description('measure what targets keep, and whom they serve, under each family of faults')
    .argument(
      '[target...]',
      'registered targets (see splitbrain list), or paths of your own (default: all targets)',
    )
    .option('--runtime <name>', 'sim, or process or docker for a single target, in real time', 'sim')
    .option('--nemesis <faults>', 'families of faults, with or without kinds: partition,kill (default: all)')
    .option('--runs <number>', 'number of runs for each target and family', '3')
    .option('--operation-timeout <duration>', 'a request that takes longer was not served', '1s')
    .option('--seed <seed>', 'the same seed gives the same table (default: a random one)')
    .option('--jobs <number>', 'number of processes (default: one for each core)')
    .option('--out <directory>', 'store for the page', 'store')
    .option('--json', 'print the table as a JSON object')
    .addHelpText('after', EXAMPLES)
    .action(async (targets: string[], options: CapOptions) => {
      process.exitCode = await measureTargets(targets, options);
    });
}

async function measureTargets(references: readonly string[], options: CapOptions): Promise<number> {
  const { planCap } = await import('../plan/cap.ts');
  const { measureTarget } = await import('../tasks/cap/run.ts');
  const { interruptibly, reapLeftovers, requireRuntime } = await import('../tasks/common/cluster-steps.ts');
  const started = new Date();
  const begun = performance.now();
  const plan = await planCap(references, options);
  const observer = terminalObserver(options.json === true);
  const say = (line: string): void => observer.phase(line);
  await requireRuntime(plan.runtime);
  await reapLeftovers(plan.runtime, say);
  const interrupted = (): void => say('interrupted: stopping (once more to stop at once)');
  return interruptibly(interrupted, async (signal) => {
    const targets: CapTarget[] = [];
    for (const [index, target] of plan.targets.entries()) {
      const of = plan.targets.length === 1 ? '' : ` (${index + 1} of ${plan.targets.length})`;
      const measured = await measureTarget(target, plan, { observer, signal }, of);
      if (measured !== undefined) targets.push(measured);
    }
    observer.end();
    const elapsedMs = performance.now() - begun;
    const report = { ...reportOf(plan, targets, signal.aborted), elapsedMs, started: started.toISOString() };
    return tell(report, plan, options);
  });
}

function reportOf(
  plan: CapPlan,
  targets: readonly CapTarget[],
  interrupted: boolean,
): Omit<CapReport, 'elapsedMs' | 'started'> {
  const { runtime, seeds, phases, operationTimeoutMs, command } = plan;
  const valid = validityOf(targets.flatMap(({ cells }) => cells));
  return {
    valid: interrupted && valid === true ? 'unknown' : valid,
    interrupted,
    runtime: runtime.name,
    seed: seeds[0],
    runsEach: seeds.length,
    phases,
    operationTimeoutMs,
    targets,
    command,
    version: version(),
  };
}

/** Writes the page, prints the table, and returns the exit code. */
async function tell(report: CapReport, { out }: CapPlan, options: CapOptions): Promise<number> {
  const { capPage, capSummary } = await import('../../reports/index.ts');
  const { started, seed, targets, valid } = report;
  if (targets.length === 0) return EXIT.unknown;
  const directory = createRunDirectory(out, 'cap', new Date(started), seed);
  writeRunFile(directory, PAGE, capPage(report));
  writeRunJson(directory, 'cap.json', report);
  const page = fromHere(join(directory, PAGE));
  if (options.json === true) process.stdout.write(`${JSON.stringify({ ...report, page })}\n`);
  else process.stdout.write(`${capSummary(report, { colour: useColour(), width: terminalWidth(), page })}\n`);
  const runs = targets.flatMap(({ cells }) => cells.flatMap((cell) => cell.runs));
  const failed = runs.filter(({ harnessFailed }) => harnessFailed === true).length;
  return exitCodeOf([valid], 2 * failed > runs.length);
}
