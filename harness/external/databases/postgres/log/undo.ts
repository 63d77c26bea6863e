/**
 * Takes entries of the log back, in one round trip and one transaction. It deletes the rows that were added and then
 * inserts those that were removed, which no unique constraint can refuse. It finds rows by their physical place, so it
 * needs neither a key nor a scan.
 */
import type pg from 'pg';
import { mapInSlices, sumEffect } from '../../rows.ts';
import { ORDERED, writeSort } from './order.ts';
import type { Entry, Row } from './rows.ts';
import { type Shape, writeUnpublished } from './shapes.ts';
import * as sql from './sql.ts';

export type Table = sql.Relation & Shape;
type Query = <Result extends pg.QueryResultRow>(text: string) => Promise<Result[]>;

export class Undoer {
  readonly #query: Query;
  /** Where an undo has put rows back, by their table and text. A wrong place costs only a scan. */
  readonly #places = new Map<string, string[]>();
  /** The small tables that have been sorted, so that the log no longer knows the places of their rows. */
  readonly #sorted = new Set<number>();
  /** The names of prepared statements and functions, by their text. Planning would cost more than running. */
  readonly #names = new Map<string, string>();

  /** @param query returns the rows of all its statements */
  constructor(query: Query) {
    this.#query = query;
  }

  /** `last` are further statements for the same transaction. With `scans`, it does not trust the places. */
  async revert(tables: ReadonlyMap<Table, Entry[]>, last: readonly string[], scans: boolean): Promise<void> {
    const statements: string[] = [];
    const inserted: Row[][] = [];
    for (const [table, entries] of tables) {
      const { added, removed } = await sumEffect(entries);
      const isScanned = scans || this.#sorted.has(table.oid);
      const own = [
        ...(added.length > 0 ? [await this.#writeDelete(table, added, isScanned ? undefined : entries)] : []),
        ...(removed.length > 0
          ? [await this.#writeExecute(table, `${sql.writeInsert(table)} RETURNING ctid`, removed, [])]
          : []),
        ...(await this.#writeSort(table, entries)),
      ];
      if (own.length > 0)
        statements.push(writeUnpublished(table, sql.writeWithoutHooks(table, own.join(';'))));
      inserted.push(removed);
    }
    if (statements.length + last.length === 0) return;
    const results = await this.#query<{ ctid?: string; sorted?: number }>([...statements, ...last].join(';'));
    for (const { sorted } of results) if (sorted !== undefined) this.#sorted.add(sorted);
    const filled = results.flatMap(({ ctid }) => ctid ?? []);
    const renewed = new Set<string>();
    await mapInSlices(inserted.flat(), (row, at) => {
      const id = identify(row);
      if (renewed.has(id)) this.#places.get(id)?.push(filled[at]);
      else this.#places.set(id, [filled[at]]);
      renewed.add(id);
    });
  }

  /** Without `entries`, it scans the table. */
  async #writeDelete(table: Table, rows: Row[], entries: readonly Entry[] | undefined): Promise<string> {
    const logged = (entries ?? []).filter(({ kind }) => kind === 'added');
    const texts = new Set<string>();
    const places = await mapInSlices(logged, (entry) => {
      const refilled = texts.has(entry.text) ? undefined : this.#places.get(identify(entry));
      if (refilled !== undefined) texts.add(entry.text);
      return [entry.place, ...(refilled ?? [])];
    });
    return this.#writeExecute(table, sql.writeDelete(table, entries === undefined), rows, places.flat());
  }

  async #writeSort(table: Table, entries: readonly Entry[]): Promise<string[]> {
    if (entries.every(({ kind }) => kind === 'added')) return [];
    const { removed: moved } = await sumEffect(entries, ({ place, text }) => `${place}${text}`);
    if (moved.length === 0 || moved.length > ORDERED.rows) return [];
    const name = await this.#define(writeSort(table), (own) => `CREATE FUNCTION _splitbrain.${own}`);
    const places = moved.map(({ place }) => place);
    return [
      `SELECT ${table.oid} AS sorted WHERE _splitbrain.${name}(${await writeArguments(moved, places)})`,
    ];
  }

  async #writeExecute(table: Table, text: string, rows: readonly Row[], places: string[]): Promise<string> {
    const name = await this.#define(`(text[], tid[]) AS ${text}`, (own) => `PREPARE ${own}`, table);
    return `EXECUTE ${name} (${await writeArguments(rows, places)})`;
  }

  async #define(text: string, writeStart: (name: string) => string, table?: Table): Promise<string> {
    const name = this.#names.get(text) ?? `undo_${this.#names.size}`;
    const statement = `${writeStart(name)} ${text}`;
    if (!this.#names.has(text))
      await this.#query(table ? sql.writeWithoutHooks(table, statement) : statement);
    this.#names.set(text, name);
    return name;
  }
}

const identify = ({ relation, text }: Row): string => `${relation}${text}`;

async function writeArguments(rows: readonly Row[], places: readonly string[]): Promise<string> {
  const texts = await mapInSlices(rows, ({ text }) => `"${text.replaceAll(/["\\]/g, '\\$&')}"`);
  return [texts, places.map((place) => `"${place}"`)].map((list) => sql.quote(`{${list.join()}}`)).join();
}
