/**
 * The search for races. An application is its own model: two requests that run at once must leave the data as one of
 * their serial orders would. This is the idea of Line-Up (Burckhardt and others, PLDI 2010), applied to databases.
 * README.md has the pipeline.
 */
import { formatDuration } from '../base/time.ts';
import { plural } from '../base/words.ts';
import type { RaceReport } from '../history/external/races.ts';
import { FailedRestart, LeakedTransaction } from './execution/app-session.ts';
import { toLine } from './judge/show.ts';
import { OutOfTime, type RaceSearch, SearchContext } from './search/context.ts';
import { quoteOutput } from './sources/in-tests/messages.ts';
import { searchInTests } from './sources/in-tests/search.ts';
import { searchRecorded } from './sources/record/search.ts';
import { WrittenSearch } from './sources/written.ts';

/** Rejects with a UsageError if the target's `requests` or invariants are wrong. */
export async function searchRaces(options: RaceSearch): Promise<RaceReport> {
  const { settings } = options;
  const search = new SearchContext(options);
  const startTook = formatDuration(performance.now() - options.begunMs);
  const reportEarlyEnd = (error: unknown): RaceReport => {
    search.tally.markUnknown([], explainEnd(search, error, startTook));
    // The report has the unconfirmed failures among its unknown reasons.
    for (const { sentence } of search.findings.listUnconfirmed('warning'))
      search.tally.note(`Unconfirmed warning: ${sentence}.`);
    return createReport(search);
  };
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

/** Throws the error unless it is an expected end. */
function explainEnd(search: SearchContext, error: unknown, startTook: string): string {
  const { options, tally, tests } = search;
  if (options.signal.aborted) return describeProgress(search, 'The search was interrupted');
  if (error instanceof OutOfTime) {
    const progress = describeProgress(
      search,
      `The budget of ${formatDuration(options.settings.budgetMs)} ended`,
    );
    const remedy =
      tests?.requests === 0 ? 'If the tests only start slowly, raise --budget' : 'Raise --budget';
    return `${progress}. The start took ${startTook} of the budget. ${remedy}`;
  }
  if (error instanceof LeakedTransaction)
    return `A request of ${error.run.trial.requests.join(' and ')} left a transaction open, which ended the search`;
  if (!(error instanceof FailedRestart)) throw error;
  return (
    `The application did not start again after a kill, so the search ended with ${tally.describeRest()}. ` +
    `Let its start clear what a crash leaves, such as a lock. ${error.message}`
  );
}

/** @param end the words with which the sentence begins */
function describeProgress({ tally, tests }: SearchContext, end: string): string {
  const rest = `${end} with ${tally.describeRest()}`;
  if (tests === undefined) return rest;
  const { requests, outputFile, outputAtEnd = '' } = tests;
  if (requests > 0)
    return `${rest}. The tests had sent ${plural(requests, 'request')}; raced: ${tally.progress}`;
  return (
    `${end} before the tests had sent any request. They may be waiting for something that does not come. ` +
    `${quoteOutput(outputAtEnd)}Their output is in ${outputFile}`
  );
}

function createReport({ tally, findings, profile, options: { ignore = [] } }: SearchContext): RaceReport {
  const { confirmed } = findings;
  // Only the values that vary are masked, so a finding may be about the rest, such as whether a time is set at all.
  const shown = confirmed.flatMap(({ origin, rows }) => [
    origin,
    ...rows.flatMap(({ table, columns }) => columns.map((column) => `${table}.${column}`)),
  ]);
  const noise = [...profile.data.noiseColumns]
    .map(toLine)
    .sort()
    .map((column) => (shown.includes(column) ? `the varying part of ${column}` : column));
  const report = {
    ...tally.toReport(confirmed, findings.unknownReasons),
    noise,
    excused: findings.excuses,
  };
  return ignore.length === 0 ? report : { ...report, ignored: ignore };
}
