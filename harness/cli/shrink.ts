/** `splitbrain shrink`: minimises a failing run, and writes the result as a `repro.json`. */
import { Command } from 'commander';
import { EXIT } from '../base/errors.ts';
import { withWatch } from '../tasks/common/cluster-steps.ts';
import { shrunkJson, formatShrunk } from '../tasks/failure/messages.ts';
import { SHRINK_BUDGET, type ShrinkStoredOptions, shrinkStored } from '../repro/tasks/shrink-stored.ts';
import { toExitCode } from './common/exit-code.ts';
import { print } from './common/print.ts';
import { verboseOption } from './common/verbose.ts';

const EXAMPLES = `
Examples:
  splitbrain shrink store/latest                        the newest run, which failed
  splitbrain shrink store/latest --budget 5m            shrink for up to five minutes
  splitbrain shrink repro.json --out tests/regressions  shrink further, and write the result elsewhere

Shrinking removes operations, faults, nodes and clients, and shortens times and delays, as long as the same checker
still fails. Ctrl-C stops it, and keeps the smallest failing run so far.

The result is the file repro.json, which "splitbrain replay" repeats. If you pass a run directory, the file is written
there, and the run's report is updated. If you pass a repro.json, the result is written to the directory of that file.

In the simulator, the command also writes a mocha test that fails until the bug is fixed. The output names the faults
that the failure needs. It also names the point of no return: the event after which nearly all reruns fail.

A server or an application is shrunk on the runtime on which it failed. A node program is shrunk in the simulator,
unless you choose another runtime with --runtime. If a node program failed on a real cluster and does not fail in the
simulator, it is shrunk on real clusters. On real clusters, a failure does not show in every run. The command therefore
tries each smaller run several times, and reports how often the result fails.`;

export function shrinkCommand(): Command {
  return new Command('shrink')
    .argument('<run>', "a run's directory, such as store/latest, or a repro.json")
    .option(
      '--budget <duration>',
      `time limit for shrinking (default: ${SHRINK_BUDGET.simulated} on sim, otherwise ${SHRINK_BUDGET.real})`,
    )
    .option(
      '--runtime <name>',
      'sim, vm, docker or process (default: sim; an external system uses its original runtime)',
    )
    .option(
      '--jobs <number>',
      'simulator only: number of parallel worker processes (default: one per CPU core)',
    )
    .option('--out <directory>', 'directory for repro.json (default: next to the given run)')
    .option('--json', 'print the result as JSON')
    .addOption(verboseOption())
    .addHelpText('after', EXAMPLES)
    .action(shrink);
}

async function shrink(
  path: string,
  { json, verbose, ...options }: ShrinkStoredOptions & { json?: boolean; verbose?: boolean },
): Promise<void> {
  const result = await withWatch({ json, brief: !verbose, interruption: 'stopping' }, (watch) =>
    shrinkStored(path, options, watch),
  );
  if ('message' in result) {
    const { valid, unknown, message, harnessFailed = false } = result;
    print(json ? { valid, unknown } : message);
    process.exitCode = toExitCode([valid], harnessFailed);
  } else {
    print((json ? shrunkJson : formatShrunk)(result, { ...result, ...result.repro }));
    process.exitCode = EXIT.invalid;
  }
}
