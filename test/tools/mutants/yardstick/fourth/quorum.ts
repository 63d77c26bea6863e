/** Bugs in the quorum store. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'outdated-version-logged',
    target: 'quorum',
    mistake:
      'A replica appends a version to its log before it checks that the version is newer than its own.',
    breaks:
      'Recovery keeps the last record of each key. After a restart, a store that arrived late replaces newer ' +
      'versions.',
    after: 'a replay of the log that lacks a check which the normal path has',
    patch: [
      {
        file: 'quorum/storage.ts',
        find: '    if (!isNewer(version, this.get(key))) return;\n    this.#wal.append([key, version]);',
        replace: '    this.#wal.append([key, version]);\n    if (!isNewer(version, this.get(key))) return;',
      },
    ],
    witness: {
      options: '--time-limit 2s --rate 150 --concurrency 60',
      faults: [
        {
          family: 'slow-link',
          kind: 'n1',
          parameters: { delayMs: 150, nodes: ['n1'] },
          start: 100,
          end: 1400,
        },
        { family: 'kill', kind: 'all', start: 1300, end: 1500 },
      ],
    },
  },
  {
    name: 'no-reconnect-after-timeout',
    target: 'quorum',
    mistake:
      'A node forgets a connection that has failed or was open, but not an attempt to connect that has timed out.',
    breaks:
      'A node that tries to connect during a partition keeps the dead sockets, and never reaches a majority ' +
      'again.',
    after: 'a pool that keeps a connection in the state "connecting" after its timeout',
    patch: [
      {
        file: 'common/peers.ts',
        find: "socket.on('close', () => {",
        replace:
          'let wasOpen = false;\n' +
          "    socket.on('connect', () => (wasOpen = true));\n" +
          "    socket.on('close', (hadError) => {",
      },
      {
        file: 'common/peers.ts',
        find: 'this.#sockets.delete(to);',
        replace: 'if (wasOpen || hadError) this.#sockets.delete(to);',
      },
    ],
    witness: {
      checker: 'recovery',
      options: '--time-limit 4s --rate 60 --concurrency 30 --recovery-limit 10s',
      faults: [
        { family: 'partition', kind: 'n1/n2-n3', start: 1000, end: 3500 },
        { family: 'kill', kind: 'all', start: 1400, end: 1500 },
      ],
    },
  },
];
