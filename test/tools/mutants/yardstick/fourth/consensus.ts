/** Bugs in the Raft server, whose first leader is n1. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'follower-commits-unchecked-entries',
    target: 'consensus',
    mistake:
      "A follower limits the leader's commit index by the end of its log, and not by the end of the request.",
    breaks:
      'A former leader restarts and catches up in batches. It applies its own uncommitted entries in place of' +
      " its successor's, and serves the result when it leads again.",
    after: 'Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", figure 2',
    patch: [
      {
        file: 'consensus/server.ts',
        find: 'Math.min(request.commitIndex, matchIndex)',
        replace: 'Math.min(request.commitIndex, storage.lastIndex)',
      },
    ],
    witness: {
      options: '--time-limit 5s --rate 60 --concurrency 80',
      faults: [
        { family: 'kill', kind: 'n2-n3', start: 900, end: 1800 },
        { family: 'kill', kind: 'n1', start: 1700, end: 3300 },
        { family: 'kill', kind: 'n2', start: 3700, end: 4900 },
        { family: 'kill', kind: 'n3', start: 3700, end: 3900 },
      ],
    },
  },
  {
    name: 'new-log-renamed-before-sync',
    target: 'consensus',
    mistake: 'A node renames its new log over the old log without syncing the new file.',
    breaks:
      'A power failure before the next append leaves an empty or partial log, without committed entries.',
    after: 'files of length zero after a rename and a crash, with the delayed allocation of ext4 (2009)',
    patch: [{ file: 'common/wal.ts', find: '    fs.fsyncSync(descriptor);\n', replace: '' }],
    witness: {
      options: '--time-limit 3s --rate 60 --concurrency 20',
      faults: [
        { family: 'kill', kind: 'all', start: 1000, end: 1100 },
        { family: 'power', kind: 'all', start: 1300, end: 1500 },
      ],
    },
  },
];
