/**
 * Everything that a search has learned about an application. It stays valid when the application is restarted, and
 * contains no functions, so that a search can be stored and judged again. The classes of this folder fill and query it.
 */
import type { TableRef } from '../observation/state.ts';
import type { ObservedStatement, Poll } from '../observation/statement.ts';
import type { Change } from '../../databases/change.ts';
import type { Variation } from './variation.ts';

/** The noise in one column of one row, by the path within the column's JSON value. A plain value has the path ''. */
export type CellNoise = Map<string, Variation>;
/** The noise of all cells that have any, by `toCellKey` (cells.ts). */
export type NoiseByCell = Map<string, CellNoise>;

/** How one table changes while no request runs. */
export interface TimerWrites {
  /** For each column that gets updated: the labels (`labelRow`) of the updated rows. */
  readonly columns: Map<string, Set<string>>;
  /** The rows that get inserted or deleted, as JSON with `#` in place of each number and token. */
  readonly shapes: Set<string>;
}

/** What a request does when it runs by itself. */
export interface TypicalRun {
  readonly sent: readonly ObservedStatement[];
  /** One changed row of each table that the run changes. */
  readonly changed: readonly Change[];
}

/** All the work that workers or timers do for one request. If the request enqueues several jobs, this covers all. */
export interface Job {
  /** The polls with which workers take the job. Empty if a timer runs the job. */
  readonly polls: readonly Poll[];
  readonly statements: readonly ObservedStatement[];
  readonly statementsWithRequest: readonly ObservedStatement[];
  /** The name of the very last statement. Its arrival shows that the work is over. */
  readonly ending: string;
  /** The earlier endings, if there are several jobs: the name of the last statement of each job but the final job. */
  readonly endings: readonly string[];
  /** The names of the acknowledgements: the statements with which the worker tells the queue that the job is done. */
  readonly acks: readonly string[];
  /** The longest time between a statement of the job and the statement before it. */
  readonly silenceMs: number;
}

/** The tables and Redis keys that belong to job queues. queue-tables.ts finds them. */
export interface QueueTables {
  /** All polls that were known when these tables were learned. */
  readonly polls: readonly Poll[];
  /** The tables from which workers take jobs. */
  readonly polled: readonly TableRef[];
  /** The schemas and key prefixes that belong to a queue as a whole. Here, `table` is a prefix such as `pgboss.`. */
  readonly prefixes: readonly TableRef[];
  /** The polled tables that also hold the application's data, such as `orders` with a column `state`. */
  readonly sharedWithApplication: readonly TableRef[];
  /** The Redis keys that a job writes but leaves as they were, such as a list of the jobs in progress. */
  readonly transient: readonly TableRef[];
}

export class ProfileData {
  /** When the search's process began, in milliseconds since 1970. */
  readonly startedMs: number = performance.timeOrigin;
  /** The target's `ignore`: the tables, columns and keys that the user does not want compared. */
  readonly ignore: readonly string[];

  /** The noise of each request or pair of requests, by `toRequestsKey` (noise.ts). */
  readonly noise = new Map<string, NoiseByCell>();
  /** The names of the noisy data for the report, such as `orders.token`. */
  readonly noiseColumns = new Set<string>();
  /** By request name: the indexes of the words in its response that differ between equal runs. */
  readonly responseNoise = new Map<string, Set<number>>();
  /** The changes that happen while no request runs, by `toTableKey`. */
  readonly timers = new Map<string, TimerWrites>();
  /** The columns that a request writes whether or not it succeeds, by `toBookkeepingKey` (bookkeeping.ts). */
  readonly bookkeeping = new Set<string>();
  /** The tables that a request or a job reads, updates or deletes from, by `toTableKey`. */
  readonly readTables = new Set<string>();
  /** The names, without a schema, of the tables that a query names. That includes recorded requests that only read. */
  readonly queriedTables = new Set<string>();
  /** The tables without which a request succeeds, although it insists on another write, by `toTableKey`. */
  readonly optionalTables = new Set<string>();

  /** The kinds of replies that each statement gets in the idle application, by `toPollKey` (idle-traffic.ts). */
  readonly idleReplies = new Map<string, Set<string>>();
  /** The known polls, by `toQueueKey` (idle-traffic.ts). */
  readonly polls = new Map<string, Poll>();
  queues: QueueTables = { polls: [], polled: [], prefixes: [], sharedWithApplication: [], transient: [] };
  /** By request name: the latest few runs of the request by itself. */
  readonly recentRuns = new Map<string, TypicalRun[]>();
  /** By request name: what most of its `recentRuns` have in common. */
  readonly typicalRuns = new Map<string, TypicalRun>();
  /** By request name. A request without a job has no entry. */
  readonly jobs = new Map<string, Job>();
  /** The instances that have worked on a job. */
  readonly workers = new Set<string>();
  /** By request name: how often the request has got stuck while the polls were held back (execution/gate.ts). */
  readonly gateStalls = new Map<string, number>();
  /** The writes that have turned out to create no job, by `#toWriteKey` (execution/queue-watch.ts). */
  readonly joblessWrites = new Set<string>();
  /** The redeliveries of jobs that a trial has waited for in vain, by `toRedeliveryKey` (execution/redelivery.ts). */
  readonly timedOutRedeliveries = new Set<string>();

  /** Whether the application has shown any sign of work outside requests. */
  hasBackground = false;
  /** Whether the idle application has been watched a second time, to find workers that poll rarely. */
  hasWatchedAgain = false;
  /** Whether statements other than polls and heartbeats keep coming after the application has started. */
  hasScheduler = false;
  /** Whether a request was handled by another instance than the instance that it was meant for. */
  ignoresInstance = false;
  /** For each request whose work goes on after its response: how long a silence shows that the work is over. */
  readonly lagsMs = new Map<string, number>();
  /** The requests that give repeatable results only on freshly started instances, usually because of a cache. */
  readonly needsRestart = new Set<string>();
  /** The requests that have been watched for jobs. A request that recurs in a recording is watched only once. */
  readonly watchedRequests = new Set<string>();
  /** By request name: the route to which the request redirects when it succeeds, or '' if it does not redirect. */
  readonly redirects = new Map<string, string>();

  constructor(ignore: readonly string[] = []) {
    this.ignore = ignore;
  }
}
