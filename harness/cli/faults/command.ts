/** `splitbrain faults`: shows which runtime can do which fault, and whether the fault is native or emulated. */
import { readFileSync, writeFileSync } from 'node:fs';
import { Command } from 'commander';
import type { Runtime } from '../../cluster/cluster.ts';
import type { FaultFamily } from '../../cluster/fault.ts';
import { messageOf, UsageError } from '../../base/errors.ts';

const EXAMPLES = `
Examples:
  splitbrain faults                                 a table
  splitbrain faults ./etcd.ts                       the same for one target
  splitbrain faults --json                          each kind of fault with what it needs, and how each runtime does it
  splitbrain faults --markdown                      the table as Markdown
  splitbrain faults --markdown docs/guides/faults.md    writes the table into this file, between two marks

  native      the real fault, or a fault of the simulated world
  emulated    splitbrain imitates the fault
  impossible  a test with this fault is refused before anything starts`;

interface FaultsOptions {
  readonly json?: boolean;
  /** A file, or true for standard output. */
  readonly markdown?: string | true;
}

interface Choices {
  readonly faults: readonly FaultFamily[];
  readonly runtimes: readonly Runtime[];
  /** A line for each of the target's runtimes that cannot be used on this machine. */
  readonly obstacles?: readonly string[];
}

/** The families that a target allows, and the runtimes on which it runs. Throws a UsageError if it runs on none. */
async function choicesOf(reference: string): Promise<Choices> {
  const registry = await import('../../stock/registry.ts');
  const { loadTarget, targetModuleOf } = await import('../../run/load-target.ts');
  const { ableFamilies } = await import('../../run/faults/nemesis-spec.ts');
  const { runtimeNames } = await import('../../outside/runtimes.ts');
  const module = targetModuleOf(reference, registry.targets);
  const target = await loadTarget(module);
  const names =
    target.system === undefined ? registry.runtimes.map(({ name }) => name) : runtimeNames(target.system);
  const runtimes: Runtime[] = [];
  const obstacles: string[] = [];
  for (const name of names) {
    try {
      const runtime = await registry.runtimeFor(target, module, { runtime: name });
      runtimes.push(runtime);
      const found = await runtime.probe();
      if (!found.available) obstacles.push(`${name} is not available here: ${found.detail}; ${found.remedy}`);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      obstacles.push(`${name} is not available here: ${error.message}`);
    }
  }
  if (runtimes.length === 0) throw new UsageError(obstacles.join('\n'));
  const able = runtimes.flatMap((runtime) => ableFamilies(registry.faults, runtime, target));
  return { faults: registry.faults.filter((family) => able.includes(family)), runtimes, obstacles };
}

async function show(target: string | undefined, { json, markdown }: FaultsOptions): Promise<void> {
  const {
    faults,
    runtimes,
    obstacles = [],
  }: Choices = target === undefined ? await import('../../stock/registry.ts') : await choicesOf(target);
  const { faultRows, faultsMarkdown, faultsText } = await import('../../tasks/faults/table.ts');
  const rows = faultRows(faults, runtimes);
  if (typeof markdown === 'string') await writeSection(markdown, faultsMarkdown(rows, runtimes));
  else if (markdown === true) process.stdout.write(`${faultsMarkdown(rows, runtimes)}\n`);
  else if (json === true) process.stdout.write(`${JSON.stringify(rows, null, 2)}\n`);
  else process.stdout.write(`${[faultsText(rows, runtimes), ...obstacles].join('\n\n')}\n`);
  if (markdown !== undefined || json === true)
    for (const line of obstacles) process.stderr.write(`note: ${line}\n`);
}

async function writeSection(file: string, section: string): Promise<void> {
  const { replaceSection, SECTION_MARKS } = await import('../../tasks/faults/table.ts');
  let text: string | undefined;
  try {
    text = replaceSection(readFileSync(file, 'utf8'), section);
  } catch (error) {
    throw new UsageError(`--markdown: cannot read ${file}: ${messageOf(error)}`, { cause: error });
  }
  if (text === undefined)
    throw new UsageError(`--markdown: ${file} has no lines ${SECTION_MARKS.join(' and ')} to write between`);
  writeFileSync(file, text);
}

export function faultsCommand(): Command {
  return new Command('faults')
    .description('show which runtime can do which fault, and how')
    .argument('[target]', 'show only the faults that this target can suffer')
    .option('--json', 'print JSON')
    .option('--markdown [file]', 'print Markdown, or write it into this file')
    .addHelpText('after', EXAMPLES)
    .action(show);
}
