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
    name: 'raft-lease-after-transfer',
    target: 'raft',
    mistake: 'A leader keeps its read lease after it has told its successor to take over.',
    breaks:
      'Linearizability, with leaseReads. The successor wins at once and commits a write, while the old leader ' +
      'has not heard of the new term and answers a read from its own state.',
    patch: [{ file: 'targets/raft/reads.ts', find: ' || this.gaveUpLease', replace: '' }],
    witness: '--workload handovers --nemesis partition,slow-link,packets',
  },
  {
    name: 'raft-reply-of-earlier-term',
    target: 'raft',
    mistake: "A leader takes a follower's answer from one of its earlier terms for an answer in this term.",
    breaks:
      'One command an index. The acknowledged entries were overwritten before the node led again, so it ' +
      'commits new entries at their indexes that only a minority has.',
    patch: [
      {
        file: 'targets/raft/leader.ts',
        find: "if (this.role !== 'leader' || term !== this.term) return undefined;",
        replace: "if (this.role !== 'leader') return undefined;",
      },
    ],
    witness: '--nodes 5 --nemesis partition,hunt,slow-link,packets',
  },
  {
    name: 'raft-chunks-of-two-snapshots',
    target: 'raft',
    mistake: 'A follower continues a partly received snapshot with the chunks of a newer one.',
    breaks:
      'No node fails, and one command an index, with a small snapshotChunk. A transfer is interrupted, the ' +
      'leader compacts again, and the follower installs a text that begins as one snapshot and ends as another.',
    patch: [
      {
        file: 'targets/raft/follower.ts',
        find: '`${from}/${chunk.term}/${snapshotIndex}`',
        replace: '`${from}/${chunk.term}`',
      },
    ],
    witness: '--nemesis partition,pause,packets',
  },
  {
    name: 'raft-overwritten-members-kept',
    target: 'raft',
    mistake: 'A change of members stays in force after its entry was overwritten.',
    breaks:
      'One leader a term, and one command an index. The node later leads and removes a second voter from ' +
      'members that no other node has, so two of five nodes are a majority, and so are the other three.',
    patch: [
      {
        file: 'targets/raft/log.ts',
        find:
          '    if ((this.#changes.at(-1)?.index ?? 0) >= from)\n' +
          '      this.#changes = this.#changes.filter(({ index }) => index < from);\n',
        replace: '',
      },
    ],
    witness: '--nemesis membership,partition,hunt',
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
    name: 'multi-paxos-evicted-session-reopened',
    target: 'multi-paxos',
    mistake: 'A command of an evicted session opens that session again.',
    breaks:
      'Linearizability, with a small maxSessions. An answer is lost, other clients evict the session, and the ' +
      'retry takes effect a second time.',
    patch: [
      {
        file: 'targets/lib/replicated-log/sessions.ts',
        find: 'answeredBefore(this.#sessions.get(once.session), ',
        replace: 'answeredBefore(this.#sessions.get(once.session) ?? { sequence: 0, outcome: NOTHING }, ',
      },
    ],
    witness: '--workload append --concurrency 20 --nemesis clients,kill,partition',
  },
  {
    name: 'multi-paxos-covered-slots-recovered',
    target: 'multi-paxos',
    mistake: 'Recovery keeps the accepted commands in slots that the snapshot covers.',
    breaks:
      'One command a slot. A node with a command that was never chosen crashes between the writes of a ' +
      'received snapshot and of its journal. It then gives that command to a lagging peer as the chosen one.',
    patch: [
      { file: 'targets/multi-paxos/storage.ts', find: '  log.compact(snapshot?.index ?? 0);\n', replace: '' },
    ],
    witness: '--nemesis crash-point,partition,hunt',
  },
  {
    name: 'multi-paxos-promise-skips-slot',
    target: 'multi-paxos',
    mistake: 'A promise in several pieces leaves out the first slot of each further piece.',
    breaks:
      'One command a slot, with large values. The only acceptor of the majority that knows a chosen command ' +
      'does not report it, and the new leader puts something else into its slot.',
    patch: [
      {
        file: 'targets/lib/replicated-log/promises.ts',
        find: 'slotOf(entries[entries.length - 1])',
        replace: 'slotOf(rest[entries.length])',
      },
    ],
    witness: '--workload large-values --nemesis kill,partition,hunt',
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
    name: 'fast-paxos-vote-of-earlier-ballot',
    target: 'fast-paxos',
    mistake: 'Told that a slot is chosen, an acceptor takes its own classic vote there, whatever its ballot.',
    breaks:
      'One command a slot. The acceptor alone voted for a proposal of the old coordinator, misses the ' +
      "new coordinator's proposal for that slot, and hears that the slot is chosen.",
    patch: [
      {
        file: 'targets/fast-paxos/acceptor.ts',
        find: 'vote?.round.ballot === ballot && vote.round.step === CLASSIC_STEP',
        replace: 'vote?.round.step === CLASSIC_STEP',
      },
    ],
    witness: '--nemesis partition,hunt,packets',
  },
  {
    name: 'fast-paxos-journal-before-snapshot',
    target: 'fast-paxos',
    mistake: 'Compaction shortens the journal before the snapshot is on disk.',
    breaks:
      'No node fails. After a crash between the two writes, the journal begins where no snapshot reaches, and ' +
      'the node can never start again.',
    patch: [
      {
        file: 'targets/lib/storage/journal.ts',
        find: '      for (let write = this.writeAhead();',
        replace: '      if (this.#isLong) await this.rewrite();\n      for (let write = this.writeAhead();',
      },
    ],
    witness: '--nemesis crash-point,power,restart-storm',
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
    name: 'paxos-accept-without-promise',
    target: 'paxos',
    mistake: 'An acceptor that accepts a proposal does not raise its promise to that ballot.',
    breaks:
      'Agreement. An acceptor that missed the prepare of the chosen ballot lets a late accept of a lower one ' +
      'replace the chosen value. A third ballot then finds only the older value.',
    after: 'a literal reading of "Paxos Made Simple" (Marc Brooker, "The Bug in Paxos Made Simple", 2021)',
    patch: [
      { file: 'targets/paxos/acceptor.ts', find: '      acceptance.promised = ballot;\n', replace: '' },
    ],
    witness: '--nodes 3 --workload consensus --nemesis packets,partition,slow-link',
  },
  {
    name: 'paxos-read-joins-ballot',
    target: 'paxos',
    mistake:
      'A read that arrives during a ballot is told that nothing is chosen, if that ballot finds nothing.',
    breaks:
      'The consensus claim. Empty promises travel on a slow link while other nodes choose a value and tell a ' +
      'client. A read that begins after that still returns null.',
    patch: [
      {
        file: 'targets/paxos/proposer.ts',
        find: '#readNothing({ work, requests }: Attempt): void {\n',
        replace: '#readNothing({ work }: Attempt): void {\n    const { requests } = work;\n',
      },
    ],
    witness: '--workload consensus --concurrency 30 --nemesis slow-link,packets',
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
  {
    name: 'coordination-ending-session-confirmed',
    target: 'coordination',
    mistake: 'A leader confirms a heartbeat of a session whose expiry is in its log, but not yet committed.',
    breaks:
      'Ephemeral nodes last as long as their session. The round of the read is answered before the expiry ' +
      'reaches a majority, so the client relies on a whole timeout while its nodes are deleted.',
    patch: [
      {
        file: 'targets/coordination/server.ts',
        find: "    if (this.sessions.isEnding(session)) throw new Refusal('session-is-ending');\n",
        replace: '',
      },
    ],
    witness: '--workload sessions --concurrency 20 --nemesis packets,slow-link,pause',
  },
  {
    name: 'coordination-restored-ephemerals-orphaned',
    target: 'coordination',
    mistake: 'A server that loads a snapshot does not give ephemeral nodes back to their sessions.',
    breaks:
      'Ephemeral nodes last as long as their session, and no lock is lost for ever. The server keeps such a ' +
      'node when its session ends, and shows it to clients once it leads.',
    patch: [
      {
        file: 'targets/coordination/tree.ts',
        find: '      if (node.owner !== null) this.#sessions.get(node.owner)?.nodes.add(path);\n',
        replace: '',
      },
    ],
    witness: '--workload sessions --concurrency 20 --time-limit 60s --nemesis kill,hunt',
  },
];
