/**
 * Finds the statement that has decided wrongly. Nothing shows which replies an application uses, so this compares what
 * a request does after each read when it comes first in a serial order, and when it comes second.
 */
import { findInOrder, listStatements } from '../observation/observation.ts';
import { type InTable, type Row, isUpdated } from '../observation/state.ts';
import {
  type ObservedStatement,
  hasSameReply,
  isLocking,
  isRead,
  isWrite,
  matchStatements,
  mayRead,
  mayWrite,
  reads,
  writes,
} from '../observation/statement.ts';
import { hasMask, maskGenerated } from '../observation/words.ts';
import type { Evidence } from './evidence.ts';

/** A statement of the trial that both serial orders have, with the reply that its request gets when it comes first. */
interface Suspect {
  readonly statement: ObservedStatement;
  readonly asFirst: ObservedStatement;
  readonly asSecond: ObservedStatement;
  /** The writes of its request that follow it in the trial. */
  readonly laterWrites: readonly ObservedStatement[];
  /** Whether a request that comes second goes on with other writes, rolls back, or has another outcome. */
  readonly changesPath: boolean;
}

/**
 * The stale read, or a write with a subquery, such as `SET books = (SELECT count(*) …)`.
 *
 * @param checked a read of this table is preferred
 */
export function findDecision(
  evidence: Evidence,
  wrong: InTable,
  checked = wrong,
): ObservedStatement | undefined {
  const readingWrites = listSuspects(evidence, (statement) => {
    const ofOther = evidence.aloneStates[1 - statement.by];
    return (
      statement.footprint.isConditional &&
      writes(statement, wrong) &&
      ofOther.some((row) => reads(statement, row))
    );
  });
  // If a write has the same values in both orders, no earlier reply has gone into it.
  const independent = readingWrites.findLast(
    ({ asFirst, asSecond }) => maskGenerated(asFirst.text) === maskGenerated(asSecond.text),
  );
  return independent?.statement ?? findStaleRead(evidence, wrong, checked) ?? readingWrites.at(-1)?.statement;
}

/**
 * A request stops at the check that refuses it, so among equally likely reads that check is the last.
 *
 * @param wrong the table whose data is wrong
 * @param checked a read of this table is preferred
 */
export function findStaleRead(
  evidence: Evidence,
  wrong?: InTable,
  checked?: InTable,
): ObservedStatement | undefined {
  const preferences: ((suspect: Suspect) => boolean)[] = [
    ({ statement }) => !isLocking(statement),
    ({ changesPath, laterWrites }) =>
      changesPath || laterWrites.some((write) => wrong && mayWrite(write, wrong)),
    ({ statement }) => checked !== undefined && reads(statement, checked),
    (suspect) => evidence.aloneStates[1 - suspect.statement.by].some((row) => seesChange(suspect, row)),
  ];
  let suspects = listChangedReads(evidence).filter(
    ({ changesPath, laterWrites }) => changesPath || laterWrites.length > 0,
  );
  for (const isPreferred of preferences)
    if (suspects.some(isPreferred)) suspects = suspects.filter(isPreferred);
  return suspects.at(-1)?.statement;
}

/** Releases have named some races after this read, whether it was used or not. */
export function findLastChangedRead(evidence: Evidence): ObservedStatement | undefined {
  const changed = listChangedReads(evidence).map(({ statement }) => statement);
  return changed.findLast((statement) => !isLocking(statement)) ?? changed.at(-1);
}

/** Whether the read sees more than noise in the row. A request may well check if a time such as `used_at` is set. */
function seesChange({ statement, changesPath }: Suspect, row: Row): boolean {
  const isVisible = ([column, text]: [string, string]): boolean =>
    !hasMask(text) || (changesPath && row.before?.[column] === null);
  return mayRead(statement, row) && (!isUpdated(row) || [...row.cells].some(isVisible));
}

function listChangedReads(evidence: Evidence): Suspect[] {
  return listSuspects(
    evidence,
    (statement, asSecond) => isRead(statement) && !hasSameReply(statement, asSecond),
  );
}

function listSuspects(
  { schedule, trial, orders }: Evidence,
  isWanted: (statement: ObservedStatement, asSecond: ObservedStatement) => boolean,
): Suspect[] {
  const findEndMs = (position: number): number =>
    listStatements(trial, position).findLast((statement) => !isRead(statement))?.endedMs ?? 0;
  // The request that has finished its writes last has acted on the oldest data, unless it has locked that data.
  const positions = schedule.order.toReversed().sort((a, b) => findEndMs(a) - findEndMs(b));
  return positions.flatMap((position) => {
    const sent = listStatements(trial, position);
    const first = findInOrder(orders, position, 0);
    const second = findInOrder(orders, position, 1);
    const inFirst = matchStatements(sent, first.sent);
    const inSecond = matchStatements(sent, second.sent);
    return sent.flatMap((statement, at) => {
      const asFirst = inFirst[at];
      const asSecond = inSecond[at];
      if (asFirst === undefined || asSecond === undefined || !hasSameReply(statement, asFirst)) return [];
      if (!isWanted(statement, asSecond)) return [];
      const changesPath = describePath(first, asFirst) !== describePath(second, asSecond);
      return { statement, asFirst, asSecond, laterWrites: sent.slice(at + 1).filter(isWrite), changesPath };
    });
  });
}

function describePath({ sent, outcome }: ReturnType<typeof findInOrder>, after: ObservedStatement): string {
  const rest = sent.slice(sent.indexOf(after) + 1).filter((statement) => !isRead(statement));
  return [...rest.map(({ name }) => name), outcome.type].join('\n');
}
