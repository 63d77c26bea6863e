import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { createLocalEvaluator } from '../../../../harness/explore/evaluate/local-evaluator.ts';
import { findTestbed } from '../../../../harness/stock/testbed.ts';
import type { Testbed } from '../../../../harness/run/testbed.ts';
import {
  createMeasurementScenario,
  type MeasurementOptions,
  type MeasurementResult,
} from '../../../../harness/explore/measurement.ts';
import { servedShare } from '../../../../harness/history/availability.ts';
import { nodeNames } from '../../../../harness/run/cluster-nodes.ts';
import { bitFlip, clients, kill, partition } from '../../../../nemesis/index.ts';
import { createRandom } from '../../../../harness/base/random.ts';

const GOSSIP = fileURLToPath(new URL('../../../fixtures/targets/gossip-target.ts', import.meta.url));

describe('a measurement', () => {
  let raft: Testbed;
  let gossip: Testbed;

  before(async () => {
    raft = await findTestbed('raft');
    gossip = await findTestbed(GOSSIP);
  });

  const measured = async (
    testbed: Testbed,
    fault?: MeasurementOptions['fault'],
  ): Promise<MeasurementResult> => {
    const { name, workloads } = testbed.target;
    const scenario = createMeasurementScenario({
      target: name,
      workload: workloads[0].name,
      seed: '1',
      nodes: nodeNames(3),
      operationTimeoutMs: 2000,
      progressLimitMs: 0,
      ...(fault === undefined ? {} : { fault }),
    });
    const { availability } = await createLocalEvaluator(testbed).evaluate(scenario, { availability: true });
    return availability ?? assert.fail('nothing was measured');
  };
  const shares = ({ clients: all }: MeasurementResult): (number | undefined)[] =>
    (['minority', 'majority'] as const).map((side) =>
      servedShare(all.filter((client) => client.side === side)),
    );
  const cut = partition.plan('n2/n1-n3', nodeNames(3), createRandom('1'));

  it('should show that a consistent store refuses the minority, and serves the majority', async () => {
    const result = await measured(raft, cut);
    assert.deepEqual(shares(result), [0, 1]);
    assert.deepEqual(
      result.clients.map(({ side }) => side),
      ['majority', 'minority', 'majority', 'majority', 'minority', 'majority'],
    );
    assert.deepEqual(result.fault?.confirmed, true);
  });

  it('should show that a store which merges later serves both sides', async () => {
    assert.deepEqual(shares(await measured(gossip, cut)), [1, 1]);
  });

  it('should have no sides without a partition, and no fault if none was planned', async () => {
    const killed = await measured(gossip, kill.plan('one', nodeNames(3), createRandom('1')));
    assert.deepEqual(shares(killed), [undefined, undefined]);
    assert.match(killed.fault?.description ?? '', /killed/);
    assert.equal((await measured(gossip)).fault, undefined);
  });

  it('should say why a fault could not strike', async () => {
    const result = await measured(gossip, clients.plan('leader', nodeNames(3), createRandom('1')));
    assert.deepEqual([result.skipped, result.fault], ['no node says that it leads', undefined]);
    const flipped = await measured(gossip, bitFlip.plan('running', nodeNames(3), createRandom('1'), 'n1'));
    assert.equal(flipped.skipped, 'nothing was on the disk of n1');
  });
});
