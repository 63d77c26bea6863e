/**
 * Lists the suspects of a race: the statements that have seen nothing of the other request. A suspect occurs in both
 * serial orders, and has got the same reply in the trial as in the order in which its request came first.
 */
import { findInSerialRun, listStatements } from '../observation/observation.ts';
import {
  type ObservedStatement,
  hasSameReply,
  isRead,
  isWrite,
  matchStatements,
} from '../observation/statement.ts';
import type { Evidence } from './evidence.ts';

export interface Suspect {
  readonly statement: ObservedStatement;
  /** The same statement in the serial order in which its request comes first. */
  readonly asFirst: ObservedStatement;
  /** The same statement in the serial order in which its request comes second. */
  readonly asSecond: ObservedStatement;
  /** The writes that its request has sent after the statement in the trial. */
  readonly laterWrites: readonly ObservedStatement[];
  /** Whether the request goes on differently when it comes second: with other writes, a rollback or another outcome. */
  readonly changesPath: boolean;
}

type SuspectFilter = (statement: ObservedStatement, asSecond: ObservedStatement) => boolean;

/**
 * Lists the suspects of both requests. The request that has finished its writes last has probably acted on outdated
 * data, so its suspects come last, where the callers prefer them. After a tie, the request that began first comes last.
 */
export function listSuspects(evidence: Evidence, isWanted: SuspectFilter): Suspect[] {
  const { schedule, trial } = evidence;
  // A request without a write sorts before the other request.
  const findLastWriteMs = (position: number): number =>
    listStatements(trial, position).findLast((statement) => !isRead(statement))?.endedMs ?? 0;
  const laterStartFirst = schedule.order.toReversed();
  const positions = laterStartFirst.toSorted((a, b) => findLastWriteMs(a) - findLastWriteMs(b));
  return positions.flatMap((position) => listSuspectsOfRequest(evidence, position, isWanted));
}

function listSuspectsOfRequest(
  { trial, orders }: Evidence,
  position: number,
  isWanted: SuspectFilter,
): Suspect[] {
  const statements = listStatements(trial, position);
  const runAsFirst = findInSerialRun(orders, position, 0);
  const runAsSecond = findInSerialRun(orders, position, 1);
  const counterpartsAsFirst = matchStatements(statements, runAsFirst.sent);
  const counterpartsAsSecond = matchStatements(statements, runAsSecond.sent);
  return statements.flatMap((statement, index) => {
    const asFirst = counterpartsAsFirst[index];
    const asSecond = counterpartsAsSecond[index];
    if (asFirst === undefined || asSecond === undefined) return [];
    if (!hasSameReply(statement, asFirst) || !isWanted(statement, asSecond)) return [];
    const laterWrites = statements.slice(index + 1).filter(isWrite);
    const changesPath = summarizePath(runAsFirst, asFirst) !== summarizePath(runAsSecond, asSecond);
    return { statement, asFirst, asSecond, laterWrites, changesPath };
  });
}

/** Returns a text that is equal for two runs if, after the statement, they send the same writes and end alike. */
function summarizePath(
  { sent, outcome }: ReturnType<typeof findInSerialRun>,
  after: ObservedStatement,
): string {
  const laterWrites = sent.slice(sent.indexOf(after) + 1).filter((statement) => !isRead(statement));
  return [...laterWrites.map(({ name }) => name), outcome.type].join('\n');
}
