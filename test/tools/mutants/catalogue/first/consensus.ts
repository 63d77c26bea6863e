/** Mistakes in Raft, the Paxos family, and the log and journal that they share. */
import type { Mistake } from '../mistake.ts';

export const mistakes: readonly Mistake[] = [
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
];
