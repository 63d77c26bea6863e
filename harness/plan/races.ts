/** Plans a search for races: one run of an application, without clients and faults. */
import type { RaceSettings } from '../history/external/races.ts';
import type { RunOptions } from './options.ts';
import type { Subject } from './plan.ts';
import type { PlannedTest } from './test.ts';

export const DEFAULT_RACES_BUDGET = '10m';

/**
 * The run is made like that of a test, by `runOnce` or `runAndStore`. Its scenario has `races`, and its workload is
 * `races`. Throws a UsageError that names the flag.
 */
export function planRaces(_subject: Subject, _given: RunOptions, _races: RaceSettings): PlannedTest {
  throw new Error('not written yet');
}
