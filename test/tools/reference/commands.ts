/**
 * Makes the page of commands from their definitions. It asks the commands in this process, and at a fixed width, so
 * the page is cheap to make and the same on every machine.
 */
import { type Command, Help, type Option } from 'commander';
import { EXIT_MEANINGS, GENERAL_MEANINGS, listExitCodes } from '../../../harness/cli/common/exit-help.ts';
import { formatTable } from './fields.ts';
import { COLUMNS, toSentences, wrap } from './wrap.ts';

const HEAD = `# Commands

<!-- Written by "npm run tool -- reference". Do not edit. -->

\`splitbrain <command> --help\` shows a command's common options. \`--help-all\` shows all of them, with examples and
notes.`;

const help = Object.assign(new Help(), { helpWidth: COLUMNS });

/** Two options are the same if their flags and their descriptions are. */
const identify = (option: Option): string => `${option.flags} ${help.optionDescription(option)}`;
const listOptions = (command: Command): Option[] => command.options.filter(({ hidden }) => !hidden);

export function commandsPage(root: Command): string {
  const commands = listCommands(root);
  const shared = findSharedOptions(commands);
  const sections = commands.flatMap((command) => describeCommand(command, new Set(shared.map(identify))));
  const sharedSection = [
    '## Shared options',
    'Each command below lists the shared options that it accepts.',
    formatBlock(formatItems(shared.map(toItem))),
  ];
  return `${[HEAD, ...describeExitCodes(), ...sharedSection, ...sections].join('\n\n')}\n`;
}

/** All commands that the help shows, each before its subcommands. */
function listCommands(parent: Command): Command[] {
  const visible = help.visibleCommands(parent);
  const own = parent.commands.filter((command) => visible.includes(command));
  return own.flatMap((command) => [command, ...listCommands(command)]);
}

/**
 * For each flag, its most frequent meaning, if several commands have it. That meaning must cover a third of the flag's
 * uses, because a reader would take the default of a rare meaning, such as one of `--runtime`, for the general one.
 */
function findSharedOptions(commands: readonly Command[]): Option[] {
  const byFlag = Map.groupBy(commands.flatMap(listOptions), ({ long }) => long);
  return [...byFlag.values()].flatMap((uses) => {
    const [commonest] = [...Map.groupBy(uses, identify).values()].toSorted((a, b) => b.length - a.length);
    return commonest.length > 1 && commonest.length >= uses.length / 3 ? commonest[0] : [];
  });
}

function describeExitCodes(): string[] {
  const general = listExitCodes(GENERAL_MEANINGS).map(({ code, meaning }) => [
    String(code),
    meaning.startsWith('splitbrain') ? `${meaning}.` : toSentences(meaning),
  ]);
  return [
    '## Exit codes',
    formatTable(['Code', 'Meaning'], general),
    'The first three are the [verdicts](../guides/run-tests.md#verdicts). After Ctrl-C, the code is 2, unless a\n' +
      'violation was found. Each command below lists the codes that have another meaning there.',
  ];
}

function formatOwnExitCodes(name: string): string {
  const general = new Set(Object.values(GENERAL_MEANINGS));
  const own = listExitCodes(EXIT_MEANINGS.get(name) ?? {}).filter(({ meaning }) => !general.has(meaning));
  return own.length === 0
    ? ''
    : `Exit codes: ${own.map(({ code, meaning }) => `${code} ${meaning}`).join('; ')}.`;
}

/** The name without that of the program: `job run`. */
function formatName(command: Command): string {
  const { parent } = command;
  return parent?.parent ? `${formatName(parent)} ${command.name()}` : command.name();
}

function describeCommand(command: Command, shared: ReadonlySet<string>): string[] {
  const name = formatName(command);
  const own = listOptions(command).filter((option) => !shared.has(identify(option)));
  const sharedFlags = listOptions(command)
    .filter((option) => !own.includes(option))
    .map(({ long }) => `\`${long}\``);
  const args = help
    .visibleArguments(command)
    .map((argument): Item => [help.argumentTerm(argument), help.argumentDescription(argument)]);
  const usage = help.commandUsage(command).replace(' [options]', '');
  const notes = [
    sharedFlags.length === 0 ? '' : `Shared: ${sharedFlags.join(', ')}.`,
    formatOwnExitCodes(name),
  ];
  return [
    `${name.includes(' ') ? '###' : '##'} ${name}`,
    wrap(`${command.description().replace(/^./, (first) => first.toUpperCase())}.`),
    formatBlock([usage, ...formatItems([...args, ...own.map(toItem)])]),
    wrap(notes.join(' ')),
  ].filter(Boolean);
}

type Item = readonly [term: string, description: string];

const toItem = (option: Option): Item => [help.optionTerm(option), help.optionDescription(option)];

function formatItems(items: readonly Item[]): string[] {
  const width = Math.max(...items.map(([term]) => term.length));
  return items.map(([term, description]) => help.formatItem(term, width, description, help));
}

const formatBlock = (lines: readonly string[]): string => ['```text', ...lines, '```'].join('\n');
