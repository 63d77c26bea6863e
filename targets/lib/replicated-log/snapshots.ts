/**
 * When a log takes a snapshot. For the Paxos logs also: how to read one from disk, and how a replica gets one, chunk
 * by chunk, if it lacks slots that the others have compacted ("Paxos Made Live", section 5.5; "Paxos Made
 * Moderately Complex", section 4.2).
 *
 * The replica that lacks slots asks for them, and each request says how much it already has. So no replica
 * tracks the state of others, and a lost request or chunk is simply requested again. (In Raft the leader
 * pushes: targets/raft.)
 */
import { isJsonObject, type Json } from '../../../harness/base/json.ts';
import type { NodeId } from '../../../harness/node/program.ts';
import { bytesOf, PIECE_BYTES_MAX } from '../sizes.ts';
import { flag, natural, string, type Fields } from './messages.ts';
import type { LogOptions } from './options.ts';
import { CorruptFileError } from '../storage/record.ts';

/** The state machine's state after the command in slot `index`. */
export type Snapshot = { readonly index: number; readonly state: string };

/**
 * The part of a snapshot that a replica already has: index of the snapshot and length of the text. Both are 0
 * at first.
 */
export type SnapshotPart = { readonly snapshotIndex: number; readonly offset: number };

export const PART_FIELDS = { snapshotIndex: natural, offset: natural };

/** Part of a snapshot, sent to a replica that asked for compacted slots. */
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
  const areMany = applied - (newest?.index ?? 0) >= snapshotThreshold;
  if (!areMany && unsaved < Math.max(LOG_BYTES, newest?.state.length ?? 0)) return undefined;
  let base = applied;
  for (let bytes = 0; base > Math.max(0, applied - snapshotTrailing) && bytes < PIECE_BYTES_MAX; base--)
    bytes += bytesOf(entryAt(base) ?? null);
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

/** A partly received snapshot. All its chunks come from one peer. */
export class IncomingSnapshot {
  #of: NodeId | null = null;
  #index = 0;
  #text = '';

  /**
   * The part received from this peer. Chunks from another peer cannot be combined with it: the texts of equal
   * states can differ in length.
   */
  partOf(peer: NodeId): SnapshotPart {
    if (this.#of !== peer) this.#begin(peer, 0);
    return { snapshotIndex: this.#index, offset: this.#text.length };
  }

  /**
   * Adds a chunk. Returns the snapshot when it is complete, and `misplaced` for a chunk that is a duplicate
   * or comes too early.
   */
  add(from: NodeId, { index, offset, text, last }: SnapshotChunk): Snapshot | 'unfinished' | 'misplaced' {
    if (this.#of !== from || this.#index !== index) this.#begin(from, index);
    if (offset !== this.#text.length) return 'misplaced';
    this.#text += text;
    if (!last) return 'unfinished';
    const whole = { index, state: this.#text };
    this.#begin(null, 0);
    return whole;
  }

  #begin(of: NodeId | null, index: number): void {
    this.#of = of;
    this.#index = index;
    this.#text = '';
  }
}
