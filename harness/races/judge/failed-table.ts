/**
 * Finds the table at which a request has failed in a race. Findings such as `partial commit [cart]` and
 * `concurrent error [cart]` are named after that table, so that all requests that fail there share one finding.
 */
import type { Row } from '../observation/state.ts';
import { type ObservedStatement, hasFailed, reads, writes } from '../observation/statement.ts';
import { sampleRows } from './sample-rows.ts';

/**
 * Prefers the table of a statement that the database has rejected. A request can also fail without such an error, as
 * when a SELECT does not find its row. The result is then the table that the request has touched last. Returns
 * undefined if no statement touches an SQL table in `writtenRows`.
 *
 * @param statements the statements of the failed request
 * @param writtenRows the rows that the requests change. Only the tables of these rows are candidates.
 */
export function findFailedTable(
  statements: readonly ObservedStatement[],
  writtenRows: readonly Row[],
): string | undefined {
  const sqlRows = sampleRows(writtenRows).filter(({ kind }) => kind === 'row');
  for (const statement of [...statements.filter(hasFailed), ...statements.toReversed()]) {
    const touchedRow = sqlRows.find((row) => reads(statement, row) || writes(statement, row));
    if (touchedRow !== undefined) return touchedRow.table;
  }
  return undefined;
}
