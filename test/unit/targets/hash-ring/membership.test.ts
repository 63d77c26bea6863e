/** What a nemesis learns about the members of the ring, from nodes that answer one after another. */
import assert from 'node:assert/strict';
import { mergeViews } from '../../../../harness/cluster/membership.ts';
import { membership } from '../../../../targets/hash-ring/membership.ts';

const members = ['n1', 'n2', 'n3'];

async function survey(...statuses) {
  const viewOf = (status) =>
    membership.view(
      { call: async () => ({ kind: 'answer', body: { members, leader: 'n2', ...status } }) },
      '',
    );
  const { members: found, pending } = mergeViews(await Promise.all(statuses.map(viewOf)));
  return { members: found, pending };
}

describe('the members of the ring', () => {
  const follower = { role: 'follower', settled: false, lastIndex: 6 };

  it('should be pending while the leader works, though a follower that answers later has a longer log', async () => {
    const leader = { role: 'leader', settled: false, lastIndex: 5 };
    assert.deepEqual(await survey(leader, follower), { members, pending: true });
  });

  it('should be decided when the leader is done', async () => {
    const leader = { role: 'leader', settled: true, lastIndex: 6 };
    assert.deepEqual(await survey(leader, follower), { members, pending: false });
  });
});
