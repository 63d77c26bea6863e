/** Planted mistakes in the locks, the commit protocols and the sagas. */
import type { Mistake } from '../mistake.ts';

export const mistakes: readonly Mistake[] = [
  {
    name: 'lease-lock-release-logged-after-handover',
    target: 'lease-lock',
    mistake:
      'The server hands a released lock to the next client before it writes the release to its journal.',
    breaks:
      'Mutual exclusion. A releases the lock while B waits, so the journal has the grant to B and then the release. ' +
      'The server restarts, replays both, and grants the lock to C within the lease of B.',
    patch: [
      {
        file: 'targets/lib/guarded-resource/lock-server.ts',
        find: "this.#record({ type: 'release', key });",
        replace: 'this.#leases.delete(key);',
      },
      {
        file: 'targets/lib/guarded-resource/lock-server.ts',
        find: 'this.freed(key);',
        replace: "this.freed(key);\n    this.state.record({ type: 'release', key });",
      },
    ],
    witness: '--workload lock --nemesis kill,crash-point,restart-storm',
  },
  {
    name: 'lease-lock-token-of-read-unlogged',
    target: 'lease-lock',
    mistake: 'The resource keeps the token of a read in memory, and logs only the tokens of writes.',
    breaks:
      'No lost update. A reads and outlasts its lease, B reads with a greater token, and the resource restarts. ' +
      'The resource accepts the write of A, and then B overwrites it.',
    patch: [
      {
        file: 'targets/lib/guarded-resource/resource.ts',
        find: "this.#record({ type: 'mark', key, token, shared });",
        replace: "this.#apply({ type: 'mark', key, token, shared });",
      },
    ],
    witness: '--workload lock --nemesis crash-point:then-every-moment@n2',
  },
  {
    name: 'lease-lock-forgotten-tokens-unsaved',
    target: 'lease-lock',
    mistake: 'The rewritten journal lacks the greatest token of the locks that the server has forgotten.',
    breaks:
      'Fencing tokens increase, with a small maxFences. One restart rewrites the journal, and after a second ' +
      'one the tokens of a forgotten lock begin again.',
    patch: [
      {
        file: 'targets/lib/guarded-resource/lock-server.ts',
        find: "    if (this.#forgotten > 0) yield { type: 'fence', key: FORGOTTEN, fence: this.#forgotten };\n",
        replace: '',
      },
    ],
    witness: '--workload lock --concurrency 20 --nemesis restart-storm,kill',
  },
  {
    name: 'lease-lock-torn-tail-kept',
    target: 'lease-lock',
    mistake: 'Recovery skips a torn record at the end of the journal, but leaves it in the file.',
    breaks:
      'No node fails. New records follow the torn one, so after the next crash the file is damaged in its ' +
      'middle, and the node can never start again.',
    patch: [
      {
        file: 'targets/lib/storage/durable-state.ts',
        find: '    await this.#journal.rewrite();',
        replace: '    if (records.length === 0) await this.#journal.rewrite();',
      },
    ],
    witness: '--nemesis power,kill',
  },
  {
    name: 'redlock-renewal-ignores-silent-servers',
    target: 'redlock',
    mistake: 'A renewal needs only a majority of the servers that replied in time.',
    breaks:
      'Mutual exclusion. Three of five servers do not get the renewal in time, and the other two confirm it. ' +
      'The lease ends at the three, and they grant the lock to a second client while the first trusts its renewal.',
    patch: [
      {
        file: 'targets/redlock/service.ts',
        find: 'answers(replies) < this.quorum(replies.length)',
        replace: "answers(replies) < this.quorum(replies.filter(({ kind }) => kind !== 'lost').length)",
      },
    ],
    witness: '--workload lock --nemesis pause,partition,clients,connections',
  },
  {
    name: 'redlock-renewal-of-unsynced-grant',
    target: 'redlock',
    mistake: 'A server confirms a renewal at once, even if the grant is not on its disk yet.',
    breaks:
      'Mutual exclusion. A client gives up on the slow grant of S, gets the lock at A, B and C, and renews it at ' +
      'A, B and S. S crashes and loses the grant, the lease ends at C, and a second client gets S, C and the fifth.',
    patch: [
      {
        file: 'targets/lib/guarded-resource/lock-server.ts',
        find: 'if (!this.state.hasSynced(lease.record)) await this.durable();',
        replace: '',
      },
    ],
    witness: '--workload lock --nemesis disk,slow-node,power,pause',
  },
  {
    name: 'redlock-token-on-minority',
    target: 'redlock',
    mistake: 'A client uses its fencing token as soon as one server has stored it.',
    breaks:
      'Fencing tokens increase. The next holder asks a majority that has not stored the token, and chooses ' +
      'a lower one.',
    patch: [
      { file: 'targets/redlock/service.ts', find: 'kept >= this.quorum(servers)', replace: 'kept > 0' },
    ],
    witness: '--nemesis clients,kill,crash-point,pause',
  },
  {
    name: 'read-locks-not-recovered',
    target: 'two-phase-commit',
    mistake: 'A participant that restarts takes again only the write locks of the transactions in doubt.',
    breaks:
      'Strict serializability. T reads x at A, which votes yes and restarts, while the request to B is late. ' +
      'U writes x and y and commits. T then reads the new y at B, and commits with the old x.',
    patch: [
      {
        file: 'targets/lib/transactions/store.ts',
        find: 'void this.locks.acquire(claimOf(branch));',
        replace:
          '\n      void this.locks.acquire(' +
          'claimOf({ ...branch, steps: branch.steps.filter((step) => !isRead(step)) }));',
      },
    ],
    witness: '--nemesis kill,crash-point,restart-storm,packets,slow-link',
  },
  {
    name: 'inquiry-abort-not-remembered',
    target: 'two-phase-commit',
    mistake:
      'Asked about a transaction that it has not seen, a participant answers "abort" and records nothing.',
    breaks:
      'All participants decide alike. A votes yes and asks B, which answers "abort", then gets its late request ' +
      'and votes yes. The coordinator commits, but A aborts before that decision reaches it.',
    patch: [
      {
        file: 'targets/two-phase-commit/participant.ts',
        find: "await this.store.decide(transaction, 'abort');",
        replace:
          'const isSeen = this.store.isActive(transaction) || this.store.decisionOn(transaction) !== undefined;\n' +
          "      if (!isSeen) return { decision: 'abort' };\n" +
          "      await this.store.decide(transaction, 'abort');",
      },
    ],
    witness: '--nemesis none --sim loss=0.3',
  },
  {
    name: 'rewritten-journal-drops-commits',
    target: 'two-phase-commit',
    mistake: "The coordinator's rewritten journal lacks the commits that are not yet acknowledged.",
    breaks:
      'All participants decide alike: each start rewrites the journal. After a second crash, the coordinator ' +
      'answers "abort" to a participant that has missed the commit.',
    patch: [{ file: 'targets/lib/transactions/coordinator.ts', find: '...this.image(),', replace: '' }],
    witness: '--nemesis crash-point,restart-storm,partition',
  },
  {
    name: 'vote-after-lost-locks',
    target: 'two-phase-commit',
    mistake: 'A participant checks its incarnation when it grants a lock, but not when it votes.',
    breaks:
      'Interactive transactions are isolated: a participant restarts between the last write and the commit. ' +
      'Another transaction appends to the unlocked key, and the commit overwrites that element.',
    patch: [
      {
        file: 'targets/lib/transactions/participant.ts',
        find: 'if (hasLostLocks)',
        replace: "if (type === 'lock' && hasLostLocks)",
      },
    ],
    witness: '--workload interactive --nemesis kill,restart-storm',
  },
  {
    name: 'total-failure-without-the-silent',
    target: 'three-phase-commit',
    mistake: 'A restarted coordinator commits if all participants that answer have crashed too.',
    breaks:
      'All participants decide alike. The coordinator crashes after its pre-commit has reached only A, and A ' +
      'crashes too. B aborts alone and crashes. The coordinator and A return before B, and commit.',
    after: 'The problem of Skeen, "Determining the Last Process to Fail" (TOCS 1985)',
    patch: [
      {
        file: 'targets/three-phase-commit/coordinator.ts',
        find: "states.includes('commit') || states.every((state) => state === 'recovering')",
        replace:
          "\n        states.includes('commit') ||\n" +
          "        (states.includes('recovering') && states.every((one) => one === undefined || one === 'recovering'))",
      },
    ],
    witness: '--nemesis crash-point:then-all-in-turn',
  },
  {
    name: 'inquiry-restarts-patience',
    target: 'three-phase-commit',
    mistake:
      'A participant takes the inquiry of a recovering process for news from a leader, and waits again.',
    breaks:
      'Participants that stay up decide within seconds. The coordinator and the first participant restart during ' +
      'the pre-commit. They ask the second participant every 1.5 s, so its 1.7 s never pass and it never leads.',
    patch: [
      {
        file: 'targets/three-phase-commit/participant.ts',
        find: "case 'inquiry':",
        replace: "case 'inquiry':\n        this.#hear(transaction);",
      },
    ],
    witness: '--nemesis kill,power,crash-point,restart-storm',
  },
  {
    name: 'successor-skips-pre-commit',
    target: 'three-phase-commit',
    mistake:
      'A participant that takes over commits without first telling the uncertain ones that all voted yes.',
    breaks:
      'All participants decide alike: the coordinator dies after its first pre-commit. The receiver takes over, ' +
      'stores the commit and dies too. The others are uncertain, and abort.',
    patch: [
      {
        file: 'targets/three-phase-commit/states.ts',
        find: "? 'pre-commit' : 'abort'",
        replace: "? 'commit' : 'abort'",
      },
    ],
    witness: '--nemesis crash-point,kill',
  },
  {
    name: 'abandoned-step-asked-again',
    target: 'saga',
    mistake: 'After a restart, the orchestrator asks again for a step that it had abandoned.',
    breaks:
      'Every saga is done or compensated as a whole. Of two parallel steps, one is abandoned and the other is ' +
      'compensated, and the orchestrator restarts. The abandoned step now succeeds, so the saga ends as done.',
    patch: [
      {
        file: 'targets/saga/execution.ts',
        find: "if (known !== undefined && known.is !== 'begun') return known.why;",
        replace: "if (known?.is === 'refused' || known?.isCompensated === true) return known.why;",
      },
    ],
    witness: '--workload plans --nemesis kill,partition,crash-point',
  },
  {
    name: 'event-logged-after-effect',
    target: 'saga',
    mistake: 'A service puts the next event into its outbox only after the effect of its step is on disk.',
    breaks:
      'Every saga is done or compensated as a whole. A service crashes between the two writes. It confirms the ' +
      'repeated event as a step that it knows, and sends no event, so the saga stays half done for ever.',
    patch: [
      {
        file: 'targets/saga/choreography.ts',
        find: 'return following === undefined ? {} : { send: following };',
        replace: 'return {};',
      },
      {
        file: 'targets/saga/choreography.ts',
        find: 'await ledger.durable();',
        replace:
          'await ledger.durable();\n' +
          '    if (following !== undefined) ledger.record({ send: following });\n' +
          '    await ledger.durable();',
      },
    ],
    witness: '--workload trip-by-events --nemesis kill,power,crash-point',
  },
  {
    name: 'horizon-ignores-exceptions',
    target: 'saga',
    mistake: 'A service takes every saga below the horizon for forgotten, even one that is still under way.',
    breaks:
      'Every saga is done or compensated as a whole: a saga waits for one service while more than `outcomesKept` ' +
      'later ones end. Another service then answers its compensation, but undoes nothing.',
    patch: [
      {
        file: 'targets/saga/ledger.ts',
        find: 'isBehind(this.#horizons.get(origin) ?? NOTHING_FORGOTTEN, number)',
        replace: 'number < (this.#horizons.get(origin) ?? NOTHING_FORGOTTEN).below',
      },
    ],
    witness: '--workload plans --nemesis partition,pause',
  },
  {
    name: 'running-saga-begins-again',
    target: 'saga',
    mistake: 'A repeated request is recognised only if its saga has ended.',
    breaks:
      'A repeated request has no second effect: a copy that arrives while the saga runs begins another saga with ' +
      'a new number, and the services do each step twice.',
    patch: [
      {
        file: 'targets/saga/daemon.ts',
        find: 'log.outcome(request.id) ?? this.#running.get(request.id)',
        replace: 'log.outcome(request.id)',
      },
    ],
    witness: '--workload plans',
  },
];
