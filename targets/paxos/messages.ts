/**
 * The messages between Paxos nodes (Paxos Made Simple, sections 2.2 and 2.3). Every answer repeats the ballot
 * of the request, so that the receiver recognises a late or duplicated one. A node drops malformed messages;
 * Paxos tolerates lost messages.
 */
import { isJsonObject, type Json } from '../../harness/base/json.ts';
import type { Ballot } from '../lib/replicated-log/ballots.ts';
import {
  messageCheck,
  natural,
  string,
  nullable,
  type Check,
  type InferMessage,
} from '../lib/replicated-log/messages.ts';

/** An accepted proposal. An acceptor reports the highest-numbered one. */
export type Proposal = { readonly ballot: Ballot; readonly value: Json };

const isValue: Check<Json> = (value) => value !== undefined;

export function isProposal(value: Json | undefined): value is Proposal {
  return isJsonObject(value) && natural(value.ballot) && isValue(value.value);
}

/** `instance` is the client's key as canonical JSON. */
const common = { instance: string, ballot: natural };

const MESSAGES = {
  /** Phase 1a. */
  prepare: common,
  /** Phase 1b: the acceptor accepts nothing in lower ballots from now on, and reports its last accepted proposal. */
  promise: { ...common, accepted: nullable(isProposal) },
  /** Phase 2a. */
  accept: { ...common, value: isValue },
  /** Phase 2b: the acceptor has accepted the proposal of this ballot. */
  accepted: common,
  /** The acceptor has promised a higher ballot. This message is an optimisation (end of section 2.2). */
  reject: { ...common, promised: natural },
  /** The proposer is also the distinguished learner, and tells the other learners (section 2.3). */
  chosen: { ...common, value: isValue },
};

export const isMessage = messageCheck(MESSAGES);

export type Message = InferMessage<typeof MESSAGES>;
export type Prepare = InferMessage<typeof MESSAGES, 'prepare'>;
export type PromiseReply = InferMessage<typeof MESSAGES, 'promise'>;
export type Accept = InferMessage<typeof MESSAGES, 'accept'>;
export type Accepted = InferMessage<typeof MESSAGES, 'accepted'>;
export type Reject = InferMessage<typeof MESSAGES, 'reject'>;
