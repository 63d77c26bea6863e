/** Groups the options in `--help`. An option is a common one unless its command or the rules here say otherwise. */
import { type Command, Help } from 'commander';

const COMMON = 'Common options:';
const OUTPUT = 'Output options:';
/** A command with at most this many options lists them without groups. */
const UNGROUPED_MAX = 6;

/** Flags that have the same meaning in every command, by group. */
const SHARED: Readonly<Record<string, readonly string[]>> = {
  'Shrinking options:': ['--shrink', '--no-shrink', '--shrink-budget'],
  'Coverage options:': ['--coverage', '--require-sometimes'],
  'Parallelism options:': ['--jobs', '--shard', '--durations'],
  'Debugging options:': ['--debug', '--break-at', '--debug-port'],
  [OUTPUT]: ['--out', '--json', '--verbose', '--help'],
};

const rank = (heading: string): number => Number(heading === OUTPUT) - Number(heading === COMMON);

export function groupOptions(command: Command): void {
  if (command.options.length <= UNGROUPED_MAX) return;
  for (const option of [...command.options, ...command.createHelp().visibleOptions(command)]) {
    const shared = Object.keys(SHARED).find((heading) => SHARED[heading].includes(option.long ?? ''));
    option.helpGroup(option.helpGroupHeading ?? shared ?? COMMON);
  }
  command.configureHelp({
    groupItems: (all, visible, getGroup) =>
      new Map([...new Help().groupItems(all, visible, getGroup)].sort(([a], [b]) => rank(a) - rank(b))),
  });
}

/** Commander lists options before commands. A newcomer looks for a command, not for `--version`. */
export function listCommandsFirst(command: Command): void {
  command.configureHelp({
    formatHelp(shown, helper) {
      const sections = Help.prototype.formatHelp.call(helper, shown, helper).trimEnd().split('\n\n');
      const [usage, description, options, ...groups] = sections;
      return `${[usage, description, ...groups, options].join('\n\n')}\n`;
    },
  });
}
