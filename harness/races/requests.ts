/** The requests that are raced, as the search gets them. */
import type { RaceRequest } from '../external/app/requests.ts';
import type { Position } from '../external/databases/change-log.ts';
import type { TestName } from '../history/external/races.ts';

/** A starting state, with what is raced from it. A target's `requests` give one, and a recording gives many. */
export interface Scene {
  readonly start: Position;
  readonly requests: Readonly<Record<string, RaceRequest>>;
  readonly pairs: readonly (readonly [string, string])[];
  /**
   * In a recording: the request that has written from this state. The others came from other states, so they need not
   * succeed here.
   */
  readonly recorded?: string;
  /** Present if its findings are repeated in another run of the tests, where the same state has the same id. */
  readonly source?: { readonly id: string; readonly test: TestName };
}
