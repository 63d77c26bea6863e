/** Bugs in the server with a primary and backups. Its first primary is n2, and n3 is next in line. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'configurations-compared-without-epoch',
    target: 'primary-backup',
    mistake: 'A node that claims an epoch picks the latest configuration by its sequence number alone.',
    breaks:
      "A former primary prefers its own old configuration to its successor's. When the successor fails, it " +
      'takes over without the updates that it has missed.',
    after: 'configurations that are ordered by a version without the term of the primary that made them',
    patch: [
      {
        file: 'primary-backup/server.ts',
        find: '(isAfter(b, a) ? b : a)',
        replace: '(b.sequence > a.sequence ? b : a)',
      },
    ],
    witness: {
      options: '--time-limit 8s --rate 40 --concurrency 20',
      faults: [
        { family: 'kill', kind: 'n2', start: 500, end: 4100 },
        { family: 'kill', kind: 'n3', start: 4000, end: 7900 },
        { family: 'kill', kind: 'n1', start: 4000, end: 5000 },
      ],
    },
  },
  {
    name: 'primary-resumes-old-epoch',
    target: 'primary-backup',
    mistake: 'A primary that restarts goes on in its old epoch, and does not claim a new one.',
    breaks:
      'It numbers its updates from 1 again, so the backups ignore them but seem to have them. They are lost ' +
      'in the next failover.',
    after: 'a primary that keeps its replication id across a restart, although its offsets begin again',
    patch: [
      {
        file: 'primary-backup/server.ts',
        find: 'if (storage.promisedEpoch > 0) grantLease();',
        replace:
          'const { epoch } = storage.position;\n' +
          'const wasPrimary = epoch > 0 && epoch === storage.promisedEpoch && epoch % NODES.length === SELF;\n' +
          'if (wasPrimary) primary = new Primary(storage, peers);\n' +
          'else if (storage.promisedEpoch > 0) grantLease();',
      },
    ],
    witness: {
      options: '--time-limit 5500ms --rate 40 --concurrency 20',
      faults: [
        { family: 'kill', kind: 'n2', start: 1500, end: 1600 },
        { family: 'kill', kind: 'n2', start: 2600, end: 5400 },
      ],
    },
  },
];
