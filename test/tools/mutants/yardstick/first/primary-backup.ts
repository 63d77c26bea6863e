/** Bugs in the server with a primary and backups. Its first primary is n2, and n3 is next in line. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'lease-counted-in-ticks',
    target: 'primary-backup',
    mistake: 'The primary measures its lease by the ticks of its timer, and not by a clock.',
    breaks: 'No ticks pass during a pause. Afterwards, the primary serves reads although it has a successor.',
    after: 'Kleppmann, "How to do distributed locking" (2016): a pause outlasts a lease',
    patch: [
      {
        file: 'primary-backup/primary.ts',
        find: 'class Backup {',
        replace: 'let ticks = 0;\nconst performance = { now: () => 100 * ticks };\n\nclass Backup {',
      },
      {
        file: 'primary-backup/primary.ts',
        find: '  tick(): void {',
        replace: '  tick(): void {\n    ticks++;',
      },
    ],
    witness: {
      options: '--time-limit 6s --rate 60 --concurrency 20 --operation-timeout 300ms',
      faults: [
        { family: 'partition', kind: 'n2/n1-n3', start: 400, end: 5000 },
        { family: 'pause', kind: 'n2', start: 500, end: 3500 },
      ],
    },
  },
  {
    name: 'unclean-takeover',
    target: 'primary-backup',
    mistake: 'A backup becomes primary although it is not in the in-sync set.',
    breaks:
      'A backup lags, and the primary goes on without it. After a failover to it, those updates are lost.',
    after: 'Jepsen, "Kafka" (2013): a replica outside of the in-sync set is elected',
    patch: [
      {
        file: 'primary-backup/server.ts',
        find: 'if (latest.inSync.includes(SELF)) primary =',
        replace: 'primary =',
      },
    ],
    witness: {
      options: '--time-limit 5s --rate 40',
      faults: [
        { family: 'kill', kind: 'n3', start: 100, end: 2050 },
        { family: 'kill', kind: 'n2', start: 2000, end: 4900 },
      ],
    },
  },
  {
    name: 'state-dropped-before-transfer',
    target: 'primary-backup',
    mistake:
      'A backup discards its data when it asks for the state of the primary, before that state arrives.',
    breaks:
      'A new primary fails while a backup catches up. The backup is still in the in-sync set, and takes over ' +
      'without any data.',
    after: 'Kafka, KIP-101: a follower truncates its log before it fetches, and then becomes leader',
    patch: [
      {
        file: 'primary-backup/server.ts',
        find: '  // The previous report may be lost too.',
        replace:
          "  if (needsState) storage.save({ type: 'state', state: { epoch: 0, sequence: 0, registers: [] } });",
      },
    ],
    witness: {
      options: '--time-limit 9s --rate 40',
      faults: [
        { family: 'kill', kind: 'n2', start: 1000, end: 1100 },
        {
          family: 'slow-link',
          kind: 'n3',
          parameters: { delayMs: 80, nodes: ['n3'] },
          start: 1500,
          end: 3900,
        },
        { family: 'kill', kind: 'n3', start: 3520, end: 7900 },
      ],
    },
  },
  {
    name: 'restart-forgets-lease',
    target: 'primary-backup',
    mistake: 'A node that restarts does not wait for the end of the lease that it may have granted.',
    breaks:
      'A second primary acknowledges writes while the first primary still serves reads under its lease.',
    after: 'Trencseni, Gazso and Reinhardt, "PaxosLease" (2012): an acceptor must wait after a restart',
    patch: [
      {
        file: 'primary-backup/server.ts',
        find: 'if (storage.promisedEpoch > 0) grantLease();\nelse scheduleClaim',
        replace: 'scheduleClaim',
      },
    ],
    witness: {
      options: '--time-limit 2500ms --rate 100 --concurrency 20 --operation-timeout 300ms',
      faults: [
        { family: 'partition', kind: 'n2/n1-n3', start: 500, end: 2400 },
        { family: 'kill', kind: 'n1-n3', start: 500, end: 550 },
      ],
    },
  },
];
