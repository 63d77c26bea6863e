/**
 * Lets a search for races (harness/races) follow the statements of one proxy, and hold or break one of them.
 *
 * The number of a request's statements varies with the application's caches. So a cue names its statement by a
 * template, which is the text without values, and by how often that template has come before.
 */
import { tokenizeSql } from '../../base/sql.ts';
import type { Cue, Position, Trace, TracedStatement, Wire } from '../../cluster/application.ts';
import type { Statement } from '../../history/external/statement.ts';
import { PROTOCOLS } from '../databases/protocols.ts';
import { cacheByText } from '../databases/sql-statement.ts';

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
  hold(isHeld: boolean): void;
}

type Sent = Pick<TracedStatement, 'reading' | 'database' | 'backend' | 'ports' | 'bytes'> & {
  /** The whole text, where the statement's own is shortened. */
  readonly source: string | undefined;
};
type Extra = Omit<TracedStatement, keyof Statement> & Pick<TracedStatement, 'reading'>;

export class Steering {
  readonly #isSql: boolean;
  /** The statements that are open, or have ended since the last `take`. */
  readonly #pending = new Map<Statement, Extra>();
  /** For each connection: its latest statement, and the template of its transaction's latest write. */
  readonly #latest = new Map<Steerable, { readonly id: number; readonly write: string | undefined }>();
  readonly #findTemplate = cacheByText(toTemplate);
  #cue: Cue | undefined;
  #occurrences = 0;
  #held: Steerable | undefined;
  #count = 0;

  constructor(wire: Wire) {
    this.#isSql = PROTOCOLS[wire].isSql;
  }

  /** Lets go of what the previous cue has held. */
  setCue(cue: Cue | undefined): void {
    this.#cue = cue;
    this.#occurrences = 0;
    this.#held?.hold(false);
    this.#held = undefined;
  }

  /** Call before the statement is forwarded. Returns whether its connection must be broken. */
  begin(statement: Statement, { source, ...sent }: Sent, connection: Steerable): boolean {
    const own = this.#isSql ? this.#findTemplate(source ?? '') : (COMMAND.exec(statement.text)?.[0] ?? '');
    const earlierWrite = statement.continues ? this.#latest.get(connection)?.write : undefined;
    // All commits look alike, also those of background work.
    const { kind, tables = [] } = sent.reading;
    const template = kind === 'commit' && this.#isSql ? `commit after ${earlierWrite ?? 'reads'}` : own;
    const cue = this.#cue;
    const isCued = cue?.template === template && ++this.#occurrences === cue.occurrence;
    const extra = { ...sent, id: ++this.#count, template, isCued, isOpen: true };
    this.#pending.set(statement, extra);
    // Redis has MULTI only for writes.
    const isMulti = kind === 'begin' && !this.#isSql;
    const takesLocks = kind === 'write' || isMulti || tables.some(([action]) => action === 'lock');
    this.#latest.set(connection, { id: extra.id, write: takesLocks ? own : earlierWrite });
    if (!isCued) return false;
    if (cue.action === 'break') return true;
    this.#held = connection;
    connection.hold(true);
    return false;
  }

  end(statement: Statement, position?: Position, checksum?: number): void {
    const extra = this.#pending.get(statement);
    if (extra !== undefined) this.#pending.set(statement, { ...extra, ...position, checksum, isOpen: false });
  }

  forget(connection: Steerable): void {
    this.#latest.delete(connection);
  }

  take(): Trace {
    const statements = [...this.#pending].map(([statement, extra]) => ({ ...statement, ...extra }));
    for (const [statement, { isOpen }] of this.#pending) if (!isOpen) this.#pending.delete(statement);
    const uncommitted = [...this.#latest].flatMap(([{ isInTransaction }, { id, write }]) =>
      isInTransaction && write !== undefined ? id : [],
    );
    return { statements, uncommitted, hasQueue: this.#held?.hasQueue === true };
  }
}

/** The words and signs of the statement with spaces between them, in lower case, and with `?` for each value. */
function toTemplate(sql: string): string {
  return tokenizeSql(sql)
    .map(({ text, word, literal }) => word ?? (literal !== undefined || /^\$?\d/.test(text) ? '?' : text))
    .join(' ')
    .replace(SAVEPOINT, '$1')
    .replaceAll(GENERATED_SCHEMA, '?');
}
