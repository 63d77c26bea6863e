/**
 * The statements that an application sends to its databases, as a run records them. The folder of each database parses
 * its protocol into these types, so that no other code has to parse SQL or replies (databases/README.md).
 */

/** A statement that both reads and writes is a `write`. */
export type StatementKind = 'read' | 'write' | 'begin' | 'commit' | 'rollback' | 'other';
/** `lock` is a read that keeps others from writing. `request` is an HTTP request that changes something. */
export type Action = 'read' | 'lock' | 'insert' | 'update' | 'delete' | 'request';
/** All services look like tables. A key of Redis is one, and so is a method with its path, such as `POST /charges`. */
export type TableUse = readonly [action: Action, name: string, schema?: string];
/** Values by the name of their column, in lower case. Those of an unknown column are under the empty name. */
export type Columns = Readonly<Record<string, readonly string[]>>;

/** The parsed form of a statement. The proxy parses it before it shortens the text. Empty fields are left out. */
export interface Reading {
  readonly kind: StatementKind;
  /** The last `begin`, `commit` or `rollback` in a text that also reads or writes. */
  readonly control?: StatementKind;
  readonly tables?: readonly TableUse[];
  /** The functions that it calls. */
  readonly calls?: readonly string[];
  /** Whether it may use tables that are not listed: it runs code on the server, or was too long to read. */
  readonly isPartial?: boolean;
  /** What picks its rows: the equalities of its conditions, or what it inserts. Shortened, and without secrets. */
  readonly picks?: Columns;
  /** The columns that it sets without regard to their old values. */
  readonly sets?: Columns;
}

export interface Reply {
  /** `skipped`: an earlier statement of its batch has failed. `missing`: it has arrived, and got no reply. */
  readonly status: 'pending' | 'ok' | 'error' | 'rolled back' | 'skipped' | 'missing' | 'unsent';
  /** The rows returned or changed. Redis has a row for each value but nil and 0. Absent if the reply does not tell. */
  readonly rows?: number | undefined;
  /** Whether it is a write that has changed nothing, such as an UPDATE of no row or a SETNX that has lost. */
  readonly isNoOp?: boolean | undefined;
  /** The beginning of its first row, unless that could be a secret. */
  readonly values?: readonly string[] | undefined;
  /** The message of an error that a table does not exist. */
  readonly missingTable?: string | undefined;
  /** The kind of an error: `SQLSTATE 40001`, or MySQL's `error 1213`. Absent if it only follows an earlier error. */
  readonly errorCode?: string;
}

/** What a search for races needs to know about a statement, whatever its values are. */
export interface Traits {
  /** The statement without its values. Empty if it runs nothing. */
  readonly template: string;
  /** Identifies the repetitions of a poll, such as a Redis command without its key. Default: the template. */
  readonly pollName?: string | undefined;
  /** `lock` is the lock of a whole table. */
  readonly verb?: 'insert' | 'update' | 'delete' | 'lock' | 'script' | undefined;
  /** Whether it only sets up or checks its connection. */
  readonly isKeepAlive?: boolean;
  /** Whether it only serves to take work from a queue, as SKIP LOCKED does. */
  readonly takesWork?: boolean;
  /** Whether it looks for work whose lease has ended. */
  readonly reclaimsWork?: boolean;
  /** Present for a blocking command: the longest time for which the server waits for work. */
  readonly blocksMs?: number | undefined;
  /** Whether it counts or adds up rows. */
  readonly aggregates?: boolean;
  /** Whether it has a `<` or a `>`, as a search for old rows does. */
  readonly hasRange?: boolean;
  /** The columns that it sets or compares. */
  readonly operands?: readonly string[];
  /** The columns that it changes relative to their old values, as `SET n = n + 1` and INCR do. */
  readonly increments?: readonly string[];
  /** Whether it creates, alters or drops a whole database. */
  readonly changesDatabase?: boolean;
  /** How to protect this write from a race, if neither the advice for SQL nor that for keys fits its database. */
  readonly remedy?: string;
}

/** A statement that an instance sent to a database. `statements.jsonl` in a run's directory has one on each line. */
export interface Statement {
  /** When it reached the database, in milliseconds since the epoch. */
  readonly atMs: number;
  readonly from: string;
  /** Tells the connections to one database apart. */
  readonly connection: number;
  /** Shortened, and without passwords. */
  readonly text: string;
  /** Absent if it can be derived from `text`. Use `findReading` (databases/statements/decode.ts) to get it. */
  readonly reading?: Reading | undefined;
  /** The database's reply in a few words, for people. */
  readonly outcome: string;
  /** Absent if it can be derived from `outcome`. Use `findReply` to get it. */
  readonly reply?: Reply | undefined;
  /** Whether it continues a transaction that an earlier statement began. */
  readonly continues: boolean;
  /** What a fault did to it. Empty if nothing. */
  readonly fault: string;
  /** The operation that it belongs to, by the index of the invocation; null for other work. Absent if not traced. */
  readonly operation?: number | null;
  /** The user's line that sent it. */
  readonly line?: {
    readonly file: string;
    readonly line: number;
    readonly column: number;
    readonly function?: string;
  };
  /** Present if this is a driver's retry of a statement: the `connection` on which it was first sent. */
  readonly copyOf?: number;
}

/** A line of the file. `to` is the database. */
export type SavedStatement = Statement & { readonly to: string };

export const STATEMENTS_FILE = 'statements.jsonl';

const DELAYED = 'delayed by ';

export const describeDelay = (ms: number): string => `${DELAYED}${Math.round(ms)} ms`;
/** Whether the text is an HTTP request that changes something. For stored statements without a `reading`. */
export const isHttpWrite = ({ text }: Pick<Statement, 'text'>): boolean =>
  /^(?:POST|PUT|PATCH|DELETE) \/(?!\*)/.test(text);
/** Whether a fault has broken the statement's connection, or its reply. Stored statements have only this text. */
export const wasBroken = ({ fault }: Pick<Statement, 'fault'>): boolean =>
  fault !== '' && !fault.startsWith(DELAYED);
