import assert from 'node:assert/strict';
import { collectFailoverEvidence } from '../../../../../harness/run/checks/failovers.ts';

const attack = (node, hold) => ({
  confirmed: true,
  hold: { event: 'failover', waitedMs: 5000, victims: [node], ...hold },
});
const RUN = { plan: { nodes: ['n1', 'n2'] }, target: {}, history: [] };
const collect = (...faults) => collectFailoverEvidence({ ...RUN, faults });

describe('the evidence of a failover', () => {
  const inVain = attack('n1', { leader: 'n1', isReached: false });

  it('should need a successor of the leader, in any attack', () => {
    assert.deepEqual(collect(inVain), {
      met: [],
      obstacles: { failover: 'no node took over from the leader n1 within 5.0 s' },
    });
    const succeeded = attack('n1', { leader: 'n1', successor: 'n2', isReached: true });
    assert.deepEqual(collect(inVain, succeeded).met, ['failover']);
  });

  it('should need only the attack if the target says that it cannot miss a node', () => {
    const meets = (faults) => collectFailoverEvidence({ ...RUN, target: { mayMiss: () => 0 }, faults }).met;
    assert.deepEqual([meets([inVain]), meets([])], [['failover'], []]);
  });

  it('should need service without each node if the leader is unknown', () => {
    const served = (node) => attack(node, { isReached: true });
    assert.deepEqual(collect(served('n1'), served('n2')).met, ['failover']);
    assert.deepEqual(collect(served('n1')).met, []);
    const { met, obstacles } = collect(served('n1'), attack('n2', { isReached: false }));
    assert.deepEqual([met, obstacles], [[], { failover: 'no node took over from n2 within 5.0 s' }]);
  });
});
