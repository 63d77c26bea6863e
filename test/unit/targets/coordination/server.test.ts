/** A leader refuses commands while it hands over, also its own. If the successor never takes over, it must catch up. */
import assert from 'node:assert/strict';
import { CoordinationServer } from '../../../../targets/coordination/server.ts';
import { raftProgram } from '../../../../targets/raft/node.ts';
import { Fabric } from '../../../support/targets/fabric.ts';

describe('coordination server', () => {
  it('should expire a session that ran out during a failed handover', async () => {
    const program = raftProgram(CoordinationServer);
    const fabric = await Fabric.up({ nodes: 3, program, options: { tenureMs: 1500 } });
    fabric.intercept = (_from, _to, { type }) => type !== 'timeout-now';
    const leader = await fabric.leader();
    await fabric.ask(leader, 'open-session', { ttlMs: 1700 });
    const count = (event: string): number => fabric.lines.filter((line) => line.event === event).length;
    await fabric.run(2000);
    assert.deepEqual([count('transfer'), count('session-expired')], [1, 0]);
    await fabric.run(500);
    assert.deepEqual([fabric.leaders(), count('session-expired')], [[leader], 1]);
  });
});
