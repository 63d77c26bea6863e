/**
 * All that a search has learned about an application, as one value. It holds for every start of the application. It has
 * no functions, so `structuredClone` and `v8.serialize` keep it whole, and a stored trial can be judged again.
 */
import type { InTable } from '../observation/state.ts';
import type { ObservedStatement, Poll } from '../observation/statement.ts';
import type { Change } from '../../databases/change.ts';
import type { Variation } from './variation.ts';

/** By service, table, row and column, and then by the path in the value. */
export type NoisyPlaces = Map<string, Map<string, Variation>>;

/** What happens to one table while no request runs. */
export interface TimerWrites {
  /** For each column that is updated: the rows. */
  readonly columns: Map<string, Set<string>>;
  /** The rows that come and go, without their numbers and tokens. */
  readonly shapes: Set<string>;
}

/** What a request does alone. `changed` has a row of each table. */
export interface TypicalRun {
  readonly sent: readonly ObservedStatement[];
  readonly changed: readonly Change[];
}

/** The work that workers or timers do for one request. */
export interface Job {
  /** The polls that take it. None if it runs on a timer. */
  readonly polls: readonly Poll[];
  readonly statements: readonly ObservedStatement[];
  readonly withRequest: readonly ObservedStatement[];
  /** The name of its last statement. */
  readonly ending: string;
  /** If there are several jobs: the names of the last statement of each. */
  readonly endings: readonly string[];
  /** The names of the statements with which it tells a queue that it is done. */
  readonly acks: readonly string[];
  /** The longest time that has passed before any of its statements. */
  readonly silenceMs: number;
}

export interface QueueTables {
  /** The idle traffic from which these were learned. */
  readonly polls: readonly Poll[];
  /** The tables from which workers take jobs. */
  readonly polled: readonly InTable[];
  /** `table` is the beginning of a queue's names, such as `pgboss.`. */
  readonly prefixes: readonly InTable[];
  /** The polled tables that hold data of the application. */
  readonly shared: readonly InTable[];
  /** The keys that a job writes and leaves as they were, such as a list of the jobs in progress. */
  readonly transient: readonly InTable[];
}

export class ProfileData {
  /** When the search began, in milliseconds since 1970. */
  readonly startedMs: number = performance.timeOrigin;
  /** The target's. */
  readonly ignore: readonly string[];

  /** By the requests of the equal runs that have differed there. */
  readonly noise = new Map<string, NoisyPlaces>();
  /** The same as `table.column`, for people. */
  readonly noiseColumns = new Set<string>();
  /** For each request: the positions of the words in its response that differ between equal runs. */
  readonly responseNoise = new Map<string, Set<number>>();
  /** By table. */
  readonly timers = new Map<string, TimerWrites>();
  /** As request, service, table and column. */
  readonly bookkeeping = new Set<string>();
  /** The tables that a request or a job reads, updates or deletes from. */
  readonly readTables = new Set<string>();

  /** By service and poll name: the kinds of replies that an idle application gets. */
  readonly idleReplies = new Map<string, Set<string>>();
  /** By queue. */
  readonly polls = new Map<string, Poll>();
  queues: QueueTables = { polls: [], polled: [], prefixes: [], shared: [], transient: [] };
  /** These three are by request. */
  readonly recentRuns = new Map<string, TypicalRun[]>();
  readonly typicalRuns = new Map<string, TypicalRun>();
  readonly jobs = new Map<string, Job>();
  /** The nodes that have worked on a job. */
  readonly workers = new Set<string>();
  /** For each request: how often it has come to a halt while the polls were gated. */
  readonly stalls = new Map<string, number>();
  /** The writes, with their requests, after which a trial has waited for the polls, and no poll has found a job. */
  readonly joblessWrites = new Set<string>();
  /** The kinds of redelivery that a trial has waited for in vain. */
  readonly overdue = new Set<string>();

  /** Whether anything has been seen to happen outside a request. */
  hasBackground = false;
  /** Whether a survey has had the application watched for slow workers. */
  hasWatchedAgain = false;
  /** Whether work other than the idle traffic keeps coming after a start. */
  hasScheduler = false;
  /** Whether a request has ignored the instance that it was given. */
  ignoresInstance = false;
  /** For each request that goes on after its response: the silence after which it is done. */
  readonly lags = new Map<string, number>();
  /** The requests that repeat only on instances that have just started. */
  readonly needsRestart = new Set<string>();
  /** The requests that have been watched for jobs. A recording has them in many starting states. */
  readonly watched = new Set<string>();
  /** For each request that does its work: where it redirects to then, or an empty text if it does not. */
  readonly redirects = new Map<string, string>();

  constructor(ignore: readonly string[] = []) {
    this.ignore = ignore;
  }
}
