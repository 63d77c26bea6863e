/**
 * The flags of Maelstrom's `test`, which include those of Jepsen, with their defaults. Each is honoured, or refused
 * with a reason. translate.ts gives them their meaning.
 */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { UsageError } from '../../base/errors.ts';
import { quoted } from '../../base/shell.ts';
import { collect } from '../common/repeatable.ts';
import { type RunsOptions, runsAlias } from '../common/runs.ts';

/** Maelstrom's names of the workloads, and their names in `splitbrain/maelstrom`. */
export const WORKLOADS = {
  broadcast: 'broadcast',
  echo: 'echo',
  'g-counter': 'gCounter',
  'g-set': 'gSet',
  kafka: 'kafka',
  'lin-kv': 'linKv',
  'pn-counter': 'pnCounter',
  'txn-list-append': 'txnListAppend',
  'txn-rw-register': 'txnRwRegister',
  'unique-ids': 'uniqueIds',
} as const;

export interface Flags extends RunsOptions {
  readonly workload: keyof typeof WORKLOADS;
  readonly bin: string;
  readonly nodeCount?: string;
  readonly nodes?: string;
  readonly node?: readonly string[];
  readonly nodesFile?: string;
  readonly concurrency: string;
  readonly timeLimit: string;
  readonly rate: string;
  readonly latency: string;
  readonly latencyDist: 'constant' | 'uniform' | 'exponential';
  readonly nemesis?: string;
  readonly nemesisInterval: string;
  readonly availability?: string;
  readonly topology: string;
  readonly consistencyModels: string;
  readonly keyCount: string;
  readonly maxTxnLength: string;
  readonly maxWritesPerKey: string;
  readonly logStderr?: boolean;
  readonly logNetSend?: boolean;
  readonly logNetRecv?: boolean;
  readonly seed?: string;
  readonly out: string;
  readonly json?: boolean;
}

const NO_LOGIN = 'nodes are local processes, so SSH settings are not supported';
const REFUSED = {
  '--username <user>': NO_LOGIN,
  '--password <password>': NO_LOGIN,
  '--ssh-private-key <file>': NO_LOGIN,
  '--strict-host-key-checking': NO_LOGIN,
  '--leave-db-running':
    'nodes cannot keep running after the test, because the test process routes their messages',
  '--logging-json': "the run's log is plain text, and --json prints the results as JSON",
};

/** Flags that do not shape a single run, and so are no part of the command that repeats it. */
const NOT_REPEATED = ['runs', 'testCount', 'seed', 'out', 'json', 'verbose'];

function parseProgramPath(value: string): string {
  if (value === '') throw new InvalidArgumentError('Expected the path of a program.');
  return value;
}

export function addFlags(command: Command, topologies: readonly string[]): Command {
  command
    .addOption(
      new Option('-w, --workload <name>', 'workload to run: the operations that clients send')
        .choices(Object.keys(WORKLOADS))
        .default('lin-kv'),
    )
    .requiredOption('--bin <file>', 'executable to run as each node', parseProgramPath)
    .option('--node-count <number>', 'number of nodes, named n0, n1, … (default: five nodes, named n1 to n5)')
    .option('--concurrency <number>', 'number of clients, or 2n for twice the number of nodes', '1n')
    .option('--time-limit <seconds>', 'how long clients send operations in each run', '60')
    .option('--rate <number>', 'total operations per second across all clients', '5')
    .option('--nemesis <faults>', 'faults to inject, comma-separated, such as partition,pause,packets')
    .option(
      '--runs <number>',
      'number of runs; stops after a run that does not pass. Alias: --test-count (default: 1)',
    )
    .addOption(runsAlias('--test-count'))
    .option(
      '--seed <seed>',
      'random seed; the same seed generates the same operations and faults (default: random)',
    )
    .option('--out <directory>', 'directory to write results to', 'store')
    .option('--json', 'print one line of JSON for each run')
    .optionsGroup('Node options:')
    .option('--nodes <names>', 'names of the nodes, with commas between them')
    .option('-n, --node <name>', 'add a node with this name; repeatable', collect)
    .option('--nodes-file <file>', 'file with additional node names, one per line')
    .optionsGroup('Network options:')
    .option('--latency <ms>', 'mean message delay, also for services such as lin-kv', '0')
    .addOption(
      new Option('--latency-dist <name>', 'probability distribution of the message delays')
        .choices(['constant', 'uniform', 'exponential'])
        .default('constant'),
    )
    .option('--nemesis-interval <seconds>', 'average duration of each fault, in seconds', '10')
    .optionsGroup('Workload options:')
    .option(
      '--availability <share>',
      'fraction of operations that must succeed: a number from 0 to 1, or total for all',
    )
    .addOption(
      new Option('--topology <name>', 'network topology that the broadcast workload gives the nodes')
        .choices(topologies)
        .default('grid'),
    )
    .option(
      '--consistency-models <levels>',
      'isolation levels that transaction workloads must satisfy',
      'strict-serializable',
    )
    .option(
      '--key-count <number>',
      'number of keys in use at a time, in transaction and kafka workloads',
      '10',
    )
    .option('--max-txn-length <number>', 'maximum number of reads and writes in one transaction', '4')
    .option(
      '--max-writes-per-key <number>',
      'writes to a key before a new key replaces it, in transaction and kafka workloads',
      '16',
    )
    .optionsGroup('Logging options:')
    .option('--log-stderr', 'print what the nodes log')
    .option('--log-net-send', 'print each message when it is sent')
    .option('--log-net-recv', 'print each message when it arrives')
    // Accepted and ignored, because splitbrain never uses SSH.
    .addOption(new Option('--no-ssh').hideHelp());
  for (const [flags, reason] of Object.entries(REFUSED)) {
    const option = new Option(flags).hideHelp();
    command.addOption(option).on(`option:${option.name()}`, () => {
      throw new UsageError(`--${option.name()}: ${reason}; remove the option`);
    });
  }
  return command;
}

/**
 * Commands copied from web pages may have a typographic dash in place of `--`, as in Gossip Glomers 6c. Maelstrom
 * passes such a flag to the program, and so tests without partitions. This parses such words as flags, and returns the
 * rest.
 */
export function fixDashes(command: Command, args: string[], note: (text: string) => void): string[] {
  for (const [index, word] of args.entries()) {
    const flag = word.replace(/^-?[–—][-–—]?/, '--');
    const option = command.options.find(({ long }) => flag !== word && long === flag.split('=')[0]);
    if (option === undefined) continue;
    note(`"${word}" begins with a typographic dash, and is read as ${flag}`);
    const length = option.required && !flag.includes('=') ? 2 : 1;
    command.parseOptions([flag, ...args.slice(index + 1, index + length)]);
    return fixDashes(command, args.toSpliced(index, length), note);
  }
  return args;
}

export function listGivenOptions(command: Command): Option[] {
  return command.options.filter((option) => command.getOptionValueSource(option.attributeName()) === 'cli');
}

export function formatRepeatCommand(command: Command, args: readonly string[], seed: string): string {
  const words = listGivenOptions(command)
    .filter((option) => !NOT_REPEATED.includes(option.attributeName()))
    .flatMap((option) => {
      const flag = `--${option.name()}`;
      const values = [command.getOptionValue(option.attributeName()) as string | string[]].flat();
      return option.required ? values.flatMap((value) => [flag, value]) : [flag];
    });
  const rest = ['--seed', seed, ...(args.length === 0 ? [] : ['--', ...args])];
  return ['npx splitbrain maelstrom test', ...[...words, ...rest].map(quoted)].join(' ');
}
