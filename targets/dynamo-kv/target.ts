/**
 * The store as a target, with sloppy quorums as in the paper: it answers on both sides of a partition, and merges
 * afterwards. It does not claim to be linearizable, because it is not: docs/primitives/dynamo-kv.md has a
 * command that shows it.
 */
import { progress } from '../../checkers/index.ts';
import { PROGRESS } from '../../harness/history/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import { defineTarget, type Need } from '../../harness/run/target.ts';
import { noNodeFails, progressOf, safe, succeeded, variantsBeside } from '../lib/claims.ts';
import { siblings } from '../workloads/index.ts';
import { client } from './client.ts';

const variant = variantsBeside(import.meta.url);

const writtenDuringFault: Need = {
  unmet: 'no write succeeded during a fault',
  remedy: 'choose faults with --nemesis, or run longer',
  isMet(run) {
    const writes = succeeded(run, 'write');
    return run.faults.some(
      ({ family, start, end = Infinity }) =>
        family !== PROGRESS && writes.some(({ time }) => time > start && time < end),
    );
  },
};

export default defineTarget({
  name: 'dynamo-kv',
  summary: 'A key-value store without a leader, which keeps concurrent values as siblings, as in Dynamo.',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 5,
  nodesMin: 3,
  options: { sloppy: true },
  // Two nodes can still take a write, whichever they are.
  mayMiss: (nodes) => Math.min(2, nodes - 2),
  client,
  workloads: [siblings],
  checkers: [progress],
  claims: [
    safe('no acknowledged write is lost', 'durability'),
    safe('replicas become equal after a fault', 'convergence', writtenDuringFault),
    safe('replicas become equal', 'convergence'),
    noNodeFails,
    { ...progressOf('cluster'), property: 'progress while at most two nodes are missing' },
  ],
  variants: {
    ...variant('early-ack', 'A replica confirms writes before they are on its disk.', 'durability'),
    ...variant(
      'last-writer-wins',
      'Of concurrent writes, only the latest by the wall clocks is kept.',
      'durability',
    ),
    ...variant(
      'reused-versions',
      'A coordinator counts its versions from 1 again after a restart.',
      'durability',
    ),
    ...variant('read-repair-only', 'Replicas only become equal when a client reads.', 'convergence'),
    ...variant(
      'eager-hints',
      'A hint is deleted when it is sent, and not when the owner has it.',
      'durability',
    ),
  },
});
