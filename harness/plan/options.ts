/**
 * The options of a run, as data. Flags, help, the suite's schema and types, limits, defaults and the repeat command all
 * follow from this table. To add an option, add its row here, and use its value in plan.ts.
 */
import { UsageError } from '../base/errors.ts';
import { LIMITS } from '../base/limits.ts';
import { quoted } from '../base/shell.ts';
import * as types from './option-types.ts';

export type RunCommand = 'test' | 'explore' | 'cap' | 'races';

/** Whose defaults apply. `real` is a search on real clusters, and `property` is `clusterProperty`. */
export type Mode = RunCommand | 'real' | 'property';

export interface RunOption {
  readonly type: types.OptionType;
  readonly help: string;
  /** The option's group in the help. Default: the common options, which are all that the short help describes. */
  readonly group?: 'Target' | 'Fault' | 'Client' | 'Checking' | 'Simulator';
  readonly helpIn?: Readonly<Partial<Record<RunCommand, string>>>;
  /** The commands that have the flag. Default: `test` and `explore`. A suite accepts every option. */
  readonly commands?: readonly RunCommand[];
  readonly default?: string;
  readonly defaultIn?: Readonly<Partial<Record<Mode, string>>>;
  /** How the help of these commands states the default, where it depends on the target. */
  readonly defaultHelpIn?: Readonly<Partial<Record<RunCommand, string>>>;
  /** The options that this one replaces. */
  readonly conflicts?: readonly string[];
  /** A search picks its own faults, so an entry of a suite with this option runs like `test`. */
  readonly fixesFaults?: true;
  /** The option does not change the run, so the repeat command leaves it out. */
  readonly isPassive?: true;
}

export const DEFAULT_NEMESIS = 'partition,kill,pause';

/** A search gives an application as much time as a test does (plan.ts). */
const TIME_LIMITS = { test: '30s', simulated: '20s', real: '25s' } as const;

/** In the order of the help and of the repeat command. */
export const RUN_OPTIONS = {
  variant: {
    group: 'Target',
    type: types.text('<name>'),
    commands: ['test', 'explore', 'races'],
    help: 'run this variant of the target, such as one with a deliberate bug',
  },
  param: {
    group: 'Target',
    type: types.PARAM,
    commands: ['test', 'explore', 'races'],
    help: 'set a parameter that the target declares, or several parameters as in a=1,b=2; repeatable',
  },
  runtime: {
    type: types.text('<name>'),
    commands: ['test', 'explore', 'cap', 'races'],
    help:
      'where the nodes run: docker, process, sim or vm (default: process for an application if possible, ' +
      'otherwise docker if the target supports it)',
    helpIn: {
      explore:
        'where the nodes run: sim, vm, docker or process (default: sim for a node program, otherwise as in test)',
      cap: 'where the nodes run: sim, process or docker. Only sim takes several targets (default: sim)',
      races: 'where the application runs: process or docker (default: process if possible)',
    },
  },
  workload: {
    group: 'Client',
    type: types.text('<name>'),
    help: "workload to run: the operations that clients send (default: the target's first workload)",
    helpIn: {
      explore: 'workload to run: the operations that clients send (default: chosen at random for each run)',
    },
  },
  nemesis: {
    type: types.text('<faults>'),
    commands: ['test', 'explore', 'cap'],
    help:
      'fault types to inject, such as kill,pause or partition:halves+ring, or none ' +
      `(default: those that the claims list, and the target's own; otherwise ${DEFAULT_NEMESIS})`,
    helpIn: {
      explore: 'fault types to pick from at random, such as kill,pause or partition:halves+ring',
      cap: 'fault types to measure, such as partition,kill (default: all)',
    },
  },
  schedule: {
    group: 'Fault',
    type: types.text('<file>'),
    commands: ['test'],
    help:
      'JSON file with the exact faults to inject, instead of --nemesis: ' +
      '[{ "family": "kill", "kind": "leader", "start": "2s", "lastsMs": 500 }, …]',
    conflicts: ['nemesis', 'interval'],
    fixesFaults: true,
  },
  interval: {
    group: 'Fault',
    type: types.DURATION,
    commands: ['test'],
    help: 'average time between two faults of the same type',
    default: '3s',
    fixesFaults: true,
  },
  nodes: {
    group: 'Target',
    type: types.count(1, LIMITS.nodes),
    help: 'number of nodes (default: set by the target)',
    helpIn: { explore: 'number of nodes' },
  },
  spares: {
    group: 'Fault',
    type: types.count(0, LIMITS.nodes),
    commands: ['test'],
    help: 'number of extra nodes that membership faults can add to the cluster (default: as many as the faults need)',
    fixesFaults: true,
  },
  concurrency: {
    group: 'Client',
    type: types.countPerNode(LIMITS.clients),
    help: 'number of clients, or 2n for twice the number of nodes',
    defaultIn: { test: '10', property: '5' },
  },
  rate: {
    group: 'Client',
    type: types.rate(LIMITS.rate),
    help: 'total operations per second across all clients (default: set by the workload, or unlimited)',
    helpIn: { explore: 'total operations per second across all clients' },
    defaultIn: { property: '50' },
  },
  timeLimit: {
    type: types.DURATION,
    help: 'how long clients send operations in each run',
    default: TIME_LIMITS.test,
    defaultIn: { explore: TIME_LIMITS.simulated, real: TIME_LIMITS.real, property: '5s' },
    defaultHelpIn: {
      test: `${TIME_LIMITS.test}, or longer for the workloads convergence and pub-sub`,
      explore:
        `${TIME_LIMITS.simulated} for a simulated node program or server; ` +
        `up to ${TIME_LIMITS.test} for an application; ` +
        `otherwise up to ${TIME_LIMITS.real}, and five times that in a later run`,
    },
  },
  operationTimeout: {
    group: 'Client',
    type: types.DURATION,
    commands: ['test', 'explore', 'cap', 'races'],
    help: 'how long a client waits for one operation',
    helpIn: {
      cap: 'request timeout; a slower request counts as unavailable',
      races: 'how long one request may take',
    },
    default: '3s',
    defaultIn: { cap: '1s', property: '1s', races: '10s' },
  },
  finalTimeout: {
    group: 'Client',
    type: types.DURATION,
    commands: ['test'],
    help:
      'timeout for each read at the end of a run (default: --operation-timeout, but at least 10s for an ' +
      'external system)',
  },
  progressLimit: {
    group: 'Checking',
    type: types.DURATION_OR_ZERO,
    commands: ['test'],
    help:
      'time limit of the liveness check. After the faults, splitbrain leaves only a majority of the nodes connected, ' +
      'and this majority must complete operations within the limit. 0 disables the check ' +
      '(default: 10s in the simulator, otherwise 0)',
    defaultIn: { property: '0' },
  },
  recoveryLimit: {
    group: 'Checking',
    type: types.DURATION_OR_ZERO,
    commands: ['test'],
    help:
      'how long each node and key may take to be served again once all faults are healed. splitbrain heals all ' +
      'faults when the clients stall, and at the end of a run. 0 disables the check ' +
      "(default: 1m, or the system's readyTimeoutMs if that is longer)",
    defaultIn: { cap: '0', property: '0', races: '0' },
  },
  checkLimit: {
    group: 'Checking',
    type: types.DURATION,
    commands: ['test'],
    help: 'time limit for checking the history of a run, for all checkers together (default: 2m)',
  },
  /** Stops a run at its first violation. In a suite, also stops the entry after its first blocking failure. */
  failFast: {
    group: 'Checking',
    type: types.FLAG,
    commands: ['test'],
    help: 'stop a run at its first violation, and skip the remaining runs once a run has not passed',
  },
  claims: {
    group: 'Checking',
    type: types.choice('all'),
    help: 'check every claim of the target, even under faults that the claim excludes',
  },
  sim: {
    group: 'Simulator',
    type: types.text('<settings>'),
    help: 'simulator settings for network, disks and timers, such as latency=exp:0.2+20,loss=0.01',
  },
  verifyDeterminism: {
    group: 'Simulator',
    type: types.FLAG,
    commands: ['test'],
    help: 'first simulate the test twice. If the two runs differ, print the first difference and exit with 254',
    isPassive: true,
  },
  /** The seed of the first run. Later runs derive their seeds from it. In a suite, the commit sets the default. */
  seed: {
    type: types.SEED,
    commands: ['test', 'cap'],
    help: 'random seed; the same seed generates the same operations and faults (default: random)',
    helpIn: { cap: 'random seed; the same seed reproduces the same measurements (default: random)' },
  },
} as const satisfies Record<string, RunOption>;

type Table = typeof RUN_OPTIONS;
export type OptionName = keyof Table;
type Input<Name extends OptionName> =
  Table[Name]['type'] extends types.OptionType<infer Typed> ? Typed : never;

export type RunOptions = { readonly [Name in OptionName]?: Input<Name> | string | undefined };

/** Options as a suite gives them. A list stands for one entry with each of its values. */
export type SuiteRunOptions = {
  readonly [Name in keyof Table]?:
    | Input<Name>
    | (Table[Name]['type'] extends { isSingle: true } ? never : readonly Input<Name>[]);
};

/** Parsed options. Durations are in milliseconds. Only an option without a default can be undefined. */
export type RunValues<In extends Mode = Mode> = {
  readonly [Name in OptionName]:
    | ReturnType<Table[Name]['type']['parse']>
    | (Table[Name] extends { default: string } | { defaultIn: Record<In, string> } ? never : undefined);
};

export const OPTION_ROWS = Object.entries(RUN_OPTIONS) as readonly [OptionName, RunOption][];

export function hasFlag({ commands = ['test', 'explore'] }: RunOption, command: RunCommand): boolean {
  return commands.includes(command);
}

export function toFlag(name: string): string {
  return `--${name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

export function withDefaults(options: RunOptions, mode: Mode): RunOptions {
  return Object.fromEntries(
    OPTION_ROWS.map(([name, row]) => [name, options[name] ?? row.defaultIn?.[mode] ?? row.default]),
  );
}

/** Throws a UsageError that names the flag. */
export function parseOptions<In extends Mode>(options: RunOptions, mode: In): RunValues<In> {
  const withAllDefaults = withDefaults(options, mode);
  const given = OPTION_ROWS.filter(([name]) => withAllDefaults[name] !== undefined);
  const values = given.map(([name, { type }]) => [name, type.parse(toFlag(name), withAllDefaults[name])]);
  return Object.fromEntries(values) as RunValues<In>;
}

type Flags = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

export function toArguments(flags: Flags): string[] {
  return Object.entries(flags).flatMap(([name, value = false]) => {
    if (value === false) return [];
    return value === true ? toFlag(name) : [value].flat().flatMap((item) => [toFlag(name), String(item)]);
  });
}

/** The command that repeats runs with these options. `more` has the command's own flags. */
export function formatCommand(
  command: RunCommand,
  targets: readonly string[],
  options: RunOptions,
  more: Flags = {},
): string {
  const rows = OPTION_ROWS.filter(([name, row]) => options[name] !== undefined && hasFlag(row, command));
  const replaced = rows.flatMap(([, { conflicts = [] }]) => conflicts);
  const flags = rows
    .filter(([name, { isPassive }]) => !isPassive && !replaced.includes(name))
    .flatMap(([name]) => toArguments({ [name]: options[name] }));
  return ['npx', 'splitbrain', command, ...targets, ...flags, ...toArguments(more)].map(quoted).join(' ');
}

/** Rewrites `--time-limit: …` in a UsageError as `timeLimit: …`, after the place that `locate` gives that field. */
export function rewriteForFields(error: unknown, locate: (field: string) => string): unknown {
  if (!(error instanceof UsageError)) return error;
  const toField = (flag: string): string => flag.replaceAll(/-\w/g, (pair) => pair[1].toUpperCase());
  // A message that begins with no flag is about the target.
  const [, flag = 'target', rest = error.message] = /^--([\w-]+): (.*)$/s.exec(error.message) ?? [];
  const message = rest
    .replaceAll(/--runtime (\w+)/g, "runtime: '$1'")
    .replaceAll(/(?<= )--([a-z][a-z-]+)/g, (_, other: string) => toField(other));
  return new UsageError(`${locate(toField(flag))}: ${message}`, { cause: error });
}
