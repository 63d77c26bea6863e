/**
 * The commands by group, in the order of the help. Loading all of them takes longer than many a command does, so this
 * table has what `splitbrain --help` shows.
 */
import type { Command } from 'commander';

interface Entry {
  /** What follows the name. */
  readonly usage: string;
  readonly description: string;
  readonly load: () => Promise<Command>;
}

/** `maelstrom` has it as a subcommand. */
const SERVE: Entry = {
  usage: '[options] [store]',
  description: 'browse, watch, compare, download and delete runs in the browser',
  load: async () => (await import('./serve.ts')).serveCommand(),
};

const GROUPS: Readonly<Record<string, Record<string, Entry>>> = {
  'Get started:': {
    demo: {
      usage: '[options]',
      description: 'see how it works: a correct Raft passes, a broken one is caught',
      load: async () => (await import('./demo.ts')).demoCommand(),
    },
    init: {
      usage: '[options]',
      description:
        'set up a project: create an example target, a suite configuration and, with --ci, a pipeline',
      load: async () => (await import('./init.ts')).initCommand(),
    },
    races: {
      usage: '[options] [target]',
      description: "find an application's race conditions, without writing invariants",
      load: async () => (await import('./races/command.ts')).racesCommand(),
    },
    list: {
      usage: '[options] [name]',
      description: 'list targets, variants, workloads, faults, runtimes, models and reports',
      load: async () => (await import('./list.ts')).listCommand(),
    },
    faults: {
      usage: '[options] [target]',
      description: 'show which faults each runtime can inject, and how',
      load: async () => (await import('./faults.ts')).faultsCommand(),
    },
  },
  'Run tests:': {
    test: {
      usage: '[options] <target>',
      description: 'run a target under faults, check its history, write a report',
      load: async () => (await import('./test.ts')).testCommand(),
    },
    explore: {
      usage: '[options] <target>',
      description: 'run a target many times, with different random faults, until a run fails',
      load: async () => (await import('./explore.ts')).exploreCommand(),
    },
    check: {
      usage: '[options] <history...>',
      description: 'check recorded operation histories for linearizability or another consistency model',
      load: async () => (await import('./check/command.ts')).checkCommand(),
    },
    cap: {
      usage: '[options] [target...]',
      description: 'measure the consistency and availability of targets under each fault type',
      load: async () => (await import('./cap.ts')).capCommand(),
    },
    maelstrom: {
      usage: '',
      description: "test a Maelstrom program, such as a Gossip Glomers solution, using Maelstrom's flags",
      load: async () =>
        (await import('./maelstrom/command.ts')).maelstromCommand(
          (await SERVE.load()).description(SERVE.description),
        ),
    },
  },
  'Investigate a failure:': {
    replay: {
      usage: '[options] <run>',
      description: 'repeat an earlier run: byte for byte in the simulator, or in containers',
      load: async () => (await import('./replay/command.ts')).replayCommand(),
    },
    shrink: {
      usage: '[options] <run>',
      description: 'reduce a failing run to a minimal one, and save it as repro.json',
      load: async () => (await import('./shrink.ts')).shrinkCommand(),
    },
    report: {
      usage: '[options] <run>',
      description: 'regenerate the reports of a run, or the overview page of a results directory',
      load: async () => (await import('./report.ts')).reportCommand(),
    },
    serve: SERVE,
  },
  'Gate merges in CI:': {
    suite: {
      usage: '[options] [config]',
      description: 'run all tests in a configuration file, and report one verdict for CI',
      load: async () => (await import('./suite/command.ts')).suiteCommand(),
    },
    merge: {
      usage: '[options] <directory...>',
      description: 'combine the results of sharded suite or explore runs into one report and one verdict',
      load: async () => (await import('./suite/command.ts')).mergeCommand(),
    },
    keep: {
      usage: '[options] <run>',
      description: 'shrink a failed run and save it as a regression test that every suite runs first',
      load: async () => (await import('./suite/command.ts')).keepCommand(),
    },
    pod: {
      usage: '<shards> [arguments of suite...]',
      description: 'run one shard of a job, and send its results into the log',
      load: async () => (await import('./suite/command.ts')).podCommand(),
    },
  },
  'Use a cluster by hand:': {
    up: {
      usage: '[options] <target>',
      description: "start a target's cluster and print its addresses; it runs until Ctrl-C",
      load: async () => (await import('./up.ts')).upCommand(),
    },
    dfs: {
      usage: '[options]',
      description: 'put, get and list the files of a running cluster (see splitbrain up)',
      load: async () => (await import('../../targets/dfs/command/command.ts')).dfsCommand(),
    },
    job: {
      usage: '',
      description: 'run a batch job on mapreduce or dataflow, or follow or cancel the jobs of a cluster',
      load: async () => (await import('../../targets/batch/command/command.ts')).jobCommand(),
    },
  },
  'Maintain this machine:': {
    doctor: {
      usage: '[options]',
      description: 'check that this machine can run tests (Node.js, Docker, disk, memory), and suggest fixes',
      load: async () => (await import('./doctor.ts')).doctorCommand(),
    },
    clean: {
      usage: '[options]',
      description: 'remove the Docker images that splitbrain built, and what killed runs left behind',
      load: async () => (await import('./clean.ts')).cleanCommand(),
    },
  },
};

export const COMMANDS = Object.entries(GROUPS).flatMap(([group, commands]) =>
  Object.entries(commands).map(([name, entry]) => ({ name, group, ...entry })),
);
