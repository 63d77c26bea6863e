/**
 * Decides when a log takes a snapshot, and transfers snapshots in chunks between Paxos replicas ("Paxos Made Live",
 * section 5.5; "Paxos Made Moderately Complex", section 4.2).
 *
 * The replica that lacks compacted slots pulls the chunks, and each request says how much it already has. So no replica
 * tracks the state of others, and a lost chunk is simply requested again.
 */
import { isJsonObject, type Json } from '../../../harness/base/json.ts';
import type { NodeId } from '../../../harness/node/program.ts';
import { bytesOf, PIECE_BYTES_MAX } from '../sizes.ts';
import { flag, natural, string, type Fields } from './messages.ts';
import type { LogOptions } from './options.ts';
import { CorruptFileError } from '../storage/record.ts';

/** The state machine's state after the command in slot `index`. */
export type Snapshot = { readonly index: number; readonly state: string };

/** The part of a snapshot that a replica already has: the snapshot's index and the length of the text, or 0 and 0. */
export type SnapshotPart = { readonly snapshotIndex: number; readonly offset: number };

export const PART_FIELDS = { snapshotIndex: natural, offset: natural };

export type SnapshotChunk = { readonly type: 'snapshot-chunk' } & Fields<typeof CHUNK_FIELDS>;

export const CHUNK_FIELDS = { index: natural, offset: natural, text: string, last: flag };

/** A log of fewer bytes is compacted only because of the number of its entries. */
const LOG_BYTES = 4 * PIECE_BYTES_MAX;

interface AppliedLog {
  readonly applied: number;
  /** The length of the commands since the newest snapshot. */
  readonly unsaved: number;
  /** Undefined for an entry that is compacted already. */
  readonly entryAt: (index: number) => Json | undefined;
}

/**
 * The index up to which the log can be compacted, or undefined if no snapshot is due. One is due after many entries,
 * or when they are larger than the last snapshot (Ongaro's dissertation, section 5.1.2). Some entries before the
 * snapshot stay, so that a replica slightly behind needs no snapshot.
 */
export function compactionDue(
  { applied, unsaved, entryAt }: AppliedLog,
  newest: Snapshot | null,
  { snapshotThreshold, snapshotTrailing }: Pick<LogOptions, 'snapshotThreshold' | 'snapshotTrailing'>,
): number | undefined {
  const hasManyEntries = applied - (newest?.index ?? 0) >= snapshotThreshold;
  const hasManyBytes = unsaved >= Math.max(LOG_BYTES, newest?.state.length ?? 0);
  if (!hasManyEntries && !hasManyBytes) return undefined;
  const lowestBase = Math.max(0, applied - snapshotTrailing);
  let base = applied;
  let trailingBytes = 0;
  while (base > lowestBase && trailingBytes < PIECE_BYTES_MAX)
    trailingBytes += bytesOf(entryAt(base--) ?? null);
  return base;
}

/**
 * Parses the record of a snapshot file, which is null without a file. Throws a CorruptFileError for a malformed record,
 * and unless the snapshot covers the slots up to `base`, which the log has compacted.
 */
export function parseSnapshot(file: string, record: Json, base: number): Snapshot | null {
  if (record !== null && !isSnapshot(record)) throw new CorruptFileError(file, 'its record is no snapshot');
  if (base > (record?.index ?? 0))
    throw new CorruptFileError(file, `no snapshot reaches slot ${base}, after which the log begins`);
  return record;
}

function isSnapshot(record: Json): record is Snapshot {
  return isJsonObject(record) && typeof record.index === 'number' && typeof record.state === 'string';
}

/**
 * The chunk after the part that the other replica has, or the first chunk if it has part of another snapshot.
 * `size` is in characters.
 */
export function nextChunk(
  { index, state }: Snapshot,
  { snapshotIndex, offset }: SnapshotPart,
  size: number,
): SnapshotChunk {
  const start = index === snapshotIndex ? offset : 0;
  const end = start + size;
  return {
    type: 'snapshot-chunk',
    index,
    offset: start,
    text: state.slice(start, end),
    last: end >= state.length,
  };
}

export class IncomingSnapshot {
  #sender: NodeId | null = null;
  #index = 0;
  #text = '';

  /** The part received from this peer. Chunks of two peers cannot be combined, because their texts can differ. */
  partOf(peer: NodeId): SnapshotPart {
    if (this.#sender !== peer) this.#restart(peer, 0);
    return { snapshotIndex: this.#index, offset: this.#text.length };
  }

  /**
   * Adds a chunk. Returns the snapshot when it is complete, and `misplaced` for a chunk that is a duplicate
   * or comes too early.
   */
  add(from: NodeId, { index, offset, text, last }: SnapshotChunk): Snapshot | 'unfinished' | 'misplaced' {
    if (this.#sender !== from || this.#index !== index) this.#restart(from, index);
    if (offset !== this.#text.length) return 'misplaced';
    this.#text += text;
    if (!last) return 'unfinished';
    const snapshot = { index, state: this.#text };
    this.#restart(null, 0);
    return snapshot;
  }

  #restart(sender: NodeId | null, index: number): void {
    this.#sender = sender;
    this.#index = index;
    this.#text = '';
  }
}
