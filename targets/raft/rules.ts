/**
 * Raft's rules as assertions, where they need more than a line. They count and compare by themselves, and share no code
 * with the protocol, so that one mistake cannot fool both. invariants.ts has the rules that no single server can check.
 */
import { always } from '../../harness/node/assertions.ts';
import type { NodeId } from '../../harness/node/program.ts';
import type { Members } from './members.ts';
import type { Message } from './messages.ts';
import type { Storage } from './storage.ts';

/** Whether more than half of the voters agree. During a joint consensus, more than half of the old ones must too. */
export function mostVoters({ voters, outgoing }: Members, agrees: (voter: NodeId) => boolean): boolean {
  const most = (nodes: readonly NodeId[]): boolean => 2 * nodes.filter(agrees).length > nodes.length;
  return most(voters) && (outgoing.length === 0 || most(outgoing));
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
    [...a, ...b].filter((node) => a.includes(node) !== b.includes(node)).length;
  const wasJoint = before.outgoing.length > 0;
  const overlaps =
    after.outgoing.length > 0
      ? !wasJoint && distance(before.voters, after.outgoing) === 0
      : distance(before.voters, after.voters) <= (wasJoint ? 0 : 1);
  always(overlaps, 'the majorities of old and new members overlap', { before, after });
  const all = [...after.voters, ...after.learners];
  always(new Set(all).size === all.length, 'no member is listed twice', after);
}
