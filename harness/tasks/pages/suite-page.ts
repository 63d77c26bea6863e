/** Writes the suite page of a store, and its summary for the page of a CI job. */
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { suiteView } from '../../../reports/suite/suite-view.ts';
import type { Suite } from '../../../reports/suite/suite.ts';
import { suiteSummary } from '../../../reports/suite/summary.ts';
import { SIGNATURE, viewPage } from '../../../reports/suite/view.ts';
import { UsageError } from '../../base/errors.ts';
import { fromHere } from '../../base/shell.ts';
import { writeRunFile } from '../../base/files/run-file.ts';
import { Catalogue } from './catalogue.ts';

export const PAGE_FILES = ['index.html', 'summary.md'] as const;
const PROGRESS_INTERVAL_MS = 2000;

interface Written {
  readonly page: string;
  readonly summary: string;
}

/** Returns the paths of both files. Throws a UsageError rather than overwrite a file of the user. */
export async function writeSuite(store: string, baseline?: string): Promise<Written> {
  assertNotUserFiles(store, PAGE_FILES);
  return writePage(store, await new Catalogue(store, { baseline }).suite(createProgressPrinter()));
}

/** Throws a UsageError if one of these files exists, and is the user's own. */
export function assertNotUserFiles(store: string, names: readonly string[]): void {
  for (const path of names.map((name) => resolve(store, name))) {
    if (existsSync(path) && !readFileSync(path, 'utf8').includes(SIGNATURE)) {
      throw new UsageError(
        `${fromHere(path)} was not written by splitbrain and would be overwritten; move the file elsewhere`,
      );
    }
  }
}

export function writePage(store: string, suite: Suite): Written {
  const [page, summary] = PAGE_FILES;
  writeRunFile(store, page, viewPage(suiteView(suite, false), 'file'));
  writeRunFile(store, summary, suiteSummary(suite));
  return { page: resolve(store, page), summary: resolve(store, summary) };
}

/** Prints progress at intervals. The terminal's live line needs timers, and none fires while a store is read. */
export function createProgressPrinter(): (line: string) => void {
  let last = performance.now();
  return (line) => {
    if (performance.now() - last < PROGRESS_INTERVAL_MS) return;
    last = performance.now();
    process.stderr.write(`· ${line}\n`);
  };
}
