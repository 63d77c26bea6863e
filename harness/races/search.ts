/**
 * The search for races. An application is its own model: two requests that run at once must leave the data as one of
 * their serial orders would. This is the idea of Line-Up (Burckhardt and others, PLDI 2010), applied to databases.
 *
 * - The target's `requests` (written.ts), or a recording (record/, in-tests/), give starting states with their pairs.
 * - scene.ts and pair.ts try them on a running application (stage.ts), with the holds that points.ts has picked.
 * - single.ts adds the faults, and jobs/ follows the work that requests leave to workers.
 * - judge/ compares each trial with the serial runs, and findings.ts repeats what differs after a fresh start.
 */
import { formatDuration } from '../base/time.ts';
import type { RaceReport } from '../history/external/races.ts';
import { searchInTests } from './in-tests/search.ts';
import { OutOfTime, type RaceSearch, Racer } from './racer.ts';
import { searchRecorded } from './record/search.ts';
import { FailedRestart } from './stage.ts';
import { WrittenSearch } from './written.ts';

/** Rejects with a UsageError if the target's `requests` or invariants are wrong. */
export async function searchRaces(search: RaceSearch): Promise<RaceReport> {
  const { settings, signal, ignore = [] } = search;
  const racer = new Racer(search);
  const { tally, findings, noise } = racer;
  const budget = `The budget of ${formatDuration(settings.budgetMs)}`;
  const start = formatDuration(performance.now() - search.begunMs);
  try {
    racer.checkTime();
    if (settings.tests !== undefined) await searchInTests(racer, settings.tests);
    else if (settings.record !== undefined) await searchRecorded(racer, settings.record);
    else await new WrittenSearch(racer).run();
  } catch (error) {
    if (signal.aborted) tally.doubt([], 'The search was interrupted');
    else if (error instanceof OutOfTime)
      tally.doubt(
        [],
        `${budget} ended with ${tally.describeRest()}; the start took ${start} of it. Raise --budget`,
      );
    else if (error instanceof FailedRestart)
      tally.doubt(
        [],
        `The application did not start again after a kill, so the search ended with ${tally.describeRest()}. ` +
          `Let its start clear what a crash leaves, such as a lock. ${error.message}`,
      );
    else throw error;
  }
  const report = tally.toReport(findings.confirmed, findings.doubts, noise.columns);
  return { ...report, ...(ignore.length > 0 && { ignored: ignore }) };
}
