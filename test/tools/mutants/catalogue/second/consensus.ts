/** Planted mistakes in Raft, the three kinds of Paxos, and the coordination service. */
import type { Mistake } from '../mistake.ts';

export const mistakes: readonly Mistake[] = [
  {
    name: 'raft-installed-snapshot-keeps-members',
    target: 'raft',
    mistake: 'A follower that replaces its log by a snapshot keeps the members that it knew before.',
    breaks:
      'linearizable, agreement: A follower misses changes of members, and gets a snapshot in place of their ' +
      'entries. It later wins an election with the votes of removed servers. It commits with a majority of the old ' +
      'members, while a majority of the real ones commits other entries.',
    patch: [
      {
        file: 'targets/raft/storage.ts',
        find: 'else this.log.reset(snapshot.index, snapshot.term, snapshot.members);',
        replace: 'else this.log.reset(snapshot.index, snapshot.term, this.log.members);',
      },
    ],
    witness: '--nemesis membership,partition,kill',
  },
  {
    name: 'raft-durable-index-of-earlier-term',
    target: 'raft',
    mistake:
      'A leader that is elected again keeps the index up to which its log was on disk in its earlier term.',
    breaks:
      'linearizable, agreement: A deposed leader loses a long uncommitted tail, and is elected again without a ' +
      'restart. It counts itself for new entries before it has synced them, and commits one with two followers. It ' +
      'crashes before the sync, and then elects a leader without that entry with the other two followers.',
    patch: [{ file: 'targets/raft/leader.ts', find: 'this.durableIndex = 0;', replace: '' }],
    witness: '--nemesis partition,slow-node,kill,crash-point',
  },
  {
    name: 'multi-paxos-one-compacted-slot-overlooked',
    target: 'multi-paxos',
    mistake:
      "A candidate takes an acceptor's last compacted slot for the first slot that the acceptor still holds.",
    breaks:
      'agreement: A candidate lacks exactly one slot that an acceptor has compacted, and counts its promise. The ' +
      'other acceptors of its majority have missed that slot, or compacted it too. The new leader puts a no-op or ' +
      'a new command into the chosen slot.',
    patch: [
      {
        file: 'targets/multi-paxos/candidate.ts',
        find: 'if (base > this.applied) {',
        replace: 'if (base > this.applied + 1) {',
      },
    ],
    witness: '--nemesis partition,kill,packets',
  },
  {
    name: 'multi-paxos-lease-before-inherited-slots',
    target: 'multi-paxos',
    mistake: 'A new leader reads under its lease before it has applied the slots that it took over.',
    breaks:
      'linearizable, with readLeases: A leader acknowledges a write and dies. Its successor proposes that slot ' +
      'again, but a majority answers its heartbeat before the slot is chosen again. It then has a lease, and ' +
      'answers a read without the write.',
    patch: [
      {
        file: 'targets/multi-paxos/multi-paxos.ts',
        find: 'this.holdsLease() && this.applied >= this.inherited',
        replace: 'this.holdsLease()',
      },
    ],
    witness: '--workload register --nemesis kill,partition,packets',
  },
  {
    name: 'fast-paxos-promise-omits-chosen-slots',
    target: 'fast-paxos',
    mistake:
      'A promise leaves out the votes in all slots that are known to be chosen, not only in the applied ones.',
    breaks:
      'agreement: Three acceptors choose a slot, and only one of them learns that, while an earlier slot is open. ' +
      'A new coordinator gets promises from that one and from the two that did not vote. It finds no vote in the ' +
      'slot, and the four acceptors that do not know the choice accept another entry.',
    patch: [
      {
        file: 'targets/fast-paxos/acceptor.ts',
        find: 'const all = storage.votes.toSorted(',
        replace: 'const all = storage.votes.filter(({ slot }) => !this.isChosen(slot)).toSorted(',
      },
    ],
    witness: '--nemesis partition,packets,kill',
  },
  {
    name: 'fast-paxos-failed-command-not-remembered',
    target: 'fast-paxos',
    mistake: 'A session does not remember a command that failed, because that command changed nothing.',
    breaks:
      'linearizable: A cas gets two slots, after a collision or a repeated request. Its first copy finds another ' +
      'value, and the client is told that it failed. A write between the two slots sets the expected value, so the ' +
      'second copy takes effect.',
    patch: [
      {
        file: 'targets/lib/replicated-log/sessions.ts',
        find: 'this.#sessions.set(once.session, {',
        replace: 'if (outcome.ok) this.#sessions.set(once.session, {',
      },
    ],
    witness: '--workload register --nemesis packets,partition,slow-link',
  },
  {
    name: 'paxos-repeated-acceptance-counts-twice',
    target: 'paxos',
    mistake: 'A proposer counts the answers to its proposal, not the acceptors that gave them.',
    breaks:
      'consensus: Only the proposer and one other acceptor accept a value. That acceptor answers twice, because the ' +
      'network duplicates a message or the proposer repeats it. The proposer takes the value for chosen, and the ' +
      'other three nodes choose another one.',
    patch: [
      {
        file: 'targets/paxos/proposer.ts',
        find: 'readonly acceptedBy: Set<NodeId>;',
        replace: 'readonly acceptedBy: Set<NodeId>;\n  acceptances: number;',
      },
      {
        file: 'targets/paxos/proposer.ts',
        find: 'acceptedBy: new Set(),',
        replace: 'acceptedBy: new Set(),\n      acceptances: 0,',
      },
      {
        file: 'targets/paxos/proposer.ts',
        find: 'if (attempt.acceptedBy.size < this.configuration.majority) return;',
        replace: 'if (++attempt.acceptances < this.configuration.majority) return;',
      },
    ],
    witness: '--workload consensus --nemesis packets,partition,slow-link',
  },
  {
    name: 'paxos-same-value-taken-for-chosen',
    target: 'paxos',
    mistake: 'A proposer skips phase 2 if a majority reports the same value, even from different ballots.',
    breaks:
      'consensus: n1 accepts x in ballot 1, n5 accepts y in ballot 2, and n2 and n3 accept x in ballot 3. A ' +
      'proposer hears from n1, n2 and n3, and answers that x is chosen. The next one hears from n1, n4 and n5, and ' +
      'gets y chosen.',
    patch: [
      {
        file: 'targets/paxos/proposer.ts',
        find: 'else this.#propose(attempt, value);',
        replace:
          'else if (reported.filter((one) => equal(one.value, value)).length >= this.configuration.majority)\n' +
          '      this.learn(instance, { ballot, value });\n' +
          '    else this.#propose(attempt, value);',
      },
    ],
    witness: '--workload consensus --nemesis packets,partition',
  },
  {
    name: 'coordination-heartbeat-noted-after-answer',
    target: 'coordination',
    mistake: 'A leader notes a heartbeat only after the request is confirmed, not when it arrives.',
    breaks:
      'sessions, mutual-exclusion: A heartbeat arrives shortly before the timeout, and waits for a round of ' +
      'messages. Meanwhile the leader finds the session overdue, and appends its expiry. The round ends before that ' +
      'entry is committed, so the client is promised a full timeout, and its nodes are deleted at once.',
    patch: [
      { file: 'targets/coordination/server.ts', find: 'this.sessions.heard(session, arrived);', replace: '' },
      {
        file: 'targets/coordination/server.ts',
        find: 'const outcome = await ask();',
        replace: 'const outcome = await ask();\n    this.sessions.heard(session, arrived);',
      },
    ],
    witness: '--workload sessions --nemesis slow-link,slow-node,packets',
  },
  {
    name: 'coordination-unseen-place-left-in-line',
    target: 'coordination',
    mistake:
      'A client that stops waiting before it has seen its node in the line assumes that there is none.',
    breaks:
      'eventual-release, progress: After an outage, a client opens a session and creates its node, but its wait ' +
      'ends before it has listed the line. It keeps the session, and tries again under a new name. All clients ' +
      'then wait behind the first node, and the requests of its owner keep that node alive.',
    patch: [
      {
        file: 'targets/coordination/line.ts',
        find: 'if (mine !== undefined && this.isOwn(mine)) {',
        replace: 'if (mine === undefined) return;\n    if (this.isOwn(mine)) {',
      },
    ],
    witness: '--workload lock --nemesis partition,kill,pause,clients',
  },
];
