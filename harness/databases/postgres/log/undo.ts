/**
 * Undoes entries of the log, in one round trip and one transaction. It deletes the rows that were added and then
 * inserts those that were removed, which no unique constraint can refuse. It finds rows by their `ctid` (place), so it
 * needs neither a key nor a scan.
 */
import { type Effect, mapInSlices, sumEffect } from '../../sql/rows.ts';
import type { Relation } from './catalog.ts';
import { ORDERED, writeInsert, writeSort } from './order.ts';
import { type Entry, quote } from './sql.ts';

type Query = <Result>(text: string) => Promise<Result[]>;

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

  /**
   * @param finalStatement runs in the same transaction, and may be empty
   * @param mustScan whether to search whole tables, because the logged places may be wrong
   */
  async revert(
    tables: ReadonlyMap<Relation, Entry[]>,
    finalStatement: string,
    mustScan: boolean,
  ): Promise<void> {
    const statements: string[] = [];
    const inserted: Entry[][] = [];
    for (const [table, entries] of tables) {
      const { added, removed } = await sumEffect(entries);
      const scans = mustScan || this.#sorted.has(table.oid);
      const steps: string[] = [];
      if (added.length > 0) {
        const places = scans ? [] : await this.#listPlaces(entries);
        steps.push(await this.#writeExecute(table, writeDelete(table, scans), added, places));
      }
      if (removed.length > 0)
        steps.push(await this.#writeExecute(table, `${writeInsert(table)} RETURNING ctid`, removed));
      steps.push(...(await this.#writeSort(table, entries)));
      if (steps.length > 0)
        statements.push(writeUnpublished(table, writeWithoutHooks(table, steps.join(';'))));
      inserted.push(removed);
    }
    if (statements.length === 0 && finalStatement === '') return;
    const results = await this.#query<{ ctid?: string; sorted?: number }>(
      [...statements, finalStatement].join(';'),
    );
    for (const { sorted } of results) if (sorted !== undefined) this.#sorted.add(sorted);
    // The inserts return their places in the order of their rows.
    const filled = results.flatMap(({ ctid }) => ctid ?? []);
    const ids = await mapInSlices(inserted.flat(), identify);
    for (const [id, places] of Map.groupBy(filled, (_, at) => ids[at])) this.#places.set(id, places);
  }

  /** Where the added rows may be: at their logged places, or where an earlier undo has put them back. */
  async #listPlaces(entries: readonly Entry[]): Promise<string[]> {
    const logged = entries.filter(({ kind }) => kind === 'added');
    const refilled = [...new Set(await mapInSlices(logged, identify))].flatMap(
      (id) => this.#places.get(id) ?? [],
    );
    return [...logged.map(({ place }) => place), ...refilled];
  }

  /** Restores the physical order of rows (order.ts). Returns no statement if no row has moved, or too many have. */
  async #writeSort(table: Relation, entries: readonly Entry[]): Promise<string[]> {
    if (entries.every(({ kind }) => kind === 'added')) return [];
    const { removed: moved } = await sumEffect(entries, ({ place, text }) => `${place}${text}`);
    if (moved.length === 0 || moved.length > ORDERED.rows) return [];
    const name = await this.#define(writeSort(table), 'CREATE FUNCTION _splitbrain.');
    const places = moved.map(({ place }) => place);
    const call = `_splitbrain.${name}(${await writeArguments(moved, places)})`;
    return [`SELECT ${table.oid} AS sorted WHERE ${call}`];
  }

  async #writeExecute(table: Relation, text: string, rows: Entry[], places: string[] = []): Promise<string> {
    const name = await this.#define(`(text[], tid[]) AS ${text}`, 'PREPARE ', table);
    return `EXECUTE ${name} (${await writeArguments(rows, places)})`;
  }

  /** Creates a prepared statement or a function on first use, and returns its name. `start` precedes the name. */
  async #define(text: string, start: string, table?: Relation): Promise<string> {
    const name = this.#names.get(text) ?? `undo_${this.#names.size}`;
    const statement = `${start}${name} ${text}`;
    if (!this.#names.has(text)) await this.#query(table ? writeWithoutHooks(table, statement) : statement);
    this.#names.set(text, name);
    return name;
  }
}

/** The entries whose undo has this effect. Their places put the added rows after all others, in their own order. */
export function invert({ added, removed }: Effect<Entry>): Entry[] {
  const moveToEnd = (place: string): string => place.replace(/\d+/, (page) => String(Number(page) + 2 ** 31));
  return [
    ...removed.map((entry): Entry => ({ ...entry, kind: 'added' })),
    ...added.map((entry): Entry => ({ ...entry, kind: 'removed', place: moveToEnd(entry.place) })),
  ];
}

const identify = ({ relation, text }: Entry): string => `${relation}${text}`;

async function writeArguments(rows: readonly Entry[], places: readonly string[]): Promise<string> {
  const texts = await mapInSlices(rows, ({ text }) => `"${text.replaceAll(/["\\]/g, '\\$&')}"`);
  return [texts, places.map((place) => `"${place}"`)].map((list) => quote(`{${list.join()}}`)).join();
}

/**
 * Deletes one row for each of the texts $1, looking only at the places $2 unless it must scan the table.
 *
 * A join would take quadratic time, because the cached plan expects a few rows. So wanted and found rows are sorted
 * together by text, with the wanted ones first. For a found row, `copy` numbers it among its duplicates, and
 * `seen - copy` is the number of wanted rows with that text.
 */
function writeDelete({ sqlName, name, columns }: Relation, mustScan: boolean): string {
  const text = `ROW(${columns.map((column) => `r.${column}`).join()})::text COLLATE "C"`;
  return `
    WITH deleted AS (
      DELETE FROM ONLY ${sqlName} WHERE ctid = ANY (ARRAY(
        SELECT place FROM (
          SELECT place, count(place) OVER so_far AS copy, count(*) OVER so_far AS seen FROM (
            SELECT ${text}, NULL::tid FROM unnest($1::${sqlName}[]) r
            UNION ALL SELECT ${text}, ctid FROM ONLY ${sqlName} r ${mustScan ? '' : 'WHERE ctid = ANY ($2)'}
          ) wanted_and_found (text, place)
          WINDOW so_far AS (PARTITION BY text ORDER BY place DESC NULLS FIRST ROWS UNBOUNDED PRECEDING)) counted
        WHERE copy BETWEEN 1 AND seen - copy))
      RETURNING 1)
    SELECT _splitbrain.expect(count(*) = cardinality($1), ${quote(name)}) FROM deleted`;
}

/** Switches off the application's triggers and rules that fire even on a replica. No other session sees that. */
function writeWithoutHooks({ sqlName, hooks }: Relation, statements: string): string {
  const active = hooks.filter(({ mode }) => mode === 'A' || mode === 'R');
  const alter = `ALTER TABLE ONLY ${sqlName}`;
  return [
    ...active.map(({ name }) => `${alter} DISABLE ${name}`),
    statements,
    ...active.map(({ name, mode }) => `${alter} ENABLE ${mode === 'A' ? 'ALWAYS' : 'REPLICA'} ${name}`),
  ].join(';');
}

/** Lets the statements delete from a table without a replica identity. No other session sees that. */
function writeUnpublished({ publications }: Relation, statements: string): string {
  const publish = (...more: string[]): string[] =>
    publications.map(
      ({ name, others }) => `ALTER PUBLICATION ${name} SET (publish = '${[...others, ...more].join()}')`,
    );
  return [...publish(), statements, ...publish('delete')].join(';');
}
