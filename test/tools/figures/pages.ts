/** The pages with measured figures. `run.ts` writes them, and a test compares them with the committed ones. */
import { readFileSync } from 'node:fs';
import { FINDING_TABLES } from './findings.ts';
import { FIND_TABLES } from './finds.ts';
import { fillPage } from './markdown.ts';
import { SPEED_TABLES } from './speed.ts';
import { YARDSTICK_TABLES } from './yardstick.ts';

export const PAGES = ['README', 'docs/figures', 'docs/track-record', 'docs/mutants'].map(
  (name) => new URL(`../../../${name}.md`, import.meta.url),
);

export function renderPage(page: URL): Promise<string> {
  return fillPage(readFileSync(page, 'utf8'), {
    ...FIND_TABLES,
    ...FINDING_TABLES,
    ...SPEED_TABLES,
    ...YARDSTICK_TABLES,
  });
}
