/**
 * A Multi-Paxos node's files: the acceptor's promise and accepted commands ("an acceptor must remember them
 * in stable storage", "Paxos Made Simple", section 2.5), and the latest snapshot.
 *
 * Changes take effect in memory at once, and the journal writes them in the background
 * (lib/storage/journal.ts). A journal record is one of three: a promise; a base, up to which the snapshot
 * covers all slots; or accepted commands with the first of their slots.
 */
import { equal, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeDisk } from '../../harness/node/program.ts';
import { NO_BALLOT, type Ballot } from '../lib/replicated-log/ballots.ts';
import { readWithSnapshot, SnapshotJournal, type SnapshotContents } from '../lib/storage/snapshot-journal.ts';
import { unknownRecord } from '../lib/storage/record.ts';
import { parseSnapshot, type Snapshot } from '../lib/replicated-log/snapshots.ts';
import { SlotLog, type Accepted } from './log.ts';
import { areEntries } from './messages.ts';

export const LOG_FILE = 'paxos.log';
export const SNAPSHOT_FILE = 'paxos.snapshot';
const FILES = { log: LOG_FILE, snapshot: SNAPSHOT_FILE };

export class Storage {
  readonly log = new SlotLog();
  readonly tornBytes: number;
  readonly #journal: SnapshotJournal;
  #promised: Ballot = NO_BALLOT;
  #snapshot: Snapshot | null;
  /** What has reached the disk and what has not, for assertions. */
  #durablePromise: Ballot;
  readonly #unsynced = new Set<Accepted>();

  private constructor(disk: NodeDisk, { records, snapshot: saved, tornBytes }: SnapshotContents) {
    const { log } = this;
    this.tornBytes = tornBytes;
    this.#journal = new SnapshotJournal(disk, FILES, () => this.#checkedImage(disk));
    for (const record of records) this.#replay(record);
    const snapshot = parseSnapshot(SNAPSHOT_FILE, saved, log.base);
    sometimes(tornBytes > 0, 'recovery drops a torn write');
    // After a crash between the writes of snapshot and log, the covered slots may hold commands that were not chosen.
    log.compact(snapshot?.index ?? 0);
    this.#snapshot = snapshot;
    this.#durablePromise = this.#promised;
  }

  /** Reads the disk. Throws a CorruptFileError for damage that a crash cannot cause. */
  static async open(disk: NodeDisk): Promise<Storage> {
    const storage = new Storage(disk, await readWithSnapshot(disk, FILES));
    await storage.#journal.rewrite();
    return storage;
  }

  get promised(): Ballot {
    return this.#promised;
  }

  get durablePromise(): Ballot {
    return this.#durablePromise;
  }

  isDurable(accepted: Accepted): boolean {
    return !this.#unsynced.has(accepted);
  }

  get snapshot(): Snapshot | null {
    return this.#snapshot;
  }

  savePromise(ballot: Ballot): void {
    this.#promised = ballot;
    this.#journal.record(promiseRecord(ballot));
    this.whenDurable(() => (this.#durablePromise = ballot));
  }

  saveEntries(from: number, entries: readonly Accepted[]): void {
    this.log.write(from, entries);
    this.#journal.record(entriesRecord(from, entries));
    for (const accepted of entries) this.#unsynced.add(accepted);
    this.whenDurable(() => entries.forEach((accepted) => this.#unsynced.delete(accepted)));
  }

  saveSnapshot(snapshot: Snapshot, base: number): void {
    always(snapshot.index > (this.#snapshot?.index ?? 0), 'a snapshot is newer than the one before');
    this.#snapshot = snapshot;
    this.log.compact(base);
    always(this.log.base <= snapshot.index, 'the snapshot covers every compacted slot');
    this.#journal.compact(snapshot);
  }

  whenDurable(run: () => void): void {
    this.#journal.whenDurable(run);
  }

  #checkedImage(disk: NodeDisk): Json[] {
    const records = [...this.#image()];
    const { log, promised } = new Storage(disk, { records, snapshot: this.#snapshot, tornBytes: 0 });
    const first = (this.#snapshot?.index ?? 0) + 1;
    const isSame = promised === this.#promised && equal([...log.from(first)], [...this.log.from(first)]);
    always(isSame, 'a new journal restores the promise and the accepted commands');
    return records;
  }

  /** The records of a new journal with the current state: one for each run of slots without a gap. */
  *#image(): Iterable<Json> {
    yield promiseRecord(this.#promised);
    yield { type: 'base', slot: this.log.base };
    let next = this.log.base + 1;
    while (next <= this.log.last) {
      const run = this.log.run(next, this.log.last);
      if (run.length > 0) yield entriesRecord(next, run);
      next += Math.max(1, run.length);
    }
  }

  #replay(record: Json): void {
    const { type, ballot, slot, from, entries } = isJsonObject(record) ? record : {};
    if (type === 'promise' && typeof ballot === 'number') this.#promised = ballot;
    else if (type === 'base' && typeof slot === 'number') this.log.compact(slot);
    else if (type === 'entries' && typeof from === 'number' && areEntries(entries))
      this.log.write(from, entries);
    else throw unknownRecord(LOG_FILE, record);
  }
}

function promiseRecord(ballot: Ballot): JsonObject {
  return { type: 'promise', ballot };
}

function entriesRecord(from: number, entries: readonly Accepted[]): JsonObject {
  return { type: 'entries', from, entries };
}
