/**
 * Limits the rows that the judge examines when it looks for the cause of a race. To examine one row takes a pass over
 * all rows, and a request may write 100,000 rows. Whether the data is wrong is always decided on all rows.
 */
import type { TableRef } from '../observation/state.ts';

/** A higher limit could find a better name for a race in a bulk write, and would take more time. */
const ROWS_PER_TABLE_MAX = 20;

const samplesByList = new WeakMap<readonly TableRef[], TableRef[]>();

/** Returns the first rows of each table, in their original order. The caller must not change either list. */
export function sampleRows<Item extends TableRef>(rows: readonly Item[]): Item[] {
  // The cached sample was taken from this very list, so its items have the list's type.
  return samplesByList.getOrInsertComputed(rows, () => takeSample(rows)) as Item[];
}

function takeSample(rows: readonly TableRef[]): TableRef[] {
  const sample: TableRef[] = [];
  const countsByTable = new Map<string, number>();
  for (const row of rows) {
    const count = countsByTable.get(row.table) ?? 0;
    countsByTable.set(row.table, count + 1);
    if (count < ROWS_PER_TABLE_MAX) sample.push(row);
  }
  return sample;
}
