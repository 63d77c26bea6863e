/** The log of one database of a PostgreSQL server. Its entries are kept here, so the server's queue stays short. */
import assert from 'node:assert/strict';
import type pg from 'pg';
import type { JsonObject } from '../../../base/json.ts';
import { LIMITS } from '../../../base/limits.ts';
import { oneAtATime } from '../../../base/settle.ts';
import { formatCount } from '../../../base/words.ts';
import type { Change } from '../../change.ts';
import { parseExactly } from '../../exact-json.ts';
import { listChanges, sumEffect } from '../../sql/rows.ts';
import { type Barrier, UNDO_ATTEMPTS } from '../../sql/log.ts';
import * as catalog from './catalog.ts';
import { INSTALL_ORDER } from './order.ts';
import * as sequences from './sequences.ts';
import * as sql from './sql.ts';
import { INSTALL_TIMESCALE, TIMESCALE_REMEDY } from './timescale.ts';
import { Undoer, invert } from './undo.ts';

type Entry = sql.Entry;
type Relation = catalog.Relation;

const INT8 = 20;
export const LOCK_TIMEOUT = '55P03';
const DEADLOCK = '40P01';

export const findCode = (error: unknown): string | undefined => (error as Partial<pg.DatabaseError>).code;

export class DatabaseLog {
  readonly client: pg.Client;
  /** Replaced by a new array after any DDL, so callers can detect changes by identity. */
  relations: readonly Relation[] = [];
  functions: readonly string[] = [];
  /** The names of all databases on the server, as of the last `drain`. */
  databaseNames: readonly string[] = [];
  readonly #service: string;
  readonly #barrier: Barrier;
  readonly #inTurn = oneAtATime();
  readonly #undoer = new Undoer((text) => this.query(text));
  /** The rows that each `drain` has found. */
  readonly #batches: { readonly position: number; readonly entries: readonly Entry[] }[] = [];
  /** The sequences at each position. */
  readonly #marks: (readonly sequences.Sequence[])[] = [];
  #tables: catalog.Tables = new Map();
  /** Entries that have left the server's queue, but are not yet recorded. They survive a failure of `#reloadTables`. */
  #fetched: Entry[] = [];
  /** These three fields describe the last `drain`. `#chunkFiles` is undefined before the first one. */
  #lastValues: sequences.LastValues = new Map();
  #chunkFiles: string | undefined;
  #position = 0;

  constructor(service: string, client: pg.Client, barrier: Barrier) {
    this.#service = service;
    this.client = client;
    this.#barrier = barrier;
  }

  async open(lockTimeoutMs: number): Promise<void> {
    this.client.setTypeParser(INT8, BigInt);
    await this.client.connect();
    await this.query(`${sql.SESSION} SET lock_timeout = ${lockTimeoutMs}`);
    await this.query([sql.INSTALL, sequences.INSTALL_SEQUENCES, INSTALL_ORDER, INSTALL_TIMESCALE].join(';'));
  }

  /** Returns the rows of all the statements. */
  async query<Result>(text: string, values: unknown[] = [], name = ''): Promise<Result[]> {
    const results = await this.#inTurn(() => this.client.query({ text, values, name }));
    return [results].flat().flatMap(({ rows }) => rows as Result[]);
  }

  /** Fetches what has been committed, and returns whether there was anything. */
  async drain(position: number): Promise<boolean> {
    const rows = await this.query<Entry>(sql.DRAIN, [], 'drain');
    const { database = [], sequence = [], chunk = [] } = Object.groupBy(rows, ({ kind }) => kind);
    this.databaseNames = database.map(({ text }) => text).sort();
    this.#lastValues = new Map(sequence.map(({ relation, text }) => [relation, text ? BigInt(text) : null]));
    this.#position = position;
    this.#fetched = this.#fetched.concat(rows);
    const written = this.#fetched.filter(({ kind }) => ['added', 'removed', 'excess'].includes(kind));
    const commands = this.#fetched.filter(({ kind }) => kind === 'ddl' || kind === 'rewrite');
    const chunkFiles = String(chunk.map(({ text }) => text).sort());
    const hasOtherChunks =
      chunkFiles !== this.#chunkFiles || written.some(({ relation }) => !this.#tables.has(relation));
    if (commands.length > 0 || hasOtherChunks) await this.#reloadTables(commands);
    this.#chunkFiles = chunkFiles;
    this.#fetched = [];
    this.#record(written);
    return written.length + commands.length > 0;
  }

  async mark(position: number): Promise<void> {
    this.#marks[position] = await this.query(sequences.LIST_SEQUENCES);
  }

  listIds(since: number): sequences.Range[] {
    return sequences.listRanges(this.#marks[since], this.#lastValues);
  }

  async skipIds(findRanges: (sequence: string) => sequences.Range[]): Promise<void> {
    const statement = sequences.writeSkip(this.#marks.at(-1) ?? [], this.#lastValues, findRanges);
    if (statement !== '') await this.query(statement);
  }

  async read(since: number, qualify: (table: string) => string): Promise<Change[]> {
    const effects = [];
    for (const [{ name, key, roles, constraints }, rows] of this.#listEntries(since)) {
      const effect = await sumEffect(rows);
      effects.push({ service: this.#service, table: qualify(name), key, roles, constraints, ...effect });
    }
    return listChanges(effects, ({ json }) => parseExactly(json) as JsonObject);
  }

  async undo(to: number): Promise<void> {
    await this.#revert(() => this.#listEntries(to), to);
    this.#batches.length = this.#findBatch(to);
  }

  /** Undoes the entries, and restores the sequences of the position. Retries if the application writes meanwhile. */
  async #revert(listEntries: () => Map<Relation, Entry[]>, to: number): Promise<void> {
    let mustScan = false;
    for (let attempt = 1; ; attempt++) {
      const entries = listEntries();
      const restore = sequences.writeRestore(this.#marks[to], this.#lastValues);
      try {
        await this.#undoer.revert(entries, restore, mustScan);
        return;
      } catch (error) {
        const code = findCode(error);
        if (code === LOCK_TIMEOUT || attempt === UNDO_ATTEMPTS) throw error;
        const hasNewChanges = await this.drain(this.#position);
        if (hasNewChanges || code === DEADLOCK) continue;
        if (code !== sql.ROW_IS_MISSING || mustScan) throw error;
        // A row is not at its logged place, as after VACUUM FULL or CLUSTER. So the next attempt scans the tables.
        mustScan = true;
      }
    }
  }

  /** Call after a `mark` of the present. */
  async prepareRedo(since: number, present: number): Promise<() => Promise<void>> {
    const batches = this.#batches.slice(this.#findBatch(since));
    const inverse = new Map<Relation, Entry[]>();
    for (const [table, entries] of this.#listEntries(since)) {
      const inverted = invert(await sumEffect(entries));
      if (inverted.length > 0) inverse.set(table, inverted);
    }
    return async () => {
      await this.#revert(() => inverse, present);
      for (const batch of batches) this.#batches.push(batch);
    };
  }

  /** Also adds missing triggers, table by table, because one transaction could deadlock with the application. */
  async #reloadTables(commands: readonly Entry[]): Promise<void> {
    await this.query(sql.WIDEN_SEARCH_PATH);
    const relations = await this.query<Relation>(catalog.RELATIONS);
    const tables = new Map(relations.filter(catalog.isTable).map((table) => [table.oid, table]));
    const isFirstDrain = this.#chunkFiles === undefined;
    if (!isFirstDrain) this.#raiseBarrierIfAltered(tables, commands);
    for (const table of tables.values()) if (!table.isLogged) await this.query(catalog.writeTriggers(table));
    this.#tables = tables;
    this.relations = relations;
    this.functions = (await this.query<{ proname: string }>(catalog.FUNCTIONS)).map(({ proname }) => proname);
  }

  #raiseBarrierIfAltered(present: catalog.Tables, commands: readonly Entry[]): void {
    const rewritten = commands.flatMap(({ kind, relation }) => (kind === 'rewrite' ? relation : []));
    const altered = [...catalog.listAltered(this.#tables, present), ...rewritten];
    if (altered.length === 0) return;
    const chunks = altered.map((oid) => this.#tables.get(oid)).filter((table) => table?.isChunk);
    const command = commands.findLast(({ relation }) => altered.includes(relation)) ?? commands.at(0);
    const chunkEvent = `dropped, emptied or compressed a chunk of ${chunks.at(0)?.name}`;
    if (chunks.length === altered.length) this.#barrier.raise(this.#position, chunkEvent, TIMESCALE_REMEDY);
    else this.#barrier.raise(this.#position, command ? `ran ${command.text}` : 'changed a table');
  }

  #record(written: readonly Entry[]): void {
    const position = this.#position;
    for (const { kind, relation, text } of written) {
      const { name = 'a dropped table', obstacle } = this.#tables.get(relation) ?? {};
      if (obstacle) this.#barrier.raise(position, `wrote to ${obstacle} ${name}`, TIMESCALE_REMEDY);
      // An `excess` entry stands for rows that were too many to fetch, and its text is their number.
      if (kind !== 'excess') continue;
      const event = `changed ${formatCount(Number(text))} rows, most of them in ${name}`;
      const why = `but at most ${LIMITS.changes.words} can be undone`;
      this.#barrier.raise(position, event, 'let the request work on less data, or leave it out', why);
    }
    // A table that is gone lies behind the barrier, unless it is a chunk that came and went since the last drain.
    const entries = written.filter(({ kind, relation }) => kind !== 'excess' && this.#tables.has(relation));
    if (entries.length > 0) this.#batches.push({ position, entries });
  }

  #listEntries(since: number): Map<Relation, Entry[]> {
    this.#barrier.assertReachable(this.#service, since);
    const entries = this.#batches.slice(this.#findBatch(since)).flatMap((batch) => batch.entries);
    return Map.groupBy(entries, ({ relation }) => {
      const table = this.#tables.get(relation);
      assert.ok(table !== undefined, 'a table that is gone lies behind the barrier');
      return table;
    });
  }

  /** The index of the first batch after the position. */
  #findBatch(since: number): number {
    return this.#batches.findLastIndex(({ position }) => position < since) + 1;
  }
}
