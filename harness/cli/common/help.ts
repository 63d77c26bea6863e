/**
 * The layout of the help. Options have groups, and an option is a common one unless its command or the rules here say
 * otherwise. A command defines only its full help, which `--help-all` prints. If that is longer than a screen, `--help`
 * prints an extract, so the two cannot disagree.
 */
import { type Command, Help, type HelpContext } from 'commander';

const COMMON = 'Common options:';
const OUTPUT = 'Output options:';
/** A command with at most this many options lists them without groups. */
const UNGROUPED_MAX = 6;
const SCREEN_LINES = 40;
const SHORT_EXAMPLES_MAX = 4;

/** Flags that have the same group in every command. */
const FLAGS_BY_GROUP: Readonly<Record<string, readonly string[]>> = {
  'Search options:': ['--seeds', '--known-failure'],
  'Shrinking options:': ['--shrink', '--no-shrink', '--shrink-budget'],
  'Coverage options:': ['--coverage', '--require-sometimes'],
  'Parallelism options:': ['--jobs', '--shard', '--durations'],
  'Debugging options:': ['--debug', '--break-at', '--debug-port', '--node', '--pcap'],
  [OUTPUT]: ['--out', '--json', '--verbose', '--help'],
};

/** Common options come first and output options last. The other groups keep their order. */
const RANKS: Readonly<Partial<Record<string, number>>> = { [COMMON]: -1, [OUTPUT]: 1 };
const rank = (heading: string): number => RANKS[heading] ?? 0;

export function groupOptions(command: Command): void {
  if (command.options.length <= UNGROUPED_MAX) return;
  for (const option of [...command.options, ...command.createHelp().visibleOptions(command)]) {
    const shared = Object.keys(FLAGS_BY_GROUP).find((heading) =>
      FLAGS_BY_GROUP[heading].includes(option.long ?? ''),
    );
    option.helpGroup(option.helpGroupHeading ?? shared ?? COMMON);
  }
  command.configureHelp({
    groupItems: (all, visible, getGroup) =>
      new Map([...new Help().groupItems(all, visible, getGroup)].sort(([a], [b]) => rank(a) - rank(b))),
  });
}

/** Commander lists options before commands. A newcomer looks for a command, not for `--version`. */
export function listCommandsFirst(command: Command): void {
  for (const option of command.createHelp().visibleOptions(command)) option.helpGroup('General options:');
  command.configureHelp({
    subcommandTerm: (child) => child.name(),
    formatHelp(shown, helper) {
      const sections = Help.prototype.formatHelp.call(helper, shown, helper).trimEnd().split('\n\n');
      const options = sections.filter((section) => section.startsWith('General options:'));
      return `${[...sections.filter((section) => !options.includes(section)), ...options].join('\n\n')}\n`;
    },
  });
}

/** Makes `--help` fit a screen, for this command and all below it. */
export function shortenHelp(command: Command, path = command.name()): void {
  // This type leaves out the overload that commander has deprecated.
  const printer: { outputHelp(context?: HelpContext): void } = command;
  const outputFullHelp = printer.outputHelp.bind(command);
  printer.outputHelp = (context) => {
    // Commander adds the examples only when it prints, so the full help is captured from its output.
    const output = { ...command.configureOutput() };
    let full = '';
    command.configureOutput({ writeOut: (text) => void (full += text) });
    outputFullHelp();
    command.configureOutput(output);
    const stream = context?.error === true ? 'writeErr' : 'writeOut';
    output[stream]?.(fitsScreen(full) ? full : formatExtract(command, path, full));
  };
  for (const child of command.commands) shortenHelp(child, `${path} ${child.name()}`);
}

const fitsScreen = (text: string): boolean => text.trimEnd().split('\n').length <= SCREEN_LINES;

/** The common options, the names of the other options, and then as much of the examples and exit codes as fits. */
function formatExtract(command: Command, path: string, full: string): string {
  const help = command.createHelp();
  const advanced = help
    .visibleOptions(command)
    .filter(({ helpGroupHeading = COMMON }) => helpGroupHeading !== COMMON);
  for (const option of advanced) option.hideHelp();
  const flags = advanced.flatMap(({ long }) => (long === '--help' ? [] : long)).join(', ');
  const pointer = `For the full help, run "${path} --help-all".${flags && ` Other options: ${flags}`}`;
  const footer = help.boxWrap(pointer, command.configureOutput().getOutHelpWidth?.() ?? 80);
  const head = command.helpInformation().trimEnd();
  const layOut = (...middle: string[]): string => `${[head, ...middle, footer].join('\n\n')}\n`;

  const findParagraphs = (start: string): string[] =>
    full
      .trimEnd()
      .split(/\n{2,}/)
      .filter((paragraph) => paragraph.startsWith(start));
  const [title, ...examples] = findParagraphs('Examples:').flatMap((text) => text.split(/\n(?= {2}\S)/));
  for (let count = Math.min(examples.length, SHORT_EXAMPLES_MAX); count > 0; count--) {
    const shown = [title, ...examples.slice(0, count)].join('\n');
    const fitting = [layOut(shown, ...findParagraphs('Exit codes:')), layOut(shown)].find(fitsScreen);
    if (fitting !== undefined) return fitting;
  }
  return layOut();
}
