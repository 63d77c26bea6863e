/** `--report`: the page of a history file. The thread that checked the file has its entries, and writes the page. */
import { closeSync, existsSync, openSync, readSync, statSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { UsageError, messageOf } from '../../../base/errors.ts';
import { writeRunFile } from '../../../base/files/run-file.ts';
import type { Json } from '../../../base/json.ts';
import type { Problem } from '../../../history/checker.ts';
import type { CheckJob } from '../files.ts';
import type { Checked, PageInput } from '../check-file.ts';
import { getAdjective, getProperty } from '../properties.ts';

const CITED_OPERATIONS_MAX = 12;

/** Throws a UsageError unless there is one history, and the page would replace nothing but a page. */
export function assertReportable(file: string, jobs: readonly CheckJob[]): void {
  if (jobs.length !== 1)
    throw new UsageError(
      `--report: a page shows one history, and there are ${jobs.length}; check each with its own page`,
    );
  if (jobs[0].kind === 'run')
    throw new UsageError(
      `--report: a run has its own page; write it again with "splitbrain report ${jobs[0].path}"`,
    );
  if (statSync(dirname(file), { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new UsageError(
      `--report: there is no directory ${dirname(file)}; create it, or choose another path`,
    );
  if (existsSync(file) && !isPage(file))
    throw new UsageError(
      `--report: ${file} exists and is not an HTML page; choose another name, such as page.html`,
    );
}

function isPage(file: string): boolean {
  if (!statSync(file).isFile()) return false;
  const start = Buffer.alloc('<!doctype html'.length);
  const descriptor = openSync(file, 'r');
  const length = readSync(descriptor, start);
  closeSync(descriptor);
  return length === 0 || start.toString().toLowerCase() === '<!doctype html';
}

export async function writePage(
  file: string,
  checked: Checked,
  { history, isTimed, explain }: PageInput,
): Promise<void> {
  const { renderHistoryPage } = await import('../../../../reports/html/history-page.ts');
  const { path, valid, withheld, examined, notes, result } = checked;
  const description = getProperty(checked).describe(checked, false);
  const summary = withheld ?? description.summary;
  const explained = valid === true || withheld !== undefined ? [] : await explain();
  const evidence = description.evidence().join('\n').trim();
  const fallbackProblem = {
    title: summary,
    explanation: evidence,
    operations: [...new Set(listCitedInvocations(result as Json))].slice(0, CITED_OPERATIONS_MAX),
  };
  const needsFallback = valid === false && withheld === undefined && explained.length === 0;
  const problems: readonly Problem[] = needsFallback ? [fallbackProblem] : explained;
  const verdict = { valid, summary, problems, notes, ...(examined && { examined }) };
  const page = renderHistoryPage({ path, adjective: getAdjective(checked), verdict, history, isTimed });
  try {
    writeRunFile(dirname(file), basename(file), page);
  } catch (error) {
    throw new UsageError(`--report: cannot write ${file}: ${messageOf((error as Error).cause)}`, {
      cause: error,
    });
  }
}

/** Searches the whole result, because each weaker model keeps its evidence in fields of its own. */
function* listCitedInvocations(result: Json): Generator<number, void> {
  if (typeof result !== 'object' || result === null) return;
  for (const [name, value] of Object.entries<Json>(result as Record<string, Json>)) {
    if (name === 'invoked' && typeof value === 'number') yield value;
    else yield* listCitedInvocations(value);
  }
}
