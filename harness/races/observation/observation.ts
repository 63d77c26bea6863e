/**
 * What a search for races has run, and what each run has left behind. These values are plain data, so that a stored
 * search can be judged again without its application.
 */
import type { Json } from '../../base/json.ts';
import type { Change, IdRange } from '../../databases/change.ts';
import type { RequestOutcome } from '../../history/external/races.ts';
import type { ObservedStatement } from './statement.ts';

/**
 * A fault at a breakpoint.
 * - `break`: the connection breaks before the statement reaches the database.
 * - `lose`: the statement runs, but its reply is lost.
 * - `kill`: the process that sent the statement is killed before the statement reaches the database.
 */
export type Fault = 'break' | 'lose' | 'kill';

/** Identifies the statement at which a request is held, or gets a fault. */
export interface Breakpoint extends Pick<ObservedStatement, 'service' | 'template' | 'name' | 'isJob'> {
  /** Which of the statements with this name is meant, counted from 1. */
  readonly occurrence: number;
  /** Whether the hold is between the statement's write and its automatic commit, instead of before the statement. */
  readonly isInside: boolean;
  /** Whether the statement only reads. A cache may make the read unnecessary, so a trial need not reach it. */
  readonly isRead: boolean;
  /** Whether the statement is the poll with which a worker takes a job. */
  readonly isClaim: boolean;
  /** Whether a broken connection ends with RST (true) or FIN (false). If undefined, the proxy picks at random. */
  readonly resets?: boolean | undefined;
}

export interface Schedule {
  /** The positions of the requests, in the order in which the requests begin. */
  readonly order: readonly number[];
  /** Where the request at `order[0]` is held or gets the fault. Absent in a serial run. */
  readonly breakpoint?: Breakpoint;
  /** The fault at the breakpoint. If undefined, the request is held there. */
  readonly fault?: Fault | undefined;
  /**
   * Without a breakpoint: whether jobs begin only after both requests have responded.
   * With a breakpoint: whether the request at `order[1]` runs first, and its jobs run while `order[0]` is held.
   */
  readonly defersJobs?: boolean;
}

/** What happened in one run of one or two requests. */
export interface Observation {
  /** The names of the requests, by position. All runs of a pair use the same positions, whichever request began. */
  readonly requests: readonly string[];
  /** Whether each request succeeded, was refused or failed, by position. */
  readonly outcomes: readonly RequestOutcome[];
  /** What each request returned, as JSON, by position. Empty for a request that did not succeed. */
  readonly results: readonly string[];
  /** How the data after the run differs from the starting state. */
  readonly changes: readonly Change[];
  /** The ids that the databases' sequences handed out during the run. */
  readonly ids: readonly IdRange[];
  /** The statements of the requests and their jobs, in the order of arrival. */
  readonly sent: readonly ObservedStatement[];
  /** When the run began and ended, in milliseconds since 1970. */
  readonly span: readonly [begunMs: number, endedMs: number];
}

export interface Violation {
  readonly invariant: string;
  /** Whether the invariant is declared with `eventually`, so that it need only hold once all work is over. */
  readonly isEventual: boolean;
  /** The first few offending rows. */
  readonly rows: readonly Json[];
}

/** An observation, together with the condition in which the run has left the application. */
export interface ObservedTrial extends Observation {
  readonly violations: readonly Violation[];
  /** Whether a process of the application exited by itself. */
  readonly hasCrashed: boolean;
  /** Whether a job has stopped halfway, while its queue still counts the job as running. */
  readonly hasClaimedJob: boolean;
  /** Whether a queue may still deliver an unfinished job again, after the trial has stopped waiting. */
  readonly awaitsRedelivery: boolean;
  /** The first statement of each transaction that a request left open. Some stored searches lack this field. */
  readonly leaks?: readonly ObservedStatement[];
}

/** The judge's input: a trial, and the serial runs from the same starting state that the trial is compared with. */
export interface Experiment {
  readonly schedule: Schedule;
  readonly trial: ObservedTrial;
  /**
   * The serial runs of the pair: in `orders[i]`, the request at position `i` ran first. A request that is paired with
   * itself has only one serial run, and a trial of a single request has none.
   */
  readonly orders: readonly Observation[];
  /** Further serial runs, in which the jobs ran in another order (search/job-orders.ts). */
  readonly jobOrders?: readonly Observation[];
  /** A run of each request by itself, by position. */
  readonly alone: readonly Observation[];
}

export const ALONE: Schedule = { order: [0] };

/** Whether the schedule holds a request at a breakpoint. False for serial runs and for faults. */
export const isHold = ({ breakpoint, fault }: Schedule): boolean =>
  breakpoint !== undefined && fault === undefined;
export const isOk = ({ type }: RequestOutcome): boolean => type === 'ok';
export const hasSucceeded = ({ outcomes }: Observation): boolean => isOk(outcomes[0]);

/**
 * Returns the route of a recorded request. When a recording pairs two different requests of one route, it names them
 * `POST /orders` and `another POST /orders`. Both have the route `POST /orders`.
 */
export const toRouteName = (request: string): string => request.replace(/^another (?=[A-Z]+ \/)/, '');

export function describeFault(fault: Fault): string {
  return { break: 'a broken connection', lose: 'a lost reply', kill: 'a killed process' }[fault];
}

export function listStatements({ sent }: Observation, position: number): ObservedStatement[] {
  return sent.filter(({ by }) => by === position);
}

/** Returns the statement that was held or got the fault, or undefined if the run has reached no breakpoint. */
export function findBreakpointStatement({ sent }: Observation): ObservedStatement | undefined {
  return sent.find(({ isAtBreakpoint }) => isAtBreakpoint);
}

/** Returns the schedules of a pair's serial runs. A request that is paired with itself needs only one schedule. */
export function listSerialSchedules([first, second]: readonly string[]): Schedule[] {
  return first === second ? [{ order: [0, 1] }] : [{ order: [0, 1] }, { order: [1, 0] }];
}

/**
 * Returns what the request at `position` did in a serial run of its pair.
 *
 * @param orders the pair's serial runs, as in `Experiment.orders`
 * @param place 0 for the run in which the request ran first, 1 for the run in which it ran second
 */
export function findInSerialRun(
  orders: readonly Observation[],
  position: number,
  place: 0 | 1,
): { sent: ObservedStatement[]; outcome: RequestOutcome } {
  // A request that is paired with itself takes both places in the pair's only serial run.
  if (orders.length === 1)
    return { sent: listStatements(orders[0], place), outcome: orders[0].outcomes[place] };
  const firstPosition = place === 0 ? position : 1 - position;
  const run = orders[firstPosition];
  return { sent: listStatements(run, position), outcome: run.outcomes[position] };
}
