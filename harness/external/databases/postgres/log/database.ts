/** The log of one database of a PostgreSQL server. Its entries are kept here, so the server's queue stays short. */
import assert from 'node:assert/strict';
import type pg from 'pg';
import { UsageError } from '../../../../base/errors.ts';
import { LIMITS } from '../../../../base/limits.ts';
import { oneAtATime } from '../../../../base/settle.ts';
import { formatCount } from '../../../../base/words.ts';
import type { Change } from '../../change.ts';
import { listChanges, sumEffect } from '../../rows.ts';
import { SCHEMA_REMEDY, UNDO_ATTEMPTS } from '../../sql-log.ts';
import { type Entry, invert, parseRow } from './rows.ts';
import * as sequences from './sequences.ts';
import { SHAPES, type Shape, type Shapes, listAltered } from './shapes.ts';
import * as sql from './sql.ts';
import { type Table, Undoer } from './undo.ts';

const LOCK_TIMEOUT = '55P03';
const DEADLOCK = '40P01';

export class DatabaseLog {
  relations: ReadonlyMap<number, sql.Relation> = new Map();
  functions: readonly string[] = [];
  /** Of the whole server, at the last `drain`. */
  databaseNames: readonly string[] = [];
  /** Whether any DDL has run since `attach`. */
  isStale = true;
  readonly #service: string;
  readonly #client: pg.Client;
  readonly #inTurn = oneAtATime();
  readonly #undoer = new Undoer(async (text) => {
    const results = await this.#inTurn(() => this.#client.query(text));
    return [results].flat().flatMap(({ rows }) => rows as never[]);
  });
  /** The rows that each `drain` has found. */
  readonly #batches: { readonly position: number; readonly entries: readonly Entry[] }[] = [];
  /** The last thing that cannot be undone. */
  #barrier = { position: -1, deed: '', rest: '' };
  /** As of the last `attach`. */
  #shapes: Shapes = new Map();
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

  /** Puts the triggers on the tables that lack them. One transaction for all could deadlock with the application. */
  async attach(): Promise<void> {
    await this.query(sql.WIDEN_SEARCH_PATH);
    this.#shapes = await this.#readShapes();
    const relations = await this.query<sql.Relation>(sql.RELATIONS);
    for (const table of relations)
      if (this.#shapes.get(table.oid)?.isLogged === false) await this.query(sql.writeTriggers(table));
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
    const entries = rows.filter(({ kind }) => kind === 'added' || kind === 'removed');
    if (entries.length > 0) this.#batches.push({ position, entries });
    const commands = rows.filter(({ kind }) => kind === 'ddl' || kind === 'rewrite');
    if (commands.length > 0) await this.#noteCommands(commands);
    const excess = rows.find(({ kind }) => kind === 'excess');
    if (excess !== undefined) {
      const { name } = this.#findTable(excess.relation);
      this.#barrier = {
        position,
        deed: `changed ${formatCount(Number(excess.text))} rows, most of them in ${name}`,
        rest: `but at most ${LIMITS.changes.words} can be undone; let the request work on less data, or leave it out`,
      };
    }
    return entries.length + commands.length > 0 || excess !== undefined;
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

  async read(since: number, qualify: (table: string) => string): Promise<Change[]> {
    const effects = [];
    for (const [{ name, key, roles }, entries] of this.#listEntries(since))
      effects.push({
        service: this.#service,
        table: qualify(name),
        key,
        roles,
        ...(await sumEffect(entries)),
      });
    return listChanges(effects, parseRow);
  }

  async undo(to: number): Promise<void> {
    await this.#revert(() => this.#listEntries(to), to);
    this.#batches.length = this.#findBatch(to);
  }

  /** Takes the entries back, and the sequences to the position. */
  async #revert(list: () => Map<Table, Entry[]>, to: number): Promise<void> {
    let scans = false;
    for (let attempt = 1; ; attempt++) {
      const entries = list();
      try {
        await this.#undoer.revert(
          entries,
          sequences.writeRestore(this.#findMark(to), this.#lastValues),
          scans,
        );
        return;
      } catch (error) {
        const { code } = error as Partial<pg.DatabaseError>;
        if (code === LOCK_TIMEOUT || attempt === UNDO_ATTEMPTS) throw error;
        if ((await this.drain(this.#position)) || code === DEADLOCK) continue;
        if (code !== sql.ROW_IS_MISSING || scans) throw error;
        // VACUUM FULL and CLUSTER move rows.
        scans = true;
      }
    }
  }

  /** Call after a `mark` of the present. */
  async prepareRedo(since: number, present: number): Promise<() => Promise<void>> {
    const batches = this.#batches.slice(this.#findBatch(since));
    const inverse = new Map<Table, Entry[]>();
    for (const [table, entries] of this.#listEntries(since)) {
      const own = invert(await sumEffect(entries));
      if (own.length > 0) inverse.set(table, own);
    }
    return async () => {
      await this.#revert(() => inverse, present);
      for (const batch of batches) this.#batches.push(batch);
    };
  }

  findBarrier(position: number): string | undefined {
    return this.#barrier.position >= position ? this.#barrier.deed : undefined;
  }

  async #readShapes(): Promise<Shapes> {
    return new Map((await this.query<Shape>(SHAPES)).map((shape) => [shape.oid, shape]));
  }

  async #noteCommands(commands: readonly Entry[]): Promise<void> {
    this.isStale = true;
    const rewritten = commands.flatMap(({ kind, relation }) => (kind === 'rewrite' ? relation : []));
    const altered = [...listAltered(this.#shapes, await this.#readShapes()), ...rewritten];
    if (altered.length === 0) return;
    const { text } = commands.findLast(({ relation }) => altered.includes(relation)) ?? commands[0];
    this.#barrier = { position: this.#position, deed: `ran ${text}`, rest: SCHEMA_REMEDY };
  }

  #listEntries(since: number): Map<Table, Entry[]> {
    if (this.#barrier.position >= since)
      throw new UsageError(`${this.#service}: the application ${this.#barrier.deed}, ${this.#barrier.rest}`);
    const entries = this.#batches.slice(this.#findBatch(since)).flatMap((batch) => batch.entries);
    const tables = Map.groupBy(entries, ({ relation }) => relation);
    return new Map([...tables].map(([oid, own]) => [this.#findTable(oid), own]));
  }

  /** The index of the first batch after the position. */
  #findBatch(since: number): number {
    return this.#batches.findLastIndex(({ position }) => position < since) + 1;
  }

  #findMark(position: number): readonly sequences.Sequence[] {
    const marked = this.#marks.get(position);
    assert.ok(marked !== undefined, 'the position comes from a mark');
    return marked;
  }

  #findTable(oid: number): Table {
    const table = this.relations.get(oid);
    const shape = this.#shapes.get(oid);
    assert.ok(table !== undefined && shape !== undefined, 'only known tables have the triggers');
    return { ...table, ...shape };
  }
}
