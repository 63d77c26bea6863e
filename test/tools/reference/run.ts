/**
 * `npm run tool -- reference`: writes the pages in docs/reference/ again, after a change to a help text, a limit, a
 * workload or an export.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PAGES, ROOT } from './pages.ts';

for (const [path, make] of Object.entries(PAGES)) {
  writeFileSync(join(ROOT, path), make());
  process.stdout.write(`${path}\n`);
}
