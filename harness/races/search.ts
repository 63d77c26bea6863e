/**
 * The search for races. An application is its own model: two requests that run at once must leave the data as one of
 * their serial orders would. This is the idea of Line-Up (Burckhardt and others, PLDI 2010), applied to databases.
 * README.md has the pipeline.
 */
import { formatDuration } from '../base/time.ts';
import type { RaceReport } from '../history/external/races.ts';
import { FailedRestart, LeakedTransaction } from './execution/app-session.ts';
import { toLine } from './judge/show.ts';
import { OutOfTime, type RaceSearch, SearchContext } from './search/context.ts';
import { searchInTests } from './sources/in-tests/search.ts';
import { searchRecorded } from './sources/record/search.ts';
import { WrittenSearch } from './sources/written.ts';

/** Rejects with a UsageError if the target's `requests` or invariants are wrong. */
export async function searchRaces(options: RaceSearch): Promise<RaceReport> {
  const { settings, signal, ignore = [] } = options;
  const search = new SearchContext(options);
  const { tally, findings, profile } = search;
  const startTook = formatDuration(performance.now() - options.begunMs);
  const explainEnd = (error: unknown): string => {
    if (signal.aborted) return 'The search was interrupted';
    if (error instanceof OutOfTime)
      return (
        `The budget of ${formatDuration(settings.budgetMs)} ended with ${tally.describeRest()}; ` +
        `the start took ${startTook} of it. Raise --budget`
      );
    if (error instanceof LeakedTransaction)
      return `A request of ${error.run.trial.requests.join(' and ')} left a transaction open, which ended the search`;
    if (!(error instanceof FailedRestart)) throw error;
    return (
      `The application did not start again after a kill, so the search ended with ${tally.describeRest()}. ` +
      `Let its start clear what a crash leaves, such as a lock. ${error.message}`
    );
  };
  try {
    search.checkTime();
    if (settings.tests !== undefined) await searchInTests(search, settings.tests);
    else if (settings.record !== undefined) await searchRecorded(search, settings.record);
    else await new WrittenSearch(search).run();
  } catch (error) {
    tally.markUnknown([], explainEnd(error));
  }
  const noise = [...profile.data.noiseColumns].map(toLine).sort();
  const report = {
    ...tally.toReport(findings.confirmed, findings.unknownReasons),
    noise,
    excused: findings.excuses,
  };
  return ignore.length === 0 ? report : { ...report, ignored: ignore };
}
