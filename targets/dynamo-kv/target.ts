/** The store as a target, with sloppy quorums as in the paper: it responds on both sides of a partition. */
import { progress } from '../../checkers/replication/progress.ts';
import { isJsonObject } from '../../harness/base/json.ts';
import type { Membership } from '../../harness/cluster/membership.ts';
import type { NodeId } from '../../harness/node/program.ts';
import { PROGRESS } from '../../harness/history/progress.ts';
import { moduleBeside } from '../../harness/base/module-url.ts';
import type { Need } from '../../harness/run/target/claim.ts';
import { defineTarget } from '../../harness/run/target/define-target.ts';
import {
  CHANGE_MEMBERS,
  logged,
  noNodeFails,
  progressOf,
  narrowTo,
  safe,
  succeeded,
  variantsBeside,
} from '../lib/claims.ts';
import { deletes, largeSiblings, siblings, strictQuorums } from '../workloads/siblings.ts';
import { client } from './client.ts';
import { DEFAULTS } from './options.ts';

const writtenDuringFault: Need = {
  unmet: 'the run never had a write succeed during a fault',
  remedy: 'choose faults with --nemesis, or run longer',
  isMet(run) {
    const writes = succeeded(run, 'write');
    return run.faults.some(
      ({ family, start, end = Infinity }) =>
        family !== PROGRESS && writes.some(({ time }) => time > start && time < end),
    );
  },
};

const keysHandedOver: Need = {
  unmet: 'the run never moved keys between nodes',
  remedy: CHANGE_MEMBERS,
  isMet: (run) => logged(run, 'handed-over').length > 0,
};

const valueDeleted: Need = {
  unmet: 'the run never deleted a value',
  remedy: 'use --workload sibling-deletes',
  isMet: (run) => succeeded(run, 'delete').some(({ value }) => Array.isArray(value) && value.length > 0),
};

const tombstoneForgotten: Need = {
  unmet: 'the run never purged a tombstone',
  remedy: 'use --workload sibling-deletes, or run longer',
  isMet: (run) => logged(run, 'forgot-tombstones').length > 0,
};

const ANSWER_MS = 500;

/**
 * A node is a member as soon as it is added. A removal is pending until all members have finished a round, so it needs
 * every added node to be up. But the nemesis starts nodes only while no change is pending. So while an added node is
 * down, the view reports no pending change, and lists all nodes that should be up.
 */
const membership: Membership = {
  // No leader decides about the members, so the nemesis cannot set two leaders against each other.
  permanent: [],
  async view(cluster, node) {
    const reply = await cluster.call(node, 'members', {}, ANSWER_MS);
    if (reply.kind !== 'answer' || !isJsonObject(reply.body)) return undefined;
    const { members, joining, leaving } = reply.body as Readonly<Record<string, readonly NodeId[]>>;
    const epoch = Number(reply.body['epoch']);
    const states = await Promise.all(joining.map((joiner) => cluster.state(joiner)));
    if (states.includes('down')) return { members: [...members, ...leaving], pending: false, epoch };
    return { members, pending: leaving.length > 0, epoch };
  },
  request: (cluster, at, { change, node }) => cluster.call(at, 'members', { [change]: node }, ANSWER_MS),
};

export default defineTarget({
  name: 'dynamo-kv',
  summary:
    'A leaderless key-value store like Dynamo, which keeps all concurrently written values of a key (siblings).',
  nodeModule: moduleBeside(import.meta.url, './node'),
  nodes: 5,
  hasNoElections: true,
  nodesMin: 3,
  options: { sloppy: true, forgetAt: 1 },
  upOptions: { ...DEFAULTS, sloppy: true },
  searchOptions: {
    forgetAt: { least: 1, most: 8 },
    rangesMax: { least: 1, most: 8 },
    // A version has 100 to 400 bytes.
    pieceBytes: { oneOf: [1, 300, 600, 1500] },
    leafKeys: { least: 2, most: 8 },
    keysAtOnce: { least: 1, most: 8 },
  },
  unrecorded: ['era', 'tookPart'],
  invariants: {
    'no member has missed a round': (statuses) =>
      Object.values(statuses).every(({ pending, members, epoch, era }) => {
        const isComparable = (node: NodeId): boolean => node in statuses && statuses[node]['epoch'] === epoch;
        const keepsUp = (node: NodeId): boolean => Number(statuses[node]['tookPart']) >= Number(era) - 1;
        return pending === true || (members as readonly NodeId[]).filter(isComparable).every(keepsUp);
      }),
  },
  // Two nodes can still take a write, whichever they are.
  mayMiss: (nodes) => Math.min(2, nodes - 2),
  client,
  membership,
  workloads: [siblings, deletes, strictQuorums, largeSiblings],
  checkers: [progress],
  claims: [
    narrowTo(['lost write', 'stale value'], safe('no acknowledged write is lost', 'durability')),
    narrowTo(
      ['lost write', 'stale value'],
      safe('no acknowledged write is lost when members change', 'durability', keysHandedOver),
    ),
    narrowTo(['stale value came back'], safe('a deleted value never comes back', 'durability', valueDeleted)),
    narrowTo(
      ['stale value came back'],
      safe('a value stays deleted when its tombstone is forgotten', 'durability', tombstoneForgotten),
    ),
    safe('a strict read sees every strict write that ended before it', 'fresh-reads'),
    safe('replicas become equal after a fault', 'convergence', writtenDuringFault),
    safe('replicas become equal', 'convergence'),
    noNodeFails,
    { ...progressOf('cluster'), property: 'progress while at most two nodes are missing' },
  ],
  variants: variantsBeside(import.meta.url, {
    'early-ack': ['A replica acknowledges writes before they are on its disk.', 'durability'],
    'last-writer-wins': [
      'When writes are concurrent, only the one with the latest wall-clock timestamp is kept.',
      'durability',
    ],
    'reused-versions': [
      'A coordinator resets its version counter when it restarts, so it reuses version numbers.',
      'durability',
    ],
    'read-repair-only': [
      'Replicas are repaired only when a client reads the key, never in the background.',
      'convergence',
    ],
    'eager-hints': [
      'Hinted handoff deletes a write as soon as it is sent, before the destination acknowledges it.',
      'durability',
    ],
    'no-tombstones': ['A delete leaves no tombstone, so the deleted value can reappear.', 'durability'],
    'weak-quorums': [
      'Read and write quorums are too small to always overlap (R + W is not greater than N).',
      'fresh-reads',
    ],
  }),
});
