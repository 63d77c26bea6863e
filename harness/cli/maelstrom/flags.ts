/**
 * The flags of Maelstrom's `test`, which include those of Jepsen, with their defaults. Each is honoured, or refused
 * with a reason. translate.ts gives them their meaning.
 */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { UsageError } from '../../base/errors.ts';
import { quoted } from '../../base/shell.ts';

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

export interface Flags {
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
  readonly testCount: string;
  readonly seed?: string;
  readonly out: string;
  readonly json?: boolean;
}

const NO_LOGIN = 'nodes are local processes, so nobody logs in';
const REFUSED = {
  '--username <user>': NO_LOGIN,
  '--password <password>': NO_LOGIN,
  '--ssh-private-key <file>': NO_LOGIN,
  '--strict-host-key-checking': NO_LOGIN,
  '--leave-db-running': 'nodes cannot outlive the test, which is their network',
  '--logging-json': "the run's log is plain text, and --json prints the results as JSON",
};

/** Flags that do not shape a single run, and so are no part of the command that repeats it. */
const NOT_REPEATED = ['testCount', 'seed', 'out', 'json'];

function repeated(value: string, earlier: readonly string[] = []): readonly string[] {
  return [...earlier, value];
}

function path(value: string): string {
  if (value === '') throw new InvalidArgumentError('Expected the path of a program.');
  return value;
}

export function addFlags(command: Command, topologies: readonly string[]): Command {
  const choice = (flags: string, text: string, names: readonly string[], fallback: string): Option =>
    new Option(flags, text).choices(names).default(fallback);
  command
    .addOption(choice('-w, --workload <name>', 'what clients do', Object.keys(WORKLOADS), 'lin-kv'))
    .requiredOption('--bin <file>', 'the program of a node', path)
    .option('--node-count <number>', 'number of nodes, named from n0 (default: five, named from n1)')
    .option('--nodes <names>', 'names of the nodes, with commas between them')
    .option('-n, --node <name>', 'name of one more node; may be repeated', repeated)
    .option('--nodes-file <file>', 'names of more nodes, one on each line')
    .option('--concurrency <number>', 'number of clients, or 2n for twice the number of nodes', '1n')
    .option('--time-limit <seconds>', 'how long clients work', '60')
    .option('--rate <number>', 'operations of all clients in a second', '5')
    .option('--latency <ms>', 'mean delay of messages among nodes and services', '0')
    .addOption(
      choice('--latency-dist <name>', 'how delays vary', ['constant', 'uniform', 'exponential'], 'constant'),
    )
    .option('--nemesis <faults>', 'partition, or any faults of splitbrain test: partition,pause,packets')
    .option('--nemesis-interval <seconds>', 'mean length of a fault', '10')
    .option('--availability <share>', 'the share of operations that must succeed: total, or from 0 to 1')
    .addOption(choice('--topology <name>', 'broadcast: the neighbours of the nodes', topologies, 'grid'))
    .option('--consistency-models <levels>', 'transactions: levels that must hold', 'strict-serializable')
    .option('--key-count <number>', 'transactions and kafka: keys in use at a time', '10')
    .option('--max-txn-length <number>', 'transactions: most steps in one', '4')
    .option('--max-writes-per-key <number>', 'transactions and kafka: writes before a key is replaced', '16')
    .option('--log-stderr', 'print what the nodes log')
    .option('--log-net-send', 'print each message when it is sent')
    .option('--log-net-recv', 'print each message when it arrives')
    .option('--test-count <number>', 'number of runs; the first that does not pass is the last', '1')
    .option('--seed <seed>', 'the same seed gives the same operations and faults (default: a random one)')
    .option('--out <directory>', 'store for the run directories', 'store')
    .option('--json', 'print a JSON object a line for each run')
    // This flag asks for what is always so.
    .addOption(new Option('--no-ssh').hideHelp());
  for (const [flags, reason] of Object.entries(REFUSED)) {
    const option = new Option(flags).hideHelp();
    command.addOption(option).on(`option:${option.name()}`, () => {
      throw new UsageError(`--${option.name()}: ${reason}; leave it out`);
    });
  }
  return command;
}

/**
 * The arguments for the program, without the flags among them that begin with a typographic dash. Those are parsed as
 * flags. The command of Gossip Glomers 6c has one, with which Maelstrom passes the test without any partition.
 */
export function fixDashes(command: Command, args: string[], note: (text: string) => void): string[] {
  for (const [place, word] of args.entries()) {
    const flag = word.replace(/^-?[–—][-–—]?/, '--');
    const option = command.options.find(({ long }) => flag !== word && long === flag.split('=')[0]);
    if (option === undefined) continue;
    note(`"${word}" begins with a typographic dash, and is read as ${flag}`);
    const length = option.required && !flag.includes('=') ? 2 : 1;
    command.parseOptions([flag, ...args.slice(place + 1, place + length)]);
    return fixDashes(command, args.toSpliced(place, length), note);
  }
  return args;
}

/** The options that the user gave. */
export function listGivenOptions(command: Command): Option[] {
  return command.options.filter((option) => command.getOptionValueSource(option.attributeName()) === 'cli');
}

/** The command that repeats a run. */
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
