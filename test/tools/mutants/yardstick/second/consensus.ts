/** Bugs in the Raft server, whose first leader is n1. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'response-matched-by-index',
    target: 'consensus',
    mistake:
      'A leader that steps down keeps its waiting clients, which it knows only by the indexes of their entries.',
    breaks:
      'Its successor puts other entries at those indexes. The clients get the results of those entries, ' +
      'although their own writes are lost.',
    after: 'Gjengset, "Students\' Guide to Raft" (2016): re-appearing indices',
    patch: [
      {
        file: 'consensus/server.ts',
        find: "  for (const reply of writes.values()) reply.giveUp('the leader has changed');\n  writes.clear();\n",
        replace: '',
      },
    ],
    witness: {
      options: '--time-limit 3s --rate 60 --concurrency 20 --operation-timeout 2s',
      faults: [{ family: 'partition', kind: 'n1/n2-n3', start: 200, end: 1200 }],
    },
  },
  {
    name: 'snapshot-stored-but-not-loaded',
    target: 'consensus',
    mistake: "A follower stores the leader's snapshot, but does not load it into its registers.",
    breaks:
      'The follower lacks the writes that it has skipped. If it becomes leader before it restarts, it returns ' +
      'old values.',
    after: 'Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", figure 13, step 8',
    patch: [
      { file: 'consensus/server.ts', find: '    registers = new Map(snapshot.registers);\n', replace: '' },
    ],
    witness: {
      options: '--time-limit 4s --rate 200 --concurrency 160',
      faults: [
        { family: 'kill', kind: 'n3', start: 100, end: 2150 },
        { family: 'kill', kind: 'n1', start: 2300, end: 3900 },
        { family: 'kill', kind: 'n2', start: 2300, end: 2450 },
      ],
    },
  },
  {
    name: 'vote-forgotten-in-restart',
    target: 'consensus',
    mistake: 'A node stores its term, but keeps its vote only in memory.',
    breaks:
      'A voter restarts and votes again. Two leaders of the same term then commit different entries at the same ' +
      'indexes.',
    after: 'Ongaro, "Consensus: Bridging Theory and Practice", section 3.8',
    patch: [
      {
        file: 'consensus/storage.ts',
        find: "    this.#save({ type: 'vote', term, votedFor });",
        replace: "    this.#save({ type: 'vote', term, votedFor: null });\n    this.votedFor = votedFor;",
      },
    ],
    witness: {
      options: '--time-limit 8s --rate 40 --concurrency 60 --operation-timeout 300ms',
      faults: [
        { family: 'slow-link', kind: 'n2', parameters: { delayMs: 150, nodes: ['n2'] }, start: 0, end: 250 },
        { family: 'partition', kind: 'n2>n3/n3>n2', start: 700, end: 5400 },
        {
          family: 'slow-link',
          kind: 'n2',
          parameters: { delayMs: 40, nodes: ['n2'] },
          start: 1000,
          end: 3400,
        },
        { family: 'kill', kind: 'n1', start: 1400, end: 2500 },
        { family: 'kill', kind: 'n2', start: 1500, end: 1550 },
        { family: 'kill', kind: 'n3', start: 1500, end: 1900 },
        { family: 'pause', kind: 'n2', start: 1650, end: 2600 },
        { family: 'pause', kind: 'n3', start: 2000, end: 3300 },
        { family: 'kill', kind: 'n1', start: 2895, end: 3200 },
        { family: 'pause', kind: 'n2', start: 2900, end: 4000 },
        { family: 'kill', kind: 'n3', start: 3950, end: 5400 },
      ],
    },
  },
  {
    name: 'old-term-committed-by-count',
    target: 'consensus',
    mistake: 'A leader commits an entry of an earlier term as soon as a majority has it.',
    breaks:
      'A later leader replaces entries that this node has applied. When this node leads again, it serves ' +
      'registers that differ from the log.',
    after: 'Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", figure 8',
    patch: [
      {
        file: 'consensus/server.ts',
        find: 'if (storage.termAt(index) === storage.term) commit(index);',
        replace: 'commit(index);',
      },
    ],
    witness: {
      options: '--time-limit 13s --rate 160 --concurrency 160 --operation-timeout 300ms',
      faults: [
        { family: 'slow-link', kind: 'n3', parameters: { delayMs: 150, nodes: ['n3'] }, start: 0, end: 300 },
        {
          family: 'slow-link',
          kind: 'n3',
          parameters: { delayMs: 40, nodes: ['n3'] },
          start: 700,
          end: 8000,
        },
        { family: 'kill', kind: 'n2', start: 1100, end: 4500 },
        { family: 'kill', kind: 'n3', start: 1100, end: 5200 },
        { family: 'kill', kind: 'n1', start: 4500, end: 5700 },
        { family: 'pause', kind: 'n2', start: 4600, end: 5300 },
        { family: 'kill', kind: 'n3', start: 5595, end: 7000 },
        { family: 'kill', kind: 'n2', start: 5595, end: 7900 },
        { family: 'pause', kind: 'n1', start: 6400, end: 7100 },
        { family: 'kill', kind: 'n3', start: 7535, end: 8000 },
        { family: 'pause', kind: 'n1', start: 7620, end: 9000 },
        { family: 'kill', kind: 'n2', start: 9200, end: 12900 },
        { family: 'kill', kind: 'n3', start: 9200, end: 9700 },
      ],
    },
  },
];
