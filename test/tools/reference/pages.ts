/** The generated pages of the manual. `run.ts` writes them, and a test compares them with the committed ones. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LIMIT_GROUPS } from '../../../harness/base/limits.ts';
import { program } from '../../../harness/cli/main.ts';
import { formatCommonNames, formatEntryPoints, listExamples } from './api-overview.ts';
import { makeApiPages, nameApiPage } from './api.ts';
import { commandsPage } from './commands.ts';
import { compile } from './exports.ts';
import { formatTable } from './fields.ts';
import { fillSections } from './sections.ts';
import { describeWorkloads, listOptionTables } from './workloads.ts';

export const ROOT = join(import.meta.dirname, '../../..');

/** The source file for each name that users can import, from `exports` in package.json. */
export function entryPoints(): Map<string, string> {
  const { name, exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    name: string;
    exports: Record<string, string | { types: string }>;
  };
  const entries = new Map<string, string>();
  for (const [path, built] of Object.entries(exports)) {
    if (typeof built === 'string') continue;
    entries.set(name + path.slice(1), join(ROOT, built.types.replace(/^\.\/dist\/(.*)\.d\.ts$/, '$1.ts')));
  }
  return entries;
}

const commandLine = await program();
export const compiled = compile([...entryPoints().values()]);
const apiPages = makeApiPages(compiled, entryPoints());

for (const [entry, path] of entryPoints()) {
  const file = nameApiPage(entry);
  const extras = [...listOptionTables(compiled, path), ...listExamples(compiled, entry, path)];
  apiPages.set(file, apiPages.get(file) + extras.map((block) => `\n${block}\n`).join(''));
}

function formatLimits(): Record<string, string> {
  const tables = Object.entries(LIMIT_GROUPS).map(([name, group]) => {
    const rows = Object.values(group).map(({ words, scope }) => [words, `${scope}.`]);
    return [name, formatTable(['At most', 'Applies to'], rows)] as const;
  });
  return Object.fromEntries(tables);
}

/** The pages that people write, with what makes their generated sections. */
const SECTIONS: Readonly<Record<string, () => Record<string, string>>> = {
  'docs/reference/api.md': () => ({ names: formatCommonNames(), entries: formatEntryPoints(entryPoints()) }),
  'docs/reference/limits.md': formatLimits,
  'docs/reference/workloads.md': () => describeWorkloads(compiled, entryPoints()),
};

/** What makes the text of each page, by its path. */
export const PAGES: Readonly<Record<string, () => string>> = {
  'docs/reference/commands.md': () => commandsPage(commandLine),
  ...Object.fromEntries([...apiPages].map(([file, text]) => [`docs/reference/api/${file}`, () => text])),
  ...Object.fromEntries(
    Object.entries(SECTIONS).map(([path, make]) => [
      path,
      () => fillSections(readFileSync(join(ROOT, path), 'utf8'), make()),
    ]),
  ),
};
