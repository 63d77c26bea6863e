/**
 * State that a node must not lose and that fits in its memory. Each change is a record in a journal. The node rewrites
 * the journal in its shortest form at each start, and when it has become much longer than that.
 *
 * The state knows which of its records are on disk. So a node can assert that an answer shows nothing that a crash
 * could undo, without relying on the wait that is meant to ensure this.
 */
import type { Json } from '../../../harness/base/json.ts';
import { always, rarely } from '../../../harness/node/assertions.ts';
import type { NodeDisk } from '../../../harness/node/program.ts';
import { Journal, readJournal, type JournalFiles } from './journal.ts';

/** The journal is rewritten once it has grown by its size at the last rewrite plus this many records. */
const EXTRA_RECORDS = 1000;
/** Large records fill the disk sooner. This is also the default of the option `journalBytes`. */
export const JOURNAL_BYTES = 8 * 2 ** 20;
/** `rarely` forces a rewrite only after the journal has grown by this share, so that a large state stays fast. */
const EARLY_SHARE = 1 / 8;

export class DurableState {
  readonly #disk: NodeDisk;
  readonly #files: JournalFiles;
  readonly #journal: Journal;
  readonly #extraBytes: number;
  #recordsAtRewrite = 0;
  #recordsSinceRewrite = 0;

  /**
   * @param image the records that rebuild the current state
   * @param bytesMore the journal is also rewritten once it has doubled, and grown by this many bytes
   */
  constructor(disk: NodeDisk, file: string, image: () => Iterable<Json>, extraBytes = JOURNAL_BYTES) {
    this.#disk = disk;
    this.#extraBytes = extraBytes;
    this.#files = { log: file, snapshot: `${file}.snapshot` };
    this.#journal = new Journal(disk, this.#files, () => {
      const records = [...image()];
      this.#recordsAtRewrite = records.length;
      this.#recordsSinceRewrite = 0;
      return records;
    });
  }

  /**
   * Passes all earlier records to `apply`, in order, and then shortens the journal. Throws a CorruptFileError
   * for damage that a crash cannot cause.
   */
  async recover(apply: (record: Json) => void): Promise<void> {
    const { records } = await readJournal(this.#disk, this.#files);
    for (const record of records) apply(record);
    await this.#journal.rewrite();
  }

  record(record: Json): void {
    this.#journal.record(record);
    this.#recordsSinceRewrite++;
    const hasManyRecords = this.#recordsSinceRewrite === this.#recordsAtRewrite + EXTRA_RECORDS;
    const isDue = hasManyRecords || this.#journal.hasGrownBy(this.#extraBytes);
    const mayBeEarly = !isDue && this.#journal.hasGrownBy(1, EARLY_SHARE);
    if (isDue || (mayBeEarly && rarely('rewrite a journal early'))) this.#journal.shorten();
  }

  /** The records that a crash could still lose. An `always` can state that an answer depends on none of them. */
  get unsynced(): readonly Json[] {
    return this.#journal.unsynced;
  }

  /** The number of records since the node started. */
  get recorded(): number {
    return this.#journal.synced + this.unsynced.length;
  }

  hasSynced(records: number): boolean {
    return this.#journal.synced >= records;
  }

  /** Resolves when all records so far are durable. If a write fails it never resolves, and the node ends. */
  durable(): Promise<void> {
    return new Promise((resolve) => this.#journal.whenDurable(resolve));
  }
}

// These are functions and not methods, so that the bundler drops them from programs that do not use them. Otherwise a
// search would report their assertions as never reached.

/** Returns a function that tells whether the records made before this call are on disk. */
export function markOf(state: DurableState): () => boolean {
  const { recorded } = state;
  return () => state.hasSynced(recorded);
}

export function assertSynced(state: DurableState, records: number): void {
  always(state.hasSynced(records), 'an answer leaves only after what it says is on disk');
}

/** Resolves with the answer, and asserts that all records made before this call are on disk by then. */
export async function assertDurable<Answer>(state: DurableState, pending: Promise<Answer>): Promise<Answer> {
  const { recorded } = state;
  const answer = await pending;
  assertSynced(state, recorded);
  return answer;
}
