/**
 * The options of a run, as data. Flags, help, the suite's schema and types, limits, defaults and the repeat command all
 * follow from this table. To add an option, add its row here, and use its value in plan.ts.
 */
import { UsageError } from '../base/errors.ts';
import { LIMITS } from '../base/limits.ts';
import { quoted } from '../base/shell.ts';
import * as types from './option-types.ts';

export type RunCommand = 'test' | 'explore' | 'cap';

/** Whose defaults apply. `real` is a search on real clusters, and `property` is `clusterProperty`. */
export type Mode = RunCommand | 'real' | 'property';

export interface RunOption {
  readonly type: types.OptionType;
  readonly help: string;
  /** Replaces `help` in these commands. */
  readonly helpIn?: Readonly<Partial<Record<RunCommand, string>>>;
  /** The commands that have the flag. Default: `test` and `explore`. A suite accepts every option. */
  readonly commands?: readonly RunCommand[];
  readonly default?: string;
  readonly defaultIn?: Readonly<Partial<Record<Mode, string>>>;
  /** The options that this one replaces. */
  readonly conflicts?: readonly string[];
  /** A search picks its own faults, so an entry of a suite with this option runs like `test`. */
  readonly fixesFaults?: true;
  /** The option does not change the run, so the repeat command leaves it out. */
  readonly isPassive?: true;
}

export const DEFAULT_NEMESIS = 'partition,kill,pause';

/** In the order of the help and of the repeat command. */
export const RUN_OPTIONS = {
  variant: { type: types.text('<name>'), help: 'a broken version of the target' },
  runtime: {
    type: types.text('<name>'),
    commands: ['test', 'explore', 'cap'],
    help: "docker, process or sim (default: docker, if the target's system runs there)",
    helpIn: {
      explore: 'sim, docker or process (default: sim, or where an outside system runs)',
      cap: 'sim, or process or docker for a single target, in real time (default: sim)',
    },
  },
  workload: {
    type: types.text('<name>'),
    help: "what clients do (default: the target's first workload)",
    helpIn: { explore: 'what clients do (default: chosen at random for each run)' },
  },
  nemesis: {
    type: types.text('<faults>'),
    commands: ['test', 'explore', 'cap'],
    help:
      'families of faults, with or without kinds: partition:halves+ring,kill; or none ' +
      `(default: the target's own, or else ${DEFAULT_NEMESIS}, as far as they fit the target's system)`,
    helpIn: {
      explore: 'families of faults to draw from, with or without kinds: partition:halves+ring,kill',
      cap: 'families of faults, with or without kinds: partition,kill (default: all)',
    },
  },
  schedule: {
    type: types.text('<file>'),
    commands: ['test'],
    help:
      'faults given one by one, in place of --nemesis: ' +
      '[{ "family": "kill", "kind": "leader", "start": "2s", "lastsMs": 500 }, …]',
    conflicts: ['nemesis', 'interval'],
    fixesFaults: true,
  },
  interval: {
    type: types.DURATION,
    commands: ['test'],
    help: 'average time from one fault of a family to the next',
    default: '3s',
    fixesFaults: true,
  },
  nodes: {
    type: types.count(1, LIMITS.nodes),
    help: "number of nodes (default: the target's own)",
    helpIn: { explore: 'number of nodes' },
  },
  spares: {
    type: types.count(0, LIMITS.nodes),
    commands: ['test'],
    help: 'number of nodes that can join later (default: as many as the faults need)',
    fixesFaults: true,
  },
  concurrency: {
    type: types.countPerNode(LIMITS.clients),
    help: 'number of clients, or 2n for twice the number of nodes',
    defaultIn: { test: '10', property: '5' },
  },
  rate: {
    type: types.rate(LIMITS.rate),
    help: "operations of all clients in a second (default: the workload's, or no limit)",
    helpIn: { explore: 'operations of all clients in a second' },
    defaultIn: { property: '50' },
  },
  timeLimit: {
    type: types.DURATION,
    help: 'how long clients work',
    helpIn: { explore: 'time for which clients work in each run; on real clusters 10s unless given' },
    default: '30s',
    defaultIn: { explore: '20s', real: '10s', property: '5s' },
  },
  operationTimeout: {
    type: types.DURATION,
    commands: ['test', 'explore', 'cap'],
    help: 'how long a client waits for one operation',
    helpIn: { cap: 'a request that takes longer was not served' },
    default: '3s',
    defaultIn: { cap: '1s', property: '1s' },
  },
  finalTimeout: {
    type: types.DURATION,
    commands: ['test'],
    help: 'the same for a final read (default: as above, but at least 10s for an outside system)',
  },
  progressLimit: {
    type: types.DURATION_OR_ZERO,
    commands: ['test'],
    help:
      'after the faults, only a majority stays connected, and must make progress within this time; ' +
      '0 turns this off (default: 10s in the simulator, otherwise 0)',
    defaultIn: { property: '0' },
  },
  recoveryLimit: {
    type: types.DURATION_OR_ZERO,
    commands: ['test'],
    help:
      'when nothing succeeds, and after the time limit, all faults are healed, and the system must serve again ' +
      'within this time; 0 turns this off (default: 1m)',
    defaultIn: { cap: '0', property: '0' },
  },
  checkLimit: {
    type: types.DURATION,
    commands: ['test'],
    help: 'real time for all checks of a run together (default: 2m)',
  },
  /** Stops a run at its first violation, and an entry of a suite after its first failure that blocks. */
  failFast: {
    type: types.FLAG,
    commands: ['test'],
    help: 'stop a run at its first violation, and after the first run that is not valid',
  },
  claims: {
    type: types.choice('all'),
    help: 'all: judge every claim, also under faults for which the target does not make it',
  },
  sim: {
    type: types.text('<settings>'),
    help: 'settings of the simulator for network, disks and timers: latency=exp:0.2+20,loss=0.01',
  },
  verifyDeterminism: {
    type: types.FLAG,
    commands: ['test'],
    help: 'simulator only: first run it twice; if the runs differ, name the first difference and exit with 254',
    isPassive: true,
  },
  /** The seed of the first run; the others follow it. A suite derives its default from the commit. */
  seed: {
    type: types.SEED,
    commands: ['test', 'cap'],
    help: 'the same seed gives the same operations and faults (default: a random one)',
    helpIn: { cap: 'the same seed gives the same table (default: a random one)' },
  },
} as const satisfies Record<string, RunOption>;

type Table = typeof RUN_OPTIONS;
export type OptionName = keyof Table;
type Input<Name extends OptionName> =
  Table[Name]['type'] extends types.OptionType<infer Typed> ? Typed : never;

/** Options as a program or the command line gives them. */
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

/** Drops the fields that are not in the table. */
export function withDefaults(options: RunOptions, mode: Mode): RunOptions {
  return Object.fromEntries(
    OPTION_ROWS.map(([name, row]) => [name, options[name] ?? row.defaultIn?.[mode] ?? row.default]),
  );
}

/** Throws a UsageError that names the flag. */
export function parseOptions<In extends Mode>(options: RunOptions, mode: In): RunValues<In> {
  const all = withDefaults(options, mode);
  const given = OPTION_ROWS.filter(([name]) => all[name] !== undefined);
  const values = given.map(([name, { type }]) => [name, type.parse(toFlag(name), all[name])]);
  return Object.fromEntries(values) as RunValues<In>;
}

type Flags = Readonly<Record<string, string | number | boolean | undefined>>;

export function toArguments(flags: Flags): string[] {
  return Object.entries(flags).flatMap(([name, value = false]) => {
    if (value === false) return [];
    return value === true ? toFlag(name) : [toFlag(name), String(value)];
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

/** Rewrites a UsageError, which names flags, for a user who has written fields. `locate` tells where a field is. */
export function rewriteForFields(error: unknown, locate: (field: string) => string): unknown {
  if (!(error instanceof UsageError)) return error;
  const toField = (flag: string): string => flag.replaceAll(/-\w/g, (pair) => pair[1].toUpperCase());
  const [, flag = 'target', rest = error.message] = /^--([\w-]+): (.*)$/s.exec(error.message) ?? [];
  const message = rest
    .replaceAll(/--runtime (\w+)/g, "runtime: '$1'")
    .replaceAll(/(?<= )--([a-z][a-z-]+)/g, (_, other: string) => toField(other));
  return new UsageError(`${locate(toField(flag))}: ${message}`, { cause: error });
}
