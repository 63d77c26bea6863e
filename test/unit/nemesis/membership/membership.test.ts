/** Members that join and leave, on simulated nodes that keep a list of members (test/fixtures/nodes/roster-node.ts). */
import assert from 'node:assert/strict';
import type { Fault, FaultLedger } from '../../../../harness/cluster/fault.ts';
import { createLedger } from '../../../../harness/cluster/ledger.ts';
import { SimCluster } from '../../../../harness/simulator/cluster.ts';
import { simulate, judge } from '../../../../harness/explore/evaluate/simulate.ts';
import { parseSettings } from '../../../../harness/simulator/options.ts';
import type { JsonObject } from '../../../../harness/base/json.ts';
import { moduleBeside } from '../../../../harness/base/module-url.ts';
import { createRandom } from '../../../../harness/base/random.ts';
import { generateSchedule } from '../../../../harness/run/script/schedule.ts';
import { standardCheckers } from '../../../../checkers/standard/index.ts';
import { ALIVE, createOutage } from '../../../../nemesis/common/outage.ts';
import { kill } from '../../../../nemesis/process/kill.ts';
import { membership } from '../../../../nemesis/membership/membership.ts';
import { partition } from '../../../../nemesis/network/partition.ts';
import target, { roster } from '../../../fixtures/targets/roster-target.ts';

const NODES = ['n1', 'n2', 'n3', 'n4', 'n5'];
const SPARES = ['n6'];

describe('membership', () => {
  let cluster: SimCluster;
  let ledger: FaultLedger;

  async function start(options: JsonObject = {}): Promise<void> {
    cluster = new SimCluster({
      runId: 'test',
      nodes: NODES,
      spares: SPARES,
      nodeModule: target.nodeModule,
      options,
      seed: '1',
      directory: '',
      progress: () => undefined,
    });
    ledger = createLedger(cluster, roster);
    await cluster.start();
  }

  afterEach(() => cluster.stop());

  async function aimed(kind: string, node: string | null = null): Promise<Fault> {
    const fault = await membership.aim({ family: 'membership', kind, parameters: { node } }, ledger);
    if (typeof fault === 'string') assert.fail(fault);
    return fault;
  }

  it('should not start a node that another fault is about to restart', async () => {
    await start();
    const fault = await aimed('replace', 'n3');
    await fault.inject();
    await fault.confirm();
    const outage = createOutage(ledger);
    await outage.begin(['n3'], ALIVE, (node) => cluster.kill(node));
    const slowly = async (node: string): Promise<void> => {
      await cluster.time.sleep(500);
      await cluster.restart(node);
    };
    const [healed] = await Promise.all([fault.heal(), outage.end(['n3'], slowly)]);
    assert.deepEqual([healed.confirmed, await cluster.state('n3')], [true, 'running']);
  });

  it('should let another fault finish the start of a node before it kills the node', async () => {
    await start();
    const fault = await aimed('replace', 'n3');
    const outage = createOutage(ledger);
    await outage.begin(['n3'], ALIVE, (node) => cluster.kill(node));
    const restarted = outage.end(['n3']);
    await cluster.time.sleep(1);
    await Promise.all([fault.inject(), restarted]);
    assert.equal(await cluster.state('n3'), 'down');
    assert.equal((await fault.heal()).confirmed, true);
  });

  const during: readonly (readonly [
    kind: string,
    node: string | null,
    members: string,
    down: readonly string[],
  ])[] = [
    ['join', null, 'n1 n2 n3 n4 n5 n6', []],
    ['leave', 'n4', 'n1 n2 n3 n5', ['n4']],
    ['leave-leader', null, 'n2 n3 n4 n5', ['n1']],
    ['replace', 'n3', 'n1 n2 n4 n5 n6', ['n3']],
  ];
  for (const [kind, node, members, down] of during) {
    it(`should ${kind}, confirm it by the nodes' word, and take it back`, async () => {
      await start();
      const fault = await aimed(kind, node);
      await fault.inject();
      assert.deepEqual(
        [(await fault.confirm()).confirmed, [...ledger.members()].sort().join(' ')],
        [true, members],
      );
      for (const gone of down) assert.equal(await cluster.state(gone), 'down');
      assert.equal((await fault.heal()).confirmed, true);
      assert.deepEqual([...ledger.members()].sort(), NODES);
      assert.deepEqual([...ledger.healthy()].sort(), NODES);
      assert.equal(await cluster.state('n6'), 'down');
    });
  }

  for (const [kind, asked] of [
    ['swap', ['n6 for n3', 'n3 for n6']],
    ['replace', []],
  ] as const) {
    it(`should offer a replacement in one step only for a swap: ${kind}`, async () => {
      await start();
      const offers = new Set<string>();
      const request: typeof roster.request = (own, at, change) => {
        if (change.inPlaceOf !== undefined) offers.add(`${change.node} for ${change.inPlaceOf}`);
        return roster.request(own, at, change);
      };
      const plan = { family: 'membership', kind, parameters: { node: 'n3' } };
      const fault = (await membership.aim(plan, createLedger(cluster, { ...roster, request }))) as Fault;
      await fault.inject();
      assert.deepEqual([(await fault.confirm()).confirmed, (await fault.heal()).confirmed], [true, true]);
      assert.deepEqual([[...offers], fault.named], [asked, plan]);
    });
  }

  it('should name the node that it found, for the next time', async () => {
    await start();
    const { named } = await aimed('leave-leader');
    assert.deepEqual(named, { family: 'membership', kind: 'leave', parameters: { node: 'n1' } });
  });

  it('should be masked if other faults may hinder it, and otherwise not confirmed if nothing happens', async () => {
    await start({ deaf: true });
    const join = await aimed('join');
    await join.inject();
    const deaf = await join.confirm();
    assert.deepEqual([deaf.confirmed, deaf.masked], [false, undefined], deaf.evidence);
    await join.heal();
    await cluster.stop();
    await start();
    const links = NODES.slice(1).map((to) => ({ from: 'n1', to }));
    await ledger.cut(links);
    const leave = await aimed('leave', 'n4');
    await leave.inject();
    const hindered = await leave.confirm();
    assert.deepEqual([hindered.confirmed, hindered.masked], [false, true]);
    assert.match(hindered.evidence, /to remove n4 is open/);
    assert.equal(await cluster.state('n4'), 'running', 'who still belongs to it runs on');
    await ledger.uncut(links);
    assert.equal((await leave.heal()).confirmed, true);
    assert.deepEqual([...ledger.members()].sort(), NODES);
  });

  it('should not apply where it cannot', async () => {
    await start();
    const told = (kind: string, node: string | null, from = ledger): Promise<unknown> =>
      membership.aim({ family: 'membership', kind, parameters: { node } }, from);
    assert.equal(await told('leave', 'n6'), 'n6 is no member');
    assert.match(
      String(await told('join', null, createLedger(cluster))),
      /does not say how its members are changed/,
    );
    const join = await aimed('join');
    await join.inject();
    assert.equal((await join.confirm()).confirmed, true);
    assert.equal(await told('replace', 'n1'), 'no node is left that could join');
    await join.heal();
  });

  it('should spare permanent members, and have no leaders fight over the members then', async () => {
    await start();
    const fixed = createLedger(cluster, { ...roster, permanent: ['n1'] });
    const aim = (kind, node): unknown =>
      membership.aim({ family: 'membership', kind, parameters: { node } }, fixed);
    assert.equal(await aim('leave', 'n1'), 'n1 never leaves');
    assert.equal(typeof (await aim('leave', 'n2')), 'object');
    const others = createLedger(cluster, { ...roster, permanent: NODES.slice(1) });
    const last = { family: 'membership', kind: 'leave', parameters: { node: 'n1' } };
    assert.equal(await membership.aim(last, others), 'of 5 members none can be spared');
    const plan = membership.plan('rival-changes', NODES, createRandom('1'));
    assert.match(String(await membership.aim(plan, fixed)), /are not elected/);
    assert.equal(typeof (await membership.aim(plan, ledger)), 'object');
  });

  it('should leave a whole cluster after runs with kills and partitions', async () => {
    await start();
    const families = [membership, kill, partition];
    const parts = families.map((family) => ({ family, kinds: Object.keys(family.kinds) }));
    const testbed = {
      modules: { targetModule: '', faultsModule: '', standardModule: moduleBeside(import.meta.url, '') },
      target,
      families,
      standardCheckers,
    };
    let joined = 0;
    for (let seed = 1; seed <= 4; seed++) {
      const times = { limitMs: 20_000, intervalMs: 4000 };
      const run = await simulate(
        {
          target: 'roster',
          workload: 'read',
          seed: String(seed),
          nodes: NODES,
          spares: SPARES,
          concurrency: 3,
          rate: 20,
          timeLimitMs: times.limitMs,
          operationTimeoutMs: 500,
          settings: parseSettings({}),
          faults: generateSchedule(parts, NODES, createRandom(String(seed)), times),
          final: true,
          progressLimitMs: 0,
        },
        testbed,
      );
      const { valid, problems } = await judge(run, testbed, 5000);
      assert.deepEqual([valid, problems], [true, []], `seed ${seed}`);
      joined += run.faults.filter(({ family, confirmed }) => family === 'membership' && confirmed).length;
    }
    assert.ok(joined >= 8, `${joined} changes came to pass`);
  });
});
