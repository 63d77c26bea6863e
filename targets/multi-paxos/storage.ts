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
import { CorruptFileError } from '../lib/storage/record.ts';
import { requireCovered, snapshotIn, type Snapshot } from '../lib/replicated-log/snapshots.ts';
import { SlotLog, type Accepted } from './log.ts';
import { areEntries } from './messages.ts';

export const LOG_FILE = 'paxos.log';
export const SNAPSHOT_FILE = 'paxos.snapshot';
const FILES = { log: LOG_FILE, snapshot: SNAPSHOT_FILE };

/** What the disk held when the node started. */
interface Recovered {
  readonly log: SlotLog;
  readonly promised: Ballot;
  readonly snapshot: Snapshot | null;
  readonly tornBytes: number;
}

export class Storage {
  readonly log: SlotLog;
  /** Length of a torn write that recovery dropped. */
  readonly tornBytes: number;
  readonly #journal: SnapshotJournal;
  #promised: Ballot;
  #snapshot: Snapshot | null;
  /** What has reached the disk and what has not, for assertions. */
  #durablePromise: Ballot;
  readonly #unsynced = new Set<Accepted>();

  private constructor(disk: NodeDisk, recovered: Recovered) {
    this.#journal = new SnapshotJournal(disk, FILES, () => this.#checkedImage());
    this.log = recovered.log;
    this.tornBytes = recovered.tornBytes;
    this.#promised = recovered.promised;
    this.#durablePromise = recovered.promised;
    this.#snapshot = recovered.snapshot;
  }

  /** Reads the disk. Throws a CorruptFileError for damage that a crash cannot cause. */
  static async open(disk: NodeDisk): Promise<Storage> {
    const storage = new Storage(disk, recover(await readWithSnapshot(disk, FILES)));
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

  /** Stores commands that are accepted, or known to be chosen, in successive slots. */
  saveEntries(from: number, entries: readonly Accepted[]): void {
    this.log.write(from, entries);
    this.#journal.record(entriesRecord(from, entries));
    for (const accepted of entries) this.#unsynced.add(accepted);
    this.whenDurable(() => entries.forEach((accepted) => this.#unsynced.delete(accepted)));
  }

  /** Replaces the latest snapshot, and drops the slots up to `base`, which it covers. */
  saveSnapshot(snapshot: Snapshot, base: number): void {
    always(snapshot.index > (this.#snapshot?.index ?? 0), 'a snapshot is newer than the one before');
    this.#snapshot = snapshot;
    this.log.compact(base);
    always(this.log.base <= snapshot.index, 'the snapshot covers every compacted slot');
    this.#journal.compact(snapshot);
  }

  /** Calls `run` once everything recorded so far is durable: immediately if it is already. */
  whenDurable(run: () => void): void {
    this.#journal.whenDurable(run);
  }

  #checkedImage(): Json[] {
    const records = [...this.#image()];
    const { log, promised } = recover({ records, snapshot: this.#snapshot, tornBytes: 0 });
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
}

function promiseRecord(ballot: Ballot): JsonObject {
  return { type: 'promise', ballot };
}

function entriesRecord(from: number, entries: readonly Accepted[]): JsonObject {
  return { type: 'entries', from, entries };
}

function recover({ records, snapshot: saved, tornBytes }: SnapshotContents): Recovered {
  const log = new SlotLog();
  let promised = NO_BALLOT;
  for (const record of records) promised = replay(record, log) ?? promised;
  const snapshot = snapshotIn(SNAPSHOT_FILE, saved);
  requireCovered(SNAPSHOT_FILE, snapshot, log.base);
  sometimes(tornBytes > 0, 'recovery drops a torn write');
  // After a crash between writing the snapshot and the log, the covered slots may hold commands that were not chosen.
  log.compact(snapshot?.index ?? 0);
  return { log, promised, snapshot, tornBytes };
}

/** Applies one record to the log, or returns the promise that it holds. */
function replay(record: Json, log: SlotLog): Ballot | undefined {
  if (isJsonObject(record)) {
    const { type, ballot, slot, from, entries } = record;
    if (type === 'promise' && typeof ballot === 'number') return ballot;
    if (type === 'base' && typeof slot === 'number') {
      log.compact(slot);
      return undefined;
    }
    if (type === 'entries' && typeof from === 'number' && areEntries(entries)) {
      log.write(from, entries);
      return undefined;
    }
  }
  throw new CorruptFileError(LOG_FILE, `unknown record ${JSON.stringify(record).slice(0, 80)}`);
}
