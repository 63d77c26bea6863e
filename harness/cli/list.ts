/** `splitbrain list`: shows every name that the command line accepts, with a summary. */
import { Command } from 'commander';
import { UsageError, didYouMean } from '../base/errors.ts';
import { formatTable } from '../base/words.ts';
import { listSections, type Section } from '../tasks/list.ts';
import { print } from './common/print.ts';

const EXAMPLES = `
Examples:
  splitbrain list           every name that the command line accepts
  splitbrain list register  the operations of the workload and of the model with this name
  splitbrain list --json    all names as JSON`;

function render({ title, option, entries }: Section): string {
  const rows = entries.map(({ name, summary }) => [name, summary]);
  return [`${title} (${option})`, ...formatTable(...rows)].join('\n');
}

function renderJson(sections: readonly Section[]): string {
  const fields = sections.map(({ title, entries }) => [
    title.toLowerCase().replaceAll(' ', '-'),
    entries.map(({ name, summary }) => ({ name, summary })),
  ]);
  return JSON.stringify(Object.fromEntries(fields), null, 2);
}

/** Shows all items with this name, and their operations. Throws a UsageError if there is none. */
function renderNamed(name: string, sections: readonly Section[]): string {
  const named = sections.flatMap(({ option, entries }) =>
    entries.filter((entry) => entry.name === name).map((entry) => ({ ...entry, option })),
  );
  if (named.length === 0) {
    const names = sections.flatMap(({ entries }) => entries.map((entry) => entry.name));
    throw new UsageError(
      `no target, workload, fault, runtime, model or report is named "${name}"${didYouMean(name, names)}; ` +
        '`splitbrain list` shows all names',
    );
  }
  return named
    .map(({ summary, option, operations = {} }) =>
      [`${name} (${option}): ${summary}`, ...formatTable(...Object.entries(operations))].join('\n'),
    )
    .join('\n\n');
}

export function listCommand(): Command {
  return new Command('list')
    .argument('[name]', 'show only the item with this name, including its operations')
    .option('--json', 'print JSON')
    .addHelpText('after', EXAMPLES)
    .action(async (name: string | undefined, { json }: { json?: boolean }) => {
      const sections = await listSections();
      if (name !== undefined) print(renderNamed(name, sections));
      else if (json === true) print(renderJson(sections));
      else print(sections.map(render).join('\n\n'));
    });
}
