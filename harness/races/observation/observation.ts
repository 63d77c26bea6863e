/** What was run, and what it has left. These are plain values, and all that the judge sees of a search. */
import type { Json } from '../../base/json.ts';
import type { Change, IdRange } from '../../databases/change.ts';
import type { RequestOutcome } from '../../history/external/races.ts';
import type { ObservedStatement } from './statement.ts';

/** A statement's connection is broken before it arrives, its reply is lost, or its process is killed before it. */
export type Fault = 'break' | 'lose' | 'kill';

/** The statement at which a request is held, or meets a fault. */
export interface Breakpoint extends Pick<ObservedStatement, 'service' | 'template' | 'name' | 'isJob'> {
  /** Among the statements with this name. The first is 1. */
  readonly occurrence: number;
  /** Whether the statement runs first, and is held between its write and its own commit. */
  readonly isInside: boolean;
  /** A cache may spare the request a read, so such a breakpoint need not be reached. */
  readonly isRead: boolean;
  readonly isClaim: boolean;
  /** Whether a broken connection ends with RST, or with FIN. */
  readonly resets?: boolean | undefined;
}

export interface Schedule {
  /** The positions of the requests, in the order in which they begin. */
  readonly order: readonly number[];
  /** Where the first request is held, or where a single request meets the fault. A serial run has none. */
  readonly breakpoint?: Breakpoint;
  readonly fault?: Fault | undefined;
  /**
   * Whether the jobs begin only after the responses of both requests. With a breakpoint, the other request runs before
   * the request that is held, and its jobs run during the hold.
   */
  readonly defersJobs?: boolean;
}

/** One run of one or two requests, from a starting state. */
export interface Observation {
  /** Both serial orders of a pair and all its schedules list the names alike, whichever began first. */
  readonly requests: readonly string[];
  /** One for each request. */
  readonly outcomes: readonly RequestOutcome[];
  /** What each request has returned, as JSON. */
  readonly results: readonly string[];
  readonly changes: readonly Change[];
  /** What the sequences have handed out. */
  readonly ids: readonly IdRange[];
  readonly sent: readonly ObservedStatement[];
  /** When it began and ended, in milliseconds since 1970. */
  readonly span: readonly [number, number];
}

export interface Violation {
  readonly invariant: string;
  readonly isEventual: boolean;
  readonly rows: readonly Json[];
}

/** An observation, with what became of the application. */
export interface ObservedTrial extends Observation {
  readonly violations: readonly Violation[];
  readonly hasCrashed: boolean;
  /** Whether a queue still thinks that a job runs which has stopped. */
  readonly hasClaimedJob: boolean;
  /** Whether a queue may deliver an unfinished job again, later than the trial has waited. */
  readonly awaitsRedelivery: boolean;
  /** The first statement of each transaction that a request has left open. Older captures lack it. */
  readonly leaks?: readonly ObservedStatement[];
}

/** A trial, with the serial runs from the same starting state that it is compared with. */
export interface Experiment {
  readonly schedule: Schedule;
  readonly trial: ObservedTrial;
  /** For each position: the run in which that request came first. Two equal requests have one, and one has none. */
  readonly orders: readonly Observation[];
  /** The further serial orders that jobs allow (search/job-orders.ts). */
  readonly jobOrders?: readonly Observation[];
  /** For each position: that request alone. */
  readonly alone: readonly Observation[];
}

export const ALONE: Schedule = { order: [0] };

export const isHold = ({ breakpoint, fault }: Schedule): boolean =>
  breakpoint !== undefined && fault === undefined;
export const isOk = ({ type }: RequestOutcome): boolean => type === 'ok';
/** For a run of one request. */
export const hasSucceeded = ({ outcomes }: Observation): boolean => isOk(outcomes[0]);

/** A recording calls the second of two different requests of a route `another POST /orders`. */
export const nameRoute = (request: string): string => request.replace(/^another (?=[A-Z]+ \/)/, '');

export function describeFault(fault: Fault): string {
  return { break: 'a broken connection', lose: 'a lost reply', kill: 'a killed process' }[fault];
}

/** Those of the request at this position, and of its jobs. */
export function listStatements({ sent }: Observation, position: number): ObservedStatement[] {
  return sent.filter(({ by }) => by === position);
}

/** The statement that was held, or has met the fault. */
export function findDisturbed({ sent }: Observation): ObservedStatement | undefined {
  return sent.find(({ isAtBreakpoint }) => isAtBreakpoint);
}

/** The orders in which two requests can begin. */
export function listOrders([first, second]: readonly string[]): Schedule[] {
  return first === second ? [{ order: [0, 1] }] : [{ order: [0, 1] }, { order: [1, 0] }];
}

/** The request at this position in the serial order in which it has come first, or second. */
export function findInOrder(
  orders: readonly Observation[],
  position: number,
  place: 0 | 1,
): { sent: ObservedStatement[]; outcome: RequestOutcome } {
  const areEqual = orders.length === 1;
  const run = orders[areEqual ? 0 : place === 0 ? position : 1 - position];
  const by = areEqual ? place : position;
  return { sent: listStatements(run, by), outcome: run.outcomes[by] };
}
