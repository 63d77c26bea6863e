/**
 * The messages between Fast Paxos nodes. Phases 1 and 2 are those of section 3.1 of "Fast Paxos", for all
 * slots at once where that is possible (section 2.4.2).
 */
import { messageCheck, natural, list, nullable, type InferMessage } from '../lib/replicated-log/messages.ts';
import { PIECE_FIELDS } from '../lib/replicated-log/promises.ts';
import { CHUNK_FIELDS, PART_FIELDS } from '../lib/replicated-log/snapshots.ts';
import { isEntry } from './entry.ts';
import { isVote } from './votes.ts';

/** Refusal of a request that was meant for the coordinator of a classic round, but arrived in a fast round. */
export const FAST_ROUND = 'fast-round';

const MESSAGES = {
  /** Phase 1a, for all slots. */
  prepare: { ballot: natural, after: PIECE_FIELDS.after },
  /** Phase 1b: the acceptor knows everything chosen up to slot `applied`, and reports its votes in later slots. */
  promise: { ballot: natural, applied: natural, votes: list(isVote), ...PIECE_FIELDS },
  reject: { ballot: natural, promised: natural },
  /**
   * The coordinator's heartbeat. With `fastFrom` it is also the phase 2a message "any" (section 3.1): in the
   * fast round of this ballot, acceptors can vote for any client's entry in the slots from `fastFrom` on.
   */
  heartbeat: { ballot: natural, fastFrom: nullable(natural), applied: natural },
  heard: { ballot: natural, applied: natural },
  /** Phase 2a with values: asks for a vote for each proposal. */
  accept: { proposals: list(isVote) },
  /** Phase 2b, to all learners. */
  voted: { votes: list(isVote) },
  /** Phase 2b of a classic round, to its coordinator alone: votes for its proposals, named only by slot. */
  accepted: { ballot: natural, slots: list(natural) },
  /** From the coordinator of a classic round: its proposals in these slots are chosen. */
  chosen: { ballot: natural, slots: list(natural) },
  /** A client's entry, sent to the acceptors in a fast round and to the coordinator in a classic one. */
  propose: { entry: isEntry, delays: natural },
  /**
   * Sent to acceptors that have not voted in this slot of the fast round: another acceptor's vote, which they
   * should follow.
   */
  suggest: { vote: isVote },
  /** Requests the chosen entries from this slot on, and says which part of a snapshot the sender already has. */
  fetch: { from: natural, ...PART_FIELDS },
  decided: { from: natural, entries: list(isEntry) },
  'snapshot-chunk': CHUNK_FIELDS,
};

export const isMessage = messageCheck(MESSAGES);

export type Message = InferMessage<typeof MESSAGES>;
export type Prepare = InferMessage<typeof MESSAGES, 'prepare'>;
export type PromiseReply = InferMessage<typeof MESSAGES, 'promise'>;
export type Reject = InferMessage<typeof MESSAGES, 'reject'>;
export type Heartbeat = InferMessage<typeof MESSAGES, 'heartbeat'>;
export type Heard = InferMessage<typeof MESSAGES, 'heard'>;
export type Accept = InferMessage<typeof MESSAGES, 'accept'>;
export type Voted = InferMessage<typeof MESSAGES, 'voted'>;
export type Accepted = InferMessage<typeof MESSAGES, 'accepted'>;
export type Chosen = InferMessage<typeof MESSAGES, 'chosen'>;
export type Propose = InferMessage<typeof MESSAGES, 'propose'>;
export type Suggest = InferMessage<typeof MESSAGES, 'suggest'>;
export type Fetch = InferMessage<typeof MESSAGES, 'fetch'>;
export type Decided = InferMessage<typeof MESSAGES, 'decided'>;
