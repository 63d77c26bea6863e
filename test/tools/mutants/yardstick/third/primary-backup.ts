/** Bugs in the server with a primary and backups. Its first primary is n2, and n3 is next in line. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'replication-timeout-acknowledges',
    target: 'primary-backup',
    mistake: 'The primary acknowledges an update that has waited a second for the backups.',
    breaks: 'A primary that is cut off acknowledges updates that its successor never gets.',
    after: "MySQL's semisynchronous replication, which becomes asynchronous after a timeout",
    patch: [
      {
        file: 'primary-backup/primary.ts',
        find: '({ sequence }) => sequence <= storedByAll',
        replace: '({ sequence, sentAt }) => sequence <= storedByAll || performance.now() - sentAt > 1000',
      },
      {
        file: 'primary-backup/primary.ts',
        find: '    this.#reviseInSyncSet();',
        replace: '    this.#reviseInSyncSet();\n    this.#acknowledgeUpdates();',
      },
    ],
    witness: {
      options: '--time-limit 4s --rate 40 --concurrency 20',
      faults: [{ family: 'partition', kind: 'n2/n1-n3', start: 500, end: 3900 }],
    },
  },
  {
    name: 'backup-in-sync-too-early',
    target: 'primary-backup',
    mistake:
      'The primary counts a backup as caught up when it sends the state, and not when the backup has stored it.',
    breaks:
      'A lagging backup joins the in-sync set, and the primary fails before the state arrives. The backup takes ' +
      'over with its old data.',
    after: 'a replica that joins the in-sync set before it has all acknowledged updates',
    patch: [
      {
        file: 'primary-backup/primary.ts',
        find: '      backup.stateSentAt = performance.now();',
        replace:
          '      backup.stateSentAt = performance.now();\n      backup.sequence = this.#storage.position.sequence;',
      },
    ],
    witness: {
      options: '--time-limit 6s --rate 40 --concurrency 20',
      faults: [
        { family: 'kill', kind: 'n3', start: 100, end: 1500 },
        {
          family: 'slow-link',
          kind: 'n2',
          parameters: { delayMs: 100, nodes: ['n2'] },
          start: 1000,
          end: 2700,
        },
        { family: 'partition', kind: 'n2>n3', start: 2200, end: 5900 },
        { family: 'kill', kind: 'n2', start: 2600, end: 5900 },
      ],
    },
  },
  {
    name: 'no-resync-after-failover',
    target: 'primary-backup',
    mistake:
      "A backup in the in-sync set keeps its own data in a new epoch, and does not ask for the new primary's.",
    breaks:
      'The last updates of a failed primary have reached only one backup, so the two backups differ from then on. ' +
      'After a second failover, values that clients have read change back.',
    after: 'Elasticsearch before version 6: replicas were not resynchronized with a new primary',
    patch: [
      {
        file: 'primary-backup/server.ts',
        find: '  // Updates are sent before the heartbeat',
        replace:
          '  if (epoch > storage.position.epoch && storage.configuration.inSync.includes(SELF))\n' +
          "    storage.save({ type: 'state', state: { ...storage.state, epoch, sequence: 0 } });\n" +
          '  // Updates are sent before the heartbeat',
      },
    ],
    witness: {
      options: '--time-limit 7s --rate 200 --concurrency 160',
      faults: [
        { family: 'partition', kind: 'n2>n1', start: 500, end: 1500 },
        { family: 'power', kind: 'n2', start: 800, end: 3700 },
        { family: 'kill', kind: 'n3', start: 3600, end: 6900 },
      ],
    },
  },
  {
    name: 'compaction-misses-last-update',
    target: 'primary-backup',
    mistake: 'A node compacts its log after it has appended a change, but before it has applied that change.',
    breaks:
      'The new log lacks an acknowledged update, which is lost if the nodes restart before the next compaction.',
    after: 'a checkpoint that discards a log record whose effect it does not contain',
    patch: [
      {
        file: 'primary-backup/storage.ts',
        find: '    this.#apply(change);\n    if (this.#wal.isLong) this.#compact();',
        replace: '    if (this.#wal.isLong) this.#compact();\n    this.#apply(change);',
      },
    ],
    witness: {
      options: '--time-limit 3s --rate 500 --concurrency 160',
      faults: [{ family: 'kill', kind: 'all', start: 2400, end: 2500 }],
    },
  },
];
