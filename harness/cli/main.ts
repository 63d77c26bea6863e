/** The command line. Mounts all commands, and turns their errors into messages and exit codes. */
import { Command, CommanderError } from 'commander';
import { EXIT, HarnessError, UsageError, messageOf } from '../base/errors.ts';
import { exitNow, guardCommand, setFinalExitCode } from '../base/threads/exit-guard.ts';
import { reserveStdout } from '../base/threads/stdout.ts';
import { printError } from './common/print.ts';
import { version } from '../base/version.ts';
import { hideInStream } from '../base/secrets/hide.ts';
import { shareDigestKey } from '../base/secrets/registry.ts';
import { learnVariables } from '../base/secrets/variables.ts';
import { COMMANDS } from './commands.ts';
import { EXIT_MEANINGS, formatExitCodes } from './common/exit-help.ts';
import { groupOptions, listCommandsFirst, shortenHelp } from './common/help.ts';

const EXAMPLES = `
Examples:
  splitbrain demo                                       see how it works: a correct Raft passes, a broken one is caught
  splitbrain races -- npm test                          find the race conditions of your application, from its tests
  splitbrain test raft --nemesis partition,kill,pause   test five Raft nodes in containers under these faults
  splitbrain test ./my-target.ts --runtime process      test your own target, without Docker
  splitbrain suite                                      run all tests in splitbrain.config.ts
  splitbrain cap raft                                   measure availability and consistency under each fault type
  splitbrain replay store/latest --trace                repeat a simulated run, with every message in its report
  splitbrain check history.edn --model cas-register     check a history that another tool recorded
  splitbrain serve                                      browse the runs, and watch a running test
  splitbrain up dfs                                     start a cluster to try by hand, until Ctrl-C
  splitbrain job run word-count book.txt                run a batch job on a temporary cluster
  splitbrain faults                                     show which faults each runtime can inject
  splitbrain init --ci github                           create an example target, a configuration and a CI workflow
  splitbrain doctor                                     check that this machine has what splitbrain needs`;

/** How long a finished command waits for pending timers and requests before it exits anyway. */
const ABANDONED_MS = 1000;

/** Their standard output is data that must arrive unchanged: a user's file, a job's result, or the files of a store. */
const DATA_COMMANDS = ['dfs', 'job', 'pod'];

function selectCommands(first: string): typeof COMMANDS {
  if (first === '--version' || first === '-V') return [];
  const named = COMMANDS.filter(({ name }) => name === first);
  return named.length > 0 ? named : COMMANDS;
}

/** The command line, with only the commands that this first argument needs. */
export async function program(first = ''): Promise<Command> {
  const root = new Command('splitbrain')
    .description('Finds the bugs that appear when requests race, nodes crash or networks split.')
    .version(version())
    .addHelpText('after', EXAMPLES);
  const isListing = first === '--help' || first === '-h';
  for (const { name, group, description, load } of selectCommands(first)) {
    const command = isListing ? new Command(name) : await load();
    root.addCommand(command.description(description).helpGroup(group), { hidden: name === 'pod' });
  }
  root.commandsGroup('Get started:').helpCommand('help [command]', 'show the help of a command');
  root.hook('preAction', (_, command) => {
    if (command.opts()['json'] === true) reserveStdout();
  });
  listCommandsFirst(root);
  configure(root, root.name());
  return root;
}

/** Completes the help, and makes a usage error throw instead of exiting with 1. Subcommands inherit neither. */
function configure(command: Command, path: string): void {
  groupOptions(command);
  const meanings = EXIT_MEANINGS.get(path.split(' ').slice(1).join(' '));
  if (meanings !== undefined) command.addHelpText('after', `\n${formatExitCodes(meanings)}`);
  command.exitOverride().showHelpAfterError(`(see ${path} --help)`);
  for (const child of command.commands) configure(child, `${path} ${child.name()}`);
}

/** `--help-all` is `--help` without the shortening. What follows `--` belongs to another program. */
async function runCommandLine(argv: readonly string[]): Promise<void> {
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length;
  const helpAllAt = argv.slice(0, end).indexOf('--help-all');
  const words = helpAllAt === -1 ? argv : argv.with(helpAllAt, '--help');
  const root = await program(words[2]);
  if (helpAllAt === -1) shortenHelp(root);
  await root.parseAsync(words);
}

/** Runs the command line and sets the exit code. A user's mistake never shows a stack trace. */
export async function main(argv: readonly string[]): Promise<void> {
  hideSecretsInOutput(argv[2]);
  handleProcessErrors();
  try {
    await guardCommand(() => runCommandLine(argv));
    setFinalExitCode(Number(process.exitCode ?? EXIT.valid));
  } catch (error) {
    setFinalExitCode(reportError(error));
  }
  // An abandoned request to an engine that does not answer would keep the process alive until its timeout.
  setTimeout(() => process.stdout.write('', () => process.exit()), ABANDONED_MS).unref();
}

function hideSecretsInOutput(command: string): void {
  // Processes share this key so that they give a secret the same placeholder in a stored run. A check stores none.
  if (command !== 'check') shareDigestKey();
  learnVariables(process.env);
  hideInStream(process.stderr);
  if (!DATA_COMMANDS.includes(command)) hideInStream(process.stdout);
}

/**
 * An uncaught error ends the command as a failure of the harness. Node.js would exit with 1, which means here that a
 * test has failed. If the reader of the output closes it early (`| head`), the run goes on and its exit code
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
    printError(error);
    return error instanceof UsageError ? EXIT.usage : EXIT.harness;
  }
  const trace = error instanceof Error ? error.stack : messageOf(error);
  process.stderr.write(`splitbrain: a bug in splitbrain itself, please report it:\n${trace ?? ''}\n`);
  return EXIT.harness;
}
