/**
 * How an invariant reads one database during one look (invariants/). A reader knows what its database can tell about
 * the reads: whether they show one moment, and whether an error is the invariant's or the database's.
 */
import { messageOf } from '../base/errors.ts';
import type { ReceivedRequest } from './http/received.ts';

/** The database did not serve a read. */
export class Unreachable extends Error {}

export interface ReaderOptions {
  readonly address: string;
  readonly wantsDigest: boolean;
  readonly timeoutMs: number;
  /** The reader connects on first use, and releases the connection when this resolves. */
  readonly done: Promise<unknown>;
}

export interface Reader {
  /** Checksums of the data that it has read, which show whether that data changes between looks. */
  readonly digests: readonly string[];
  /** The number of snapshots that the reads came from. With more than one, they may be inconsistent. */
  readonly moments: number;
  /** The tables or keys that it has read. Undefined if that may be any. */
  readonly tables: readonly string[] | undefined;
  digestAll(): Promise<void>;
  ping(): Promise<void>;
  /** A reader has one of these three, which the invariant calls. */
  query?(text: string, values: unknown[]): Promise<unknown[]>;
  command?(command: readonly [name: string, ...words: (string | number)[]]): Promise<unknown>;
  list?(): Promise<ReceivedRequest[]>;
  /** Call after the last read. Leaves what it has learned for the next look. */
  remember?(): void;
  /** Call after the last read. Returns whether a table may have been replaced after the snapshot was taken. */
  hasReplacedTable?(): Promise<boolean>;
  /** The tables that it has read, and that never had a row. */
  listEmptyTables?(): Promise<string[]>;
}

/** The readers of one invariant, one for each look, and what each leaves for the next. */
export interface Readers {
  create(options: ReaderOptions): Reader;
  /** Call after an undo. */
  forget?(): void;
  close?(): void;
}

export type Open<Client> = (
  address: string,
  timeoutMs: number,
  work: (client: Client) => Promise<unknown>,
) => Promise<unknown>;

/** Resolves to a client that stays open until `done` resolves. */
export function connect<Client>(
  open: Open<Client>,
  { address, timeoutMs, done }: ReaderOptions,
): Promise<Client> {
  return new Promise((resolve, reject) => {
    open(address, timeoutMs, (client) => {
      resolve(client);
      return done;
    }).catch((error: unknown) => reject(new Unreachable(messageOf(error), { cause: error })));
  });
}
