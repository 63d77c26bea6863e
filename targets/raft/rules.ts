/**
 * The longer assertions about a single Raft server. They share no code with the protocol, so that one bug cannot affect
 * both. invariants.ts has the rules that concern several servers.
 */
import { always } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Members } from './members.ts';
import type { Message } from './messages.ts';
import type { Storage } from './storage.ts';

/** Whether more than half of the voters agree. During a joint consensus, more than half of the old ones must too. */
export function mostVoters({ voters, outgoing }: Members, agrees: (voter: NodeId) => boolean): boolean {
  const isMajority = (nodes: readonly NodeId[]): boolean => 2 * nodes.filter(agrees).length > nodes.length;
  return isMajority(voters) && (outgoing.length === 0 || isMajority(outgoing));
}

/** A message must promise only what the sender's disk holds, and show the sender's log as it is. */
export function checkOutgoing(from: NodeId, to: NodeId, message: Message, { durable, log }: Storage): void {
  const hasVoted = (vote: NodeId): boolean =>
    durable.term > message.term || (durable.term === message.term && durable.vote === vote);
  switch (message.type) {
    case 'vote-request':
      always(message.preVote || hasVoted(from), "a candidate's own vote is on disk");
      always(
        message.lastIndex === log.lastIndex && message.lastTerm === log.termAt(log.lastIndex),
        'a candidate names its last entry',
      );
      break;
    case 'vote-reply':
      always(message.preVote || !message.granted || hasVoted(to), 'a vote is on disk before it leaves');
      break;
    case 'append-request':
      always(hasVoted(from), "a leader's own vote is on disk");
      always(
        (message.previousIndex === 0 || message.previousTerm === log.termAt(message.previousIndex)) &&
          message.entries.every((entry, at) => entry === log.entryAt(message.previousIndex + 1 + at)),
        'a leader sends entries with their places in its log',
      );
      break;
    case 'append-reply':
      always(
        durable.term >= message.term && durable.lastIndex >= message.matchIndex,
        'term and entries are on disk before they are acknowledged',
      );
      break;
    default:
  }
}

/** Every majority of the new members must overlap every majority of the old ones (sections 4.1 and 4.3). */
export function checkChange(before: Members, after: Members): void {
  const distance = (a: readonly NodeId[], b: readonly NodeId[]): number =>
    new Set(a).symmetricDifference(new Set(b)).size;
  const wasJoint = before.outgoing.length > 0;
  const isJoint = after.outgoing.length > 0;
  const entersJoint = isJoint && !wasJoint && distance(before.voters, after.outgoing) === 0;
  const leavesJoint = !isJoint && wasJoint && distance(before.voters, after.voters) === 0;
  const changesOne = !isJoint && !wasJoint && distance(before.voters, after.voters) <= 1;
  const overlaps = entersJoint || leavesJoint || changesOne;
  always(overlaps, 'the majorities of old and new members overlap', { before, after });
  const members = [...after.voters, ...after.learners];
  always(new Set(members).size === members.length, 'no member is listed twice', after);
}
