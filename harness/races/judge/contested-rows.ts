/**
 * Looks for the cause of a race in the existing rows that both requests change. Such a row need not look wrong: a
 * voucher that was redeemed twice looks like one that was redeemed once, and only the second gift shows the bug. These
 * heuristics only choose the name and the remedy of a finding.
 */
import { type Row, findRow, isDeleted, isInserted } from '../observation/state.ts';
import type { Cause, CauseKind } from './cause.ts';
import type { RaceEvidence } from './checks.ts';
import { sampleRows } from './sample-rows.ts';

/** Matches a value that looks like a status, such as `open` or `in progress`. */
const STATUS_VALUE = /^[a-z][\w -]*$/i;

/** Returns a cause for each row or column that both requests use up, move to another status, or overwrite. */
export function classifyContestedRows(race: RaceEvidence): Cause[] {
  const [firstAlone, secondAlone] = race.aloneStates;
  return sampleRows(firstAlone).flatMap((row): Cause[] => {
    const counterpart = isInserted(row) ? undefined : findRow(secondAlone, row);
    if (counterpart === undefined) return [];
    if (isDeleted(row) && isDeleted(counterpart)) return [{ kind: 'used twice', row }];
    // One request has changed a row without noticing that the other request deletes it.
    if (isDeleted(row) || isDeleted(counterpart)) return [{ kind: 'stale check', row }];
    const sharedColumns = [...row.cells.keys()].filter((column) => counterpart.cells.has(column));
    return sharedColumns.flatMap((column) => {
      const kind = classifyContestedColumn(row, counterpart, column, race);
      return kind === undefined ? [] : { kind, row, column };
    });
  });
}

/** `row` and `counterpart` are the same row, as each request alone leaves it. Both requests write the column. */
function classifyContestedColumn(
  row: Row,
  counterpart: Row,
  column: string,
  { trialState, hasBypassedCheck }: RaceEvidence,
): CauseKind | undefined {
  const oldValue = row.before?.[column];
  // A column such as `used` or `used_at` can be set only once.
  if (oldValue === null || typeof oldValue === 'boolean') return 'used twice';
  if (typeof oldValue === 'string' && STATUS_VALUE.test(oldValue)) return 'stale check';
  // For example, both requests have taken the last item, and each has set the stock to 0.
  const valueAfterRace = findRow(trialState, row)?.cells.get(column);
  const hasEffectOfOneRequest = [row, counterpart].some(({ cells }) => cells.get(column) === valueAfterRace);
  return hasBypassedCheck && hasEffectOfOneRequest ? 'lost update' : undefined;
}
