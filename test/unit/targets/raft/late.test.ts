/** Messages that arrive late or twice must not count as answers to current ones. */
import assert from 'node:assert/strict';
import type { JsonObject } from '../../../../harness/base/json.ts';
import { node } from '../../../../targets/raft/node.ts';
import { Fabric } from '../../../support/targets/fabric.ts';

describe('raft with late messages', () => {
  for (const isLate of [true, false])
    it(`should ${isLate ? 'not confirm a read by a late' : 'confirm a read by a current'} message`, async () => {
      const fabric = await Fabric.up({ nodes: 3, program: node });
      const leader = await fabric.leader();
      const [follower] = fabric.others(leader);
      if (isLate) {
        // The leader sent this before a restart, when it had counted many more rounds.
        const old = { previousIndex: 0, previousTerm: 0, entries: [], commitIndex: 0, round: 1000 };
        fabric.deliver(leader, follower, { type: 'append-request', term: 0, ...old });
        await fabric.run(10);
        fabric.isolate(leader);
      }
      let isAnswered = false;
      void fabric.call(leader, 'read', { key: 'x' }).then(() => (isAnswered = true));
      await fabric.run(100);
      assert.equal(isAnswered, !isLate);
    });

  it('should send each chunk of a snapshot once, even if its answer comes twice', async () => {
    const options = { snapshotThreshold: 5, snapshotTrailing: 0, snapshotChunk: 40 };
    const fabric = await Fabric.up({ nodes: 3, program: node, options });
    const leader = await fabric.leader();
    const [lagging] = fabric.others(leader);
    fabric.crash(lagging);
    for (let key = 0; key < 20; key++) await fabric.ask(leader, 'write', { key, value: key });
    await fabric.run(200);
    const chunks: JsonObject[] = [];
    fabric.intercept = (from, to, message) => {
      if (message.type === 'snapshot-chunk') chunks.push(message);
      if (message.type === 'snapshot-reply') fabric.deliver(from, to, message);
      return true;
    };
    await fabric.start(lagging);
    await fabric.until(() => fabric.status(lagging).applied === 21, 1000);
    const later = chunks.map(({ offset }) => offset).filter((offset) => offset !== 0);
    assert.ok(later.length > 3);
    assert.deepEqual(later, [...new Set(later)]);
  });
});
