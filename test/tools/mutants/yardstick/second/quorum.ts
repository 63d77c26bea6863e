/** Bugs in the quorum store. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'versions-from-wall-clock',
    target: 'quorum',
    mistake: "A write takes its version from the coordinator's wall clock, and the latest time wins.",
    breaks: 'A node whose clock is behind acknowledges writes that every replica discards.',
    after: 'Kingsbury, "The trouble with timestamps" (2013)',
    patch: [
      {
        file: 'quorum/server.ts',
        find: 'let roundCount = 0;',
        replace: 'let roundCount = 0;\nlet lastTime = 0;',
      },
      {
        file: 'quorum/server.ts',
        find: 'counter: counter + 1',
        replace: 'counter: (lastTime = Math.max(Date.now(), lastTime + 1))',
      },
    ],
    witness: {
      options: '--time-limit 2s --rate 60',
      faults: [{ family: 'clock', kind: 'jump', aim: 'n1', start: 200, end: 1800 }],
    },
  },
  {
    name: 'read-without-write-back',
    target: 'quorum',
    mistake: 'A read returns the newest version without first storing it on a majority.',
    breaks:
      'An interrupted write has reached one node. A read returns its value, and a later read from the other ' +
      'nodes returns the previous value.',
    after: 'Attiya, Bar-Noy and Dolev, "Sharing Memory Robustly in Message-Passing Systems" (1995)',
    patch: [
      {
        file: 'quorum/server.ts',
        find: 'versions.every((other) => !isNewer(version, other))',
        replace: 'true',
      },
    ],
    witness: {
      options: '--time-limit 4s --rate 150 --concurrency 60 --operation-timeout 500ms',
      faults: [
        {
          family: 'slow-link',
          kind: 'all',
          parameters: { delayMs: 100, nodes: ['n1', 'n2', 'n3'] },
          start: 100,
          end: 1300,
        },
        { family: 'partition', kind: 'n1/n2/n3', start: 1000, end: 1400 },
        { family: 'kill', kind: 'all', start: 1300, end: 1800 },
      ],
    },
  },
  {
    name: 'disk-error-ignored',
    target: 'quorum',
    mistake: 'A replica that cannot append to its log keeps the version in memory, and confirms it.',
    breaks: 'The writes that were acknowledged while the disks failed are lost in a restart.',
    after:
      'Yuan and others, "Simple Testing Can Prevent Most Critical Failures" (2014): a handler only logs the error',
    patch: [
      {
        file: 'quorum/storage.ts',
        find: '    this.#wal.append([key, version]);',
        replace:
          '    try {\n      this.#wal.append([key, version]);\n    } catch (error) {\n' +
          '      console.error(error.message);\n    }',
      },
    ],
    witness: {
      options: '--time-limit 3s --rate 60',
      faults: [
        { family: 'disk', kind: 'full', aim: 'all', start: 700, end: 1200 },
        { family: 'kill', kind: 'all', start: 1150, end: 1300 },
      ],
    },
  },
  {
    name: 'append-after-torn-record',
    target: 'quorum',
    mistake: 'Recovery stops at a torn record, but leaves it in the log and appends after it.',
    breaks:
      'The next recovery stops at the same record, and loses every write that was acknowledged in between.',
    after: 'a write-ahead log whose torn tail is not truncated during recovery',
    patch: [
      {
        file: 'common/wal.ts',
        find: '    this.rewrite(records);',
        replace:
          "    this.#descriptor = fs.openSync(FILE, 'a');\n    fs.fsyncSync(this.#descriptor);\n    syncDirectory();",
      },
    ],
    witness: {
      options: '--time-limit 12s --rate 50 --concurrency 40',
      faults: [
        { family: 'power', kind: 'then-recovery', start: 100, end: 9500 },
        { family: 'kill', kind: 'n3', start: 10000, end: 11000 },
        { family: 'kill', kind: 'n1-n2', start: 10900, end: 11000 },
      ],
    },
  },
];
