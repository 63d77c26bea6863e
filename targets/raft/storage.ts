/**
 * A Raft node's files: term, vote, log, and latest snapshot (figure 3.1, "persistent state on all servers").
 *
 * Changes take effect in memory at once, and the journal writes them in the background (lib/storage/journal.ts). A
 * journal record is one of three: a hard state (term and vote); a base, after which the log starts empty; or entries
 * with the index of the first, which replace everything in the log from there on.
 */
import { isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { always, sometimes } from '../../harness/node/assertions.ts';
import type { NodeDisk, NodeId } from '../../harness/node/program.ts';
import { readWithSnapshot, SnapshotJournal, type SnapshotContents } from '../lib/storage/snapshot-journal.ts';
import { CorruptFileError, unknownRecord } from '../lib/storage/record.ts';
import { RaftLog, type Entry } from './log.ts';
import { isMembers, type Members } from './members.ts';
import { isEntries } from './messages.ts';

export const LOG_FILE = 'raft.log';
export const SNAPSHOT_FILE = 'raft.snapshot';
const FILES = { log: LOG_FILE, snapshot: SNAPSHOT_FILE };

export type HardState = { readonly term: number; readonly vote: NodeId | null };

/** The state machine's state after the entry at `index`, which has this term. */
export type Snapshot = {
  readonly index: number;
  readonly term: number;
  readonly state: string;
  readonly members: Members;
};

/** The hard state and the end of the log that a crash would leave. */
type Durable = HardState & { readonly lastIndex: number; readonly lastTerm: number };

export class Storage {
  readonly log: RaftLog;
  readonly tornBytes: number;
  readonly #journal: SnapshotJournal;
  #hardState: HardState = { term: 0, vote: null };
  #snapshot: Snapshot | null;
  #durable: Durable;

  private constructor(disk: NodeDisk, contents: SnapshotContents, firstMembers: Members) {
    this.#journal = new SnapshotJournal(disk, FILES, () => this.#image());
    this.log = new RaftLog(firstMembers);
    this.tornBytes = contents.tornBytes;
    for (const record of contents.records) this.#replay(record);
    this.#snapshot = contents.snapshot === null ? null : parseSnapshot(contents.snapshot);
    this.#reconcileWithSnapshot();
    this.#durable = this.#current();
  }

  /**
   * Reads the disk. `firstMembers` apply if the log does not set any. Throws a CorruptFileError for damage
   * that a crash cannot cause.
   */
  static async open(disk: NodeDisk, firstMembers: Members): Promise<Storage> {
    const storage = new Storage(disk, await readWithSnapshot(disk, FILES), firstMembers);
    await storage.#journal.rewrite();
    return storage;
  }

  get hardState(): HardState {
    return this.#hardState;
  }

  get snapshot(): Snapshot | null {
    return this.#snapshot;
  }

  /** Only assertions read this. The protocol waits with `whenDurable`. */
  get durable(): Durable {
    return this.#durable;
  }

  saveHardState(hardState: HardState): void {
    const { term, vote } = this.#hardState;
    const keepsVote = hardState.term === term && (vote === null || vote === hardState.vote);
    always(hardState.term > term || keepsVote, 'terms grow, and each has one vote');
    this.#hardState = hardState;
    this.#journal.record(hardStateRecord(hardState));
    this.#noteWhenDurable();
  }

  saveEntries(from: number, entries: readonly Entry[]): void {
    sometimes(from <= this.log.lastIndex, 'a follower replaces conflicting entries');
    this.log.write(from, entries);
    this.#journal.record(entriesRecord(from, entries));
    this.#noteWhenDurable();
  }

  /**
   * Replaces the latest snapshot. If the log holds the snapshot's last entry, it keeps all later entries and
   * `trailing` earlier ones. Any other log conflicts with the snapshot or is too short, and is emptied.
   */
  saveSnapshot(snapshot: Snapshot, trailing: number): void {
    this.#snapshot = snapshot;
    if (this.log.termAt(snapshot.index) === snapshot.term) this.log.compact(snapshot.index - trailing);
    else this.log.reset(snapshot.index, snapshot.term, snapshot.members);
    this.#journal.compact(snapshot);
    this.#noteWhenDurable();
  }

  #current(): Durable {
    const { term, vote } = this.#hardState;
    return { term, vote, lastIndex: this.log.lastIndex, lastTerm: this.log.lastTerm };
  }

  #noteWhenDurable(): void {
    const current = this.#current();
    this.#journal.whenDurable(() => (this.#durable = current));
  }

  whenDurable(run: () => void): void {
    this.#journal.whenDurable(run);
  }

  *#image(): Iterable<Json> {
    const { baseIndex, baseTerm } = this.log;
    yield hardStateRecord(this.#hardState);
    yield { type: 'base', index: baseIndex, term: baseTerm, members: this.log.membersAt(baseIndex) };
    yield entriesRecord(baseIndex + 1, this.log.slice(baseIndex + 1));
  }

  #replay(record: Json): void {
    const { log } = this;
    const { type, term, vote, index, from, entries, members } = isJsonObject(record) ? record : {};
    const hasTermAndVote = typeof term === 'number' && (vote === null || typeof vote === 'string');
    const hasIndexAndTerm = typeof index === 'number' && typeof term === 'number';
    if (type === 'hard-state' && hasTermAndVote) {
      this.#hardState = { term, vote };
    } else if (type === 'base' && hasIndexAndTerm && isMembers(members)) {
      log.reset(index, term, members);
    } else if (type === 'entries' && typeof from === 'number' && isEntries(entries)) {
      if (from <= log.baseIndex || from > log.lastIndex + 1)
        throw new CorruptFileError(LOG_FILE, `entry ${from} follows entry ${log.lastIndex}`);
      log.write(from, entries);
    } else throw unknownRecord(LOG_FILE, record);
  }

  #reconcileWithSnapshot(): void {
    const { log, snapshot } = this;
    sometimes(snapshot !== null, 'a server restarts from a snapshot');
    if (log.baseIndex > (snapshot?.index ?? 0)) {
      throw new CorruptFileError(
        SNAPSHOT_FILE,
        `no snapshot reaches entry ${log.baseIndex}, after which the log begins`,
      );
    }
    if (snapshot === null) return;
    if (log.termAt(snapshot.index) !== snapshot.term)
      log.reset(snapshot.index, snapshot.term, snapshot.members);
    // A crash can leave a snapshot on disk without the record of its term. No vote in that term has been sent then.
    if (snapshot.term > this.#hardState.term) this.#hardState = { term: snapshot.term, vote: null };
  }
}

function hardStateRecord({ term, vote }: HardState): JsonObject {
  return { type: 'hard-state', term, vote };
}

function entriesRecord(from: number, entries: readonly Entry[]): JsonObject {
  return { type: 'entries', from, entries };
}

function parseSnapshot(record: Json): Snapshot {
  const { index, term, state, members } = isJsonObject(record) ? record : {};
  const numbered = typeof index === 'number' && typeof term === 'number';
  if (!numbered || typeof state !== 'string' || !isMembers(members)) {
    throw new CorruptFileError(SNAPSHOT_FILE, 'its record is no snapshot');
  }
  return { index, term, state, members };
}
