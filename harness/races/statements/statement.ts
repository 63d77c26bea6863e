/** A statement, with what the search learns about it on its way from the proxy to the judge. */
import type { TracedStatement, Wire } from '../../cluster/application.ts';
import type { Footprint } from '../footprint.ts';
import type { Observation, ObservedStatement, Placed } from '../observation.ts';

export interface Sent extends TracedStatement {
  readonly service: string;
  readonly wire: Wire;
  readonly footprint: Footprint;
  /** The request that was running when the statement came. Absent if both were. */
  readonly turn: number | undefined;
}

/** See jobs/routine.ts. */
export type Role = 'routine' | 'claim' | 'work';

/** One statement of the routine. */
export interface Poll extends Placed {
  /** For `Application.gate`. The polls of several queues may share it. */
  readonly name: string;
  readonly isBlocking: boolean;
  readonly senders: Set<string>;
  /** The longest time between two of one sender. */
  intervalMs: number;
  /** Whether it finds nothing while the application is idle, unlike a heartbeat or a chore. */
  isEmpty: boolean;
  /** Whether its text has come again, apart from ids and times. */
  repeats?: boolean;
  /** Whether it may stay away for much longer, so that no trial should wait for it. */
  isRare?: boolean;
  /** Whether it is a blocking command that only wakes its worker, which then takes the job with a script. */
  isSignal?: boolean;
}

export interface Seen extends Sent {
  readonly role: Role;
  readonly poll: Poll | undefined;
  /** Equal for the statements of one transaction. */
  readonly transaction: string;
}

export interface Attributed extends Seen, ObservedStatement {
  /** The silence before it, but not before the response of its request. The wait for a poll does not count. */
  readonly pauseMs: number;
}

/** A run with its statements as they were sent. */
export interface Traced extends Observation {
  readonly sent: readonly Attributed[];
}

/** The clock of the statements. */
export const now = (): number => performance.timeOrigin + performance.now();
