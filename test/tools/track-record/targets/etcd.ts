/**
 * Any version of etcd, with the client of the target that users copy. etcd promises to survive everything but damaged
 * files. Snapshots are frequent and compactions have small batches, as in etcd's own robustness tests.
 */
import { defineTarget, service } from 'splitbrain';
import stock from '../../../../targets/external/etcd.ts';

const { command, ports, args, ready, leads, maintenance, members } = stock.system;

export default defineTarget({
  name: 'etcd',
  nodesMin: 1,
  system: service({
    command,
    ports,
    args: (node) => [...args(node), '--snapshot-count=100', '--experimental-compaction-batch-limit=10'],
    ready,
    leads,
    maintenance,
    members,
  }),
  client: stock.client,
  workloads: stock.workloads.filter(({ name }) => name !== 'lock'),
  claims: stock.claims.filter(({ checker }) => ['linearizable', 'change-feed', 'leases'].includes(checker)),
});
