/** What one trial has left: the only thing that the judge (judge/) sees of it. */
import type { Change } from '../external/databases/change.ts';
import type { RaceStatement, RequestOutcome } from '../history/external/races.ts';

export interface Observation {
  /** One or two names. Both serial orders of a pair and all its schedules list them alike, whichever began first. */
  readonly requests: readonly string[];
  /** One for each request. */
  readonly outcomes: readonly RequestOutcome[];
  /** Since the starting state. */
  readonly changes: readonly Change[];
  readonly statements: readonly RaceStatement[];
}

/** What a trial of a pair is compared with. All are from the same starting state. */
export interface SerialRuns {
  /** Each order at least once. A request with itself has only one. */
  readonly orders: readonly Observation[];
  /** Each request of the pair alone. */
  readonly alone: readonly [Observation, Observation];
}
