/** Bugs in the Raft server, whose first leader is n1. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'read-without-quorum',
    target: 'consensus',
    mistake: 'A leader serves a read without asking a majority whether it still leads.',
    breaks: 'A leader that is cut off returns values that its successor has overwritten.',
    after: 'Jepsen, "etcd and Consul" (2014): stale reads',
    patch: [
      {
        file: 'consensus/server.ts',
        find: 'reads.push({ command, reply, readIndex, serial: lastSerial });',
        replace:
          'if (commitIndex >= readIndex) return reply.succeed(execute(registers, command));\n' +
          '    reads.push({ command, reply, readIndex, serial: lastSerial });',
      },
    ],
    witness: {
      options: '--time-limit 3s --rate 100 --concurrency 20 --operation-timeout 300ms',
      faults: [{ family: 'partition', kind: 'n1/n2-n3', start: 200, end: 2800 }],
    },
  },
  {
    name: 'vote-for-longest-log',
    target: 'consensus',
    mistake: 'A voter compares the lengths of the logs, and ignores the terms of their last entries.',
    breaks:
      'A leader that is cut off collects entries. When its successor fails too, it wins with its longer log, and ' +
      'overwrites what the successor has committed.',
    after: 'Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", section 5.4.1',
    patch: [
      {
        file: 'consensus/server.ts',
        find: 'lastTerm === storage.lastTerm ? lastIndex >= storage.lastIndex : lastTerm > storage.lastTerm',
        replace: 'lastIndex >= storage.lastIndex',
      },
    ],
    witness: {
      options: '--time-limit 8s --rate 40 --concurrency 20 --operation-timeout 200ms',
      faults: [
        { family: 'partition', kind: 'n1/n2-n3', start: 200, end: 3900 },
        { family: 'kill', kind: 'n2-n3', start: 200, end: 2600 },
        { family: 'kill', kind: 'n2', start: 3700, end: 4950 },
        { family: 'kill', kind: 'n3', start: 3700, end: 3950 },
      ],
    },
  },
  {
    name: 'read-before-first-commit',
    target: 'consensus',
    mistake:
      'A new leader takes its commit index as the read index before it has committed an entry of its term.',
    breaks:
      'A lagging follower confirms the new leader at once, but needs longer to store its first entry. In between, ' +
      'reads miss what the previous leader has committed.',
    after: 'Ongaro, "Consensus: Bridging Theory and Practice", section 6.4',
    patch: [
      { file: 'consensus/server.ts', find: 'Math.max(commitIndex, termStartIndex)', replace: 'commitIndex' },
    ],
    witness: {
      options: '--time-limit 4s --rate 60 --concurrency 20',
      faults: [
        { family: 'kill', kind: 'n3', start: 100, end: 1600 },
        { family: 'kill', kind: 'n1', start: 1500, end: 3900 },
        { family: 'kill', kind: 'n2', start: 1500, end: 1600 },
        {
          family: 'slow-link',
          kind: 'n3',
          parameters: { delayMs: 60, nodes: ['n3'] },
          start: 1700,
          end: 3900,
        },
      ],
    },
  },
  {
    name: 'follower-responds-before-sync',
    target: 'consensus',
    mistake: 'A follower confirms entries at once, and syncs them in the background within 100 ms.',
    breaks:
      'A follower loses a committed entry in a power failure, and forms a majority with a node that lacks it.',
    after: 'Ongaro, "Consensus: Bridging Theory and Practice", section 3.8',
    patch: [
      {
        file: 'consensus/storage.ts',
        find: '    this.#wal.append(change);',
        replace:
          "    if (change.type === 'entries' && this.isFollower) {\n" +
          '      this.#wal.write(change);\n' +
          '      this.syncTimer ??= setTimeout(() => ((this.syncTimer = undefined), this.#wal.sync()), 100);\n' +
          '    } else this.#wal.append(change);',
      },
      {
        file: 'consensus/server.ts',
        find: '  // A late request must not',
        replace: '  storage.isFollower = true;\n  // A late request must not',
      },
      {
        file: 'consensus/server.ts',
        find: "  role = 'leader';",
        replace: "  role = 'leader';\n  storage.isFollower = false;",
      },
    ],
    witness: {
      options: '--time-limit 3s --rate 100',
      faults: [
        { family: 'kill', kind: 'n3', start: 100, end: 1500 },
        { family: 'power', kind: 'n2', start: 800, end: 1500 },
        { family: 'kill', kind: 'n1', start: 1400, end: 2900 },
      ],
    },
  },
];
