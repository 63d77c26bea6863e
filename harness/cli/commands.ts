/**
 * The commands by group, in the order of the help. Loading all of them takes longer than many a command does, so this
 * table has what `splitbrain --help` shows.
 */
import type { Command } from 'commander';

interface Entry {
  /** At most 66 characters, so that the list has one line for each command. */
  readonly description: string;
  readonly load: () => Promise<Command>;
}

/** `maelstrom` has it as a subcommand. */
const SERVE: Entry = {
  description: 'browse, watch, compare, download and delete runs in the browser',
  load: async () => (await import('./serve.ts')).serveCommand(),
};

const GROUPS: Readonly<Record<string, Record<string, Entry>>> = {
  'Get started:': {
    demo: {
      description: 'see how it works: a correct Raft passes, a broken one is caught',
      load: async () => (await import('./demo.ts')).demoCommand(),
    },
    init: {
      description: 'create an example target, a suite and, with --ci, a CI pipeline',
      load: async () => (await import('./init.ts')).initCommand(),
    },
    races: {
      description: "find an application's race conditions, without writing invariants",
      load: async () => (await import('./races/command.ts')).racesCommand(),
    },
    list: {
      description: 'list the built-in targets, workloads, faults, models and reports',
      load: async () => (await import('./list.ts')).listCommand(),
    },
    faults: {
      description: 'show which faults each runtime can inject, and how',
      load: async () => (await import('./faults.ts')).faultsCommand(),
    },
  },
  'Run tests:': {
    test: {
      description: 'run a target under faults, check its history and write a report',
      load: async () => (await import('./test.ts')).testCommand(),
    },
    explore: {
      description: 'run a target many times with random faults, until a run fails',
      load: async () => (await import('./explore.ts')).exploreCommand(),
    },
    check: {
      description: 'check a recorded history against a consistency model',
      load: async () => (await import('./check/command.ts')).checkCommand(),
    },
    cap: {
      description: 'measure consistency and availability under each fault type',
      load: async () => (await import('./cap.ts')).capCommand(),
    },
    maelstrom: {
      description: 'test a Maelstrom program, such as a Gossip Glomers solution',
      load: async () =>
        (await import('./maelstrom/command.ts')).maelstromCommand(
          (await SERVE.load()).description(SERVE.description),
        ),
    },
  },
  'Investigate a failure:': {
    replay: {
      description: 'repeat an earlier run, in the simulator or on a real cluster',
      load: async () => (await import('./replay/command.ts')).replayCommand(),
    },
    shrink: {
      description: 'reduce a failing run to a minimal one, and save it as repro.json',
      load: async () => (await import('./shrink.ts')).shrinkCommand(),
    },
    report: {
      description: 'write the reports of a run, or an overview page of many runs',
      load: async () => (await import('./report.ts')).reportCommand(),
    },
    serve: SERVE,
  },
  'Gate merges in CI:': {
    suite: {
      description: 'run all tests in a configuration file, and report one verdict',
      load: async () => (await import('./suite/command.ts')).suiteCommand(),
    },
    merge: {
      description: 'combine the shards of a suite or a search into one verdict',
      load: async () => (await import('./suite/command.ts')).mergeCommand(),
    },
    keep: {
      description: 'shrink a failed run, and save it as a regression for the suite',
      load: async () => (await import('./suite/command.ts')).keepCommand(),
    },
    pod: {
      description: 'run one shard of a Kubernetes Job, and log its results',
      load: async () => (await import('./suite/command.ts')).podCommand(),
    },
  },
  'Use a cluster by hand:': {
    up: {
      description: "start a target's cluster, and keep it running until Ctrl-C",
      load: async () => (await import('./up.ts')).upCommand(),
    },
    dfs: {
      description: 'put, get and list files in a cluster from `splitbrain up dfs`',
      load: async () => (await import('../../targets/dfs/command/command.ts')).dfsCommand(),
    },
    job: {
      description: 'run, watch or cancel a job on a built-in batch engine',
      load: async () => (await import('../../targets/batch/command/command.ts')).jobCommand(),
    },
  },
  'Maintain this machine:': {
    doctor: {
      description: 'check that this machine can run tests, and suggest fixes',
      load: async () => (await import('./doctor.ts')).doctorCommand(),
    },
    clean: {
      description: "remove splitbrain's Docker images and the leftovers of killed runs",
      load: async () => (await import('./clean.ts')).cleanCommand(),
    },
  },
};

export const COMMANDS = Object.entries(GROUPS).flatMap(([group, commands]) =>
  Object.entries(commands).map(([name, entry]) => ({ name, group, ...entry })),
);
