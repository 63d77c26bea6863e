/** `splitbrain faults`: shows which runtime can do which fault, and whether the fault is native or emulated. */
import { Command } from 'commander';
import { RUN_OPTIONS } from '../plan/options.ts';
import { formatAllSystemsMarkdown } from '../tasks/faults/all-systems.ts';
import { formatFaultsMarkdown, writeSection } from '../tasks/faults/markdown.ts';
import { faultRows, formatFaultsText } from '../tasks/faults/table.ts';
import { findChoices } from '../tasks/faults/choices.ts';
import { print, printNote } from './common/print.ts';

const EXAMPLES = `
Examples:
  splitbrain faults                                 show which runtime supports which fault
  splitbrain faults ./etcd.ts                       show the faults available for one target
  splitbrain faults --json                          each kind of fault with what it needs, and how each runtime does it
  splitbrain faults --markdown                      the table as Markdown
  splitbrain faults --markdown docs/reference/faults.md    update the table between the file's marker comments

The table marks each fault, for each runtime, with one of these words:
  native      the fault really happens, or the simulator models it
  emulated    splitbrain imitates the fault
  impossible  a test with this fault is rejected before anything starts

Without a target, the table shows the faults of node programs, and --markdown lists the runtimes that support each
fault, for node programs, servers and applications.`;

interface FaultsOptions {
  readonly param?: string;
  readonly json?: boolean;
  /** A file, or true for standard output. */
  readonly markdown?: string | true;
}

async function show(target: string | undefined, { param, json, markdown }: FaultsOptions): Promise<void> {
  const { faults, runtimes, obstacles = [] } = await findChoices(target, param);
  const rows = faultRows(faults, runtimes);
  const formatMarkdown = (): string =>
    target === undefined ? formatAllSystemsMarkdown(faults) : formatFaultsMarkdown(rows, runtimes);
  if (typeof markdown === 'string') writeSection(markdown, formatMarkdown());
  else if (markdown === true) print(formatMarkdown());
  else if (json === true) print(JSON.stringify(rows, null, 2));
  else print([formatFaultsText(rows, runtimes), ...obstacles].join('\n\n'));
  if (markdown !== undefined || json === true) for (const line of obstacles) printNote(line);
}

export function faultsCommand(): Command {
  const { type, help } = RUN_OPTIONS.param;
  return new Command('faults')
    .argument('[target]', 'show only the faults that can be injected into this target')
    .option('--param <name=value>', help, type.collect)
    .option('--json', 'print JSON')
    .option('--markdown [file]', 'print the fault table as Markdown, or update the table in this file')
    .addHelpText('after', EXAMPLES)
    .action(show);
}
