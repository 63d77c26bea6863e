/**
 * A copy of all rows of a MySQL server. Cascades and TRUNCATE fire no triggers, so only a copy can tell what they have
 * removed. The triggers merely say where to look for a difference.
 */
import { UsageError } from '../../../base/errors.ts';
import type { JsonObject } from '../../../base/json.ts';
import { LIMITS } from '../../../base/limits.ts';
import { quoteName } from '../client.ts';
import type { Table } from './catalog.ts';
import type { Session } from './session.ts';
import { QUEUE, type QueueEntry } from './triggers.ts';
import { type Value, toJson, writeKey, writeMatch, writeRead, writeValue } from './values.ts';

/** The limits for one statement, which must fit into a packet. */
const BATCH = { items: 500, characters: 500_000 };

/**
 * Rows by their key (`writeKey`). A row is one line of JSON with its values. A table without a `lookup` has the lines
 * of all its rows under the empty key, so an undo restores their order too.
 */
type Rows = Map<string, string>;
/** Some rows of some tables, by `Table.id`. */
export type Patch = Map<string, Rows>;

/** In a patch, this value says that the key has no row. */
const NO_ROW = '';

export const splitRows = (lines: string): string[] => (lines === NO_ROW ? [] : lines.split('\n'));

export function parseRow({ columns }: Table, line: string): JsonObject {
  const values = JSON.parse(line) as Value[];
  return Object.fromEntries(columns.map((column, at) => [column.name, toJson(column, values[at])]));
}

export function writeDelete({ sqlName, lookup, columns }: Table, line: string): string {
  const values = JSON.parse(line) as Value[];
  const conditions = (lookup.length > 0 ? lookup : columns).map(
    (column) => `${quoteName(column.name)} <=> ${writeValue(column, values[columns.indexOf(column)])}`,
  );
  return `DELETE FROM ${sqlName} WHERE ${conditions.join(' AND ')} LIMIT 1`;
}

export class Mirror {
  readonly #service: string;
  readonly #session: Session;
  readonly #copy: Patch = new Map();

  constructor(service: string, session: Session) {
    this.#service = service;
    this.#session = session;
  }

  get(tableId: string, key: string): string {
    return this.#copy.get(tableId)?.get(key) ?? NO_ROW;
  }

  listLatest(tableId: string, count: number): string[] {
    const latest = [...(this.#copy.get(tableId)?.values() ?? [])].slice(-count);
    return latest.flatMap(splitRows).slice(-count).reverse();
  }

  /** Updates the copy from one snapshot of the committed data. Returns the patch that undoes this update. */
  async refresh(tables: readonly Table[], { readsAll }: { readsAll: boolean }): Promise<Patch> {
    const found: Patch = new Map();
    await this.#session.inTransaction(async () => {
      const entries = Map.groupBy(await this.#takeQueue(), ({ tableId }) => tableId);
      const cascaded = findCascaded(tables, ({ id }) =>
        entries.get(id)?.some((entry) => entry.mayCascade === 1),
      );
      let rowsLeft = LIMITS.mysqlRows.most;
      for (const table of tables) {
        const keys = new Set(
          entries.get(table.id)?.flatMap(({ oldKey, newKey }) => [oldKey ?? [], newKey ?? []].flat()),
        );
        // A rollback empties the queue, but leaves the rows of a table without transactions.
        const isWhole = readsAll || !table.hasTransactions || cascaded.has(table) || keys.size > BATCH.items;
        if (!isWhole && keys.size === 0) continue;
        const { rows, count } = await this.#read(table, isWhole ? undefined : [...keys], rowsLeft);
        found.set(table.id, rows);
        rowsLeft -= count;
      }
    });
    if (readsAll) for (const id of this.#copy.keys()) if (!found.has(id)) this.#copy.delete(id);
    return this.#apply(found);
  }

  /** Applies the patch to the server. An UPDATE could violate a unique key, or fire ON UPDATE, so it reinserts rows. */
  async write(tables: readonly Table[], patch: Patch): Promise<void> {
    if (patch.size === 0) return;
    const session = this.#session;
    await session.inTransaction(async () => {
      for (const { id, sqlName, lookup, columns } of tables) {
        const rows = patch.get(id);
        if (rows === undefined) continue;
        for (const keys of toBatches([...rows.keys()]))
          await session.query(`DELETE FROM ${sqlName} WHERE ${writeMatch(lookup, keys)}`);
        const names = columns.map(({ name }) => quoteName(name));
        const tuples = [...rows.values()].flatMap(splitRows).map((row) => {
          const values = JSON.parse(row) as Value[];
          const literals = columns.map((column, at) =>
            column.isComputed ? 'DEFAULT' : writeValue(column, values[at]),
          );
          return `(${literals.join()})`;
        });
        for (const batch of toBatches(tuples))
          await session.query(`INSERT INTO ${sqlName} (${names.join()}) VALUES ${batch.join()}`);
      }
    });
    this.#apply(patch);
  }

  async #takeQueue(): Promise<QueueEntry[]> {
    const entries = await this.#session.query<QueueEntry>(`SELECT * FROM ${QUEUE}`);
    // One DELETE per id, because with a list of ids the server may scan the queue, and wait for open transactions.
    for (const batch of toBatches(entries.map(({ id }) => `DELETE FROM ${QUEUE} WHERE id = ${id}`)))
      await this.#session.query(batch.join(';'));
    return entries;
  }

  /** Without `keys`, it reads the whole table. */
  async #read(
    table: Table,
    keys: string[] | undefined,
    rowsLeft: number,
  ): Promise<{ rows: Rows; count: number }> {
    const { id, sqlName, lookup, columns } = table;
    const expressions = [writeKey(lookup), ...columns.map((column) => writeRead(column))];
    const list = expressions.map((expression, at) => `${expression} AS c${at}`);
    const found = await this.#session.query<Record<string, Value | Buffer>>(
      `SELECT ${list.join()} FROM ${sqlName} WHERE ${keys ? writeMatch(lookup, keys) : 'TRUE'} LIMIT ${rowsLeft + 1}`,
    );
    if (found.length > rowsLeft)
      throw new UsageError(
        `${this.#service}: races works with at most ${LIMITS.mysqlRows.words}, and the table ${table.name} goes ` +
          'beyond that; let the application work on less data',
      );
    const rows: Rows = new Map();
    // Each expected row counts as deleted, unless the query has found it.
    for (const key of keys ?? this.#copy.get(id)?.keys() ?? []) rows.set(key, NO_ROW);
    for (const { c0: key, ...values } of found) {
      const line = JSON.stringify(
        Object.values(values).map((value) => (Buffer.isBuffer(value) ? value.toString('hex') : value)),
      );
      const earlier = rows.get(String(key)) ?? NO_ROW;
      rows.set(String(key), earlier === NO_ROW ? line : `${earlier}\n${line}`);
    }
    return { rows, count: found.length };
  }

  /** Changes the copy, and returns the patch that takes that back. */
  #apply(patch: Patch): Patch {
    const inverse: Patch = new Map();
    for (const [id, rows] of patch) {
      const copy = this.#copy.getOrInsertComputed(id, () => new Map());
      for (const [key, lines] of rows) {
        const before = this.get(id, key);
        if (lines !== before) inverse.getOrInsertComputed(id, () => new Map()).set(key, before);
        if (lines === NO_ROW) copy.delete(key);
        else copy.set(key, lines);
      }
    }
    return inverse;
  }
}

/** The tables that a cascade may have reached, at any depth. */
function findCascaded(tables: readonly Table[], isStart: (table: Table) => unknown): Set<Table> {
  const listChildren = ({ cascades }: Table): Table[] =>
    tables.filter(({ sqlName }) => cascades.some(({ child }) => child === sqlName));
  const reached = new Set(tables.filter(isStart).flatMap(listChildren));
  for (const table of reached) for (const child of listChildren(table)) reached.add(child);
  return reached;
}

function* toBatches(items: readonly string[]): Generator<string[]> {
  let batch: string[] = [];
  let characters = 0;
  for (const item of items) {
    batch.push(item);
    characters += item.length;
    if (batch.length < BATCH.items && characters < BATCH.characters) continue;
    yield batch;
    batch = [];
    characters = 0;
  }
  if (batch.length > 0) yield batch;
}
