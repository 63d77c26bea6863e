/**
 * The contract of a log of changes: what has been written to one service since some moment, and its undo. All
 * services look like tables, so that one comparison serves rows, keys of Redis and the calls that a mock has received.
 */
import type { JsonObject } from '../base/json.ts';
import type { TableUse } from '../history/external/statement.ts';

/**
 * What the catalog says about a column. `generated`: its default is a sequence or is random. `reference`: it has a
 * foreign key. `amount`: its type has decimals, so it holds no id.
 */
export type ColumnRoles = Readonly<Partial<Record<string, 'generated' | 'reference' | 'amount'>>>;

/** What the schema enforces in a table. A remedy must not advise that again. */
export interface Constraints {
  /** For each column with a foreign key: the table that it refers to, without its schema. */
  readonly parents: Readonly<Partial<Record<string, string>>>;
  /** The columns or expressions of the primary key, and of each unique constraint or index. */
  readonly uniqueKeys: readonly (readonly string[])[];
}

/** The net effect on one row. A row that ends as it began has none. */
export interface Change {
  /** A key has the columns `key`, `value` and `expires`. A call to a mock is always an insertion. */
  readonly kind: 'row' | 'key' | 'call';
  /** The name in the application's `uses`. */
  readonly service: string;
  /**
   * PostgreSQL: `payment`, `billing.payment` outside `public`, and for a partition the name of its root. MySQL: the
   * same outside `app`. Redis: the key without its ids, such as `cart:*`. A mock: the method and the route, such as
   * `POST /charges/:id/refund`.
   */
  readonly table: string;
  /** The columns that identify a row. Without any, an update is a deletion and an insertion. */
  readonly key: readonly string[];
  readonly roles?: ColumnRoles | undefined;
  readonly constraints?: Constraints | undefined;
  /** Null for an insertion. */
  readonly before: JsonObject | null;
  /** Null for a deletion. */
  readonly after: JsonObject | null;
}

/** The values that a sequence has handed out. `first` is the lowest, also if the sequence counts down. */
export interface IdRange {
  readonly service: string;
  readonly sequence: string;
  readonly first: number;
  readonly last: number;
}

export interface LogOptions {
  /** Leaves databases and generated schemas out of the names of tables, because tests name those anew in each run. */
  readonly hasShortNames?: boolean;
  /** How long the log of an SQL database waits for a transaction of the application. */
  readonly lockTimeoutMs?: number;
}

export interface ServiceLog {
  /** The present position. Call it only while nothing writes. */
  mark(): Promise<number>;
  /** What has been committed since the position. */
  read(since: number): Promise<Change[]>;
  /** Restores the data and the sequences of this position. All later positions become invalid. */
  undo(to: number): Promise<void>;
  /** Call it before an undo to `since`. The returned function restores the present data and positions, only once. */
  prepareRedo(since: number): Promise<() => Promise<void>>;
  /** Describes what prevents an undo to this position, as of the last `mark`: `ran DROP TABLE public.guest`. */
  findBarrier?(position: number): string | undefined;
  /** What the sequences have handed out or skipped since the position, as of the last `read`. */
  listIds?(since: number): IdRange[];
  /** Makes the sequences go on after these values, as they would after a rollback. The next undo ends that. */
  skipIds?(ranges: readonly IdRange[]): Promise<void>;
  close(): Promise<void>;
}

/** What the text of a statement does not tell about the tables that it touches. Names have no schema and no quotes. */
export interface Schema {
  /** Each table and partition, with the tables that its foreign keys refer to, and the root of its partitions. */
  readonly tables: Readonly<Record<string, readonly string[]>>;
  /** These may read any table. */
  readonly views: readonly string[];
  /** The application's own functions and procedures. They may read and write any table. */
  readonly functions: readonly string[];
  /** The tables that have triggers or rules of the application. A write to them may read and write any table. */
  readonly triggered: readonly string[];
  /** Where each of `tables` lies, and its name as `Change.table`. Without this, the two names are the same. */
  readonly names?: readonly TablePlace[];
  /** Spells a statement's table as this schema does, given the database of its connection. */
  readonly normalize?: (use: TableUse, database: string | undefined) => TableUse;
}

interface TablePlace extends Readonly<Record<'schema' | 'name' | 'table', string>> {
  /** Absent in MySQL, where one connection can use every database, so those count as schemas. */
  readonly database?: string;
}

export interface StoredRow {
  readonly values: JsonObject;
  /** Deletes it as the application would, so the log has that change. Returns false if the database refuses. */
  remove(): Promise<boolean>;
}

export const LISTED_ROWS_MAX = 100;

export interface SqlLog extends ServiceLog {
  readonly schema: Schema;
  /** Disconnects from the databases that the statement names, so that it can drop or copy them. `mark` reconnects. */
  release?(statement: string): Promise<void>;
  /** The rows that were written last, the latest first. Of several tables with this name, it takes the newest. */
  listRows(table: string, database: string | undefined): Promise<StoredRow[]>;
  isBlocked(backends: readonly number[]): Promise<boolean>;
  /** Makes the backend wait after its next write, before it can commit, until the returned function is called. */
  holdCommit(backend: number): Promise<() => Promise<void>>;
}
