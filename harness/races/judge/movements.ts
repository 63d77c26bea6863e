/**
 * Tells whether a request that has stopped halfway has lost or created something, such as money. Many requests commit
 * in parts without harm: a sign-up stores the user, and fails before it stores the session. So a partial result is a
 * failure only if its two halves visibly belong together, like the debit and the credit of a transfer.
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

/** The change of one number by one write. */
interface Movement {
  readonly write: Mismatch;
  readonly column: string;
  /** The names of the properties that lead to the number, if the column holds an object. */
  readonly path: readonly string[];
  readonly delta: number;
  /**
   * - `counter`: the statement adds exactly 1, as in `SET views = views + 1`.
   * - `amount`: the statement adds anything else, or subtracts, as in `SET stock = stock - 1`.
   * - `assigned`: the statement sets a given value, as in `SET balance = 80`.
   * - `inserted`: the number is a given value in a new row.
   */
  readonly kind: 'counter' | 'amount' | 'assigned' | 'inserted';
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
  for (const madeMovement of made.flatMap((write) => listMadeMovements(write, evidence))) {
    const counterpart = missingMovements.find((movement) =>
      areCounterparts(madeMovement, movement, evidence),
    );
    if (counterpart !== undefined) return { madeWrite: madeMovement.write, missingWrite: counterpart.write };
  }
  return undefined;
}

/** Whether the expected write only increments counters. */
export function isCounterWrite(write: Mismatch, evidence: Evidence): boolean {
  const movements = listExpectedMovements(write, evidence);
  return movements.some(isCounter) && !movements.some(isAmount);
}

/** Whether the expected write raises or lowers an amount in one of the differing columns. */
export function isAmountWrite(write: Mismatch, evidence: Evidence): boolean {
  const amounts = listExpectedMovements(write, evidence).filter(isAmount);
  return amounts.some(({ column }) => write.columns.includes(column));
}

const isCounter = ({ kind }: Movement): boolean => kind === 'counter';
const isAmount = ({ kind }: Movement): boolean => kind === 'amount';
const isArithmetic = (movement: Movement): boolean => isCounter(movement) || isAmount(movement);
const areOpposite = (a: Movement, b: Movement): boolean => a.delta * b.delta < 0;

function areCounterparts(made: Movement, missing: Movement, evidence: Evidence): boolean {
  const isSameRow = made.write.found === missing.write.found;
  const isSameNumber = isSameRow && made.column === missing.column && equal(made.path, missing.path);
  if (isSameNumber) return false;
  if (isArithmetic(made) && isArithmetic(missing)) return areDebitAndCredit(made, missing);
  return areRelatedBySize(made, missing, evidence);
}

/** A debit and its credit need not be equal, because of fees and exchange rates. */
function areDebitAndCredit(made: Movement, missing: Movement): boolean {
  // A counter in another table is probably a statistic, unless it is the missing credit for a debit of exactly 1.
  const looksLikeStatistic = isCounter(made) || (isCounter(missing) && made.delta !== -1);
  return areOpposite(made, missing) && (isSameTable(made.write, missing.write) || !looksLikeStatistic);
}

/** If the application has computed a value itself, only an equal size can show that two movements belong together. */
function areRelatedBySize(made: Movement, missing: Movement, { profile }: Evidence): boolean {
  // Flags and versions also move by one, so only a larger size is unlikely to be equal by chance.
  const size = Math.abs(made.delta);
  if (size <= 1 || !isClose(size, Math.abs(missing.delta))) return false;
  // A line in a log may name an amount that is then never moved.
  const isInsertElsewhere = made.kind === 'inserted' && !isSameTable(made.write, missing.write);
  if (isInsertElsewhere && !profile.isRead(made.write)) return false;
  // A new row may record the change of an existing row with either sign, as an entry in a ledger does.
  const isExactlyOneInserted = (made.kind === 'inserted') !== (missing.kind === 'inserted');
  return areOpposite(made, missing) || isExactlyOneInserted;
}

/** Subtracting decimals leaves an error of rounding. */
const isClose = (a: number, b: number): boolean => Math.abs(a - b) < 1e-6;

/** Finds a debit, as from a stock, together with a missing write that could have been in the same transaction. */
function findUnusedDebit(
  made: readonly Mismatch[],
  missing: readonly Mismatch[],
  evidence: Evidence,
): Halves | undefined {
  const isDebit = (movement: Movement): boolean => isAmount(movement) && movement.delta < 0;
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

function listExpectedMovements(write: Mismatch, evidence: Evidence): Movement[] {
  return listMovements(write, write.row.before, write.expected, evidence);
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
  const arithmeticColumns = alone[0].sent
    .filter((statement) => mayWrite(statement, write))
    .flatMap(({ traits }) => traits.increments ?? []);
  const classify = (column: string, delta: number): Movement['kind'] => {
    if (arithmeticColumns.includes(column.toLowerCase())) return delta === 1 ? 'counter' : 'amount';
    return from === null ? 'inserted' : 'assigned';
  };
  return [...cells].flatMap(([column, cell]) => {
    if (key.includes(column) || REFERENCE.test(column) || hasMask(cell)) return [];
    const deltas = listDeltas([], from?.[column], after[column]);
    return deltas.map(({ path, delta }) => ({ write, column, path, delta, kind: classify(column, delta) }));
  });
}

type Delta = Pick<Movement, 'path' | 'delta'>;

/** Descends into objects, such as a hash of Redis. A number that did not exist before counts as 0. */
function listDeltas(path: readonly string[], before: Json | undefined, after: Json | undefined): Delta[] {
  if (isJsonObject(after))
    return Object.entries(after).flatMap(([name, value]) =>
      listDeltas([...path, name], isJsonObject(before) ? ownField(before, name) : undefined, value),
    );
  const delta = toQuantity(after) - toQuantity(before ?? 0);
  return Number.isNaN(delta) || delta === 0 ? [] : [{ path, delta }];
}

/** A driver may return a decimal as a text. Returns NaN for any other value, and for a time. */
function toQuantity(value: Json | undefined): number {
  const isNumeric = typeof value === 'number' || (typeof value === 'string' && isNumber(value));
  return isNumeric && !isTime(String(value)) ? Number(value) : NaN;
}
