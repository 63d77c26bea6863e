/** Leaders that get more commands at once than their log can carry. */
import assert from 'node:assert/strict';
import { Refusal } from '../../../../../harness/node/program.ts';
import { node as coordination } from '../../../../../targets/coordination/node.ts';
import { node as multiPaxos } from '../../../../../targets/multi-paxos/node.ts';
import { node as raft } from '../../../../../targets/raft/node.ts';
import { Fabric } from '../../../../support/targets/fabric.ts';

/** Two round trips carry six commands. */
const options = { maxBatch: 3, maxInflight: 1 };

/** Opens sessions all at once. Returns how many the leader refused as busy. */
async function refusedOf(count: number, fabric: Fabric, leader: string): Promise<number> {
  const calls = Array.from({ length: count }, () => fabric.call(leader, 'open-session', {}));
  const results = await fabric.settle(Promise.allSettled(calls), 'the answers');
  const errors = results.flatMap((result): unknown[] =>
    result.status === 'rejected' ? [result.reason] : [],
  );
  for (const error of errors) assert.ok(error instanceof Refusal && error.message.startsWith('busy'));
  return errors.length;
}

describe('a log under load', () => {
  for (const [name, program] of Object.entries({ raft, 'multi-paxos': multiPaxos }))
    it(`should take the commands for two round trips, and more once they are answered: ${name}`, async () => {
      const fabric = await Fabric.up({ nodes: 3, program, options });
      const leader = await fabric.leader();
      const before = Number(fabric.status(leader).lastIndex);
      assert.equal(await refusedOf(10, fabric, leader), 4);
      assert.equal(await refusedOf(6, fabric, leader), 0);
      assert.equal(fabric.status(leader).lastIndex, before + 12);
    });

  it("should take a service's own command while it refuses those of clients", async () => {
    const fabric = await Fabric.up({ nodes: 3, program: coordination, options });
    const leader = await fabric.leader();
    await fabric.ask(leader, 'open-session', { ttlMs: 500 });
    const before = Number(fabric.status(leader).lastIndex);
    const open = (): Promise<unknown> => fabric.call(leader, 'open-session', { ttlMs: 500 });
    fabric.intercept = (_from, to) => to !== leader;
    for (let count = 0; count < 6; count++) void open();
    await assert.rejects(fabric.settle(open(), 'the refusal'), /busy/);
    assert.equal(fabric.status(leader).lastIndex, before + 6);
    await fabric.until(() => fabric.status(leader).lastIndex === before + 7, 1000, 'the end of the session');
  });
});
