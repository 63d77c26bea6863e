/** Bugs in the quorum store. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'sloppy-quorum',
    target: 'quorum',
    mistake: 'A round that times out goes on with the nodes that have responded.',
    breaks: 'A node that is cut off returns old values, and acknowledges writes that no other node has.',
    after: 'Jepsen, "Riak" (2013): sloppy quorums on both sides of a partition',
    patch: [
      {
        file: 'quorum/server.ts',
        find: 'round.onTimeout();',
        replace: 'round.onMajority([...round.versions.values()]);',
      },
    ],
    witness: {
      options: '--time-limit 3s --rate 50',
      faults: [{ family: 'partition', kind: 'n1/n2-n3', start: 200, end: 2900 }],
    },
  },
  {
    name: 'timeout-reported-as-failure',
    target: 'quorum',
    mistake: 'A write that reaches no majority in time is reported as if it had no effect.',
    breaks: 'The coordinator has stored the value, so a later read returns a write that has failed.',
    after: 'Jepsen, "Riak" (2013): writes that fail for lack of a quorum still spread',
    patch: [{ file: 'quorum/server.ts', find: 'reply.giveUp(', replace: 'reply.refuse(' }],
    witness: {
      options: '--time-limit 2500ms --rate 50 --concurrency 20',
      faults: [
        {
          family: 'slow-link',
          kind: 'all',
          parameters: { delayMs: 150, nodes: ['n1', 'n2', 'n3'] },
          start: 100,
          end: 1100,
        },
        { family: 'partition', kind: 'n1/n2/n3', start: 1000, end: 4000 },
      ],
    },
  },
  {
    name: 'rename-without-directory-sync',
    target: 'quorum',
    mistake: 'A node does not sync the directory after it has replaced its log.',
    breaks: 'A power failure brings back the old log, without the writes that were acknowledged since.',
    after: 'Pillai and others, "All File Systems Are Not Created Equal" (2014)',
    patch: [{ file: 'common/wal.ts', find: '    syncDirectory();\n', replace: '' }],
    witness: {
      options: '--time-limit 2s --rate 100',
      faults: [
        { family: 'power', kind: 'all', start: 700, end: 800 },
        { family: 'power', kind: 'all', start: 1600, end: 1700 },
      ],
    },
  },
  {
    name: 'round-ids-repeat-after-restart',
    target: 'quorum',
    mistake: 'A node numbers its rounds from 1 again after a restart.',
    breaks: 'A late response to the previous process counts for a new round, which may be about another key.',
    after: 'Liskov and Cowling, "Viewstamped Replication Revisited", section 4.3: the nonce of a recovery',
    patch: [{ file: 'quorum/server.ts', find: 'randomUUID().slice(0, 8)', replace: "'round'" }],
    witness: {
      options: '--time-limit 4s --rate 60 --concurrency 20 --operation-timeout 500ms',
      faults: [
        { family: 'kill', kind: 'n1', start: 800, end: 1100 },
        { family: 'pause', kind: 'n2-n3', start: 1000, end: 2600 },
        { family: 'kill', kind: 'n1', start: 1900, end: 1950 },
      ],
    },
  },
];
