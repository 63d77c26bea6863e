/**
 * The input of a search for races. A *starting state* is a state of the application's data, together with the requests
 * to race from there. The search restores that data after each run of the requests.
 *
 * The files in sources/ make starting states. A target's `requests` function gives a single state. A recording of the
 * user's tests gives many: the data as it was before a recorded request wrote to it.
 */
import type { RaceRequest } from '../../external/app/requests.ts';
import type { Position } from '../../external/change-log.ts';
import type { TestName } from '../../history/external/races.ts';

/** The names of two requests that are raced. The names are equal if a request is raced against a copy of itself. */
export type Pair = readonly [string, string];

export interface StartingState {
  /** The position in the databases' change logs at which the data is in this state. */
  readonly start: Position;
  /** The functions that send the requests, by name. */
  readonly requests: Readonly<Record<string, RaceRequest>>;
  readonly pairs: readonly Pair[];
  /**
   * Only in a recording: the name of the request that was recorded in this state. The other requests were recorded in
   * other states, so they need not succeed here.
   */
  readonly recorded?: string;
  /**
   * Only inside the user's tests: the test that has made this state. A finding is confirmed in another run of the
   * tests, in which the same state has the same `id`.
   */
  readonly source?: { readonly id: string; readonly test: TestName };
}

/** Returns the key for a pair, or a single request, in a Map or Set. The order of the names does not matter. */
export const toRequestsKey = (requests: readonly string[]): string => JSON.stringify(requests.toSorted());
