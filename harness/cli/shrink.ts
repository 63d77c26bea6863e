/** `splitbrain shrink`: minimises a failing run, and writes the result as a `repro.json`. */
import { Command } from 'commander';
import { EXIT } from '../base/errors.ts';
import { withWatch } from '../tasks/common/cluster-steps.ts';
import { shrunkJson, formatShrunk } from '../tasks/failure/messages.ts';
import { SHRINK_BUDGET, type ShrinkStoredOptions, shrinkStored } from '../tasks/failure/shrink-stored.ts';
import { toExitCode } from './common/exit-code.ts';
import { print } from './common/print.ts';
import { verboseOption } from './common/verbose.ts';

const EXAMPLES = `
Examples:
  splitbrain shrink store/latest                        the newest run, which failed
  splitbrain shrink store/latest --budget 5m            shrink for up to five minutes
  splitbrain shrink repro.json --out tests/regressions  shrink further, and write the result elsewhere

Operations, faults, nodes, clients, times and delays are removed or made smaller while the same checker still fails. The
result is a repro.json, which "splitbrain replay" repeats, and a test for mocha that fails until the bug is fixed. Both
are written into the run's directory, or next to the given repro.json. The run's report then has the new repro.
In the simulator, it also names the faults that the failure needs, and the event after which nearly all reruns fail.

An application is shrunk where it failed, and another external system on real clusters. So is a node program with
--runtime, or if it failed on real nodes and does not fail in the simulator. A failure there does not show every time,
so each candidate is tried several times, and the result says how often it fails. It has no test for mocha. Ctrl-C keeps
the smallest run so far.

Exit codes: 0 the run does not fail, so there is nothing to shrink, 1 it fails, 2 unknown,
            254 bad usage or configuration, 255 the harness failed.`;

export function shrinkCommand(): Command {
  return new Command('shrink')
    .argument('<run>', "a run's directory, such as store/latest, or a repro.json")
    .option(
      '--budget <duration>',
      `time limit for shrinking (default: ${SHRINK_BUDGET.simulated}, or ${SHRINK_BUDGET.real} on real clusters)`,
    )
    .option(
      '--runtime <name>',
      'sim, docker or process (default: sim; an external system uses its original runtime)',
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
