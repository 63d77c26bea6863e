/** `splitbrain list`: shows every name that the command line accepts, with a summary. */
import { Command } from 'commander';
import { UsageError, didYouMean } from '../base/errors.ts';

const EXAMPLES = `
Examples:
  splitbrain list           every name that the command line accepts
  splitbrain list register  the operations of the workload and of the model with this name
  splitbrain list --json    all names as JSON`;

interface Entry {
  readonly name: string;
  readonly summary: string;
  /** The operations of a workload or model by name, with their arguments and results. */
  readonly operations?: Readonly<Record<string, string>>;
}

interface Section {
  readonly title: string;
  readonly option: string;
  readonly entries: readonly Entry[];
}

async function sections(): Promise<Section[]> {
  const registry = await import('../stock/registry.ts');
  const { models } = await import('../../checkers/models/index.ts');
  const stock = await import('../../targets/workloads/index.ts');
  const { loadTarget } = await import('../run/load-target.ts');
  const targets = await Promise.all(Object.values(registry.targets).map((url) => loadTarget(url)));
  const variants = targets.flatMap((target) =>
    Object.entries(target.variants ?? {}).map(([name, { mistake }]) => ({
      name: `${target.name} ${name}`,
      summary: mistake,
    })),
  );
  // Some workloads need the client of one target, so only that target lists them.
  const workloads = Map.groupBy(
    [stock, ...targets].flatMap((each) => each.workloads),
    ({ name }) => name,
  );
  const faults = registry.faults.map(({ name, summary, kinds }) => ({
    name,
    summary: `${summary} (kinds: ${Object.keys(kinds).join(', ')})`,
  }));
  return [
    { title: 'Targets', option: 'splitbrain test <target>', entries: targets },
    { title: 'Broken variants', option: '--variant', entries: variants },
    { title: 'Workloads', option: '--workload', entries: [...workloads.values()].map(([first]) => first) },
    { title: 'Faults', option: '--nemesis', entries: faults },
    { title: 'Runtimes', option: '--runtime', entries: registry.runtimes },
    { title: 'Models', option: 'splitbrain check --model', entries: Object.values(models) },
    {
      title: 'Reports',
      option: 'splitbrain report --format',
      entries: registry.reporters.map(({ name, file }) => ({ name, summary: file })),
    },
  ];
}

function render({ title, option, entries }: Section): string {
  return [`${title} (${option})`, ...table(entries.map(({ name, summary }) => [name, summary]))].join('\n');
}

function table(rows: readonly (readonly [name: string, what: string])[]): string[] {
  const width = Math.max(...rows.map(([name]) => name.length));
  return rows.map(([name, what]) => `  ${name.padEnd(width)}  ${what}`);
}

/** Shows all items with this name, and their operations. Throws a UsageError if there is none. */
function renderNamed(name: string, all: readonly Section[]): string {
  const named = all.flatMap(({ option, entries }) =>
    entries.filter((entry) => entry.name === name).map((entry) => ({ ...entry, option })),
  );
  if (named.length === 0) {
    const names = all.flatMap(({ entries }) => entries.map((entry) => entry.name));
    throw new UsageError(
      `nothing is called "${name}"${didYouMean(name, names)}; \`splitbrain list\` shows all names`,
    );
  }
  return named
    .map(({ summary, option, operations = {} }) =>
      [`${name} (${option}): ${summary}`, ...table(Object.entries(operations))].join('\n'),
    )
    .join('\n\n');
}

export function listCommand(): Command {
  return new Command('list')
    .description('list targets, variants, workloads, faults, runtimes, models and reports')
    .argument('[name]', 'show only what has this name, with its operations')
    .option('--json', 'print JSON')
    .addHelpText('after', EXAMPLES)
    .action(async (name: string | undefined, { json }: { json?: boolean }) => {
      const all = await sections();
      if (name !== undefined) {
        process.stdout.write(`${renderNamed(name, all)}\n`);
        return;
      }
      const text =
        json === true
          ? JSON.stringify(
              Object.fromEntries(
                all.map(({ title, entries }) => [
                  title.toLowerCase().replaceAll(' ', '-'),
                  entries.map(({ name, summary }) => ({ name, summary })),
                ]),
              ),
              null,
              2,
            )
          : all.map(render).join('\n\n');
      process.stdout.write(`${text}\n`);
    });
}
