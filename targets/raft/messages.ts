/**
 * The messages between Raft nodes. Each RPC of the dissertation is a pair of one-way messages here, because
 * the network does not promise answers. Replies repeat a field of the request (`round`, `previousIndex`,
 * `offset`), so that the receiver recognises a late or duplicated reply.
 */
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import {
  flag,
  messageCheck,
  natural,
  string,
  list,
  type InferMessage,
} from '../lib/replicated-log/messages.ts';
import { isCommand } from '../lib/replicated-log/state-machine.ts';
import type { Entry } from './log.ts';
import { isMembers } from './members.ts';

/** The `conflictTerm` of a rejection by a follower whose log is too short. Real terms begin at 1. */
export const NO_CONFLICT_TERM = 0;

export const isEntries = list(isEntry);

function isEntry(value: Json | undefined): value is Entry {
  if (!isJsonObject(value) || !natural(value.term)) return false;
  if ('members' in value) return value.command === null && isMembers(value.members);
  return value.command === null || isCommand(value.command);
}

const MESSAGES = {
  /**
   * RequestVote (section 3.4). With `preVote` it only asks how the server would vote in that term (section
   * 9.6).
   */
  'vote-request': {
    term: natural,
    preVote: flag,
    /** True if the leader asked for this election. Servers that hear from the leader then vote too. */
    transfer: flag,
    lastIndex: natural,
    lastTerm: natural,
  },
  /** Answer to a VoteRequest. `term` is the voter's own term, or the requested one if it grants a pre-vote. */
  'vote-reply': { term: natural, preVote: flag, granted: flag },
  /** AppendEntries (section 3.5); without entries it is a heartbeat. `round` numbers the rounds of section 6.4. */
  'append-request': {
    term: natural,
    previousIndex: natural,
    previousTerm: natural,
    entries: isEntries,
    commitIndex: natural,
    round: natural,
  },
  /** The follower has the leader's log up to `matchIndex` on disk. */
  'append-reply': { term: natural, matchIndex: natural, round: natural },
  /**
   * The consistency check failed. The reply has the hint from the end of section 3.5: the follower's first index of
   * the conflicting term, or the first index that its log lacks.
   */
  'append-reject': {
    term: natural,
    previousIndex: natural,
    conflictIndex: natural,
    conflictTerm: natural,
    round: natural,
  },
  /** InstallSnapshot (chapter 5): one chunk of the text. The last chunk is answered by an AppendReply. */
  'snapshot-chunk': {
    term: natural,
    snapshotIndex: natural,
    snapshotTerm: natural,
    members: isMembers,
    offset: natural,
    text: string,
    last: flag,
  },
  /** The follower has the text up to `offset` and expects the next chunk. */
  'snapshot-reply': { term: natural, snapshotIndex: natural, offset: natural },
  /** The leader asks its successor to start an election at once (section 3.10). */
  'timeout-now': { term: natural },
};

export const isMessage = messageCheck(MESSAGES);

export type Message = InferMessage<typeof MESSAGES>;
export type VoteRequest = InferMessage<typeof MESSAGES, 'vote-request'>;
export type VoteReply = InferMessage<typeof MESSAGES, 'vote-reply'>;
export type AppendRequest = InferMessage<typeof MESSAGES, 'append-request'>;
export type AppendReply = InferMessage<typeof MESSAGES, 'append-reply'>;
export type AppendReject = InferMessage<typeof MESSAGES, 'append-reject'>;
export type SnapshotChunk = InferMessage<typeof MESSAGES, 'snapshot-chunk'>;
export type SnapshotReply = InferMessage<typeof MESSAGES, 'snapshot-reply'>;
export type TimeoutNow = InferMessage<typeof MESSAGES, 'timeout-now'>;
