/** The flags that several commands share. */
import { type Command, Option } from 'commander';
import { OPTION_ROWS, type RunCommand, hasFlag, toFlag, withDefaults } from '../../plan/options.ts';

/** Adds the command's flags from the table of run options. The planner applies their defaults. */
export function addRunOptions(command: Command): Command {
  const name = command.name() as RunCommand;
  const defaults = withDefaults({}, name);
  for (const [field, row] of OPTION_ROWS) {
    if (!hasFlag(row, name)) continue;
    const { placeholder = '', choices, collect } = row.type;
    const shown = row.defaultHelpIn?.[name] ?? defaults[field];
    const note = shown === undefined ? '' : ` (default: ${shown})`;
    const option = new Option(
      `${toFlag(field)} ${placeholder}`.trim(),
      (row.helpIn?.[name] ?? row.help) + note,
    );
    if (row.group !== undefined) option.helpGroup(`${row.group} options:`);
    if (choices !== undefined) option.choices(choices);
    if (collect !== undefined) option.argParser(collect);
    command.addOption(option.conflicts([...(row.conflicts ?? [])]));
  }
  return command;
}

/** Adds the options of every command that starts a cluster outside a test. */
export function addClusterOptions(command: Command, defaultRuntime = 'docker'): Command {
  return command
    .option('--runtime <name>', `where the nodes run: docker or process (default: ${defaultRuntime})`)
    .option('--memory <size>', 'memory limit of each container, such as 256MB (default: 512MB)')
    .option('--out <directory>', 'directory to write logs and reports to', 'store');
}
