/** The generated pages of the manual. `run.ts` writes them, and a test compares them with the committed ones. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { program } from '../../../harness/cli/main.ts';
import { makeApiOverview } from './api-overview.ts';
import { makeApiPages } from './api.ts';
import { commandsPage } from './commands.ts';
import { compile } from './exports.ts';
import { workloadsPage } from './workloads.ts';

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

/** What makes the text of each page, by its path. */
export const PAGES: Readonly<Record<string, () => string>> = {
  'docs/reference/commands.md': () => commandsPage(commandLine),
  'docs/reference/api.md': () => makeApiOverview(compiled, entryPoints()),
  ...Object.fromEntries([...apiPages].map(([file, text]) => [`docs/reference/api/${file}`, () => text])),
  'docs/reference/workloads.md': () => workloadsPage(compiled, entryPoints()),
};
