/** Planted mistakes in the locks, the commit protocols and the sagas. */
import type { Mistake } from '../mistake.ts';

export const mistakes: readonly Mistake[] = [
  {
    name: 'lease-lock-recovery-ignores-renewals',
    target: 'lease-lock',
    mistake: 'Recovery drops a lease whose logged deadline has passed, although renewals are not logged.',
    breaks:
      'Mutual exclusion. A holder renews its lease, and the server restarts after the first deadline. ' +
      'The server grants the lock to a second client within the renewed lease.',
    patch: [
      {
        file: 'targets/lib/guarded-resource/lock-server.ts',
        find: "readonly type: 'grant'; readonly key: string;",
        replace: "readonly type: 'grant'; readonly until?: number; readonly key: string;",
      },
      {
        file: 'targets/lib/guarded-resource/lock-server.ts',
        find: "this.#record({ type: 'grant', key, owner, ttlMs });",
        replace:
          "this.#record({ type: 'grant', key, owner, ttlMs, until: this.context.clock.wall() + ttlMs });",
      },
      {
        file: 'targets/lib/guarded-resource/lock-server.ts',
        find: 'protected recovered(change: LockChange): void {',
        replace:
          'protected recovered(change: LockChange): void {\n' +
          "    if (change.type === 'grant' && (change.until ?? Infinity) < this.context.clock.wall()) return;",
      },
    ],
    witness: '--workload lock --nemesis kill,crash-point,restart-storm',
  },
  {
    name: 'lease-lock-value-read-after-wait',
    target: 'lease-lock',
    mistake:
      'The resource first waits for its disk and then reads the value, which a newer write may have changed.',
    breaks:
      'No lost update. A read shows a write that arrived during its wait, and a crash loses that write. ' +
      'Another client creates the same version again, and the first reader overwrites it with a conditional write.',
    patch: [
      {
        file: 'targets/lib/guarded-resource/resource.ts',
        find: '// Both the returned value and the token must survive a crash.\n    await this.#state.durable();',
        replace: '',
      },
      {
        file: 'targets/lib/guarded-resource/resource.ts',
        find: 'const found = { value: cell.value, version: versionOf(cell) };',
        replace:
          'await this.#state.durable();\n    const found = { value: cell.value, version: versionOf(cell) };',
      },
    ],
    witness: '--workload optimistic --nemesis kill,crash-point,power,disk',
  },
  {
    name: 'redlock-failed-renewal-releases',
    target: 'redlock',
    mistake:
      'A client cleans up after a failed renewal as after a failed acquire: it releases the lock everywhere.',
    breaks:
      'Mutual exclusion. A holder has three of five servers, and one of them is down during a renewal. ' +
      'The holder still trusts the rest of its old lease, but a second client gets the released servers.',
    patch: [
      {
        file: 'targets/redlock/service.ts',
        find: "return { kind: 'refused', error: 'no majority renewed the lock' };",
        replace:
          "await this.#askAll('release', { key: lock, owner: grant.owner });\n" +
          "      return { kind: 'refused', error: 'no majority renewed the lock' };",
      },
    ],
    witness: '--workload lock --nemesis kill,pause,clients,connections',
  },
  {
    name: 'redlock-last-forgotten-token-kept',
    target: 'redlock',
    mistake: 'A server keeps the token of the lock that it forgot last, not the greatest forgotten token.',
    breaks:
      'Fencing tokens increase. With a small maxFences, the servers forget a lock with a high token, and then one ' +
      'with a low token. The next token of the first lock is lower than its last one.',
    patch: [
      {
        file: 'targets/lib/guarded-resource/lock-server.ts',
        find: 'this.#forgotten = Math.max(this.#forgotten, fence);',
        replace: 'this.#forgotten = fence;',
      },
    ],
    witness: '--workload lock --nemesis kill,pause',
  },
  {
    name: 'commit-announced-for-limited-time',
    target: 'two-phase-commit',
    mistake:
      'The coordinator repeats a commit for only two seconds, and then forgets it as if it were acknowledged.',
    breaks:
      'All participants decide alike. A participant votes yes, and is down or cut off for more than two seconds. ' +
      'It then asks the coordinator, which presumes an abort, although the others have committed.',
    patch: [
      {
        file: 'targets/two-phase-commit/coordinator.ts',
        find: "{ type: 'decision', transaction, decision: 'commit' });",
        replace: "{ type: 'decision', transaction, decision: 'commit' }, 2000);",
      },
    ],
    witness: '--nemesis kill,crash-point,partition',
  },
  {
    name: 'refused-lock-granted-on-retry',
    target: 'two-phase-commit',
    mistake:
      'A participant that refuses a transaction releases its locks, but does not remember the refusal.',
    breaks:
      'Isolation. An interactive transaction reads x and is refused y, which releases x, but the refusal is lost. ' +
      'Another transaction changes x, the repeated request for y succeeds, and the first commits with a stale read.',
    patch: [
      { file: 'targets/lib/transactions/store.ts', find: 'this.#refused.add(transaction);', replace: '' },
    ],
    witness: '--workload interactive --nemesis packets,partition,connections',
  },
  {
    name: 'one-uncertain-participant-aborts',
    target: 'three-phase-commit',
    mistake:
      'A participant that takes over aborts if any participant is uncertain, even if another is committable.',
    breaks:
      'All participants decide alike. The coordinator dies when only n3 has the pre-commit. n2 leads, stores an ' +
      'abort and dies before it tells n3, which then finds only itself and commits.',
    patch: [
      {
        file: 'targets/three-phase-commit/states.ts',
        find: "states.includes('committable') ? 'pre-commit' : 'abort'",
        replace: "states.includes('uncertain') ? 'abort' : 'pre-commit'",
      },
    ],
    witness: '--nemesis crash-point,kill,power',
  },
  {
    name: 'recovered-pre-commit-counts-as-settled',
    target: 'three-phase-commit',
    mistake: 'A restarted coordinator does not count its pre-committed transactions as unfinished.',
    breaks:
      'All processes decide alike. New transactions tell the participants that the old one has ended everywhere. ' +
      'They commit it and forget it, and answer "abort" to the coordinator or to a participant that had crashed.',
    patch: [
      {
        file: 'targets/three-phase-commit/coordinator.ts',
        find: 'this.unfinished.add(transaction);',
        replace: '',
      },
    ],
    witness: '--nemesis crash-point,kill',
  },
  {
    name: 'last-event-confirmed-before-end-is-durable',
    target: 'saga',
    mistake:
      'The first service confirms the last event of a saga before the end of that saga is on its disk.',
    breaks:
      'Every saga ends. The sender drops the confirmed event, and a crash of the first service loses the end. ' +
      'The resumed saga finds its first step done, sends no event, and stays open for ever.',
    patch: [{ file: 'targets/saga/choreography.ts', find: 'await log.durable();', replace: '' }],
    witness: '--workload plans --nemesis kill,crash-point,power',
  },
  {
    name: 'recovered-saga-numbers-unsorted',
    target: 'saga',
    mistake:
      'Recovery assumes that the journal lists the sagas by number, but a rewritten one has open sagas last.',
    breaks:
      'Every saga is done or compensated as a whole. A saga stays open while later ones are forgotten, and its ' +
      'node restarts from a rewritten journal. The horizon then covers it, so services ignore its compensations.',
    patch: [
      {
        file: 'targets/saga/saga-log.ts',
        find: 'this.#numbers = new Set([...this.#numbers].sort((a, b) => a - b));',
        replace: '',
      },
    ],
    witness: '--workload plans --nemesis kill,partition,restart-storm',
  },
];
