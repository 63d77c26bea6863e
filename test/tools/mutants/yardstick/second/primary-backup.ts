/** Bugs in the server with a primary and backups. Its first primary is n2, and n3 is next in line. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'read-of-unreplicated-update',
    target: 'primary-backup',
    mistake:
      'The primary serves reads from all its updates, including the updates that no backup has stored yet.',
    breaks: 'A primary that is cut off returns values that its successor never gets.',
    after: 'Jepsen, "MongoDB stale reads" (2015): dirty reads on an isolated primary',
    patch: [
      {
        file: 'primary-backup/primary.ts',
        find: 'return reply.succeed(execute(this.#acknowledged, command));',
        replace: 'return reply.succeed(execute(this.#storage.registers, command));',
      },
    ],
    witness: {
      options: '--time-limit 5s --rate 40 --concurrency 20 --operation-timeout 300ms',
      faults: [
        { family: 'partition', kind: 'n2/n1-n3', start: 1000, end: 4900 },
        { family: 'kill', kind: 'n2', start: 1400, end: 4900 },
      ],
    },
  },
  {
    name: 'backup-skips-gap',
    target: 'primary-backup',
    mistake: 'A backup accepts any update with a higher sequence number, and not only the next update.',
    breaks:
      'A backup misses updates while its connection is broken, but counts as in sync. After a failover to it, ' +
      'those updates are lost.',
    after:
      'Liskov and Cowling, "Viewstamped Replication Revisited", section 4.1: a backup accepts updates only in order',
    patch: [
      {
        file: 'primary-backup/server.ts',
        find: 'sequence !== storage.position.sequence + 1',
        replace: 'sequence <= storage.position.sequence',
      },
      {
        file: 'primary-backup/server.ts',
        find: "storage.save({ type: 'update', command });",
        replace: "storage.save({ type: 'update', command, sequence });",
      },
      {
        file: 'primary-backup/storage.ts',
        find: 'sequence: this.position.sequence + 1',
        replace: 'sequence: change.sequence ?? this.position.sequence + 1',
      },
    ],
    witness: {
      options: '--time-limit 5s --rate 120 --concurrency 60',
      faults: [
        { family: 'kill', kind: 'n3', start: 800, end: 1100 },
        { family: 'kill', kind: 'n2', start: 1250, end: 4900 },
      ],
    },
  },
  {
    name: 'lease-counted-from-response',
    target: 'primary-backup',
    mistake:
      "The primary counts its lease from the arrival of a backup's response, and not from the sending of its " +
      'heartbeat.',
    breaks:
      'A late response extends the lease beyond what the backup has granted, so the primary serves reads ' +
      'although it has a successor.',
    after: 'Gray and Cheriton, "Leases" (1989): the holder must subtract the delay of the messages',
    patch: [
      {
        file: 'primary-backup/primary.ts',
        find: 'Math.max(backup.leaseStart, sentAt)',
        replace: 'performance.now()',
      },
    ],
    witness: {
      options: '--time-limit 6s --rate 60 --concurrency 20 --operation-timeout 300ms',
      faults: [
        {
          family: 'slow-link',
          kind: 'n2',
          parameters: { delayMs: 100, nodes: ['n2'] },
          start: 500,
          end: 1300,
        },
        { family: 'pause', kind: 'n2', start: 1000, end: 2300 },
        { family: 'partition', kind: 'n2/n1-n3', start: 1400, end: 5900 },
      ],
    },
  },
  {
    name: 'in-sync-set-shrinks-early',
    target: 'primary-backup',
    mistake:
      'The primary stops waiting for a lagging backup before a majority has stored the smaller in-sync set.',
    breaks:
      'The primary acknowledges updates, and fails before the new set arrives anywhere. The lagging backup is ' +
      'still in the stored set, and takes over without those updates.',
    after:
      'Lin and others, "PacificA" (2008): a primary drops a backup only through the configuration manager',
    patch: [
      {
        file: 'primary-backup/primary.ts',
        find: '[...(this.#inSync ?? []), ...(this.#proposed ?? [])]',
        replace: 'this.#proposed ?? this.#inSync ?? []',
      },
    ],
    witness: {
      options: '--time-limit 6s --rate 100 --concurrency 60 --operation-timeout 2s',
      faults: [
        {
          family: 'slow-link',
          kind: 'n1',
          parameters: { delayMs: 200, nodes: ['n1'] },
          start: 500,
          end: 2000,
        },
        { family: 'kill', kind: 'n3', start: 1000, end: 1900 },
        { family: 'kill', kind: 'n1', start: 1750, end: 1900 },
        { family: 'kill', kind: 'n2', start: 1850, end: 5900 },
      ],
    },
  },
];
