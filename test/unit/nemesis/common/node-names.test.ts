/** Faults among nodes whose names have hyphens, or are node specs themselves. */
import assert from 'node:assert/strict';
import { createRandom } from '../../../../harness/base/random.ts';
import { requireKind } from '../../../../harness/run/script/nemesis-spec.ts';
import { aimProblem, parseNodeNames } from '../../../../nemesis/common/aim.ts';
import { familyOf } from '../simulated-nodes.ts';

const NODES = ['api', 'db', 'db-1', 'redis_a.1', 'primary'];

/** The fault in a cluster that db-1 leads. */
function aimed(name: string, kind: string, nodes = NODES, parameters?) {
  const family = familyOf(name);
  requireKind('--nemesis', family, kind, { nodes });
  const cluster = { nodes, state: () => Promise.resolve('running') };
  const plan = family.plan(kind, nodes, createRandom(1));
  const ledger = { cluster, leader: () => Promise.resolve('db-1') };
  return family.aim({ ...plan, parameters: parameters ?? plan.parameters }, ledger);
}

describe('nodes of any name', () => {
  it('should read the longest name that leaves a sound rest', () => {
    assert.deepEqual(parseNodeNames('db-1-db-redis_a.1', NODES), ['db-1', 'db', 'redis_a.1']);
    assert.deepEqual(parseNodeNames('a-b', ['a', 'b', 'a-b']), ['a-b']);
    assert.deepEqual(parseNodeNames('a-b-c', ['a', 'a-b', 'b-c']), ['a', 'b-c']);
  });

  it('should name the node that is unknown or repeated', () => {
    const nodes = ['etcd-1', 'etcd-2'];
    assert.equal(aimProblem('etcd-2-etcd-1', nodes), undefined);
    assert.match(aimProblem('etcd-1-etcd-3', nodes), /no node "etcd-3"/);
    assert.match(aimProblem('etcd-1-etcd-1', nodes), /etcd-1 is named twice/);
  });

  it('should cut between groups, and one way', async () => {
    assert.equal(
      (await aimed('partition', 'api/db-1', ['api', 'db-1'])).description,
      'api | db-1 cut both ways',
    );
    assert.deepEqual((await aimed('partition', 'db-1>db')).named.parameters, [{ from: 'db-1', to: 'db' }]);
  });

  it('should prefer a name to a node spec, and find the leader by the other spec', async () => {
    for (const [name, role] of [
      ['primary', 'leader'],
      ['leader', 'primary'],
    ]) {
      const nodes = ['api', 'db-1', name];
      const alone = async (kind) =>
        (await aimed('partition', kind, nodes)).sides.find((side) => side.length === 1);
      assert.deepEqual([(await aimed('kill', name, nodes)).nodes, await alone(name)], [[name], [name]]);
      assert.deepEqual([(await aimed('kill', role, nodes)).nodes, await alone(role)], [['db-1'], ['db-1']]);
    }
  });

  it('should strike the same nodes when a recorded fault is given again', async () => {
    for (const nodes of [NODES, ['a', 'b', 'a-b', 'db-1']])
      for (const kind of ['all', 'majority', 'leader', ...nodes]) {
        const { named, nodes: struck } = await aimed('kill', kind, nodes);
        assert.deepEqual((await aimed('kill', named.kind, nodes, named.parameters)).nodes, struck);
      }
  });
});
