/** What one trial has left: the only thing that the judge (judge/) sees of it. */
import type { Change, IdRange } from '../external/databases/change.ts';
import type { RequestOutcome } from '../history/external/races.ts';
import type { Footprint } from './footprint.ts';

export interface ObservedStatement {
  /** The position of its request. Absent for a worker's statement. */
  readonly by: number | undefined;
  readonly service: string;
  readonly template: string;
  /** Whether it was held, or lost its connection. */
  readonly isCued: boolean;
  readonly footprint: Footprint;
}

export interface Observation {
  /** One or two names. Both serial orders of a pair and all its schedules list them alike, whichever began first. */
  readonly requests: readonly string[];
  /** One for each request. */
  readonly outcomes: readonly RequestOutcome[];
  /** What each request has returned, as JSON. */
  readonly results: readonly string[];
  /** Since the starting state. */
  readonly changes: readonly Change[];
  /** What the sequences have handed out. */
  readonly ids: readonly IdRange[];
  readonly sent: readonly ObservedStatement[];
  /** When it began and ended, in milliseconds since 1970. */
  readonly span: readonly [number, number];
}

/** What a trial of a pair is compared with. All are from the same starting state. */
export interface SerialRuns {
  /** Each order at least once. A request with itself has only one. */
  readonly orders: readonly Observation[];
  /** Each request of the pair alone. */
  readonly alone: readonly Observation[];
}

export const isOk = ({ type }: RequestOutcome): boolean => type === 'ok';

export function listStatements({ sent }: Observation, by: number): ObservedStatement[] {
  return sent.filter((one) => one.by === by);
}
