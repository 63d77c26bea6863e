/**
 * The command line of `npm run tool -- mutants`.
 */
import { Command, Option } from 'commander';
import { UsageError } from '../../../harness/base/errors.ts';
import type { Choice } from './row.ts';

const HELP = `
Tries to find every variant of every registered target, like a user would:
- In the simulator: ten searches of a minute ("splitbrain explore", two cores). In eight of them, the checker that is
  meant to find the variant must find it.
- In containers: up to five tests of a minute ("splitbrain test --runtime docker"), until one finds the variant.
Correct targets must not fail in 500 simulated runs, nor in containers: half a minute for each workload, and three
tests at least.

Each measured row replaces its predecessor in test/tools/mutants/results.json at once. After an interruption,
continue with "--missing".

With --catalogue, it searches once for each mutant (docs/mutants.md), and records that in
test/tools/mutants/catalogue/results.json. --missing, --quick and --out work there too.

With --yardstick, it searches once for each bug of four ordinary servers (docs/mutants.md), and records that in
test/tools/mutants/yardstick/results.json. --missing and --quick work there too.

Examples:
  npm run tool -- mutants                                           everything: takes hours
  npm run tool -- mutants --runtime sim                             only the simulator: some minutes for each target
  npm run tool -- mutants --target raft --only stale-vote,correct   these rows, on both runtimes
  npm run tool -- mutants --missing                                 only variants without a row
  npm run tool -- mutants --runtime sim --quick                     one search for each variant; writes nothing
  npm run tool -- mutants --catalogue                               the mutants that the search has not seen
  npm run tool -- mutants --catalogue raft --prove                  those in raft, with a longer search for each miss
  npm run tool -- mutants --yardstick quorum --correct 40 --quick   40 runs of one correct server

Exit codes:
  0    everything is as it should be
  1    too few searches found a variant, less than half of the variants were found in containers, or a correct target
       failed or had no verdict in most runs; with --catalogue: less than 95% were found, or a correct target failed;
       with --yardstick: less than 22 in 24 were found, a witness showed no bug, or a correct server did not pass
  254  bad usage
  255  a row could not be measured`;

export interface MutantsOptions extends Choice {
  readonly missing?: boolean;
  readonly quick?: boolean;
  readonly record?: boolean;
  readonly out: string;
  /** Names of mutants or their targets; empty for all. Absent if variants are measured. */
  readonly catalogue?: readonly string[];
  /** Names of the yardstick's bugs or servers; empty for all. */
  readonly yardstick?: readonly string[];
  readonly repeat?: boolean;
  readonly witnesses?: boolean;
  readonly correct?: string | true;
  readonly copy?: string;
  readonly set?: string;
  readonly budget?: string;
  readonly jobs?: string;
  readonly seed?: string;
  readonly prove?: boolean;
}

const names = (text: string): string[] => text.split(',');

const YARDSTICK_MODES = ['repeat', 'witnesses', 'correct', 'copy'];

function yardstickMode(flags: string, description: string): Option {
  const option = new Option(flags, `with --yardstick: ${description}`);
  return option.conflicts(YARDSTICK_MODES.filter((name) => name !== option.name()));
}

/** `argv` has no program name. Throws CommanderError for unknown arguments, and for `--help`; or UsageError. */
export function parseOptions(argv: readonly string[]): MutantsOptions {
  const command = new Command('npm run tool -- mutants')
    .description('measure how often each broken variant of the targets is found')
    .option('--target <names>', 'registered targets (default: all)', names)
    .option('--only <names>', 'variants, or "correct" for the target itself (default: all)', names)
    .option('--runtime <names>', 'sim, docker (default: both)', names)
    .option('--missing', 'skip rows that were measured before')
    .option('--quick', 'one try for each row; write nothing')
    .addOption(new Option('--record', 'with --quick: write the rows all the same').conflicts('catalogue'))
    .option('--out <directory>', 'the store for runs of correct targets', 'store')
    .addOption(
      new Option('--catalogue [names...]', 'measure mutants: all, or by name or target').conflicts([
        'target',
        'only',
        'runtime',
      ]),
    )
    .addOption(
      new Option(
        '--yardstick [names...]',
        'measure the bugs of ordinary servers: all, or by name or server',
      ).conflicts(['target', 'only', 'runtime', 'catalogue', 'record']),
    )
    .addOption(yardstickMode('--repeat', 'add one more search to the recorded searches of each bug'))
    .addOption(yardstickMode('--witnesses', 'run the schedule that shows each bug'))
    .addOption(yardstickMode('--correct [runs]', 'search the correct servers (default: 500 runs)'))
    .addOption(yardstickMode('--copy <directory>', 'only write the patched servers, and print their targets'))
    .option('--set <name>', 'with mutants or bugs: first, second, third or fourth (default: all)')
    .option('--budget <duration>', 'with mutants or bugs: real time for each search (default: 60s)')
    .option('--jobs <number>', 'with mutants or bugs: processes of each search (default: one for each core)')
    .option('--seed <number>', 'with mutants or bugs: the first seed (default: a random one)')
    .option('--prove', 'with --catalogue: search ten times as long for a miss that no witness search finds')
    .allowExcessArguments(false)
    .addHelpText('after', HELP)
    .exitOverride();
  command.parse(argv, { from: 'user' });
  const { target, runtime, catalogue, yardstick, ...rest } = command.opts<
    Omit<MutantsOptions, 'catalogue' | 'yardstick'> & {
      readonly target?: string[];
      readonly runtime?: string[];
      readonly catalogue?: string[] | true;
      readonly yardstick?: string[] | true;
    }
  >();
  const refuse = (options: readonly string[], needed: string): void => {
    const stray = options.find((name) => name in rest);
    if (stray !== undefined) throw new UsageError(`--${stray} works only with ${needed}`);
  };
  if (catalogue === undefined) refuse(['prove'], '--catalogue');
  if (yardstick === undefined) refuse(YARDSTICK_MODES, '--yardstick');
  if ((catalogue ?? yardstick) === undefined)
    refuse(['set', 'budget', 'jobs', 'seed'], '--catalogue or --yardstick');
  return {
    ...rest,
    ...(catalogue === undefined ? {} : { catalogue: catalogue === true ? [] : catalogue }),
    ...(yardstick === undefined ? {} : { yardstick: yardstick === true ? [] : yardstick }),
    ...(target === undefined ? {} : { targets: target }),
    ...(runtime === undefined ? {} : { runtimes: runtime }),
  };
}
