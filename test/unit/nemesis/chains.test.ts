/** Chains of crashes find mistakes in a program that marks no points, and leave its correct sibling alone. */
import assert from 'node:assert/strict';
import type { JsonObject } from '../../../harness/base/json.ts';
import type { Fault } from '../../../harness/cluster/fault.ts';
import { createLedger } from '../../../harness/cluster/ledger.ts';
import { SimCluster } from '../../../harness/simulator/cluster.ts';
import { COUNTING, countUnder, type Counted } from '../../support/counting.ts';
import { stopSimulations } from '../../support/hooks.ts';
import { begin, FIRST, RAFT, settle, started, statesOf, whileWriting } from './simulated-nodes.ts';

async function count(fault: string, options: JsonObject): Promise<Counted> {
  const progress = (): void => undefined;
  const plan = { runId: 'test', nodes: ['n1'], nodeModule: COUNTING, seed: '1', directory: '', progress };
  const cluster = new SimCluster({ ...plan, options });
  await cluster.start();
  return countUnder(cluster, fault, 1000);
}

describe('chains of crashes', () => {
  afterEach(stopSimulations);

  for (const [mistake, fault, options] of [
    ['answers-early', 'crash-point:then-restart', {}],
    ['answers-early', 'power:then-others', {}],
    ['answers-early', 'crash-point:then-every-moment', {}],
    ['replays-twice', 'crash-point:then-recovery', {}],
    ['compacts-less', 'crash-point:compaction-then-restart', { compactsEvery: 50 }],
  ] as const) {
    it(`should find the mistake ${mistake} by ${fault}, and nothing without it`, async () => {
      assert.notEqual((await count(fault, { ...options, mistake })).wrong, undefined);
      assert.equal((await count(fault, options)).wrong, undefined);
    });
  }

  it('should kill a successor once it leads, and tell each step', async () => {
    const cluster = await started(RAFT);
    await settle(cluster);
    const fault = await begin(createLedger(cluster), 'crash-point', 'then-successor');
    await cluster.time.sleep(4000);
    const { evidence } = (await fault.conclude?.()) ?? assert.fail();
    assert.match(
      evidence,
      /^(n\d) died just after it [^;]+; n\d died just after it became leader [^;]+; \1 came back/,
    );
    await fault.heal();
  });

  it('should let the last survivor work alone, and restart it last', async () => {
    const cluster = await started(RAFT);
    await settle(cluster);
    const fault = await begin(createLedger(cluster), 'crash-point', 'then-all-in-turn');
    const running: string[] = [];
    for (let ms = 0; ms < 9000; ms += 100) {
      const states = await statesOf(cluster);
      running.push(cluster.nodes.filter((_, index) => states[index] === 'running').join('+'));
      await cluster.time.sleep(100);
    }
    const { evidence } = (await fault.conclude?.()) ?? assert.fail();
    const steps = /^[^;]+; [^;]+; (n\d) died with it; n\d came back; n\d came back; \1 came back/.exec(
      evidence,
    );
    assert.ok(
      running.filter((nodes) => nodes === steps?.[1]).length >= 19,
      `${evidence}: ${running.join(' ')}`,
    );
    assert.equal((await fault.heal()).confirmed, true);
  });

  it('should kill one node at different moments in a row', async () => {
    const cluster = await started(RAFT);
    await settle(cluster);
    const fault = await begin(createLedger(cluster), 'crash-point', 'then-every-moment');
    await whileWriting(cluster, () => cluster.time.sleep(2000));
    const { evidence } = (await fault.conclude?.()) ?? assert.fail();
    const deaths = evidence
      .split('; ')
      .filter((step) => step.includes('died'))
      .slice(0, 3);
    assert.equal(new Set(deaths).size, 3, evidence);
    assert.equal(new Set(deaths.map((step) => step.split(' ')[0])).size, 1, evidence);
    await fault.heal();
  });

  it('should be masked if no moment comes, and kill nobody afterwards', async () => {
    const cluster = await started();
    const fault = await begin(createLedger(cluster), 'crash-point', 'then-others');
    await cluster.time.sleep(2000);
    const { confirmed, masked } = (await fault.conclude?.()) ?? assert.fail();
    assert.deepEqual([confirmed, masked], [false, true]);
    await fault.heal();
    await whileWriting(cluster, () => cluster.time.sleep(2000));
    assert.deepEqual(await statesOf(cluster), ['running', 'running', 'running']);
  });

  it('should finish the start of a node before a pause freezes it', async () => {
    const cluster = await started();
    const ledger = createLedger(cluster);
    const restart = cluster.restart.bind(cluster);
    let pausing: Promise<Fault> | undefined;
    cluster.restart = (node) => {
      const starting = restart(node);
      pausing ??= begin(ledger, 'pause', 'n1');
      return starting;
    };
    const chain = await begin(ledger, 'crash-point', 'then-restart', 1, FIRST);
    await whileWriting(cluster, () => cluster.time.sleep(3000));
    const pause = await (pausing ?? assert.fail('the chain started no node'));
    // The pause outlasts the time that a node has for its start.
    await cluster.time.sleep(15_000);
    assert.equal(await cluster.state('n1'), 'paused');
    await pause.heal();
    assert.equal((await chain.heal()).confirmed, true);
  });

  it('should not restart a node that is back because its disk was mended while it died recovering', async () => {
    const cluster = await started(RAFT);
    const ledger = createLedger(cluster);
    const ambush = cluster.crashes.ambush.bind(cluster.crashes);
    cluster.crashes.ambush = (node, wish, died) => {
      if (wish.on.includes('start')) ledger.distrust(node);
      return ambush(node, { ...wish, later: 0 }, died);
    };
    const restart = cluster.restart.bind(cluster);
    let failedStarts = 0;
    cluster.restart = (node) => {
      ledger.trust(node);
      return restart(node).catch((error: unknown) => {
        failedStarts++;
        throw error;
      });
    };
    const chain = await begin(ledger, 'crash-point', 'then-recovery', 1, FIRST);
    await cluster.time.sleep(3000);
    assert.equal((await chain.heal()).confirmed, true);
    assert.ok(failedStarts > 0);
  });

  it('should not take the kill of another fault for a death at a marked point', async () => {
    for (const isKilled of [true, false]) {
      const cluster = await started();
      const ledger = createLedger(cluster);
      const fault = await begin(ledger, 'crash-point', 'after-sync', 1, { aim: 'n1', nodes: ['n1'] });
      if (isKilled) await begin(ledger, 'kill', 'all');
      await whileWriting(cluster, () => cluster.time.sleep(500));
      assert.equal((await fault.conclude?.())?.confirmed, !isKilled);
    }
  });
});
