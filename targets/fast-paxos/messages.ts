/**
 * The messages between Fast Paxos nodes. Phases 1 and 2 are those of section 3.1 of "Fast Paxos", for all
 * slots at once where that is possible (section 2.4.2).
 */
import type { Json } from '../../harness/base/json.ts';
import type { Ballot } from '../lib/replicated-log/ballots.ts';
import { messageCheck, natural, type Check } from '../lib/replicated-log/messages.ts';
import { PIECE_FIELDS, type Piece } from '../lib/replicated-log/promises.ts';
import {
  CHUNK_FIELDS,
  PART_FIELDS,
  type SnapshotChunk,
  type SnapshotPart,
} from '../lib/replicated-log/snapshots.ts';
import { isEntry, type Entry } from './entry.ts';
import { areVotes, type Vote } from './votes.ts';

/** Refusal of a request that was meant for the coordinator of a classic round, but arrived in a fast round. */
export const FAST_ROUND = 'fast-round';

/** Slots in the classic round of a ballot. The messages omit the entries, because both sides know them. */
type SlotsOf = { readonly ballot: Ballot; readonly slots: readonly number[] };

/** Phase 1a, for all slots. */
export type Prepare = Pick<Piece, 'after'> & { readonly type: 'prepare'; readonly ballot: Ballot };

/**
 * Phase 1b: the acceptor knows everything chosen up to slot `applied`, and reports its votes in later slots.
 */
export type PromiseReply = Piece & {
  readonly type: 'promise';
  readonly ballot: Ballot;
  readonly applied: number;
  readonly votes: readonly Vote[];
};

/** The acceptor has promised a higher ballot. */
export type Reject = { readonly type: 'reject'; readonly ballot: Ballot; readonly promised: Ballot };

/**
 * The coordinator's heartbeat. With `fastFrom` it is also the phase 2a message "any" (section 3.1): in the
 * fast round of this ballot, acceptors can vote for any client's entry in the slots from `fastFrom` on.
 */
export type Heartbeat = {
  readonly type: 'heartbeat';
  readonly ballot: Ballot;
  readonly fastFrom: number | null;
  readonly applied: number;
};

export type Heard = { readonly type: 'heard'; readonly ballot: Ballot; readonly applied: number };

/** Phase 2a with values: asks for a vote for each proposal. */
export type Accept = { readonly type: 'accept'; readonly proposals: readonly Vote[] };

/** Phase 2b, to all learners. */
export type Voted = { readonly type: 'voted'; readonly votes: readonly Vote[] };

/** Phase 2b of a classic round, to its coordinator alone: votes for its proposals in these slots. */
export type Accepted = SlotsOf & { readonly type: 'accepted' };

/** From the coordinator of a classic round: its proposals in these slots are chosen. */
export type Chosen = SlotsOf & { readonly type: 'chosen' };

/** A client's entry, sent to the acceptors in a fast round and to the coordinator in a classic one. */
export type Propose = { readonly type: 'propose'; readonly entry: Entry; readonly delays: number };

/**
 * Sent to acceptors that have not voted in this slot of the fast round: another acceptor's vote, which they
 * should follow.
 */
export type Suggest = { readonly type: 'suggest'; readonly vote: Vote };

/** Requests the chosen entries from this slot on, and says which part of a snapshot the sender already has. */
export type Fetch = SnapshotPart & { readonly type: 'fetch'; readonly from: number };

/** The chosen entries from this slot on. */
export type Decided = { readonly type: 'decided'; readonly from: number; readonly entries: readonly Entry[] };

export type Message =
  | Prepare
  | PromiseReply
  | Reject
  | Heartbeat
  | Heard
  | Accept
  | Voted
  | Accepted
  | Chosen
  | Propose
  | Suggest
  | Fetch
  | Decided
  | SnapshotChunk;

const areEntries: Check = (value) => Array.isArray(value) && (value as readonly Json[]).every(isEntry);

const areSlots: Check = (value) => Array.isArray(value) && value.every(natural);

export const isMessage = messageCheck<Message>({
  prepare: { ballot: natural, after: PIECE_FIELDS.after },
  promise: { ballot: natural, applied: natural, votes: areVotes, ...PIECE_FIELDS },
  reject: { ballot: natural, promised: natural },
  heartbeat: { ballot: natural, fastFrom: (value) => value === null || natural(value), applied: natural },
  heard: { ballot: natural, applied: natural },
  accept: { proposals: areVotes },
  voted: { votes: areVotes },
  accepted: { ballot: natural, slots: areSlots },
  chosen: { ballot: natural, slots: areSlots },
  propose: { entry: isEntry, delays: natural },
  suggest: { vote: (value) => areVotes(value === undefined ? value : [value]) },
  fetch: { from: natural, ...PART_FIELDS },
  decided: { from: natural, entries: areEntries },
  'snapshot-chunk': CHUNK_FIELDS,
});
