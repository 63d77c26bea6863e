/**
 * `splitbrain maelstrom`: Maelstrom's command line, so that the command of a challenge runs as it is. `test` writes a
 * target into the store, and hands it to `splitbrain test`.
 */
import { createHash } from 'node:crypto';
import { renameSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { Command } from 'commander';
import { TOPOLOGIES } from '../../../targets/maelstrom/topology.ts';
import { UsageError } from '../../base/errors.ts';
import { prepareOutDirectory } from '../../plan/values.ts';
import { loadSubject } from '../../plan/plan.ts';
import { planTest, withRequiredFaults } from '../../plan/test.ts';
import { printNote } from '../common/print.ts';
import { verboseOption } from '../common/verbose.ts';
import { runAndPrint } from '../test.ts';
import { type Flags, addFlags, listGivenOptions, formatRepeatCommand, fixDashes } from './flags.ts';
import { type Translation, translate } from './translate.ts';
import { listRequiredFaults } from '../../run/checks/requirements.ts';

const EXAMPLES = `
Examples:
  splitbrain maelstrom test -w echo --bin ./node --node-count 1 --time-limit 10
  splitbrain maelstrom test -w broadcast --bin ./node --node-count 25 --time-limit 20 --rate 100 --latency 100
  splitbrain maelstrom test -w g-counter --bin python3 --nemesis partition,pause -- counter.py --verbose`;

/** Maelstrom's other commands, and what to do instead. */
const REFUSED = {
  analyze: 'check a stored run again with "splitbrain check store/latest"',
  demo: 'that command needs the programs that come with Maelstrom; try "splitbrain demo"',
  doc: "that command writes Maelstrom's own manual; see docs/guides/external-systems.md#maelstrom",
};

/** @param serve the command `splitbrain serve` */
export function maelstromCommand(serve: Command): Command {
  const test = new Command('test')
    .description("test a program that speaks Maelstrom's protocol, with Maelstrom's flags and defaults")
    .argument('[arguments...]', 'arguments for the program; put -- before them if one begins with a dash')
    .addHelpText('after', EXAMPLES)
    .action((args: string[]): Promise<void> => runTests(test, args));
  const command = new Command('maelstrom')
    .addHelpText('after', EXAMPLES)
    .addCommand(addFlags(test, TOPOLOGIES).addOption(verboseOption()))
    .addCommand(serve);
  for (const [name, remedy] of Object.entries(REFUSED)) {
    const refused = command.command(name, { hidden: true }).allowUnknownOption().allowExcessArguments();
    refused.action(() => {
      throw new UsageError(`"maelstrom ${name}" is not supported: ${remedy}`);
    });
  }
  return command;
}

async function runTests(command: Command, words: string[]): Promise<void> {
  const args = fixDashes(command, words, printNote);
  const translation = translate(command.opts<Flags>(), args);
  const { options, unusedFlagNotes } = translation;
  for (const option of listGivenOptions(command)) {
    const reason = unusedFlagNotes[option.attributeName()];
    if (reason !== undefined) printNote(`--${option.name()}: ${reason}`);
  }
  const planned = planTest(await loadSubject(writeTarget(translation), options), options);
  const test = withRequiredFaults(planned, listRequiredFaults(translation.namedFaults));
  const repeat = (seed = ''): string => formatRepeatCommand(command, args, seed);
  // Only the series gets `failFast`, and not the plan. So each run goes to its end, but no run follows a failure.
  await runAndPrint(
    { ...test, command: repeat, invocation: { name: 'maelstrom' } },
    { ...options, failFast: true, verbose: command.getOptionValue('verbose') === true },
  );
}

/** The file is named by its content, so a later command never changes the target of a stored run. */
function writeTarget({ name, module, options }: Translation): string {
  const hash = createHash('sha256').update(module).digest('hex').slice(0, 12);
  const file = resolve(
    prepareOutDirectory(join(prepareOutDirectory(options.out), name)),
    `target-${hash}.mjs`,
  );
  // Another command may be loading the same file.
  writeFileSync(`${file}.${process.pid}`, module);
  renameSync(`${file}.${process.pid}`, file);
  return file;
}
