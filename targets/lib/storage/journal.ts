/**
 * A replica's journal of records. The replica gives the records their meaning. snapshot-journal.ts adds a snapshot.
 *
 * A single writer writes records in order and in the background. Messages that depend on a record are sent
 * from `whenDurable`. So the protocol code stays synchronous (no state can change between a decision and the
 * message about it), and all records that arrive during one fsync share the next (group commit).
 *
 * Write errors are not handled: after a failed fsync the content of the disk is unknown (Rebello et al., "Can
 * Applications Recover from fsync Failures?", ATC 2020). The rejection stays unhandled and ends the process.
 */
import type { Json } from '../../../harness/base/json.ts';
import { always } from '../../../harness/node/assertions.ts';
import type { NodeDisk } from '../../../harness/node/program.ts';
import { CorruptFileError, decodeRecords, RecordWriter } from './record.ts';

export interface JournalFiles {
  readonly log: string;
  readonly snapshot: string;
}

export interface JournalContents {
  readonly records: readonly Json[];
  readonly saved: Uint8Array | undefined;
  /** Length of a torn write at the end of the journal, which recovery drops. */
  readonly tornBytes: number;
}

/** Reads both files. Throws a CorruptFileError for damage that a crash cannot cause. */
export async function readJournal(disk: NodeDisk, files: JournalFiles): Promise<JournalContents> {
  const log = await disk.read(files.log);
  const saved = await disk.read(files.snapshot);
  const { records, tornBytes } = decodeRecords(files.log, log ?? new Uint8Array());
  if (saved !== undefined && log === undefined) {
    throw new CorruptFileError(files.log, 'it is missing, though there is a snapshot');
  }
  return { records, saved, tornBytes };
}

export class Journal {
  protected readonly disk: NodeDisk;
  protected readonly files: JournalFiles;
  /** Returns the records of a new journal that holds the replica's current state. */
  readonly #image: () => Iterable<Json>;
  readonly #unwritten = new RecordWriter();
  /** The records that a crash could still lose, and the number of those before them. */
  readonly #unsynced: Json[] = [];
  #synced = 0;
  #needsRewrite = false;
  #waiters: { readonly run: () => void; readonly records: number }[] = [];
  #writing = false;
  /** The size of the journal when it was last replaced, and of the records that were appended since. */
  #bytes = { image: 0, appended: 0 };

  constructor(disk: NodeDisk, files: JournalFiles, image: () => Iterable<Json>) {
    this.disk = disk;
    this.files = files;
    this.#image = image;
  }

  /**
   * Replaces the whole journal. That drops a torn tail, and syncs records that were read but may never have
   * been synced.
   */
  rewrite(): Promise<void> {
    this.#unwritten.clear();
    const image = new RecordWriter();
    for (const record of this.#image()) image.add(record);
    this.#bytes = { image: image.bytes.length, appended: 0 };
    return this.#syncedBy(this.disk.replace(this.files.log, image.bytes));
  }

  record(record: Json): void {
    this.#unwritten.add(record);
    this.#unsynced.push(record);
    void this.#write();
  }

  shorten(): void {
    this.#needsRewrite = true;
    void this.#write();
  }

  /** Whether the journal has grown by this many bytes since it was last replaced, and by this share of its size. */
  hasGrownBy(bytes: number, share = 1): boolean {
    return this.#bytes.appended >= Math.max(bytes, share * this.#bytes.image);
  }

  get unsynced(): readonly Json[] {
    return this.#unsynced;
  }

  /** The number of records since the start that are on disk. They precede the `unsynced` ones. */
  get synced(): number {
    return this.#synced;
  }

  /** Calls `run` once all records so far are durable: immediately if they are already. */
  whenDurable(run: () => void): void {
    const records = this.#synced + this.#unsynced.length;
    if (this.#writing) this.#waiters.push({ run, records });
    else this.#release(run, records);
  }

  #release(run: () => void, records: number): void {
    always(records <= this.#synced, 'a caller that waits for the journal goes on only after the sync');
    run();
  }

  async #write(): Promise<void> {
    if (this.#writing) return;
    this.#writing = true;
    // Lets the caller finish first, so that all its records share one fsync.
    await Promise.resolve();
    while (this.#hasWork()) {
      // A subclass may have to write another file first, and may queue more such writes meanwhile.
      for (let write = this.writeAhead(); write !== undefined; write = this.writeAhead()) await write;
      const compacted = this.#needsRewrite;
      this.#needsRewrite = false;
      const waiters = this.#waiters;
      this.#waiters = [];
      if (compacted) await this.rewrite();
      else if (this.#unwritten.bytes.length > 0) await this.#append();
      for (const { run, records } of waiters) this.#release(run, records);
    }
    this.#writing = false;
  }

  #hasWork(): boolean {
    const { length } = this.#unwritten.bytes;
    return this.#needsRewrite || length > 0 || this.#waiters.length > 0;
  }

  /** Starts the next write that must end before the journal's own. Undefined if there is none. */
  protected writeAhead(): Promise<void> | undefined {
    return undefined;
  }

  #append(): Promise<void> {
    this.#bytes.appended += this.#unwritten.bytes.length;
    this.disk.append(this.files.log, this.#unwritten.bytes);
    this.#unwritten.clear();
    return this.#syncedBy(this.disk.sync(this.files.log));
  }

  /** Counts all records so far as durable once this write has ended. The caller gets its error. */
  #syncedBy(write: Promise<void>): Promise<void> {
    const records = this.#synced + this.#unsynced.length;
    const count = (): void => {
      this.#synced += this.#unsynced.splice(0, records - this.#synced).length;
    };
    write.then(count, () => undefined);
    return write;
  }
}
