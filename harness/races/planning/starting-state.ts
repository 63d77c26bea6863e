/** What the sources of requests (sources/) hand to the search. */
import type { RaceRequest } from '../../external/app/requests.ts';
import type { Position } from '../../databases/change-log.ts';
import type { TestName } from '../../history/external/races.ts';

export type Pair = readonly [string, string];

/** Data, with the requests that are raced from it. A target's `requests` give one, and a recording gives many. */
export interface StartingState {
  readonly start: Position;
  readonly requests: Readonly<Record<string, RaceRequest>>;
  readonly pairs: readonly Pair[];
  /**
   * In a recording: the request that has written from this state. The other requests came from other states, so they
   * need not succeed here.
   */
  readonly recorded?: string;
  /** Present if its findings are repeated in another run of the tests, where the same state has the same id. */
  readonly source?: { readonly id: string; readonly test: TestName };
}

export const namePair = (requests: readonly string[]): string => JSON.stringify(requests.toSorted());
