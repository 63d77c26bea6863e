/** Each invariant holds for a real cluster, and fails when one promise is taken out of its statuses. */
import assert from 'node:assert/strict';
import type { JsonObject } from '../../../../harness/base/json.ts';
import type { NodeStatus } from '../../../../harness/node/program.ts';
import { raftInvariants } from '../../../../targets/raft/invariants.ts';
import { node } from '../../../../targets/raft/node.ts';
import { Fabric } from '../../../support/targets/fabric.ts';

/** What the followers say instead. */
const DAMAGE: Readonly<Record<string, JsonObject>> = {
  'a majority remembers its vote for the leader': { vote: null },
  'a majority has the committed entries on disk': { durableIndex: 0 },
  'a majority refuses votes while a lease holds': { keepsLease: false },
  'no follower is ahead of its leader': { commitIndex: 2 },
  'equal logs have equal members': { voters: ['n1'] },
  'snapshots of one index are equal': { snapshotChecksum: 1 },
};

describe('invariants of raft', () => {
  for (const [name, holds] of Object.entries(raftInvariants()))
    it(`should tell whether ${name}`, async () => {
      const fabric = await Fabric.up({ nodes: 3, program: node, options: { leaseReads: true } });
      const leader = await fabric.leader();
      await fabric.run(100);
      const statuses = (damage: JsonObject): Record<string, NodeStatus> =>
        Object.fromEntries(
          fabric.ids.map((id) => [id, { ...fabric.status(id), ...(id !== leader && damage) }]),
        );
      assert.deepEqual([holds(statuses({})), holds({}), holds(statuses(DAMAGE[name]))], [true, true, false]);
    });
});
