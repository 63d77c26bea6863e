/** What one trial has left: the only thing that the judge (judge/) sees of it. */
import type { Change, IdRange } from '../external/databases/change.ts';
import type { RequestOutcome } from '../history/external/races.ts';
import type { Footprint } from './footprint.ts';

export interface ObservedStatement {
  /** The position of its request. That of a job's statement is the request that made the job. */
  readonly by: number;
  /** Whether it belongs to a job: a worker has sent it, or it came after the response. */
  readonly isLate: boolean;
  readonly service: string;
  readonly template: string;
  /** Whether it was held, or lost its connection. */
  readonly isCued: boolean;
  readonly footprint: Footprint;
}

export type Placed = Pick<ObservedStatement, 'service' | 'footprint'>;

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

/** A statement's connection is broken before it arrives, its reply is lost, or its process is killed before it. */
export type Fault = 'break' | 'lose' | 'kill';

export function describeFault(fault: Fault): string {
  return { break: 'a broken connection', lose: 'a lost reply', kill: 'a killed process' }[fault];
}

export const isOk = ({ type }: RequestOutcome): boolean => type === 'ok';

export function listStatements({ sent }: Observation, by: number): ObservedStatement[] {
  return sent.filter((one) => one.by === by);
}

export function nameStatement({
  service,
  template,
}: Pick<ObservedStatement, 'service' | 'template'>): string {
  return `${service} ${template}`;
}
