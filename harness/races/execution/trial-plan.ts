/** The input and the output of trial-runner.ts. */
import type { IdRange } from '../../databases/change.ts';
import type { Observation, Schedule } from '../observation/observation.ts';
import type { ObservedStatement } from '../observation/statement.ts';
import type { OpenTransaction } from './leak-watch.ts';
import type { UnfinishedJob } from './redelivery.ts';
import type { Response, Success } from './response.ts';

export interface TrialPlan extends Schedule {
  /** The index of the instance for the request at position 0. The other request gets the next instance. Default: 0. */
  readonly instance?: number;
  /** The ids that the databases' sequences must skip, so that this run gets other ids than the run that it repeats. */
  readonly skips?: readonly IdRange[];
  /** Whether to report `reached` in place of `queued` if the second request has to wait for the held connection. */
  readonly mayQueue?: boolean;
  /** With a breakpoint: the serial runs of the same requests, which show what the requests normally do. */
  readonly serialRuns?: readonly (Observation & Pick<TrialRecord, 'tookMs' | 'successes'>)[];
}

/**
 * - `reached`: the hold or the fault took place as planned.
 * - `missed`: the breakpoint's statement did not come, or could not be disturbed.
 * - `queued`: the second request could not run, because it needed the connection that was held.
 */
export type BreakpointResult = 'reached' | 'missed' | 'queued';

export interface TrialRecord {
  /** The statements of the requests and their jobs, in the order of arrival. */
  readonly sent: readonly ObservedStatement[];
  /** The statements that were seen waiting for a lock during the hold. */
  readonly waited: readonly ObservedStatement[];
  /** The instance that each request was sent to, by position. */
  readonly instances: readonly string[];
  readonly responses: readonly Response[];
  /** What has succeeded in all the requests, for the target's invariants. */
  readonly successes: readonly Success[];
  /** Undefined in a serial run. */
  readonly breakpointResult: BreakpointResult | undefined;
  /** A job that the hold or the fault has kept from finishing, if any. */
  readonly unfinishedJob: UnfinishedJob | undefined;
  /** How long the slowest request took. */
  readonly tookMs: number;
  readonly hasTimedOut: boolean;
  readonly isSettled: boolean;
  /** Whether a statement, or a transaction that has written, is still open. */
  readonly isStuck: boolean;
  /** The transactions that the requests have begun, and that are still open after the responses. */
  readonly openTransactions: readonly OpenTransaction[];
  /** Whether the second request has waited for the held request inside their common process, as for a mutex. */
  readonly hasWaitedInProcess: boolean;
  /** Whether a worker has stopped looking for jobs. */
  readonly hasLostWorker: boolean;
  /** Whether a process has exited after a fault in a job, and has been started again. */
  readonly hasRebooted: boolean;
}
