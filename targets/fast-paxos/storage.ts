/**
 * A Fast Paxos node's files: the acceptor's promise and votes; the entries that the learner knows to be
 * chosen; and the latest snapshot, which replaces the slots up to the base.
 *
 * Promises and votes must be durable before other nodes learn of them. Chosen entries need not be: they are
 * written along with the next vote, and a node that loses them in a crash learns them again.
 */
import { equal, isJsonObject, type Json, type JsonObject } from '../../harness/base/json.ts';
import { always } from '../../harness/node/assertions.ts';
import type { NodeDisk } from '../../harness/node/program.ts';
import { NO_BALLOT, type Ballot } from '../lib/replicated-log/ballots.ts';
import { readWithSnapshot, SnapshotJournal, type SnapshotContents } from '../lib/storage/snapshot-journal.ts';
import { list, natural } from '../lib/replicated-log/messages.ts';
import { CorruptFileError, unknownRecord } from '../lib/storage/record.ts';
import { parseSnapshot, type Snapshot } from '../lib/replicated-log/snapshots.ts';
import { isEntry, type Entry } from './entry.ts';
import { isVote, sameEntry, type Vote } from './votes.ts';

export const JOURNAL_FILE = 'fast-paxos.log';
export const SNAPSHOT_FILE = 'fast-paxos.snapshot';
const FILES = { log: JOURNAL_FILE, snapshot: SNAPSHOT_FILE };

/** A slot and its chosen entry. Null stands for the entry that this acceptor had voted for. */
type Choice = readonly [slot: number, entry: Entry | null];

export class Storage {
  readonly tornBytes: number;
  readonly #journal: SnapshotJournal;
  #promised: Ballot = NO_BALLOT;
  /** Votes in slots that are not released yet. */
  readonly #votes = new Map<number, Vote>();
  /** Known chosen entries in slots after the base. */
  readonly #chosen = new Map<number, Entry>();
  #unrecorded: Choice[] = [];
  #base = 0;
  #snapshot: Snapshot | null;
  /** What has reached the disk and what has not, for assertions. */
  #durablePromise: Ballot;
  readonly #unsynced = new Set<Vote>();

  private constructor(disk: NodeDisk, { records, snapshot, tornBytes }: SnapshotContents) {
    this.tornBytes = tornBytes;
    this.#journal = new SnapshotJournal(disk, FILES, () => this.#checkedImage(disk));
    for (const record of records) this.#replay(record);
    this.#snapshot = parseSnapshot(SNAPSHOT_FILE, snapshot, this.#base);
    // After a crash between the writes of snapshot and log, the log may have gaps before the snapshot.
    this.#compact(this.#snapshot?.index ?? 0);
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

  isDurable(vote: Vote): boolean {
    return !this.#unsynced.has(vote);
  }

  get snapshot(): Snapshot | null {
    return this.#snapshot;
  }

  get base(): number {
    return this.#base;
  }

  get votes(): readonly Vote[] {
    return [...this.#votes.values()];
  }

  voteAt(slot: number): Vote | undefined {
    return this.#votes.get(slot);
  }

  chosenAt(slot: number): Entry | undefined {
    return this.#chosen.get(slot);
  }

  /** The entry of an applied slot. Throws a RangeError if the slot is compacted or not chosen. */
  appliedAt(slot: number): Entry {
    const entry = this.#chosen.get(slot);
    if (entry === undefined) throw new RangeError(`no entry in slot ${slot}, with base ${this.#base}`);
    return entry;
  }

  promise(ballot: Ballot): void {
    always(ballot > this.#promised, 'promises only rise');
    this.#promised = ballot;
    this.#journal.record(promiseRecord(ballot));
    this.whenDurable(() => (this.#durablePromise = ballot));
  }

  /** Records a vote, which also promises the vote's ballot. */
  vote(vote: Vote): void {
    this.#applyVote(vote);
    if (this.#unrecorded.length > 0) this.#journal.record({ type: 'chosen', choices: this.#unrecorded });
    this.#unrecorded = [];
    this.#journal.record({ type: 'vote', vote });
    always(this.#promised === vote.round.ballot, 'a vote is in the promised ballot');
    this.#unsynced.add(vote);
    this.whenDurable(() => {
      this.#unsynced.delete(vote);
      this.#durablePromise = vote.round.ballot;
    });
  }

  #applyVote(vote: Vote): void {
    this.#promised = Math.max(this.#promised, vote.round.ballot);
    this.#votes.set(vote.slot, vote);
  }

  /** Records a chosen entry. It reaches the disk with the next vote. */
  choose(slot: number, entry: Entry): void {
    this.#chosen.set(slot, entry);
    const vote = this.#votes.get(slot);
    const hasVotedForIt = vote !== undefined && sameEntry(vote.entry, entry);
    this.#unrecorded.push([slot, hasVotedForIt ? null : entry]);
  }

  /** Drops the vote in this slot. Call it once this slot and all earlier ones are known to be chosen. */
  release(slot: number): void {
    const isChosen = this.#chosen.has(slot) || slot <= (this.#snapshot?.index ?? 0);
    always(isChosen, 'a vote stays until its slot is chosen');
    this.#votes.delete(slot);
  }

  /** Replaces the latest snapshot. Drops the chosen entries up to `base` and the votes in all slots that it covers. */
  saveSnapshot(snapshot: Snapshot, base: number): void {
    always(snapshot.index > (this.#snapshot?.index ?? 0), 'a snapshot is newer than the one before');
    this.#snapshot = snapshot;
    this.#compact(base);
    always(this.#base <= snapshot.index, 'the snapshot covers every compacted slot');
    for (const slot of this.#votes.keys()) if (slot <= snapshot.index) this.release(slot);
    this.#journal.compact(snapshot);
  }

  #compact(base: number): void {
    this.#base = Math.max(this.#base, base);
    for (const known of [this.#chosen, this.#votes])
      for (const slot of known.keys()) if (slot <= this.#base) known.delete(slot);
  }

  /** Calls `run` once all promises and votes so far are durable: immediately if they are already. */
  whenDurable(run: () => void): void {
    this.#journal.whenDurable(run);
  }

  #checkedImage(disk: NodeDisk): Json[] {
    const records = [...this.#image()];
    const restored = new Storage(disk, { records, snapshot: this.#snapshot, tornBytes: 0 });
    const stateOf = (storage: Storage): Json => {
      const chosen = [...storage.#chosen].filter(([slot]) => slot > restored.#base);
      return [storage.#promised, storage.votes, chosen];
    };
    const isSame = equal(stateOf(restored), stateOf(this));
    always(isSame, 'a new journal restores promise, votes and chosen entries');
    return records;
  }

  *#image(): Iterable<Json> {
    this.#unrecorded = [];
    yield promiseRecord(this.#promised);
    yield { type: 'base', slot: this.#base };
    if (this.#chosen.size > 0) yield { type: 'chosen', choices: [...this.#chosen] };
    for (const vote of this.#votes.values()) yield { type: 'vote', vote };
  }

  #replay(record: Json): void {
    const { type, ballot, slot, vote, choices } = isJsonObject(record) ? record : {};
    if (type === 'promise' && natural(ballot)) this.#promised = ballot;
    else if (type === 'base' && natural(slot)) this.#base = slot;
    else if (type === 'vote' && isVote(vote)) this.#applyVote(vote);
    else if (type === 'chosen' && areChoices(choices))
      for (const choice of choices) this.#replayChoice(choice);
    else throw unknownRecord(JOURNAL_FILE, record);
  }

  #replayChoice([slot, given]: Choice): void {
    const entry = given ?? this.#votes.get(slot)?.entry;
    if (entry === undefined) throw new CorruptFileError(JOURNAL_FILE, `no vote was cast in slot ${slot}`);
    this.#chosen.set(slot, entry);
  }
}

function promiseRecord(ballot: Ballot): JsonObject {
  return { type: 'promise', ballot };
}

function isChoice(value: Json | undefined): value is Choice {
  if (!Array.isArray(value)) return false;
  const [slot, entry] = value as readonly Json[];
  return natural(slot) && (entry === null || isEntry(entry));
}

const areChoices = list(isChoice);
