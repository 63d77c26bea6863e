/**
 * The statements that an application sends to its services (SQL, Redis commands, calls to a mock), and the questions
 * that a search for races asks about them. A proxy traces each statement, and the search adds to it in three stages:
 * `SentStatement` has its tables, `ClassifiedStatement` its role, and `ObservedStatement` its request.
 */
import type { TracedStatement } from '../../cluster/application.ts';
import type { Change } from '../../databases/change.ts';
import { ANY, type Footprint } from '../../databases/footprint.ts';
import type { TableRef } from './state.ts';

export interface SentStatement extends TracedStatement {
  readonly service: string;
  /** The service and the statement's text without values. This name identifies the statement across runs. */
  readonly name: string;
  /** Whether the service stores rows, keys or calls. */
  readonly dataKind: Change['kind'];
  readonly footprint: Footprint;
  /**
   * The position whose work was allowed to run when the statement came. Undefined if both requests were running. While
   * a single request is paused, its jobs run under the unused position 1.
   */
  readonly turn: number | undefined;
  /** An id that all statements of one transaction share. A statement outside a transaction has its own id. */
  readonly transaction: string;
}

/**
 * A kind of statement that the application sends again and again while it is idle: the poll of one queue, a heartbeat
 * or a cleanup. profile/idle-traffic.ts creates and updates these records.
 */
export interface Poll extends Pick<SentStatement, 'service' | 'footprint' | 'traits' | 'pollName'> {
  /** Whether the server keeps the command waiting until there is work, as with `BRPOP`. */
  readonly isBlocking: boolean;
  readonly senders: Set<string>;
  /** The longest time between two polls of the same sender. */
  intervalMs: number;
  /** Whether the poll finds nothing while the application is idle. A heartbeat or a cleanup may find rows. */
  isEmpty: boolean;
  /** Whether the poll has come more than once with the same text, apart from ids and times. */
  repeats?: boolean;
  /** Whether the next poll may come much later than `intervalMs`, so that no trial should wait for it. */
  isRare?: boolean;
  /** Whether the poll is a blocking command that only wakes its worker, which then takes the job with a script. */
  isSignal?: boolean;
}

export interface ClassifiedStatement extends SentStatement {
  /** `idle`: the statement also comes without requests. `claim`: a poll has found a job. `work`: anything else. */
  readonly role: 'idle' | 'claim' | 'work';
  /** The known poll of which this statement is a repetition, if any. */
  readonly poll: Poll | undefined;
}

export interface ObservedStatement extends ClassifiedStatement {
  /** The position of the request that sent the statement, or that created the job which sent it. */
  readonly by: number;
  /** Whether the statement belongs to a job: a worker has sent it, or it came after its request's response. */
  readonly isJob: boolean;
  /**
   * The time since the previous statement or since the request's response, whichever was later. It is 0 before the
   * response, and 0 for a claim, because the wait for a poll is not a pause in a job.
   */
  readonly pauseMs: number;
}

/** A statement or a poll, as far as its tables are concerned. */
export type TableUser = Pick<SentStatement, 'service' | 'footprint'>;
type WithReply = Pick<SentStatement, 'reply'>;

export const isRead = ({ footprint }: TableUser): boolean => footprint.kind === 'read';
export const isWrite = ({ footprint }: TableUser): boolean => footprint.kind === 'write';
export const isCommit = ({ footprint }: TableUser): boolean => footprint.kind === 'commit';
export const touchesData = (statement: TableUser): boolean => isRead(statement) || isWrite(statement);
/** Whether the statement takes a lock explicitly, as `SELECT … FOR UPDATE` does. */
export const isLocking = ({ reading }: SentStatement): boolean =>
  reading.tables?.some(([action]) => action === 'lock') === true;
export const isClaim = ({ role }: ClassifiedStatement): boolean => role === 'claim';
export const isBlocking = ({ traits }: Pick<SentStatement, 'traits'>): boolean =>
  traits.blocksMs !== undefined;

export const hasFailed = ({ reply }: WithReply): boolean => reply.status === 'error';
/** Whether the statement is a write that has changed nothing, such as an UPDATE of no row. */
export const isNoOp = ({ reply }: WithReply): boolean => reply.isNoOp === true;
export const tookEffect = (statement: WithReply): boolean => !hasFailed(statement) && !isNoOp(statement);
export const hasWritten = (statement: SentStatement): boolean => isWrite(statement) && !isNoOp(statement);
export const foundNothing = ({ isOpen, reply }: SentStatement): boolean => !isOpen && reply.rows === 0;
/** Whether the proxy has done something to the statement, such as losing its reply. `fault` then describes that. */
export const wasHitByFault = ({ fault }: SentStatement): boolean => fault !== '';
/** Returns a text that is equal for two statements whose replies have the same data. */
export const digestReply = ({ outcome, checksum = 0 }: SentStatement): string => `${outcome} ${checksum}`;

export function hasSameReply(statement: SentStatement, counterpart: SentStatement | undefined): boolean {
  return counterpart !== undefined && digestReply(statement) === digestReply(counterpart);
}

/** Whether the statement's text names the table as one that it reads. */
export function reads({ service, footprint }: TableUser, target: TableRef): boolean {
  return service === target.service && footprint.reads.includes(target.table);
}

/** Whether the statement's text names the table as one that it writes. */
export function writes({ service, footprint }: TableUser, target: TableRef): boolean {
  return service === target.service && footprint.writes.includes(target.table);
}

/** Like `reads`, but a statement that uses a function or a view counts as reading every table of its service. */
export function mayRead(statement: TableUser, target: TableRef): boolean {
  const mayReadAnyTable = statement.footprint.mayRead.includes(ANY);
  return mayReadAnyTable ? statement.service === target.service : reads(statement, target);
}

/** Like `writes`, but a statement that runs a function, trigger or script counts as writing every table there. */
export function mayWrite(statement: TableUser, target: TableRef): boolean {
  const mayWriteAnyTable = statement.footprint.mayWrite.includes(ANY);
  return mayWriteAnyTable ? statement.service === target.service : writes(statement, target);
}

/** Returns the tables that the statement's text names. */
export function listUsedTables({ service, footprint }: TableUser): TableRef[] {
  return [...footprint.reads, ...footprint.writes].map((table) => ({ service, table }));
}

export function hasStatementNamed(statements: readonly SentStatement[], name: string): boolean {
  return statements.some((statement) => statement.name === name);
}

/** Counts the statements with this name that have reached their service, and have ended without an error. */
export function countCompleted(statements: readonly SentStatement[], name: string): number {
  const named = statements.filter((statement) => statement.name === name);
  return named.filter(({ isOpen, reply }) => !isOpen && !['error', 'unsent'].includes(reply.status)).length;
}

/**
 * Finds the counterpart of each statement in another run: the nth statement with some name corresponds to the nth
 * statement with that name there. The result has the indexes of `statements`, with undefined for no counterpart.
 */
export function matchStatements<Other extends SentStatement>(
  statements: readonly SentStatement[],
  otherRun: readonly Other[],
): (Other | undefined)[] {
  const unmatched = Map.groupBy(otherRun.toReversed(), ({ name }) => name);
  return statements.map(({ name }) => unmatched.get(name)?.pop());
}

/** A statement's `id` is unique only within its service. */
export const toStatementKey = ({ service, id }: Pick<SentStatement, 'service' | 'id'>): string =>
  `${service} ${id}`;

export const toConnectionKey = ({
  service,
  connection,
}: Pick<SentStatement, 'service' | 'connection'>): string => `${service} ${connection}`;

/** Returns the present time on the clock of a statement's `atMs` and `endedMs`: milliseconds since 1970. */
export const now = (): number => performance.timeOrigin + performance.now();
