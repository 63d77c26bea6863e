/**
 * The log of one database of a PostgreSQL server. Its entries are kept here, so the server's queue stays short. An undo
 * deletes the rows that were added and then inserts those that were removed, which no unique constraint can refuse. It
 * finds rows by their physical place, so it needs neither a key nor a scan.
 */
import assert from 'node:assert/strict';
import type pg from 'pg';
import { getOrInsert } from '../../../base/collections.ts';
import { UsageError } from '../../../base/errors.ts';
import { oneAtATime } from '../../../base/settle.ts';
import type { Change } from '../change.ts';
import { type Effect, type Entry, type Row, identify, listChanges, sumEffects } from './log-rows.ts';
import * as sequences from './log-sequences.ts';
import * as sql from './log-sql.ts';

const LOCK_TIMEOUT = '55P03';
/** How often an undo begins again because the application has written meanwhile. */
const UNDO_ATTEMPTS = 10;

export class DatabaseLog {
  relations: ReadonlyMap<number, sql.Relation> = new Map();
  functions: readonly string[] = [];
  /** Of the whole server, at the last `drain`. */
  databaseNames: readonly string[] = [];
  /** Whether a table has been created or altered since `attach`. */
  isStale = true;
  readonly #service: string;
  readonly #client: pg.Client;
  readonly #inTurn = oneAtATime();
  /** Each has the position at which it was found. */
  readonly #entries: (Entry & { readonly position: number })[] = [];
  /** Where the rows lie that were added since the log was opened. A wrong place costs only a scan. */
  readonly #places = new Map<string, Set<string>>();
  /** The names of prepared statements, by their text. */
  readonly #prepared = new Map<string, string>();
  /** The sequences at each position. */
  readonly #marks = new Map<number, readonly sequences.Sequence[]>();
  #lastValues: sequences.LastValues = new Map();
  /** Of the last `drain`. */
  #position = 0;

  constructor(service: string, client: pg.Client) {
    this.#service = service;
    this.#client = client;
  }

  async query<Result extends pg.QueryResultRow>(text: string, values?: unknown[]): Promise<Result[]> {
    return (await this.#inTurn(() => this.#client.query<Result>(text, values))).rows;
  }

  /** Puts the triggers on all tables. One transaction for all could deadlock with the application. */
  async attach(): Promise<void> {
    await this.query(sql.WIDEN_SEARCH_PATH);
    const relations = await this.query<sql.Relation>(sql.RELATIONS);
    for (const table of relations) if (table.kind === 'r') await this.query(sql.writeTriggers(table));
    this.relations = new Map(relations.map((relation) => [relation.oid, relation]));
    this.functions = (await this.query<{ proname: string }>(sql.FUNCTIONS)).map(({ proname }) => proname);
    this.isStale = false;
  }

  /** Fetches what has been committed, and returns whether there was anything. */
  async drain(position: number): Promise<boolean> {
    const { rows } = await this.#inTurn(() => this.#client.query<Entry>({ name: 'drain', text: sql.DRAIN }));
    this.databaseNames = rows.flatMap(({ kind, text }) => (kind === 'database' ? text : [])).sort();
    const lasts = rows.filter(({ kind }) => kind === 'sequence');
    this.#lastValues = new Map(
      lasts.map(({ relation, text }) => [relation, text === '' ? null : BigInt(text)]),
    );
    this.#position = position;
    const entries = rows.filter(({ kind }) => kind !== 'database' && kind !== 'sequence');
    for (const entry of entries) {
      this.#entries.push({ ...entry, position });
      if (entry.kind === 'added') this.#addPlace(entry, entry.place);
      if (entry.kind === 'ddl') this.isStale = true;
    }
    for (const entry of entries)
      if (entry.kind === 'removed') this.#removePlaces(identify(entry), new Set([entry.place]));
    return entries.length > 0;
  }

  async mark(position: number): Promise<void> {
    const rows = await this.query<sequences.SequenceRow>(sequences.LIST_SEQUENCES);
    this.#marks.set(position, rows.map(sequences.toSequence));
  }

  listIds(since: number): sequences.Range[] {
    return sequences.listRanges(this.#findMark(since), this.#lastValues);
  }

  async skipIds(findRanges: (sequence: string) => sequences.Range[]): Promise<void> {
    const latest = [...this.#marks.values()].at(-1) ?? [];
    for (const statement of sequences.writeSkip(latest, this.#lastValues, findRanges))
      await this.query(statement);
  }

  read(since: number): Omit<Change, 'service'>[] {
    return listChanges(sumEffects(this.#listEntries(since)), (oid) => this.#findTable(oid));
  }

  async undo(to: number): Promise<void> {
    let scans = false;
    for (let attempt = 1; ; attempt++) {
      const entries = this.#listEntries(to);
      try {
        await this.#revert(entries, this.#findMark(to), scans);
        this.#entries.length -= entries.length;
        return;
      } catch (error) {
        const { code } = error as Partial<pg.DatabaseError>;
        if (code === LOCK_TIMEOUT || attempt === UNDO_ATTEMPTS) throw error;
        if (await this.drain(this.#position)) continue;
        if (code !== sql.ROW_IS_MISSING || scans) throw error;
        // VACUUM FULL and CLUSTER move rows.
        scans = true;
      }
    }
  }

  #listEntries(since: number): Entry[] {
    const entries = this.#entries.slice(this.#entries.findLastIndex(({ position }) => position < since) + 1);
    const ddl = entries.find(({ kind }) => kind === 'ddl');
    if (ddl === undefined) return entries;
    throw new UsageError(
      `${this.#service}: the application ran ${ddl.text}, which cannot be undone; ` +
        'create and alter tables in a migration, or leave out the request that does it',
    );
  }

  /** One round trip, and one transaction. */
  async #revert(
    entries: readonly Entry[],
    marked: readonly sequences.Sequence[],
    scans: boolean,
  ): Promise<void> {
    const effects = sumEffects(entries);
    const statements: string[] = [];
    for (const [oid, effect] of effects) statements.push(await this.#writeUndo(oid, effect, scans));
    statements.push(...sequences.writeRestore(marked, this.#lastValues));
    if (statements.length === 0) return;
    const sent = this.#inTurn(() =>
      this.#client.query<{ ctid?: string; freed?: string[] }>(statements.join(';')),
    );
    const results = [await sent].flat().flatMap(({ rows }) => rows);
    const freed = results.flatMap((result) => (result.freed === undefined ? [] : new Set(result.freed)));
    const filled = results.flatMap(({ ctid }) => ctid ?? []);
    const all = [...effects.values()];
    for (const [at, { added }] of all.filter((effect) => effect.added.length > 0).entries())
      for (const id of new Set(added.map(identify))) this.#removePlaces(id, freed[at]);
    for (const [at, row] of all.flatMap(({ removed }) => removed).entries()) this.#addPlace(row, filled[at]);
  }

  async #writeUndo(oid: number, { added, removed }: Effect, scans: boolean): Promise<string> {
    const table = this.#findTable(oid);
    const statements: string[] = [];
    const listTexts = (rows: readonly Row[]): string[] => rows.map(({ text }) => text);
    if (added.length > 0) {
      const places = [...new Set(added.map(identify))].flatMap((id) => [...(this.#places.get(id) ?? [])]);
      const text = sql.writeDelete(table, this.#client.escapeLiteral(table.name), scans);
      statements.push(await this.#writeExecute(table, text, listTexts(added), places));
    }
    if (removed.length > 0)
      statements.push(await this.#writeExecute(table, sql.writeInsert(table), listTexts(removed), []));
    return sql.writeWithoutHooks(table, statements.join(';'));
  }

  /** Planning a statement would cost more than running it. */
  async #writeExecute(table: sql.Relation, text: string, rows: string[], places: string[]): Promise<string> {
    const name = this.#prepared.get(text) ?? `undo_${this.#prepared.size}`;
    if (!this.#prepared.has(text))
      await this.query(sql.writeWithoutHooks(table, `PREPARE ${name} (text[], tid[]) AS ${text}`));
    this.#prepared.set(text, name);
    const lists = [rows, places].map((list) => list.map((item) => this.#client.escapeLiteral(item)).join());
    return `EXECUTE ${name} (ARRAY[${lists[0]}]::text[], ARRAY[${lists[1]}]::tid[])`;
  }

  #addPlace(row: Row, place: string): void {
    getOrInsert(this.#places, identify(row), () => new Set<string>()).add(place);
  }

  #removePlaces(id: string, freed: ReadonlySet<string>): void {
    const places = this.#places.get(id) ?? new Set();
    for (const place of places.size < freed.size ? places : freed) if (freed.has(place)) places.delete(place);
    if (places.size === 0) this.#places.delete(id);
  }

  #findMark(position: number): readonly sequences.Sequence[] {
    const marked = this.#marks.get(position);
    assert.ok(marked !== undefined, 'the position comes from a mark');
    return marked;
  }

  #findTable(oid: number): sql.Relation {
    const table = this.relations.get(oid);
    assert.ok(table !== undefined, 'only known tables have the triggers');
    return table;
  }
}
