/**
 * The input of a search. A target's `requests` function gives one starting state. A recording gives many: the data as
 * it was before each recorded request that has written.
 */
import type { RaceRequest } from '../../external/app/requests.ts';
import type { Position } from '../../external/change-log.ts';
import type { TestName } from '../../history/external/races.ts';

/** The names of two requests that are raced. The names are equal if a request is raced against a copy of itself. */
export type Pair = readonly [string, string];

export interface StartingState {
  /** The position in the databases' change logs at which the data is in this state. */
  readonly start: Position;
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

/** The order of the names does not matter. */
export const toRequestsKey = (requests: readonly string[]): string => JSON.stringify(requests.toSorted());
