/**
 * Faults hidden by others, on simulated clusters. If the ledger knows the fault that hides this one, this one is
 * masked or still confirmed. If the same happens without the ledger's knowledge, or this one does nothing, it is
 * not confirmed.
 */
import assert from 'node:assert/strict';
import { allLinks, type Link } from '../../../harness/cluster/cluster.ts';
import type { Confirmation, Fault } from '../../../harness/cluster/fault.ts';
import { createLedger } from '../../../harness/cluster/ledger.ts';
import { countPings } from '../../../harness/cluster/probe.ts';
import type { SimCluster } from '../../../harness/simulator/cluster.ts';
import { ALL, begin, FIRST, NODES, started, startedNumb, startedProbed } from './simulated-nodes.ts';
import { stopSimulations } from '../../support/hooks.ts';

/** So slow that no answer comes in time. */
const FOR_EVER = { busyMs: 12_000 };
const LINK: Link = { from: 'n1', to: 'n2' };

const told = ({ confirmed, masked }: Confirmation): [boolean, true | undefined] => [confirmed, masked];
const SEEN = [true, undefined];
const MASKED = [false, true];
const DOUBTED = [false, undefined];

/** Disturbs the cluster again and again until the fault has been confirmed or not. */
async function confirmWhile(
  cluster: SimCluster,
  fault: Fault,
  everyMs: number,
  disturb: () => Promise<void>,
): Promise<Confirmation> {
  let over = false;
  const disturbing = (async () => {
    while (!over) {
      await disturb();
      await cluster.time.sleep(everyMs);
    }
  })();
  const confirmation = await fault.confirm();
  over = true;
  await disturbing;
  return confirmation;
}

describe('faults that others hide', () => {
  afterEach(stopSimulations);

  it('should be masked: restarts of nodes that a known fault slows', async () => {
    for (const isKnown of [true, false]) {
      const cluster = await started();
      const ledger = createLedger(cluster);
      if (isKnown) await begin(ledger, 'slow-node', 'all', 1, { busyMs: 1500 });
      else for (const node of NODES) await cluster.processors.slow(node, 1500);
      const confirmation = await (await begin(ledger, 'restart-storm', 'all', 1)).confirm();
      assert.deepEqual(told(confirmation), isKnown ? MASKED : DOUBTED, confirmation.evidence);
    }
  });

  for (const [name, kind, parameters] of [
    ['clients', 'all', undefined],
    ['clock', 'jump', ALL],
    ['clock', 'drift', ALL],
    ['clock', 'strobe', ALL],
    ['packets', 'rate', ALL],
    ['processor', 'all', {}],
    ['descriptors', 'all', undefined],
  ] as const) {
    it(`should be masked: ${name}:${kind} of nodes that a known fault keeps from answering`, async () => {
      for (const isKnown of [true, false]) {
        const cluster = await started();
        const ledger = createLedger(cluster);
        const fault = await begin(ledger, name, kind, 1, parameters);
        const beside = isKnown ? await begin(ledger, 'slow-node', 'all', 1, FOR_EVER) : undefined;
        if (!isKnown) for (const node of NODES) await cluster.processors.slow(node, FOR_EVER.busyMs);
        const confirmation = await fault.confirm();
        assert.deepEqual(told(confirmation), isKnown ? MASKED : DOUBTED, confirmation.evidence);
        await beside?.heal();
        for (const node of NODES) await cluster.processors.slow(node, 0);
        assert.equal((await fault.confirm()).confirmed, true, 'it holds all the time');
      }
    });
  }

  it('should be masked: a limited rate on connections that lose their queues', async () => {
    const idle = await startedNumb();
    const missed = await (await begin(idle.ledger(), 'packets', 'rate', 1, ALL)).confirm();
    assert.deepEqual(told(missed), DOUBTED, missed.evidence);
    const cluster = await started();
    const fault = await begin(createLedger(cluster), 'packets', 'rate', 1, ALL);
    const hidden = await confirmWhile(cluster, fault, 150, () => cluster.links.reset(allLinks(NODES)));
    assert.deepEqual(told(hidden), MASKED, hidden.evidence);
    await cluster.time.sleep(1000);
    assert.deepEqual(told(await fault.confirm()), SEEN);
  });

  it('should not fail a restart that a known fault slows beyond the time for a start', async () => {
    for (const isKnown of [true, false]) {
      const cluster = await started();
      const ledger = createLedger(cluster);
      if (isKnown) await begin(ledger, 'slow-node', 'all', 1, FOR_EVER);
      else await cluster.processors.slow('n1', FOR_EVER.busyMs);
      await cluster.kill('n1');
      const restarted = ledger.restart('n1');
      await (isKnown ? restarted : assert.rejects(restarted, /n1 did not start: it took longer/));
      assert.equal(await cluster.state('n1'), 'running');
    }
  });

  it('should not mistake a slow node for one that is cut off from its clients', async () => {
    for (const isCut of [true, false]) {
      const cluster = await startedNumb();
      const ledger = cluster.ledger();
      cluster.numb = false;
      await begin(ledger, 'slow-node', 'all', 1, { busyMs: 400 });
      cluster.numb = !isCut;
      const fault = await begin(ledger, 'clients', 'all');
      const confirmation = await fault.confirm();
      assert.deepEqual(told(confirmation), isCut ? SEEN : DOUBTED, confirmation.evidence);
    }
  });

  it('should see links carry again, except those of nodes that are too slow to answer', async () => {
    for (const isKnown of [true, false]) {
      const cluster = await startedProbed();
      const ledger = createLedger(cluster);
      const partition = await begin(ledger, 'partition', 'n1/n2-n3');
      if (isKnown) await begin(ledger, 'slow-node', 'all', 1, FOR_EVER);
      else for (const node of NODES) await cluster.processors.slow(node, FOR_EVER.busyMs);
      const healed = await partition.heal();
      assert.deepEqual(told(healed), isKnown ? MASKED : DOUBTED, healed.evidence);
    }
  });

  it('should compare a slowed node with its answers after a busy moment', async () => {
    for (const { calmsDown, expected } of [
      { calmsDown: true, expected: SEEN },
      { calmsDown: false, expected: MASKED },
    ]) {
      const cluster = await startedProbed();
      await cluster.processors.slow('n1', 25);
      const begun = begin(createLedger(cluster), 'slow-node', 'one', 1, { nodes: ['n1'], busyMs: 25 });
      await cluster.time.sleep(500);
      if (calmsDown) await cluster.processors.slow('n1', 0);
      const confirmation = await (await begun).confirm();
      assert.deepEqual(told(confirmation), expected);
      assert.equal(
        confirmation.evidence.endsWith('1 down or already slow'),
        !calmsDown,
        confirmation.evidence,
      );
    }
  });

  it('should give a node time to be as fast as before', async () => {
    for (const { catchesUp, expected } of [
      { catchesUp: true, expected: SEEN },
      { catchesUp: false, expected: DOUBTED },
    ]) {
      const cluster = await startedNumb();
      cluster.numb = false;
      const fault = await begin(createLedger(cluster), 'slow-node', 'one', 1, { nodes: ['n1'], busyMs: 8 });
      cluster.numb = true;
      const healing = fault.heal();
      await cluster.time.sleep(1000);
      cluster.numb = false;
      if (catchesUp) await cluster.processors.slow('n1', 0);
      assert.deepEqual(told(await healing), expected);
    }
  });

  it('should see a clock jump back and forth, even if each answer takes just one period', async () => {
    for (const strobes of [true, false]) {
      const cluster = await started();
      const ledger = createLedger(cluster);
      // 35 ms (0.7 of 50 ms) between two samples and 65 ms for an answer: without longer waits, each sample would
      // show the same.
      await begin(ledger, 'slow-node', 'all', 1, { busyMs: 64.5 });
      const strobe = { offsetMs: 5000, everyMs: 50 };
      const fault = await begin(ledger, 'clock', 'strobe', 1, { ...FIRST, skews: { n1: { strobe } } });
      if (!strobes) await cluster.clocks.skew('n1', { offsetMs: 5000 });
      const confirmation = await fault.confirm();
      assert.deepEqual(told(confirmation), strobes ? SEEN : DOUBTED, confirmation.evidence);
    }
  });

  it('should not mistake slow answers for a jump of the clock', async () => {
    for (const jumps of [true, false]) {
      const cluster = await started();
      const ledger = createLedger(cluster);
      const skews = { n1: { offsetMs: 512 } };
      const fault = await begin(ledger, 'clock', 'jump', 1, { ...FIRST, skews });
      if (!jumps) await cluster.clocks.skew('n1', {});
      // An answer takes 900 ms, so the clock is known only within 450 ms, nearly the whole jump.
      await begin(ledger, 'slow-node', 'all', 1, { busyMs: 900 });
      assert.deepEqual(told(await fault.confirm()), MASKED);
      for (const node of NODES) await cluster.processors.slow(node, 0);
      assert.deepEqual(told(await fault.confirm()), jumps ? SEEN : DOUBTED);
    }
  });

  for (const [name, kind, parameters] of [
    ['packets', 'corrupt', ALL],
    ['connections', 'reset', { ...ALL, waitsMs: [300] }],
    ['connections', 'half-open', { ...ALL, waitsMs: [300] }],
  ] as const) {
    it(`should see connections that close slowly beside ${name}:${kind}, and none that do not`, async () => {
      for (const isSlow of [true, false]) {
        const cluster = await started();
        const ledger = createLedger(cluster);
        await begin(ledger, name, kind, 1, parameters);
        // Only the second fault does nothing; the first goes on.
        if (!isSlow) cluster.links.shape = () => Promise.resolve();
        const fault = await begin(ledger, 'connections', 'slow-close', 1, ALL);
        const confirmation = await fault.confirm();
        assert.deepEqual(told(confirmation), isSlow ? SEEN : DOUBTED, confirmation.evidence);
      }
    });
  }

  it('should be masked: half-open connections that are reset before their sender notices', async () => {
    for (const isKnown of [true, false]) {
      const cluster = await started();
      const ledger = createLedger(cluster);
      const fault = await begin(ledger, 'connections', 'half-open', 1, ALL);
      if (isKnown) await begin(ledger, 'connections', 'reset', 1, { ...ALL, waitsMs: [100] });
      const reset = (): Promise<void> => (isKnown ? Promise.resolve() : cluster.links.reset(allLinks(NODES)));
      const confirmation = await confirmWhile(cluster, fault, 100, reset);
      assert.deepEqual(told(confirmation), isKnown ? MASKED : DOUBTED, confirmation.evidence);
    }
  });

  it('should be masked: late messages beside a fault that delays nearly all, but not few', async () => {
    for (const [late, isTold] of [
      [0.9, false],
      [0.2, true],
    ] as const) {
      for (const holds of [true, false]) {
        const cluster = await startedNumb();
        cluster.numb = false;
        const ledger = createLedger(cluster);
        await begin(ledger, 'packets', 'reorder', 1, { ...FIRST, late, byMs: 200 });
        cluster.numb = !holds;
        const fault = await begin(ledger, 'packets', 'reorder', 2, { ...FIRST, late: 0.4, byMs: 200 });
        const confirmation = await fault.confirm();
        const expected = !isTold ? MASKED : holds ? SEEN : DOUBTED;
        assert.deepEqual(told(confirmation), expected, confirmation.evidence);
      }
    }
  });

  it('should be masked: late messages that a cut takes in transit, but not messages that are never late', async () => {
    for (const isCut of [true, false]) {
      const cluster = await startedNumb();
      cluster.numb = !isCut;
      const ledger = createLedger(cluster);
      const fault = await begin(ledger, 'packets', 'reorder', 1, { ...ALL, late: 0.6, byMs: 300 });
      const cutting = cluster.time.sleep(200).then(() => begin(ledger, 'partition', 'n1/n2/n3'));
      const confirmation = await fault.confirm();
      await cutting;
      assert.deepEqual(told(confirmation), isCut ? MASKED : DOUBTED, confirmation.evidence);
    }
  });

  it('should not count pings of a receiver that restarted, or was slow to report what arrived in time', async () => {
    const waits = { onTimeMs: 100, waitMs: 1000 };
    for (const [what, atMs, sent, disturb] of [
      ['nothing', 0, 10, () => Promise.resolve()],
      ['a restart', 500, 0, (cluster) => cluster.kill('n2').then(() => cluster.restart('n2'))],
      ['slowness', 50, 0, (cluster) => cluster.processors.slow('n2', 300)],
    ] as const satisfies [string, number, number, (cluster: SimCluster) => Promise<void>][]) {
      const cluster = await started();
      const disturbing = cluster.time.sleep(atMs).then(() => disturb(cluster));
      const counting = countPings(cluster, [LINK], 10, waits);
      await disturbing;
      assert.equal((await counting).sent, sent, what);
    }
  });

  it('should count pings of a slow receiver where it matters only that they arrive', async () => {
    const cluster = await started();
    await cluster.processors.slow('n2', 150);
    const waits = { onTimeMs: 100, waitMs: 1000 };
    assert.equal((await countPings(cluster, [LINK], 2, waits)).sent, 0);
    assert.equal((await countPings(cluster, [LINK], 2, { ...waits, ignoresLateness: true })).heard, 2);
  });

  it('should flip bits again when a node overwrites them, and be masked on an empty disk', async () => {
    const cluster = await started();
    const ledger = createLedger(cluster);
    const fault = await begin(ledger, 'bit-flip', 'running', 1, { ...FIRST, places: { n1: [0] } });
    // Undoes the flip, like a node that writes the same again.
    await cluster.disks.flip('n1', [0]);
    assert.deepEqual(told(await fault.confirm()), SEEN);
    assert.equal((await fault.heal()).confirmed, true);
    assert.deepEqual(await cluster.call('n1', 'read', {}, 100), { kind: 'answer', body: 7 });
    await cluster.kill('n1');
    await cluster.disks.wipe('n1');
    await cluster.restart('n1');
    for (const kind of ['running', 'restart']) {
      const none = await begin(ledger, 'bit-flip', kind, 1, FIRST);
      const confirmation = await none.confirm();
      assert.deepEqual(told(confirmation), MASKED);
      assert.equal(confirmation.evidence, 'nothing was on the disk of n1');
      await none.heal();
      const others = await begin(ledger, 'bit-flip', kind, 1, ALL);
      assert.deepEqual(told(await others.confirm()), SEEN);
      await others.heal();
    }
  });
});
