/**
 * Chooses the reads before which one request of a pair is held. A hold between two reads lets a request see half of the
 * other's work, as when a report reads `orders`, an order is paid, and the report reads `payments`. Only a read that
 * gets another result when the other request has run first can matter.
 */
import { type TableRef, hasTable } from '../observation/state.ts';
import {
  type ObservedStatement,
  hasSameReply,
  isClaim,
  isRead,
  matchStatements,
} from '../observation/statement.ts';
import { type Step, tablesOverlap } from './steps.ts';

interface SerialEvidence {
  /** The steps of the held request when it runs first. */
  readonly steps: readonly Step[];
  /** The statements of the held request when it runs second. */
  readonly sentAsSecond: readonly ObservedStatement[];
  readonly otherWrites: readonly TableRef[];
  /** The tables that the serial runs have really changed, apart from generated ids and times. */
  readonly changedTables: readonly TableRef[];
}

interface ComparedStep {
  readonly step: Step;
  /** The same statement when the request runs second. Undefined if the request skips the statement then. */
  readonly counterpart: ObservedStatement | undefined;
  /** Whether the step reads a table that the other request changes, and gets another result or is skipped after it. */
  readonly hasOtherResult: boolean;
  readonly isBeforeLastWrite: boolean;
}

export function listChangedReads(evidence: SerialEvidence): Step[] {
  const compared = compareSteps(evidence);
  // A hold gives a serial run unless the request has already used data that the other request changes.
  const firstSharedIndex = compared.findIndex(
    ({ step, hasOtherResult }) => hasOtherResult || tablesOverlap(step.writes, evidence.otherWrites),
  );
  if (firstSharedIndex < 0) return [];
  const changedReads = compared
    .slice(firstSharedIndex + 1)
    .filter(({ step, hasOtherResult }) => hasOtherResult && isPlainRead(step));

  // A request that is refused early skips many reads. The first skipped read of each table is enough.
  const skippedReads = changedReads.filter(({ counterpart }) => counterpart === undefined);
  const keptSkippedReads = keepFirstOfEachTable(skippedReads.map(({ step }) => step));
  const isWorthHold = ({ step, counterpart, isBeforeLastWrite }: ComparedStep): boolean => {
    if (counterpart === undefined) return keptSkippedReads.includes(step);
    // A read after the last write cannot affect the data, so it counts only if a row appears or disappears.
    return isBeforeLastWrite || summarizeReply(counterpart) !== summarizeReply(step.statement);
  };
  return changedReads.filter(isWorthHold).map(({ step }) => step);
}

function compareSteps({ steps, sentAsSecond, otherWrites, changedTables }: SerialEvidence): ComparedStep[] {
  const changedByOther = changedTables.filter((table) => tablesOverlap([table], otherWrites));
  const sentAsFirst = steps.map(({ statement }) => statement);
  const counterparts = matchStatements(sentAsFirst, sentAsSecond);
  const lastWriteIndex = steps.findLastIndex(({ writes }) => writes.length > 0);
  return steps.map((step, index) => {
    const counterpart = counterparts[index];
    const hasOtherResult =
      tablesOverlap(step.reads, changedByOther) && !hasSameReply(step.statement, counterpart);
    return { step, counterpart, hasOtherResult, isBeforeLastWrite: index < lastWriteIndex };
  });
}

function isPlainRead({ statement }: Step): boolean {
  return isRead(statement) && !isClaim(statement);
}

function keepFirstOfEachTable(steps: readonly Step[]): Step[] {
  const seenTables: TableRef[] = [];
  const kept: Step[] = [];
  for (const step of steps) {
    const newTables = step.reads.filter((table) => !hasTable(seenTables, table));
    seenTables.push(...newTables);
    if (newTables.length > 0) kept.push(step);
  }
  return kept;
}

/** Returns the number of rows for SQL, and the shortened reply for Redis or a mock, which have no rows. */
function summarizeReply({ dataKind, reply, outcome }: ObservedStatement): number | string | undefined {
  return dataKind === 'row' ? reply.rows : outcome;
}
