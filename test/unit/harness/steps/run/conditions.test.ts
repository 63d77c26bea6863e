/** Steps on a toy system that the engine takes for real. test/integration/sim/steps has those in the simulator. */
import assert from 'node:assert/strict';
import { FakeCluster } from '../../../../support/fake-cluster.ts';
import { NODES, OK, TIMED_OUT, driveToy, listRequests, toyFault } from '../../../../support/toy-run.ts';

const SHARES = { earlyShare: 0, overlapShare: 0, newKeyShare: 0, burstShare: 0, bulkShare: 0 };
const STEPS = { seed: 1, isSteady: true, dwell: 0, ...SHARES };

/** The next node leads 300 ms after the leader was hit, if the system fails over. */
function driveSteps(cluster, { failsOver, ...options }) {
  let leader = 'n1';
  let hitMs;
  const serve = ({ node, hit, ms }) => {
    hitMs = hit.includes(leader) ? (hitMs ?? ms) : undefined;
    if (failsOver && ms - hitMs >= 300) leader = NODES[(NODES.indexOf(leader) + 1) % NODES.length];
    cluster.statuses.clear();
    cluster.statuses.set(leader, { role: 'leader' });
    return hit.includes(leader) || hit.includes(node) ? TIMED_OUT : OK;
  };
  const schedule = [0, 1, 2].map((id) => toyFault(id, id, id + 1, { parameters: { nodes: ['n1'] } }));
  const plan = { steps: STEPS, timeLimitMs: 20_000 };
  return driveToy({ cluster, serve, schedule, plan, isSimulated: false, ...options });
}

describe('the steps', () => {
  it('should attack each new leader, and heal its predecessor only then', async () => {
    const { faults, history, unhealed } = await driveSteps(new FakeCluster(NODES), { failsOver: true });
    assert.deepEqual(
      faults.flatMap(({ nodes }) => nodes),
      NODES,
    );
    assert.equal(listRequests(history).join(', '), 'start 0, start 1, stop 0, start 2, stop 1, stop 2');
    assert.equal(unhealed, 0);
  });

  it('should let a node take over although one of its links is cut', async () => {
    const cut = { family: 'partition', parameters: { nodes: NODES, effect: { links: ['n2↛n3'] } } };
    const schedule = [0, 1, 2].flatMap((step) => [
      toyFault(2 * step, step, step + 1, { parameters: { nodes: ['n1'] } }),
      toyFault(2 * step + 1, step, step + 1, cut),
    ]);
    const { faults } = await driveSteps(new FakeCluster(NODES), { failsOver: true, schedule });
    assert.deepEqual(
      faults.flatMap(({ family, nodes }) => (family === 'kill' ? nodes : [])),
      NODES,
    );
  });

  it('should heal the predecessor first, if the steps are to meet a node that catches up', async () => {
    const plan = { steps: { ...STEPS, rejoinShare: 1 }, timeLimitMs: 20_000 };
    const { history } = await driveSteps(new FakeCluster(NODES), { failsOver: true, plan });
    assert.equal(listRequests(history).join(', '), 'start 0, stop 0, start 1, stop 1, start 2, stop 2');
  });

  it('should not take a node for one that catches up while a newer fault still holds it', async () => {
    // The first fault lasts for two steps, so it heals while the second is in force.
    const schedule = [2, 3, 3].map((end, id) => toyFault(id, id, end, { parameters: { nodes: ['n1'] } }));
    const lastVictims = new Set();
    for (const seed of [1, 2, 3, 4, 5, 6, 7, 8]) {
      const plan = { steps: { ...STEPS, seed, rejoinShare: 1 }, timeLimitMs: 20_000 };
      const { faults } = await driveSteps(new FakeCluster(NODES), { failsOver: true, schedule, plan });
      lastVictims.add(faults[2].nodes[0]);
    }
    assert.deepEqual(lastVictims, new Set(['n1', 'n3']));
  });

  it('should keep a node away while later steps restart others, and then aim at it as the second node', async () => {
    const at = (node) => ({ parameters: { nodes: [node] } });
    const schedule = [
      toyFault(0, 0, 2, at('n1')),
      toyFault(1, 1, 1, { ...at('n3'), keepsLength: true }),
      toyFault(2, 2, 3, at('n2')),
    ];
    const { faults, history } = await driveSteps(new FakeCluster(NODES), { failsOver: true, schedule });
    assert.equal(listRequests(history).join(', '), 'start 0, start 1, stop 1, start 2, stop 0, stop 2');
    assert.deepEqual(
      faults.flatMap(({ nodes }) => nodes),
      ['n1', 'n3', 'n1'],
    );
  });

  it('should leave no wait behind if they are interrupted while they await a failover', async () => {
    const cluster = new FakeCluster(NODES);
    const { time } = cluster;
    let sleepers = 0;
    const sleep = (ms, signal) => (sleepers++, time.sleep(ms, signal).finally(() => sleepers--));
    Object.assign(cluster, { time: { ...time, sleep } });
    const stop = new AbortController();
    void time.sleep(3000).then(() => stop.abort());
    const { faults, unhealed } = await driveSteps(cluster, { failsOver: false, signal: stop.signal });
    await time.sleep(5000);
    assert.deepEqual([faults.length, unhealed, sleepers], [1, 0, 0]);
  });
});
