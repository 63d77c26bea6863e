/**
 * The entry point of `splitbrain races`. The application serves as its own model: two requests that run at once must
 * leave the same data as they do one after the other. This is the idea of Line-Up (Burckhardt and others, PLDI 2010).
 *
 * This file picks the source of the requests, which drives the search, and builds the report, even after an early end.
 */
import { formatDuration } from '../base/time.ts';
import { plural } from '../base/words.ts';
import type { RaceReport } from '../history/external/races.ts';
import { FailedRestart, LeakedTransaction } from './execution/app-session.ts';
import { toSingleLine } from './judge/show.ts';
import { OutOfTime, type RaceSearchOptions, SearchContext } from './search/context.ts';
import { quoteOutput } from './sources/in-tests/messages.ts';
import { searchInTests } from './sources/in-tests/search.ts';
import { searchRecorded } from './sources/record/search.ts';
import { WrittenSearch } from './sources/written.ts';

/** Rejects with a UsageError if the target's `requests` or invariants are wrong. */
export async function searchRaces(options: RaceSearchOptions): Promise<RaceReport> {
  const { settings } = options;
  const search = new SearchContext(options);
  const startupMs = performance.now() - options.begunMs;
  const reportEarlyEnd = (error: unknown): RaceReport => {
    search.tally.markUnknown([], explainEarlyEnd(search, error, startupMs));
    // An unconfirmed failure already makes the verdict unknown, and is listed as a reason. A warning needs a note.
    for (const { sentence } of search.findings.listUnconfirmed('warning'))
      search.tally.addNote(`Unconfirmed warning: ${sentence}.`);
    return createReport(search);
  };
  // The caller asks for this report only after an interruption. The aborted signal then gives the reason, not an error.
  options.onBegin?.(() => reportEarlyEnd(undefined));
  try {
    search.checkTime();
    if (settings.tests !== undefined) await searchInTests(search, settings.tests);
    else if (settings.record !== undefined) await searchRecorded(search, settings.record);
    else await new WrittenSearch(search).run();
  } catch (error) {
    return reportEarlyEnd(error);
  }
  return createReport(search);
}

/**
 * Returns the reason for the verdict unknown. Throws the error again if it is not one of the expected ways to end.
 *
 * @param startupMs the part of the budget that the start of the application has used
 */
function explainEarlyEnd(search: SearchContext, error: unknown, startupMs: number): string {
  const { options, tally } = search;
  if (options.signal.aborted) return describeProgress(search, 'The search was interrupted');
  if (error instanceof OutOfTime) {
    const budget = formatDuration(options.settings.budgetMs);
    const progress = describeProgress(search, `The budget of ${budget} ended`);
    const remedy =
      search.firstTestRun?.requests === 0
        ? 'If the tests only start slowly, raise --budget'
        : 'Raise --budget';
    return `${progress}. The start took ${formatDuration(startupMs)} of the budget. ${remedy}`;
  }
  if (error instanceof LeakedTransaction)
    return `A request of ${error.run.trial.requests.join(' and ')} left a transaction open, which ended the search`;
  if (error instanceof FailedRestart)
    return (
      `The application did not start again after a kill, so the search ended with ${tally.describeUntried()}. ` +
      `Let its start clear what a crash leaves, such as a lock. ${error.message}`
    );
  throw error;
}

/** Completes a sentence such as "The search was interrupted" by saying how far the search has come. */
function describeProgress(search: SearchContext, sentenceStart: string): string {
  const { tally } = search;
  const sentence = `${sentenceStart} with ${tally.describeUntried()}`;
  if (search.firstTestRun === undefined) return sentence;
  const { requests, outputFile, outputAtEnd = '' } = search.firstTestRun;
  if (requests > 0)
    return `${sentence}. The tests had sent ${plural(requests, 'request')}; raced: ${tally.progress}`;
  return (
    `${sentenceStart} before the tests had sent any request. They may be waiting for something that does not come. ` +
    `${quoteOutput(outputAtEnd)}Their output is in ${outputFile}`
  );
}

function createReport(search: SearchContext): RaceReport {
  const { tally, findings, options } = search;
  const { confirmed } = findings;
  const report = {
    ...tally.toReport(confirmed, findings.unknownReasons),
    noise: describeNoise(search.profile.data.noiseColumns, confirmed),
    excused: findings.suspicions.excuses,
  };
  const { ignore = [] } = options;
  return ignore.length === 0 ? report : { ...report, ignored: ignore };
}

/**
 * Lists the noisy columns. Only the part of a value that varies is masked, so a finding can still be about such a
 * column, as about whether `used_at` is set at all. The list must then not claim that the whole column was left out.
 */
function describeNoise(noiseColumns: ReadonlySet<string>, findings: RaceReport['findings']): string[] {
  const columnsInFindings = findings.flatMap(({ origin, rows }) => [
    origin,
    ...rows.flatMap(({ table, columns }) => columns.map((column) => `${table}.${column}`)),
  ]);
  return [...noiseColumns]
    .map(toSingleLine)
    .sort()
    .map((column) => (columnsInFindings.includes(column) ? `the varying part of ${column}` : column));
}
