/** Bugs in the Raft server, whose first leader is n1. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'heartbeat-skips-log-check',
    target: 'consensus',
    mistake:
      "A follower accepts a request without entries, and does not check that its log matches the leader's.",
    breaks:
      'The leader takes the response as proof that the follower has its entries, and commits them. They are lost ' +
      'if the leader fails before the follower catches up.',
    after: 'Gjengset, "Students\' Guide to Raft" (2016): heartbeats that are treated as a special case',
    patch: [
      {
        file: 'consensus/server.ts',
        find: 'if (!hasEntry(prevIndex, prevTerm)) {',
        replace: 'if (entries.length > 0 && !hasEntry(prevIndex, prevTerm)) {',
      },
    ],
    witness: {
      options: '--time-limit 3500ms --rate 60 --concurrency 20',
      faults: [
        { family: 'kill', kind: 'n2', start: 200, end: 2000 },
        { family: 'kill', kind: 'n3', start: 200, end: 1000 },
        {
          family: 'slow-link',
          kind: 'n1',
          parameters: { delayMs: 60, nodes: ['n1'] },
          start: 600,
          end: 1900,
        },
        { family: 'partition', kind: 'n1>n3', start: 1450, end: 3400 },
        { family: 'kill', kind: 'n1', start: 1850, end: 3400 },
      ],
    },
  },
  {
    name: 'last-term-lost-in-snapshot',
    target: 'consensus',
    mistake: 'A node whose snapshot has replaced all its entries takes 0 as the term of its last entry.',
    breaks: 'Until it gets another entry, it votes for any candidate, even one that lacks committed entries.',
    after: 'Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", section 7',
    patch: [{ file: 'consensus/storage.ts', find: '?.term ?? this.snapshot.term', replace: '?.term ?? 0' }],
    witness: {
      options: '--time-limit 4500ms --rate 250 --concurrency 20',
      faults: [
        { family: 'kill', kind: 'n3', start: 100, end: 3100 },
        {
          family: 'crash-point',
          kind: 'renamed-wal.new',
          aim: 'n1',
          parameters: { passes: 1 },
          start: 200,
          end: 3100,
        },
        { family: 'kill', kind: 'n2', start: 3000, end: 4400 },
      ],
    },
  },
  {
    name: 'vote-of-earlier-term-counted',
    target: 'consensus',
    mistake: 'A candidate counts a vote that was granted in one of its earlier terms.',
    breaks:
      'A late vote elects a node that lacks the entries committed since then. It overwrites them on the other nodes.',
    after: 'akka-raft, issue 46 (2015): a candidate does not check the term of a vote',
    patch: [
      {
        file: 'consensus/server.ts',
        find: 'if (message.term < term) {',
        replace: "if (message.term < term && message.type !== 'vote') {",
      },
    ],
    witness: {
      options: '--time-limit 5500ms --rate 40 --concurrency 20 --operation-timeout 300ms',
      faults: [
        { family: 'partition', kind: 'n1>n2', start: 200, end: 4500 },
        { family: 'pause', kind: 'n1', start: 200, end: 1400 },
        { family: 'kill', kind: 'n3', start: 1300, end: 2400 },
        { family: 'partition', kind: 'n2/n1-n3', start: 2300, end: 4500 },
      ],
    },
  },
  {
    name: 'late-append-truncates-log',
    target: 'consensus',
    mistake:
      "A follower replaces the rest of its log with a request's entries, even if they do not conflict.",
    breaks:
      'A request on an old connection arrives late, and removes entries that the follower has confirmed. They are ' +
      'lost if the leader fails before it sends them again.',
    after: 'Gjengset, "Students\' Guide to Raft" (2016): an outdated request must not truncate the log',
    patch: [
      {
        file: 'consensus/server.ts',
        find: '!hasEntry(prevIndex + 1 + offset, entry.term)',
        replace: 'prevIndex + 1 + offset > storage.snapshot.index',
      },
    ],
    witness: {
      options: '--time-limit 3s --rate 150 --concurrency 60',
      faults: [
        { family: 'kill', kind: 'n3', start: 100, end: 1700 },
        {
          family: 'slow-link',
          kind: 'n2',
          parameters: { delayMs: 200, nodes: ['n2'] },
          start: 200,
          end: 1000,
        },
        { family: 'connections', kind: 'slow-close', aim: 'n2', start: 1005, end: 1500 },
        { family: 'kill', kind: 'n1', start: 1150, end: 2900 },
        { family: 'kill', kind: 'n2', start: 1500, end: 1600 },
      ],
    },
  },
];
