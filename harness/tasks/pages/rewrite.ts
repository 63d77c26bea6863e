/** Writes the reports of a stored run again, or the suite page of a whole store. */
import { resolve } from 'node:path';
import { UsageError, didYouMean } from '../../base/errors.ts';
import type { Reporter } from '../../store/reporter.ts';
import { isRunDirectory } from '../../store/directory.ts';
import { listStore } from '../../store/list.ts';
import { findJournals } from '../../suite/journal.ts';
import { writeSuite } from './suite-page.ts';
import { reporters } from '../../stock/reports.ts';
import { writeReports } from '../../store/save.ts';
import { finishRun } from '../common/recheck.ts';

export interface ReportOptions {
  readonly format?: string;
  readonly baseline?: string;
  readonly open?: boolean;
}

export const isPage = (file: string): boolean => file.endsWith('.html');

export async function rewriteReports(
  path: string,
  { format, baseline, open }: ReportOptions,
  say: (line: string) => void,
): ReturnType<typeof writeReports> {
  if (!isRunDirectory(path) && listStore(path).length + findJournals(path).length > 0) {
    if (format !== undefined)
      throw new UsageError(`--format is for a single run, and ${path} is a directory of runs`);
    const { page, summary } = await writeSuite(path, baseline);
    return { paths: [page, summary], notes: [], problems: [] };
  }
  if (baseline !== undefined)
    throw new UsageError(`--baseline is for a directory of runs, and ${path} is not one`);
  const chosen = format?.split(',').map((name) => findReporter(name.trim())) ?? reporters;
  if (open === true && !chosen.some(({ file }) => isPage(file)))
    throw new UsageError('--open needs the HTML report; add html to --format');
  const record = await finishRun(resolve(path), say);
  const written = await writeReports(record.directory, record, chosen);
  return { ...written, notes: [...record.notes, ...written.notes] };
}

function findReporter(name: string): Reporter {
  const known = reporters.map((reporter) => reporter.name);
  if (known.includes(name)) return reporters[known.indexOf(name)];
  throw new UsageError(
    `--format: there is no report "${name}"${didYouMean(name, known)}; there are ${known.join(', ')}`,
  );
}
