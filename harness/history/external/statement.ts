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
/** Whether it is an HTTP request that changes something. */
export const isHttpWrite = ({ text }: Pick<Statement, 'text'>): boolean =>
  /^(?:POST|PUT|PATCH|DELETE) \/(?!\*)/.test(text);
/** Whether a fault has broken the statement's connection, or its reply. The file has only the words. */
export const wasBroken = ({ fault }: Pick<Statement, 'fault'>): boolean =>
  fault !== '' && !fault.startsWith(DELAYED);
