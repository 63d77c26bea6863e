/** Bugs in the sharded store. */
import type { Bug } from '../bugs.ts';

export const mistakes: readonly Bug[] = [
  {
    name: 'abort-presumed-while-undecided',
    target: 'sharded',
    mistake: 'A coordinator responds to an inquiry with an abort while it still collects the votes.',
    breaks:
      'One participant is slow, so another one inquires and drops its part. The transaction then commits ' +
      'without that part.',
    after: 'a recovery of in-doubt transactions that rolls back a transaction which is still running',
    patch: [
      { file: 'sharded/coordinator.ts', find: '    if (this.#undecided.has(id)) return;\n', replace: '' },
    ],
    witness: {
      checker: 'isolation',
      options: '--time-limit 2s --rate 60',
      faults: [{ family: 'pause', kind: 'n3', start: 500, end: 1100 }],
    },
  },
  {
    name: 'compaction-drops-decisions',
    target: 'sharded',
    mistake: 'A coordinator leaves its unconfirmed decisions out of the compacted log.',
    breaks:
      'A participant misses a commit, and the coordinator compacts its log and restarts. It then tells the ' +
      'participant to abort.',
    after: 'a checkpoint that omits the state of unfinished two-phase commits',
    patch: [
      {
        file: 'sharded/storage.ts',
        find:
          "    for (const [id, nodes] of this.decisions) changes.push({ type: 'decide', id, participants: " +
          '[...nodes] });\n',
        replace: '',
      },
    ],
    witness: {
      checker: 'isolation',
      options: '--time-limit 3500ms --rate 150 --concurrency 160',
      faults: [
        {
          family: 'slow-link',
          kind: 'n3',
          parameters: { delayMs: 40, nodes: ['n3'] },
          start: 100,
          end: 1000,
        },
        { family: 'kill', kind: 'n3', start: 700, end: 3300 },
        { family: 'kill', kind: 'n1-n2', start: 3000, end: 3100 },
      ],
    },
  },
  {
    name: 'move-drops-read-locks',
    target: 'sharded',
    mistake: 'A move waits only for the prepared transactions that write to the shard.',
    breaks:
      'The new owner knows nothing of a read lock. Another transaction changes the key while the slow reader ' +
      'still prepares on other nodes, so the two have no serial order.',
    after: 'a transfer of ownership that loses the record of the reads which the previous owner has served',
    patch: [
      {
        file: 'sharded/mover.ts',
        find: '([, key]) => findShard(key) === placement.shard',
        replace: "([action, key]) => action === 'append' && findShard(key) === placement.shard",
      },
    ],
    witness: {
      checker: 'isolation',
      options: '--time-limit 15s --rate 200 --concurrency 10',
      faults: [
        {
          family: 'slow-link',
          kind: 'n1',
          parameters: { delayMs: 30, nodes: ['n1'] },
          start: 100,
          end: 14900,
        },
        {
          family: 'maintenance',
          kind: 'move',
          aim: 'all',
          parameters: { everyMs: 100 },
          start: 200,
          end: 14900,
        },
      ],
    },
  },
  {
    name: 'repeated-handover-revives-owner',
    target: 'sharded',
    mistake: 'A node recognizes a repeated handover by owning the shard, and not by its epoch.',
    breaks:
      'A confirmation is lost, and the shard moves on. The repeated handover then makes the node a second ' +
      'owner, without most of the data.',
    after: 'a retried step of a migration that is not idempotent after a later migration',
    patch: [
      {
        file: 'sharded/mover.ts',
        find: '    if (this.#isNew(placement)) {',
        replace: '    if (!this.#storage.owns(placement.shard)) {',
      },
    ],
    witness: {
      checker: 'isolation',
      options: '--time-limit 30s --rate 30 --concurrency 40',
      faults: [
        {
          family: 'slow-link',
          kind: 'n1',
          parameters: { delayMs: 250, nodes: ['n1'] },
          start: 100,
          end: 29900,
        },
        {
          family: 'maintenance',
          kind: 'move',
          aim: 'all',
          parameters: { everyMs: 100 },
          start: 200,
          end: 29900,
        },
      ],
    },
  },
  {
    name: 'handover-misses-new-keys',
    target: 'sharded',
    mistake:
      'A handover has the copied lists that have changed, but not the lists that were created after the copy.',
    breaks: 'The first appends to a key are lost if they commit while its shard is being copied.',
    after: 'a live migration whose catch-up phase misses the rows that were inserted during the copy',
    patch: [
      {
        file: 'sharded/mover.ts',
        find: 'list.length !== copy.get(key)?.length',
        replace: 'copy.has(key) && list.length !== copy.get(key).length',
      },
    ],
    witness: {
      checker: 'isolation',
      options: '--time-limit 3s --rate 60 --concurrency 40',
      faults: [
        { family: 'pause', kind: 'n3', start: 0, end: 1000 },
        {
          family: 'maintenance',
          kind: 'move',
          aim: 'n1-n2',
          parameters: { everyMs: 100 },
          start: 0,
          end: 1500,
        },
      ],
    },
  },
  {
    name: 'handover-not-resumed',
    target: 'sharded',
    mistake: 'A node repeats only the handovers that it has begun since its start.',
    breaks:
      'A handover is lost, and the previous owner restarts before it can repeat it. No node ever serves the ' +
      'shard again.',
    after: 'a migration that stays in transition because no one resumes it after a restart',
    patch: [
      {
        file: 'sharded/mover.ts',
        find: '  #move: Move | undefined;',
        replace: '  #move: Move | undefined;\n  readonly #sent = new Set<number>();',
      },
      {
        file: 'sharded/mover.ts',
        find: '      this.#send(handover.placement.owner,',
        replace: '      if (this.#sent.has(handover.placement.shard)) this.#send(handover.placement.owner,',
      },
      {
        file: 'sharded/mover.ts',
        find: '    const current =',
        replace: '    this.#sent.add(placement.shard);\n    const current =',
      },
    ],
    witness: {
      checker: 'recovery',
      options: '--time-limit 2500ms --rate 30',
      faults: [
        {
          family: 'slow-link',
          kind: 'n1-n2-n3',
          parameters: { delayMs: 80, nodes: ['n1', 'n2', 'n3'] },
          start: 300,
          end: 1800,
        },
        {
          family: 'maintenance',
          kind: 'move',
          aim: 'all',
          parameters: { everyMs: 100 },
          start: 500,
          end: 1600,
        },
        { family: 'kill', kind: 'all', start: 1500, end: 1900 },
      ],
    },
  },
];
