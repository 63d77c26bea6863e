/** What a statement is for. One that both reads and writes is a write. */
export type StatementKind = 'read' | 'write' | 'begin' | 'commit' | 'rollback' | 'other';
/** `lock` is a read that keeps others from writing. `request` is an HTTP request that changes something. */
export type Action = 'read' | 'lock' | 'insert' | 'update' | 'delete' | 'request';
/** All services look like tables. A key of Redis is one, and so is a method with its path, such as `POST /charges`. */
export type TableUse = readonly [action: Action, name: string, schema?: string];
/** Values by the name of their column, in lower case. Those of an unknown column are under the empty name. */
export type Columns = Readonly<Record<string, readonly string[]>>;

/** What a statement says. The proxy reads it once, before it shortens the text. What is empty is left out. */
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

/** A statement that an instance sent to a database. `statements.jsonl` in a run's directory has one on each line. */
export interface Statement {
  /** When it reached the database, in milliseconds since the epoch. */
  readonly atMs: number;
  /** The instance. */
  readonly from: string;
  /** Tells the connections to one database apart. */
  readonly connection: number;
  /** Shortened, and without passwords. */
  readonly text: string;
  /** A log may leave it to the text, so ask `findReading` (external/statements/decode.ts). */
  readonly reading?: Reading | undefined;
  /** The database's reply in a few words. */
  readonly outcome: string;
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
  /** Present if the trace shows that the driver had sent it before, for the same call: the connection of that copy. */
  readonly copyOf?: number;
}

/** A line of the file. `to` is the database. */
export type SavedStatement = Statement & { readonly to: string };

export const STATEMENTS_FILE = 'statements.jsonl';

const DELAYED = 'delayed by ';

export const describeDelay = (ms: number): string => `${DELAYED}${Math.round(ms)} ms`;
/** Whether these words are those of an HTTP request that changes something. For formats that have only the words. */
export const isHttpWrite = ({ text }: Pick<Statement, 'text'>): boolean =>
  /^(?:POST|PUT|PATCH|DELETE) \/(?!\*)/.test(text);
/** Whether a fault has broken the statement's connection, or its reply. The file has only the words. */
export const wasBroken = ({ fault }: Pick<Statement, 'fault'>): boolean =>
  fault !== '' && !fault.startsWith(DELAYED);
