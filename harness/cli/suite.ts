/** Writes the suite page of a store, and its summary for the page of a CI job. */
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { suiteView } from '../../reports/suite/suite-view.ts';
import { suiteSummary } from '../../reports/suite/summary.ts';
import { SIGNATURE, viewPage } from '../../reports/suite/view.ts';
import { UsageError } from '../errors.ts';
import { writeRunFile } from '../store/directory.ts';
import { Catalogue } from './catalogue.ts';

const PAGE_FILE = 'index.html';
const SUMMARY_FILE = 'summary.md';
const PROGRESS_INTERVAL_MS = 2000;

/** Returns the paths of both files. Throws a UsageError rather than overwrite a file of the user. */
export async function writeSuite(
  store: string,
  baseline?: string,
): Promise<{ readonly page: string; readonly summary: string }> {
  const [page, summary] = [PAGE_FILE, SUMMARY_FILE].map((name) => resolve(store, name));
  for (const path of [page, summary]) {
    if (existsSync(path) && !readFileSync(path, 'utf8').includes(SIGNATURE)) {
      throw new UsageError(`${path} was not written by splitbrain; move it away, or name the store itself`);
    }
  }
  const suite = await new Catalogue(store, { baseline }).suite(slowProgress());
  writeRunFile(store, PAGE_FILE, viewPage(suiteView(suite, false), 'file'));
  writeRunFile(store, SUMMARY_FILE, suiteSummary(suite));
  return { page, summary };
}

/** Prints a step now and then. The terminal's live line needs timers, and none fires while a store is read. */
export function slowProgress(): (line: string) => void {
  let last = performance.now();
  return (line) => {
    if (performance.now() - last < PROGRESS_INTERVAL_MS) return;
    last = performance.now();
    process.stderr.write(`· ${line}\n`);
  };
}
