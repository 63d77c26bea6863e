/** Unpacks a whole history, which the page itself never does. */
import { entryAt, packedEntries, type HistoryColumns } from '../../../../../reports/html/page/columns.ts';

export function unpackHistory(columns: HistoryColumns) {
  const entries = packedEntries(columns);
  return Array.from(columns.index, (_, place) => entryAt(entries, place));
}
