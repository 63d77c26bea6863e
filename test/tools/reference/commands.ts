/**
 * Makes the page of commands from their `--help`. It asks the commands in this process, and at a fixed width, so the
 * page is cheap to make and the same on every machine.
 */
import type { Command, Option } from 'commander';
import { COLUMNS, wrap } from './wrap.ts';

const HEAD = `# Commands

<!-- Written by "npm run tool -- reference" from the help of each command. Do not edit. -->

\`splitbrain <command> --help\` shows the common options of a command, and \`--help-all\` prints the text of this page
with examples. If several commands share an option, this page describes the option at the first of these commands. A
command that lists no exit codes uses the [general exit codes](../guides/run-tests.md#exit-codes).`;

/** For each option that the page has described, by its flags and its text: the command that has the description. */
type Described = Map<string, string>;

export function commandsPage(root: Command): string {
  const commands = commandsBelow(root);
  const described: Described = new Map();
  const contents = commands.filter(({ parent }) => parent === root).map((command) => link(nameOf(command)));
  const sections = commands.map((command) => section(command, described));
  return `${[HEAD, wrap(contents.join(', ')), ...sections].join('\n\n')}\n`;
}

/** All commands that the help shows, each before its subcommands. */
function commandsBelow(parent: Command): Command[] {
  const visible = parent.createHelp().visibleCommands(parent);
  const own = parent.commands.filter((command) => visible.includes(command));
  return own.flatMap((command) => [command, ...commandsBelow(command)]);
}

/** The name without that of the program: `job run`. */
function nameOf(command: Command): string {
  const { parent } = command;
  return parent?.parent ? `${nameOf(parent)} ${command.name()}` : command.name();
}

const link = (name: string): string => `[${name}](#${name.replaceAll(' ', '-')})`;

function section(command: Command, described: Described): string {
  const name = nameOf(command);
  const help = command.createHelp();
  const own: Option[] = [];
  const shared = new Map<string, string[]>();
  for (const option of command.options.filter(({ hidden }) => !hidden)) {
    const key = `${option.flags} ${help.optionDescription(option)}`;
    const first = described.get(key);
    if (first === undefined) own.push(option);
    else shared.set(first, [...(shared.get(first) ?? []), `\`${option.long ?? option.flags}\``]);
    described.set(key, first ?? name);
  }
  const text = [help.commandUsage(command), table(command, own), ...notesOf(command)].filter(Boolean);
  const others = [...shared].map(([first, flags]) => `As in ${link(first)}: ${flags.join(', ')}.`);
  return [
    `${name.includes(' ') ? '###' : '##'} ${name}`,
    wrap(`${command.description().replace(/^./, (first) => first.toUpperCase())}.`),
    `\`\`\`text\n${text.join('\n\n')}\n\`\`\``,
    ...(others.length > 0 ? [wrap(others.join(' '))] : []),
  ].join('\n\n');
}

/** The arguments and the given options, laid out as in the help. */
function table(command: Command, options: readonly Option[]): string {
  const help = Object.assign(command.createHelp(), { helpWidth: COLUMNS });
  const width = help.padWidth(command, help);
  const item = (term: string, text: string): string => help.formatItem(term, width, text, help);
  const groups = help.groupItems([...options], [...options], (each) => each.helpGroupHeading ?? 'Options:');
  return [
    help
      .visibleArguments(command)
      .map((each) => item(help.argumentTerm(each), help.argumentDescription(each))),
    ...[...groups].map(([heading, group]) => [
      heading,
      ...group.map((each) => item(help.optionTerm(each), help.optionDescription(each))),
    ]),
  ]
    .map((lines) => lines.join('\n'))
    .filter(Boolean)
    .join('\n\n');
}

/** The paragraphs that follow the options in the help, except the examples. */
function notesOf(command: Command): string[] {
  let printed = '';
  command.configureOutput({ writeOut: (text) => void (printed += text), getOutHasColors: () => false });
  command.outputHelp();
  const paragraphs = printed.replace(command.helpInformation(), '').split(/\n{2,}/);
  return paragraphs
    .map((paragraph) => paragraph.replace(/^\n+|\n+$/g, ''))
    .filter((paragraph) => !paragraph.startsWith('Examples:'));
}
