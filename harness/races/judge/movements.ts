/**
 * Tells whether a request that has stopped halfway has lost or created something, such as money. Many requests commit
 * in parts without harm: a sign-up stores the user, and fails before it stores the session. So a partial result is a
 * failure only if its two halves visibly belong together, like the debit and the credit of a transfer.
 *
 * A *movement* is the change of one number by one write. A *counter* is a number that a statement raises by one, such
 * as the views of a page. Any other number that a statement raises or lowers is an *amount*.
 */
import { type Json, equal, isJsonObject, ownField } from '../../base/json.ts';
import {
  type Mismatch,
  type Row,
  isDeleted,
  isInserted,
  isMissingWrite,
  isSameTable,
} from '../observation/state.ts';
import { mayWrite } from '../observation/statement.ts';
import { hasMask, isNumber, isTime } from '../observation/words.ts';
import { type Evidence, groupReadTablesFirst } from './evidence.ts';

/** One write that a request has made, and one write that it has not. */
export interface Halves {
  readonly madeWrite: Mismatch;
  readonly missingWrite: Mismatch;
}

interface Movement {
  readonly write: Mismatch;
  /** The column, followed by the names of the properties if the column holds an object. */
  readonly path: string;
  readonly delta: number;
  /** `computed`: as in `SET stock = stock - 1`. `set`: to a given value. `inserted`: a value of a new row. */
  readonly source: 'computed' | 'set' | 'inserted';
}

/** A reference to another row, such as `user_id` or `userId`, is a number but not a quantity. */
const REFERENCE = /(?:^|_)id$|Id$/;

/** Returns the two writes that show a loss, or undefined if the request may have stopped without harm. */
export function findLoss(
  madeWrites: readonly Mismatch[],
  missingWrites: readonly Mismatch[],
  evidence: Evidence,
): Halves | undefined {
  // No transaction can include a call to another system, so even a correct request may stop before or after a call.
  const isStored = ({ row }: Mismatch): boolean => row.kind !== 'call';
  const made = madeWrites.filter(isStored);
  const missing = missingWrites.filter(isStored);
  return (
    findCounterparts(made, missing, evidence) ??
    findUnusedDebit(made, missing, evidence) ??
    findLostRow(made, missing)
  );
}

/** Finds two writes of which each accounts for the other: a debit and its credit, or an amount and its record. */
export function findCounterparts(
  made: readonly Mismatch[],
  missing: readonly Mismatch[],
  evidence: Evidence,
): Halves | undefined {
  const missingMovements = missing.flatMap((write) => listMissingMovements(write, evidence));
  for (const done of made.flatMap((write) => listMadeMovements(write, evidence))) {
    const undone = missingMovements.find((movement) => areCounterparts(done, movement, evidence));
    if (undone !== undefined) return { madeWrite: done.write, missingWrite: undone.write };
  }
  return undefined;
}

/** Whether the expected write only increments counters. */
export function isCounterWrite(write: Mismatch, evidence: Evidence): boolean {
  const computed = listMovements(write, write.row.before, write.expected, evidence).filter(isComputed);
  return computed.length > 0 && computed.every(isCounter);
}

/** Whether the expected write raises or lowers an amount in one of the differing columns. */
export function isAmountWrite(write: Mismatch, evidence: Evidence): boolean {
  return listMovements(write, write.row.before, write.expected, evidence).some(
    (movement) =>
      isComputed(movement) && !isCounter(movement) && write.columns.includes(movement.path.split('\n')[0]),
  );
}

const isComputed = ({ source }: Movement): boolean => source === 'computed';
const isCounter = (movement: Movement): boolean => isComputed(movement) && movement.delta === 1;

function areCounterparts(done: Movement, undone: Movement, { profile }: Evidence): boolean {
  const isOneTable = isSameTable(done.write, undone.write);
  const isOneCell = done.write.found === undone.write.found && done.path === undone.path;
  if (isOneCell) return false;
  const areOpposite = done.delta * undone.delta < 0;
  if (isComputed(done) && isComputed(undone)) {
    // A debit and its credit need not be equal, because of fees and exchange rates. But `+ 1` in another table is
    // probably a statistic, unless it is the missing credit for a debit of exactly 1.
    const looksLikeStatistic = isCounter(done) || (isCounter(undone) && done.delta !== -1);
    return areOpposite && (isOneTable || !looksLikeStatistic);
  }
  // Flags and versions also move by one, so only a larger size is unlikely to be equal by chance.
  const size = Math.abs(done.delta);
  if (size <= 1 || !isClose(size, Math.abs(undone.delta))) return false;
  // A line in a log may name an amount that is then never moved.
  if (done.source === 'inserted' && !isOneTable && !profile.isRead(done.write)) return false;
  const isRecordOfAmount = (done.source === 'inserted') !== (undone.source === 'inserted');
  return areOpposite || isRecordOfAmount;
}

/** Subtracting decimals leaves an error of rounding. */
const isClose = (a: number, b: number): boolean => Math.abs(a - b) < 1e-6;

/** Finds a debit, as from a stock, together with a missing write that could have been in the same transaction. */
function findUnusedDebit(
  made: readonly Mismatch[],
  missing: readonly Mismatch[],
  evidence: Evidence,
): Halves | undefined {
  const isDebit = (movement: Movement): boolean => isComputed(movement) && movement.delta < 0;
  const isNeeded = (write: Mismatch): boolean =>
    !isCounterWrite(write, evidence) && !evidence.profile.bookkeeping.isOptional(write);
  const unwritten = groupReadTablesFirst(missing.filter(isMissingWrite).filter(isNeeded), evidence).flat();
  for (const madeWrite of made.filter((write) => listMadeMovements(write, evidence).some(isDebit))) {
    const missingWrite = unwritten.find(({ service }) => service === madeWrite.service);
    if (missingWrite !== undefined) return { madeWrite, missingWrite };
  }
  return undefined;
}

/** Finds a row that was to move to another table, and was only deleted. */
function findLostRow(made: readonly Mismatch[], missing: readonly Mismatch[]): Halves | undefined {
  const insertions = missing.filter(({ found, row }) => found === undefined && isInserted(row));
  for (const madeWrite of made.filter(({ row }) => isDeleted(row))) {
    const { before, key } = madeWrite.row;
    const contents = Object.entries(before ?? {}).filter(([column]) => !key.includes(column));
    if (contents.length === 0) continue;
    const missingWrite = insertions.find(
      ({ row }) =>
        !isSameTable(row, madeWrite) &&
        contents.every(([column, value]) => equal(row.after?.[column] ?? null, value)),
    );
    if (missingWrite !== undefined) return { madeWrite, missingWrite };
  }
  return undefined;
}

function listMadeMovements(write: Mismatch, evidence: Evidence): Movement[] {
  return listMovements(write, write.row.before, write.found, evidence);
}

/** Returns the movements that would lead from the trial's row to the expected row. */
function listMissingMovements(write: Mismatch, evidence: Evidence): Movement[] {
  return listMovements(write, write.found?.after ?? write.row.before, write.expected, evidence);
}

/** @param from the values of the row before the movements, or null if it is a new row */
function listMovements(
  write: Mismatch,
  from: Row['before'],
  to: Row | undefined,
  { alone }: Evidence,
): Movement[] {
  if (to === undefined || to.after === null) return [];
  const { after, cells, key } = to;
  const computedColumns = alone[0].sent
    .filter((statement) => mayWrite(statement, write))
    .flatMap(({ traits }) => traits.increments ?? []);
  return [...cells].flatMap(([column, cell]) => {
    if (key.includes(column) || REFERENCE.test(column) || hasMask(cell)) return [];
    const givenSource = from === null ? 'inserted' : 'set';
    const source = computedColumns.includes(column.toLowerCase()) ? 'computed' : givenSource;
    const deltas = listDeltas(column, from?.[column], after[column]);
    return deltas.map(([path, delta]): Movement => ({ write, path, delta, source }));
  });
}

/** Descends into objects, such as a hash of Redis. A number that did not exist before counts as 0. */
function listDeltas(path: string, before: Json | undefined, after: Json | undefined): [string, number][] {
  if (isJsonObject(after))
    return Object.entries(after).flatMap(([name, value]) =>
      listDeltas(`${path}\n${name}`, isJsonObject(before) ? ownField(before, name) : undefined, value),
    );
  const delta = toQuantity(after) - toQuantity(before ?? 0);
  return Number.isNaN(delta) || delta === 0 ? [] : [[path, delta]];
}

/** A driver may return a decimal as a text. Returns NaN for any other value, and for a time. */
function toQuantity(value: Json | undefined): number {
  const isNumeric = typeof value === 'number' || (typeof value === 'string' && isNumber(value));
  return isNumeric && !isTime(String(value)) ? Number(value) : NaN;
}
