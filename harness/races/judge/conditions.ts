/** The longer conditions of the rules in exemptions.ts. */
import { type Observation, findDisturbed, listStatements } from '../observation/observation.ts';
import {
  type InTable,
  type Mismatch,
  type Row,
  type State,
  expires,
  findRow,
  isEntryOrCount,
  isMissing,
  listTables,
} from '../observation/state.ts';
import {
  type ObservedStatement,
  hasFailed,
  hasSameReply,
  isNoOp,
  isWrite,
  listUsedTables,
  matchStatements,
  reads,
  writes,
} from '../observation/statement.ts';
import { isTime } from '../observation/words.ts';

export function isEmptyCache({ row, found }: Mismatch, serialStates: readonly State[]): boolean {
  const exists = (written: Row | undefined): boolean =>
    (written === undefined ? row.before : written.after) !== null;
  if (row.kind !== 'key' || exists(found)) return false;
  if (expires(row)) return true;
  return row.id !== undefined && serialStates.some((state) => !exists(findRow(state, row)));
}

/** Whether a new row with a generated key stands in the place of another such row. */
export function isOtherEntry({ found, expected, row }: Mismatch): boolean {
  return ![found, expected].includes(undefined) && row.id === undefined;
}

/**
 * Whether the requests write the table only before they have read any of the data that they go on to change, and never
 * read it.
 */
export function isWrittenBeforeReads(place: InTable, run: Observation, changed: State): boolean {
  if (run.sent.some((statement) => reads(statement, place))) return false;
  if (!run.sent.some((statement) => writes(statement, place))) return false;
  const tables = listTables(changed);
  return run.requests.every((_, position) => {
    const statements = listStatements(run, position);
    const lastWrite = statements.findLastIndex((statement) => writes(statement, place));
    const firstRead = statements.findIndex((statement) => tables.some((table) => reads(statement, table)));
    return lastWrite < Math.max(0, firstRead);
  });
}

/**
 * The statements in which a request has lost a race: from its first read of the contested data to the statement that
 * has told it so. What it writes before and afterwards, it would write for any other refusal too.
 *
 * @param alone the loser's statements when it runs alone
 * @param contested the tables that either request changes, except caches and those in which the loser has left data
 */
export function listLosingStatements(
  statements: readonly ObservedStatement[],
  alone: readonly ObservedStatement[],
  contested: readonly InTable[],
): readonly ObservedStatement[] {
  const counterparts = matchStatements(statements, alone);
  const writesContested = (statement: ObservedStatement): boolean =>
    contested.some((table) => writes(statement, table));
  // A reply that comes only after the request has left out its work has not stopped it.
  const sent = new Set(counterparts);
  const omittedAt = alone.findLastIndex((statement) => !sent.has(statement) && writesContested(statement));
  const beforeOmission = new Set(omittedAt < 0 ? alone : alone.slice(0, omittedAt));
  const pairs = statements.flatMap((raced, at) =>
    counterparts[at] ? { raced, serial: counterparts[at] } : [],
  );
  const refusal =
    statements.find((raced, at) => hasFailed(raced) && counterparts[at]?.reply.status !== 'error') ??
    pairs
      .filter(({ raced, serial }) => isNoOp(raced) && !isNoOp(serial))
      .find(({ raced }) => writesContested(raced))?.raced ??
    pairs.findLast(({ raced, serial }) => beforeOmission.has(serial) && !hasSameReply(raced, serial))?.raced;
  if (refusal === undefined) return statements;
  const tables = [...contested, ...listUsedTables(refusal)];
  const untilRefusal = statements.slice(0, statements.indexOf(refusal) + 1);
  const firstRead = untilRefusal.findIndex((statement) => tables.some((table) => reads(statement, table)));
  return firstRead < 0 ? [refusal] : untilRefusal.slice(firstRead);
}

/** Whether only calls or keys are wrong in the service of the fault, and the request has written more elsewhere. */
export function hasRecordedError(
  trial: Observation,
  alone: Observation,
  mismatches: readonly Mismatch[],
): boolean {
  const isElsewhere = ({ service }: { readonly service: string }): boolean => service !== broken;
  const broken = findDisturbed(trial)?.service;
  const kinds = mismatches.filter((mismatch) => !isElsewhere(mismatch)).map(({ row }) => row.kind);
  if (kinds.length === 0 || kinds.includes('row')) return false;
  // The target may ignore the table, so the statements count too.
  const counterparts = matchStatements(trial.sent, alone.sent);
  const further = trial.sent.filter((_, at) => counterparts[at] === undefined);
  return further.filter(isElsewhere).some(isWrite) || !mismatches.filter(isElsewhere).every(isMissing);
}

/** Takes a difference in a queue. */
export function isJobAttempt(mismatch: Mismatch): boolean {
  if (mismatch.row.kind === 'key') return true;
  const byColumn = mismatch.columns.map((column) => ({ ...mismatch, columns: [column] }));
  return byColumn.filter(goesFurther).every(isEntryOrCount);
}

/** Whether the run has moved an amount further than the other run has, or in the other direction. */
export function isOutOfRange({ found, expected, row }: Mismatch, column: string): boolean {
  const [before, is, serial] = [row.before, found?.after, expected?.after].map((side) =>
    Number(side?.[column]),
  );
  return is < Math.min(before, serial) || is > Math.max(before, serial);
}

/** A further row, an amount that has moved on, or a list that has grown. Another status or token is none of those. */
export function goesFurther({ found, expected, columns }: Mismatch): boolean {
  if (found === undefined) return false;
  if (expected === undefined) return true;
  return columns.some((name) => exceeds(found.after?.[name], expected.after?.[name], found.before?.[name]));
}

function exceeds(found: unknown, expected: unknown, before: unknown): boolean {
  if (Array.isArray(found) && Array.isArray(expected) && found.length !== expected.length)
    return exceeds(found.length, expected.length, Array.isArray(before) ? before.length : 0);
  if (typeof found === 'object' && found !== null)
    return Object.entries(found).some(([name, value]) =>
      exceeds(value, Reflect.get(Object(expected), name), Reflect.get(Object(before), name)),
    );
  const step = Number(expected) - Number(before ?? 0);
  if (!Number.isNaN(step)) return !isTime(String(found)) && step * (Number(found) - Number(expected)) > 0;
  const start = typeof before === 'string' ? before : '';
  if (typeof expected !== 'string' || expected === start) return false;
  return found === expected + expected.slice(start.length);
}
