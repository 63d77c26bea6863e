/** The command line. Mounts all commands, and turns their errors into messages and exit codes. */
import { Command, CommanderError } from 'commander';
import { EXIT, HarnessError, UsageError, messageOf } from '../base/errors.ts';
import { exitNow, guardCommand, setFinalExitCode } from '../base/threads/exit-guard.ts';
import { printableLines } from '../base/words.ts';
import { version } from '../base/version.ts';

const EXAMPLES = `
Examples:
  splitbrain demo                                       see how it works: a correct Raft passes, a broken one is caught
  splitbrain test raft --nemesis partition,kill,pause   five nodes in containers, thirty seconds of faults, a verdict
  splitbrain test ./my-target.ts --runtime process      your own system, without Docker
  splitbrain suite                                      all tests of splitbrain.config.ts, and one verdict for a merge
  splitbrain cap raft                                   whom it serves under each fault, and what it keeps
  splitbrain replay store/latest --trace                repeat a simulated run, with every message in its report
  splitbrain check history.edn --model cas-register     check a history that another tool recorded
  splitbrain serve                                      browse the runs, and watch a running test
  splitbrain up dfs                                     a cluster to try by hand, until Ctrl-C
  splitbrain job run word-count book.txt                a batch job on a cluster of its own
  splitbrain faults                                     which runtime can do which fault, and how
  splitbrain init --ci github                           a target, a configuration and a workflow that gates merges
  splitbrain doctor                                     what is missing on this machine, and what to do

Exit codes: 0 valid, 1 invalid, 2 unknown, 254 bad usage or configuration, 255 the harness failed.`;

/** How long a finished command waits for abandoned work. */
const ABANDONED_MS = 1000;

/** The commands by name, in the order of the help. Loading all of them takes longer than many a command does. */
const COMMANDS: Readonly<Record<string, () => Promise<Command>>> = {
  test: async () => (await import('./test.ts')).testCommand(),
  explore: async () => (await import('./explore.ts')).exploreCommand(),
  suite: async () => (await import('./suite/command.ts')).suiteCommand(),
  merge: async () => (await import('./suite/command.ts')).mergeCommand(),
  keep: async () => (await import('./suite/command.ts')).keepCommand(),
  cap: async () => (await import('./cap.ts')).capCommand(),
  check: async () => (await import('./check/command.ts')).checkCommand(),
  replay: async () => (await import('./replay/command.ts')).replayCommand(),
  shrink: async () => (await import('./shrink.ts')).shrinkCommand(),
  report: async () => (await import('./report.ts')).reportCommand(),
  serve: async () => (await import('./serve.ts')).serveCommand(),
  maelstrom: async () => (await import('./maelstrom/command.ts')).maelstromCommand(await COMMANDS['serve']()),
  up: async () => (await import('./up.ts')).upCommand(),
  dfs: async () => (await import('../../targets/dfs/command/command.ts')).dfsCommand(),
  job: async () => (await import('../../targets/batch/command/command.ts')).jobCommand(),
  list: async () => (await import('./list.ts')).listCommand(),
  faults: async () => (await import('./faults.ts')).faultsCommand(),
  init: async () => (await import('./init.ts')).initCommand(),
  doctor: async () => (await import('./doctor.ts')).doctorCommand(),
  clean: async () => (await import('./clean.ts')).cleanCommand(),
  demo: async () => (await import('./demo.ts')).demoCommand(),
  pod: async () => (await import('./suite/command.ts')).podCommand(),
};

function selectCommands(first: string): readonly string[] {
  if (first === '--version' || first === '-V') return [];
  return Object.hasOwn(COMMANDS, first) ? [first] : Object.keys(COMMANDS);
}

/** The command line, with only the commands that this first argument needs. */
export async function program(first = ''): Promise<Command> {
  const root = new Command('splitbrain')
    .description('Tests distributed systems for correctness: real clusters, real faults, checked histories.')
    .version(version())
    .addHelpText('after', EXAMPLES);
  for (const name of selectCommands(first))
    root.addCommand(await COMMANDS[name](), { hidden: name === 'pod' });
  throwOnUsageErrors(root, root.name());
  return root;
}

/** Makes Commander throw on a usage error instead of exiting with 1. Subcommands do not inherit that setting. */
function throwOnUsageErrors(command: Command, path: string): void {
  command.exitOverride().showHelpAfterError(`(see ${path} --help)`);
  for (const child of command.commands) throwOnUsageErrors(child, `${path} ${child.name()}`);
}

/** Runs the command line and sets the exit code. A user's mistake never shows a stack trace. */
export async function main(argv: readonly string[]): Promise<void> {
  handleProcessErrors();
  try {
    await guardCommand(async () => (await program(argv[2])).parseAsync(argv));
    setFinalExitCode(Number(process.exitCode ?? EXIT.valid));
  } catch (error) {
    setFinalExitCode(reportError(error));
  }
  // An abandoned request to an engine that does not answer would keep the process alive until its timeout.
  setTimeout(() => process.stdout.write('', () => process.exit()), ABANDONED_MS).unref();
}

/**
 * An uncaught error ends the command as a failure of the harness. Node.js would exit with 1, which means here that a
 * system broke a promise. If the reader of the output closes it early (`| head`), the run goes on and its exit code
 * stands.
 */
function handleProcessErrors(): void {
  process.on('uncaughtException', (error) => exitNow(reportError(error)));
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code !== 'EPIPE') throw error;
    });
  }
}

function reportError(error: unknown): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.valid : EXIT.usage;
  if (error instanceof UsageError || error instanceof HarnessError) {
    process.stderr.write(`splitbrain: ${printableLines(error.message)}\n`);
    return error instanceof UsageError ? EXIT.usage : EXIT.harness;
  }
  const trace = error instanceof Error ? error.stack : messageOf(error);
  process.stderr.write(`splitbrain: a bug in splitbrain itself, please report it:\n${trace ?? ''}\n`);
  return EXIT.harness;
}
