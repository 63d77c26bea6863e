/** A statement, with what the search learns about it on its way from the proxy to the judge. */
import type { TracedStatement } from '../../cluster/application.ts';
import type { Change } from '../../databases/change.ts';
import { ANY, type Footprint } from '../../databases/footprint.ts';
import type { InTable } from './state.ts';

export interface SentStatement extends TracedStatement {
  readonly service: string;
  /** Its service and its template. It is the same in each run of a request. */
  readonly name: string;
  readonly dataKind: Change['kind'];
  readonly footprint: Footprint;
  /** The position of the request that was running when the statement came. Absent if two were running. */
  readonly turn: number | undefined;
  /** Equal for the statements of one transaction. */
  readonly transaction: string;
}

/** A statement that workers send while the application is idle (profile/idle-traffic.ts). */
export interface Poll extends Pick<SentStatement, 'service' | 'footprint' | 'traits' | 'pollName'> {
  readonly isBlocking: boolean;
  readonly senders: Set<string>;
  /** The longest time between two polls of one sender. */
  intervalMs: number;
  /** Whether it finds nothing while the application is idle, unlike a heartbeat or a cleanup. */
  isEmpty: boolean;
  /** Whether its text has come again, apart from ids and times. */
  repeats?: boolean;
  /** Whether it may stay away for much longer, so that no trial should wait for it. */
  isRare?: boolean;
  /** Whether it is a blocking command that only wakes its worker, which then takes the job with a script. */
  isSignal?: boolean;
}

export interface ClassifiedStatement extends SentStatement {
  /** `idle`: it also comes without requests. `claim`: it is a poll that has found a job. `work`: anything else. */
  readonly role: 'idle' | 'claim' | 'work';
  readonly poll: Poll | undefined;
}

export interface ObservedStatement extends ClassifiedStatement {
  /** The position of its request. That of a job's statement is the request that made the job. */
  readonly by: number;
  /** Whether it belongs to a job: a worker has sent it, or it came after the response. */
  readonly isJob: boolean;
  /** The silence before it, but not before the response of its request. The wait for a poll does not count. */
  readonly pauseMs: number;
}

/** A statement or a poll. */
export type TableUser = Pick<SentStatement, 'service' | 'footprint'>;
type Replied = Pick<SentStatement, 'reply'>;

export const isRead = ({ footprint }: TableUser): boolean => footprint.kind === 'read';
export const isWrite = ({ footprint }: TableUser): boolean => footprint.kind === 'write';
export const isCommit = ({ footprint }: TableUser): boolean => footprint.kind === 'commit';
export const touchesData = (statement: TableUser): boolean => isRead(statement) || isWrite(statement);
export const isLocking = ({ reading }: SentStatement): boolean =>
  reading.tables?.some(([action]) => action === 'lock') === true;
export const isClaim = ({ role }: ClassifiedStatement): boolean => role === 'claim';
export const isBlocking = ({ traits }: Pick<SentStatement, 'traits'>): boolean =>
  traits.blocksMs !== undefined;

export const hasFailed = ({ reply }: Replied): boolean => reply.status === 'error';
export const isNoOp = ({ reply }: Replied): boolean => reply.isNoOp === true;
export const tookEffect = (statement: Replied): boolean => !hasFailed(statement) && !isNoOp(statement);
export const hasWritten = (statement: SentStatement): boolean => isWrite(statement) && !isNoOp(statement);
export const foundNothing = ({ isOpen, reply }: SentStatement): boolean => !isOpen && reply.rows === 0;
/** Equal for replies with equal data. */
export const digestReply = ({ outcome, checksum = 0 }: SentStatement): string => `${outcome} ${checksum}`;

export function hasSameReply(statement: SentStatement, other: SentStatement | undefined): boolean {
  return other !== undefined && digestReply(statement) === digestReply(other);
}

export function reads({ service, footprint }: TableUser, place: InTable): boolean {
  return service === place.service && footprint.reads.includes(place.table);
}

export function writes({ service, footprint }: TableUser, place: InTable): boolean {
  return service === place.service && footprint.writes.includes(place.table);
}

/** Also through a function or a view. */
export function mayRead(statement: TableUser, place: InTable): boolean {
  const isOpaque = statement.footprint.mayRead.includes(ANY);
  return isOpaque ? statement.service === place.service : reads(statement, place);
}

/** Also through a function, a trigger or a script. */
export function mayWrite(statement: TableUser, place: InTable): boolean {
  const isOpaque = statement.footprint.mayWrite.includes(ANY);
  return isOpaque ? statement.service === place.service : writes(statement, place);
}

/** The tables that the statement names. */
export function listUsedTables({ service, footprint }: TableUser): InTable[] {
  return [...footprint.reads, ...footprint.writes].map((table) => ({ service, table }));
}

export function hasNamed(statements: readonly SentStatement[], name: string): boolean {
  return statements.some((statement) => statement.name === name);
}

/** Counts the statements of this name that have arrived and succeeded. */
export function countCompleted(statements: readonly SentStatement[], name: string): number {
  const named = statements.filter((statement) => statement.name === name);
  return named.filter(({ isOpen, reply }) => !isOpen && !['error', 'unsent'].includes(reply.status)).length;
}

/** For each statement: its counterpart in another run, which has its name and comes after as many of that name. */
export function matchStatements<Other extends SentStatement>(
  statements: readonly SentStatement[],
  others: readonly Other[],
): (Other | undefined)[] {
  const unmatched = Map.groupBy(others.toReversed(), ({ name }) => name);
  return statements.map(({ name }) => unmatched.get(name)?.pop());
}

/** The clock of the statements. */
export const now = (): number => performance.timeOrigin + performance.now();
