/**
 * Lets a search for races (harness/races) follow the statements of one proxy, and hold or break one of them.
 * It can also make the polls of workers wait at a *gate*, so that the search decides when a job begins.
 *
 * The number of a request's statements varies with the application's caches. So a cue names its statement by a
 * template, which is the text without values, and by how often that template has come before.
 */
import { tokenizeSql } from '../../base/sql.ts';
import type { Cue, Position, Trace, TracedStatement, Wire } from '../../cluster/application.ts';
import type { Statement } from '../../history/external/statement.ts';
import { PROTOCOLS } from '../databases/protocols.ts';
import { cacheByText } from '../databases/sql-statement.ts';
import { foundNothing, isBlocking, namePoll } from './polls.ts';

/** An ORM numbers their names. */
const SAVEPOINT = /^(savepoint|release|rollback to) [^;]*/;
/** Tests may name their schema anew in each run, and some ORMs write it before each table. */
const GENERATED_SCHEMA = /(?<= )(?=\S{8})[^\s\d]*\d\S*(?= \. )/g;
/** A command of Redis with the first part of its key, or the method of an HTTP request. The rest may be random. */
const COMMAND = /^\S+(?: [a-z]+:)?/i;

export interface Steerable {
  readonly isInTransaction: boolean;
  /** Whether further bytes wait behind a statement that is held. */
  readonly hasQueue: boolean;
  readonly from: string;
  hold(isHeld: boolean, way?: 'forth' | 'back'): void;
  break(): void;
}

export type Sent = Pick<TracedStatement, 'reading' | 'database' | 'backend' | 'ports' | 'bytes'> & {
  /** The whole text, where the statement's own is shortened. */
  readonly source: string | undefined;
};
type Extra = Omit<TracedStatement, keyof Statement> & Pick<TracedStatement, 'reading'>;

interface Latest {
  readonly id: number;
  /** The latest write of the connection's transaction. */
  readonly write: { readonly template: string; readonly statement: Statement } | undefined;
}

const now = (): number => performance.timeOrigin + performance.now();

export class Steering {
  readonly #wire: Wire;
  readonly #isSql: boolean;
  /** The statements that are open, or have ended since the last `take`. */
  readonly #pending = new Map<Statement, Extra>();
  readonly #latest = new Map<Steerable, Latest>();
  readonly #gated = new Map<Statement, Steerable>();
  readonly #toTemplate = cacheByText(toTemplate);
  #gate: readonly string[] = [];
  #cue: Cue | undefined;
  #occurrences = 0;
  #held: Steerable | undefined;
  #count = 0;

  constructor(wire: Wire) {
    this.#wire = wire;
    this.#isSql = PROTOCOLS[wire].isSql;
  }

  get resets(): boolean | undefined {
    return this.#cue?.resets;
  }

  /** Lets go of what the previous cue has held. */
  setCue(cue: Cue | undefined): void {
    this.#cue = cue;
    this.#occurrences = 0;
    this.#held?.hold(false);
    this.#held = undefined;
  }

  /** Breaks the connections on which statements of this instance are held or gated, so that those never arrive. */
  drop(from: string): void {
    for (const one of [this.#held, ...this.#gated.values()]) if (one?.from === from) one.break();
  }

  setGate(names: readonly string[]): void {
    this.#gate = names;
    for (const statement of this.#gated.keys()) if (!this.#mustWait(statement)) this.#release(statement);
  }

  admit(id: number): void {
    for (const statement of this.#gated.keys())
      if (this.#pending.get(statement)?.id === id) this.#release(statement);
  }

  findTemplate(text: string, source: string | undefined): string {
    return this.#isSql ? this.#toTemplate(source ?? '') : (source ?? COMMAND.exec(text)?.[0] ?? '');
  }

  /**
   * Call before the statement is forwarded. Returns whether its connection must be broken.
   *
   * @param isAlone whether it can wait without keeping another statement back
   */
  begin(statement: Statement, { source, ...sent }: Sent, connection: Steerable, isAlone = false): boolean {
    const own = this.findTemplate(statement.text, source);
    const earlierWrite = statement.continues ? this.#latest.get(connection)?.write : undefined;
    const { kind, tables = [] } = sent.reading;
    const template = kind === 'commit' && this.#isSql ? nameCommit(earlierWrite) : own;
    const cue = this.#cue;
    const isCued = cue?.isClaim !== true && this.#meetsCue(template);
    const extra = { id: ++this.#count, template, isCued, isOpen: true, ...sent };
    this.#pending.set(statement, extra);
    // Redis has MULTI only for writes.
    const isMulti = kind === 'begin' && !this.#isSql;
    const takesLocks = kind === 'write' || isMulti || tables.some(([action]) => action === 'lock');
    this.#latest.set(connection, {
      id: extra.id,
      write: takesLocks ? { template: own, statement } : earlierWrite,
    });
    if (isCued && cue?.action === 'break') return true;
    if (isCued && cue?.action !== 'lose') this.#held = connection;
    else if (isAlone && this.#mustWait(statement) && !isBlocking(statement))
      this.#gated.set(statement, connection);
    else return false;
    connection.hold(true);
    return false;
  }

  /** Call before the reply is forwarded. Returns whether it must be lost. */
  receive(statement: Statement, outcome: string, connection: Steerable): boolean {
    const extra = this.#pending.get(statement);
    if (extra === undefined) return false;
    // A blocking command is at the server before its job is, so it is the reply that waits.
    if (this.#mustWait(statement) && isBlocking(statement) && !foundNothing(outcome)) {
      this.#gated.set(statement, connection);
      connection.hold(true, 'back');
    }
    if (this.#cue?.action !== 'lose') return false;
    if (this.#cue.isClaim !== true || foundNothing(outcome) || !this.#meetsCue(extra.template))
      return extra.isCued;
    this.#pending.set(statement, { ...extra, isCued: true });
    return true;
  }

  end(statement: Statement, position?: Position, checksum?: number): void {
    const extra = this.#pending.get(statement);
    if (extra !== undefined) Object.assign(extra, position, { checksum, isOpen: false, endedMs: now() });
  }

  forget(connection: Steerable): void {
    this.#latest.delete(connection);
    for (const [statement, one] of this.#gated) if (one === connection) this.#gated.delete(statement);
  }

  take(): Trace {
    // A client of Redis may share its connection between a worker and the requests.
    for (const [statement, { hasQueue }] of this.#gated)
      if (hasQueue && !this.#isSql) this.#release(statement);
    const statements = [...this.#pending].map(([statement, extra]): TracedStatement => {
      if (this.#gated.has(statement)) return { ...statement, ...extra, isOpen: true, isGated: true };
      if (!extra.isOpen) this.#pending.delete(statement);
      const atMs = isBlocking(statement) ? extra.endedMs : undefined;
      return Object.assign({}, statement, extra, { atMs: atMs ?? statement.atMs });
    });
    const uncommitted = [...this.#latest].flatMap(([{ isInTransaction }, { id, write }]) =>
      isInTransaction && write !== undefined ? id : [],
    );
    return { statements, uncommitted, hasQueue: this.#held?.hasQueue === true };
  }

  #meetsCue(template: string): boolean {
    return this.#cue?.template === template && ++this.#occurrences === this.#cue.occurrence;
  }

  #mustWait(statement: Statement): boolean {
    const extra = this.#gate.length === 0 ? undefined : this.#pending.get(statement);
    return extra !== undefined && this.#gate.includes(namePoll(this.#wire, { ...statement, ...extra }));
  }

  #release(statement: Statement): void {
    const connection = this.#gated.get(statement);
    const extra = this.#pending.get(statement);
    this.#gated.delete(statement);
    if (extra?.isOpen === false) this.#pending.set(statement, { ...extra, endedMs: now() });
    connection?.hold(false, isBlocking(statement) ? 'back' : 'forth');
  }
}

/** All commits have the same text, also that of a poll which has found no job. */
function nameCommit(write: Latest['write']): string {
  if (write === undefined) return 'commit after reads';
  const { outcome } = write.statement;
  return `commit after ${write.template}${outcome !== '' && foundNothing(outcome) ? ' in vain' : ''}`;
}

/** The words and signs of the statement with spaces between them, in lower case, and with `?` for each value. */
function toTemplate(sql: string): string {
  return tokenizeSql(sql)
    .map(({ text, word, literal }) => word ?? (literal !== undefined || /^\$?\d/.test(text) ? '?' : text))
    .join(' ')
    .replace(SAVEPOINT, '$1')
    .replaceAll(GENERATED_SCHEMA, '?');
}
