/**
 * Reads the most recently written rows of a test's databases, the latest first, as material for variants. The rows are
 * cached, so create a new instance whenever the data has changed.
 */
import type { SqlLog, StoredRow } from '../../../../databases/change.ts';
import { type TableRef, toTableKey } from '../../../observation/state.ts';
import { takeDistinct } from './memory.ts';
import { type Lookup, type Sample, type TableAccess, toColumnKey } from './sample.ts';

export class StoredRows {
  readonly #databasesByService: Sample['databasesByService'];
  readonly #logsByService: ReadonlyMap<string, SqlLog>;
  readonly #rowsByTable = new Map<string, Promise<StoredRow[]>>();

  /** @param sample a request whose databases are read */
  constructor(sample: Sample, logsByService: ReadonlyMap<string, SqlLog>) {
    this.#databasesByService = sample.databasesByService;
    this.#logsByService = logsByService;
  }

  async listMatching(access: TableAccess): Promise<StoredRow[]> {
    const rows = await this.#listRows(access);
    return rows.filter((row) => countFailedConditions(row, access) === 0);
  }

  /**
   * Lists the distinct values in the columns of these lookups. Rows that meet the statement's other conditions come
   * first. For `team_id = 2 AND user_id = 22`, the members of team 2 come before all other users.
   */
  async listValues(lookups: readonly Lookup[]): Promise<string[]> {
    const values: string[] = [];
    for (const lookup of takeDistinct(lookups, Infinity, toColumnKey)) {
      const rows = await this.#listRows(lookup);
      const countFailures = (row: StoredRow): number => countFailedConditions(row, lookup, lookup.column);
      for (const row of rows.toSorted((a, b) => countFailures(a) - countFailures(b)))
        values.push(...readCell(row, lookup.column));
    }
    return [...new Set(values)];
  }

  /** Returns one list of values for each column of the table. */
  async listColumns(table: TableRef): Promise<string[][]> {
    const rows = await this.#listRows(table);
    const columns = Object.keys(rows.at(0)?.values ?? {});
    return columns.map((column) => rows.flatMap((row) => readCell(row, column.toLowerCase())));
  }

  #listRows(tableRef: TableRef): Promise<StoredRow[]> {
    const { service, table } = tableRef;
    const database = this.#databasesByService.get(service);
    const read = async (): Promise<StoredRow[]> =>
      (await this.#logsByService.get(service)?.listRows(table, database)) ?? [];
    return this.#rowsByTable.getOrInsertComputed(toTableKey(tableRef), read);
  }
}

/**
 * Returns a list with the cell's value as text. It is empty if the row lacks the column, or the value is null or JSON.
 *
 * @param column in lower case, as parsed statements have it
 */
function readCell({ values }: StoredRow, column: string): string[] {
  const cells = Object.entries(values).filter(([name]) => name.toLowerCase() === column);
  return cells.flatMap(([, value]) => (typeof value === 'object' ? [] : String(value)));
}

/** A condition on a column that the row lacks belongs to another table of a join, and does not count as failed. */
function countFailedConditions(row: StoredRow, { picks }: TableAccess, ignoredColumn?: string): number {
  const failed = Object.entries(picks).filter(([column, values]) => {
    if (column === ignoredColumn) return false;
    return readCell(row, column).some((cell) => !values.includes(cell));
  });
  return failed.length;
}
