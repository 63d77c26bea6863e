/**
 * The command line of `npm run mutants`.
 */
import { Command } from 'commander';
import type { Choice } from './row.ts';

const HELP = `
Tries to find every variant of every registered target, like a user would:
- In the simulator: ten searches of a minute ("splitbrain explore", two cores). In eight of them, the checker that is
  meant to find the variant must find it.
- In containers: up to five tests of a minute ("splitbrain test --runtime docker"), until one finds the variant.
Correct targets must not fail in 500 simulated runs, nor in containers: half a minute for each workload, and three
tests at least.

Each measured row replaces its predecessor in test/tools/mutants/results.json at once. The tables in
docs/broken-variants.md are made from that file. After an interruption, continue with "--missing".

Examples:
  npm run mutants                                              everything: takes hours
  npm run mutants -- --runtime sim                             only the simulator: some minutes for each target
  npm run mutants -- --target raft --only stale-vote,correct   these rows, on both runtimes
  npm run mutants -- --missing                                 only variants without a row
  npm run mutants -- --runtime sim --quick                     a quick look: one search for each variant, writes nothing
  npm run mutants -- --tables                                  write the tables again, after a variant got another text

Exit codes:
  0    everything is as it should be
  1    too few searches found a variant, less than half of the variants were found in containers, or a correct target
       failed or had no verdict in most runs
  254  bad usage
  255  a row could not be measured`;

export interface MutantsOptions extends Choice {
  readonly missing?: boolean;
  readonly quick?: boolean;
  readonly tables?: boolean;
  readonly out: string;
}

const names = (text: string): string[] => text.split(',');

/** `argv` has no program name. Throws CommanderError for unknown arguments, and for `--help`. */
export function parseOptions(argv: readonly string[]): MutantsOptions {
  const command = new Command('npm run mutants --')
    .description('measure how often each broken variant of the targets is found')
    .option('--target <names>', 'registered targets (default: all)', names)
    .option('--only <names>', 'variants, or "correct" for the target itself (default: all)', names)
    .option('--runtime <names>', 'sim, docker (default: both)', names)
    .option('--missing', 'skip rows that were measured before')
    .option('--quick', 'one try for each row; write nothing')
    .option('--tables', 'write the tables and measure nothing')
    .option('--out <directory>', 'the store for runs of correct targets', 'store')
    .allowExcessArguments(false)
    .addHelpText('after', HELP)
    .exitOverride();
  command.parse(argv, { from: 'user' });
  const { target, runtime, ...rest } = command.opts<
    MutantsOptions & { readonly target?: string[]; readonly runtime?: string[] }
  >();
  return {
    ...rest,
    ...(target === undefined ? {} : { targets: target }),
    ...(runtime === undefined ? {} : { runtimes: runtime }),
  };
}
