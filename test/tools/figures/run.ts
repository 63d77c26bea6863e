/** `npm run tool -- figures`: writes the manual's tables from the result files. */
import { writeFileSync } from 'node:fs';
import { PAGES, renderPage } from './pages.ts';

for (const page of PAGES) writeFileSync(page, await renderPage(page));
