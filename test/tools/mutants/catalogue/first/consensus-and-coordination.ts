/** Planted mistakes in Raft, the three kinds of Paxos, and the coordination service. */
import type { Mistake } from '../mistake.ts';

export const mistakes: readonly Mistake[] = [
  {
    name: 'raft-commit-beyond-match',
    target: 'raft',
    mistake:
      "A follower limits the leader's commit index by the end of its log, not by the part that matches.",
    breaks:
      'One command an index. A deposed leader returns with uncommitted entries. The new leader sends an empty probe ' +
      'that matches before those entries, and has a higher commit index. The follower applies its stale entries.',
    patch: [
      {
        file: 'targets/raft/follower.ts',
        find: 'this.commitTo(Math.min(request.commitIndex, matchIndex));',
        replace: 'this.commitTo(Math.min(request.commitIndex, this.log.lastIndex));',
      },
    ],
    witness: '--workload append --nemesis partition',
  },
  {
    name: 'raft-joint-commit-by-new-voters',
    target: 'raft',
    mistake:
      'During a joint consensus, elections need both majorities, but commitment needs only the new voters.',
    breaks:
      'Linearizability, and one command an index. A leader replaces a voter, and commits the change and ' +
      'later writes with a majority of the new voters alone. A majority of the old voters is cut off and has not ' +
      'seen the change. It elects a leader that commits other entries at the same indexes.',
    patch: [
      {
        file: 'targets/raft/members.ts',
        find: 'Math.min(reached, reachedByQuorum(this.#outgoing, valueOf))',
        replace: 'reached',
      },
    ],
    witness: '--nemesis membership,partition',
  },
  {
    name: 'multi-paxos-same-command-keeps-ballot',
    target: 'multi-paxos',
    mistake:
      'An acceptor skips the write if a slot holds the same command already, and so keeps the old ballot.',
    breaks:
      'One command a slot. Acceptor A has x from ballot 1, and E has y from ballot 2. Ballot 3 chooses x with A, B ' +
      'and C, but A still records ballot 1. Ballot 4 hears A, D and E, and chooses y.',
    patch: [
      {
        file: 'targets/multi-paxos/acceptor.ts',
        find: 'slot > this.applied && this.log.at(slot)?.ballot !== ballot;',
        replace:
          'slot > this.applied && ' +
          '(this.log.at(slot) === undefined || !equal(this.log.at(slot)?.command ?? null, commands[slot - from]));',
      },
    ],
    witness: '--workload append --nemesis partition,kill,hunt',
  },
  {
    name: 'multi-paxos-restart-forgets-lease',
    target: 'multi-paxos',
    mistake: 'An acceptor that restarts answers candidates at once, although it may have confirmed a lease.',
    breaks:
      'Linearizability, with readLeases. A leader has its lease from A and B, while C and D are cut off from it. A ' +
      'restarts and promises the ballot of C, which commits a write. The old leader still holds its lease, and ' +
      'answers a read with the old value.',
    patch: [
      {
        file: 'targets/multi-paxos/acceptor.ts',
        find: 'if (this.options.readLeases && now - this.startedAt < shortest) return true;',
        replace: '',
      },
    ],
    witness: '--nemesis hunt:deserted',
  },
  {
    name: 'fast-paxos-steps-of-ballot-mixed',
    target: 'fast-paxos',
    mistake: 'Recovery counts all votes of the highest ballot together, whatever their round within it.',
    breaks:
      'One command a slot. A and B vote for x in a fast round, and C, D and E for y. The coordinator hears four ' +
      'votes, and has x chosen by A, B and C in the next round. A new coordinator hears C, D and E, counts two ' +
      'votes for y against one for x, and has y chosen.',
    patch: [
      {
        file: 'targets/fast-paxos/quorums.ts',
        find: 'compareRounds(round, first.round) === 0',
        replace: 'round.ballot === first.round.ballot',
      },
    ],
    witness: '--workload append --nemesis partition,kill,packets',
  },
  {
    name: 'fast-paxos-lost-proposal-announced',
    target: 'fast-paxos',
    mistake:
      'A coordinator announces its proposal as chosen when it learns that the slot is chosen, with any entry.',
    breaks:
      'One command a slot. A coordinator and one acceptor are cut off, and vote for x in a classic round. The others ' +
      'choose y in a later ballot. The old coordinator learns y from their votes before it hears that it is ' +
      'deposed, and announces the slot, so its acceptor applies x.',
    patch: [
      {
        file: 'targets/fast-paxos/proposer.ts',
        find: 'vote?.round.step === CLASSIC_STEP && sameEntry(vote.entry, entry)',
        replace: 'vote?.round.step === CLASSIC_STEP',
      },
    ],
    witness: '--nodes 5 --nemesis hunt:overhearing',
  },
  {
    name: 'paxos-promise-of-earlier-ballot',
    target: 'paxos',
    mistake: 'A proposer counts a late promise for one of its earlier ballots towards the current one.',
    breaks:
      'Agreement. The promise of A for ballot 1 reports nothing, and is delayed. Ballot 2 chooses y with A, B and C. ' +
      'The first proposer begins ballot 3, completes its majority with the late promise, and has x chosen.',
    patch: [
      {
        file: 'targets/paxos/proposer.ts',
        find: 'PromiseReply): void {\n    const attempt = this.#attemptOf(instance, ballot);',
        replace: 'PromiseReply): void {\n    const attempt = this.#inProgress.get(instance)?.attempt;',
      },
    ],
    witness: '--workload consensus --nemesis packets,slow-link,partition',
  },
  {
    name: 'paxos-last-attempt-decides-outcome',
    target: 'paxos',
    mistake:
      'A client reports a failure if its last attempt was refused, although an earlier one had no answer.',
    breaks:
      'Validity: a failed proposal has no effect. An attempt times out at a node that is cut off, and the last ' +
      'attempt is refused by a node that is down. The client reports a failure, but the first node has the value ' +
      'chosen once it reaches a majority.',
    patch: [
      {
        file: 'targets/paxos/client.ts',
        find: "if (reply.kind !== 'refused') uncertain = true;",
        replace: "uncertain = reply.kind !== 'refused';",
      },
    ],
    witness: '--workload consensus --nemesis kill,partition',
  },
  {
    name: 'coordination-office-of-earlier-term',
    target: 'coordination',
    mistake: 'A server that is elected again keeps the time at which it took office in its earlier term.',
    breaks:
      'Ephemeral nodes last as long as their session. A former leader is elected again, and its first entry is not ' +
      'committed by its first heartbeat. It measures the silence of sessions from its earlier term, and expires ' +
      'sessions that the last leader has just confirmed.',
    patch: [
      {
        file: 'targets/coordination/session-clock.ts',
        find: 'this.#tookOffice = undefined;',
        replace: '',
      },
    ],
    witness: '--workload sessions --nemesis partition,pause,slow-link,slow-node',
  },
  {
    name: 'coordination-snapshot-keeps-deleted-nodes',
    target: 'coordination',
    mistake: 'A running server loads a snapshot over its tree, and does not remove the nodes that it had.',
    breaks:
      'A linearizable tree. A follower is cut off while a node is deleted, and catches up by a snapshot. The deleted ' +
      'node stays in its tree. When that server leads, it returns the node, and refuses to create it again.',
    patch: [
      {
        file: 'targets/coordination/tree.ts',
        find: 'this.#nodes.clear();',
        replace: '',
      },
    ],
    witness: '--nemesis partition,pause',
  },
];
