/** Overlapping faults on simulated clusters: each is confirmed by its own effect, and heals alone. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import type { Fault, FaultLedger } from '../../../harness/cluster/fault.ts';
import { createLedger } from '../../../harness/cluster/ledger.ts';
import type { SimCluster } from '../../../harness/simulator/cluster.ts';
import { createRandom } from '../../../harness/base/random.ts';
import {
  ALL,
  begin,
  familyOf,
  NODES,
  settle,
  started,
  startedNumb,
  startedProbed,
} from './simulated-nodes.ts';
import { stopSimulations } from '../../support/hooks.ts';

describe('overlapping faults', () => {
  afterEach(stopSimulations);

  for (const [name, kind, parameters] of [
    ['slow-link', 'all', {}],
    ['packets', 'loss', ALL],
    ['packets', 'reorder', ALL],
    ['clock', 'jump', ALL],
    ['clock', 'strobe', ALL],
    ['disk', 'slow', ALL],
  ] as const) {
    it(`should heal one ${name}:${kind} without touching another on the same nodes`, async () => {
      const ledger = createLedger(await started());
      const first = await begin(ledger, name, kind, 1, parameters);
      const second = await begin(ledger, name, kind, 2, parameters);
      for (const fault of [first, second]) assert.equal((await fault.confirm()).confirmed, true);
      await first.heal();
      const { confirmed, evidence } = await second.confirm();
      assert.equal(confirmed, true, evidence);
      assert.equal((await second.heal()).confirmed, true);
      assert.equal((await second.confirm()).confirmed, false, 'nothing is left of it');
    });
  }

  for (const kind of ['rolling-restart', 'rolling-upgrade']) {
    it(`should not wait for a ${kind} of real nodes that are killed, and go on when they are back`, async () => {
      const cluster = Object.assign(await started(), { inspect: undefined });
      const ledger = createLedger(cluster);
      const kill = await begin(ledger, 'kill', 'all');
      const fault = await begin(ledger, 'scenario', kind);
      const begunNs = cluster.time.now();
      assert.equal((await fault.confirm()).masked, true);
      assert.ok(cluster.time.now() - begunNs < 2e9);
      await kill.heal();
      await settle(cluster);
      assert.equal((await fault.confirm()).confirmed, true);
      await fault.heal();
    });
  }

  it('should give the error of a restart that fails while a rolling restart awaits its confirmation', async () => {
    const cluster = await started();
    const restart = mock.method(cluster, 'restart', () => Promise.reject(new Error('no such image')));
    const fault = await begin(createLedger(cluster), 'scenario', 'rolling-restart');
    assert.deepEqual(await fault.confirm(), { confirmed: false, evidence: 'no such image' });
    restart.mock.restore();
    await fault.heal();
  });

  it('should confirm reordering on real nodes after a stall, but not while all pings stay late', async () => {
    const confirms = async (stallMs) => {
      // Only a simulated cluster can be inspected.
      const cluster = Object.assign(await started(), { inspect: undefined });
      const fault = await begin(createLedger(cluster), 'packets', 'reorder', 1, {
        ...ALL,
        late: 0.4,
        byMs: 400,
      });
      const call = cluster.call.bind(cluster);
      const untilNs = cluster.time.now() + stallMs * 1e6;
      const asked = new Set();
      cluster.call = (node, path, body, ms) => {
        const isEarly = path === '_/heard' && !asked.has(body.nonce) && asked.add(body.nonce);
        return call(
          node,
          path,
          isEarly && cluster.time.now() < untilNs ? { ...body, nonce: 'none' } : body,
          ms,
        );
      };
      return (await fault.confirm()).confirmed;
    };
    assert.deepEqual([await confirms(200), await confirms(Infinity)], [true, false]);
  });

  it('should not mistake a slow or lossy link for a cut one', async () => {
    for (const [name, kind, parameters] of [
      ['slow-link', 'all', { delayMs: 600 }],
      ['packets', 'loss', { ...ALL, lost: 0.7 }],
      ['packets', 'reorder', { ...ALL, late: 0.8, byMs: 400 }],
    ] as const) {
      for (const isCut of [true, false]) {
        const cluster = await startedNumb();
        const ledger = createLedger(cluster);
        cluster.numb = false;
        await begin(ledger, name, kind, 1, parameters);
        cluster.numb = !isCut;
        const partition = await begin(ledger, 'partition', 'n1/n2-n3');
        const { confirmed, evidence } = await partition.confirm();
        assert.equal(confirmed, isCut, `beside ${name} ${kind}: ${evidence}`);
      }
    }
  });

  it('should not mistake a slow node for a slow disk', async () => {
    for (const isSlow of [true, false]) {
      const cluster = await startedNumb();
      const ledger = createLedger(cluster);
      cluster.numb = false;
      const node = await begin(ledger, 'slow-node', 'all', 1, { busyMs: 25 });
      cluster.numb = !isSlow;
      const disk = await begin(ledger, 'disk', 'slow', 1, { ...ALL, trouble: { slowMs: 20 } });
      const { confirmed, evidence } = await disk.confirm();
      assert.equal(confirmed, isSlow, evidence);
      cluster.numb = false;
      for (const fault of [disk, node]) assert.equal((await fault.heal()).confirmed, true);
    }
  });

  it('should tell its own losses and duplicates from the delay of a slow link', async () => {
    const ledger = createLedger(await started());
    await begin(ledger, 'slow-link', 'all');
    for (const kind of ['loss', 'duplicate']) {
      const fault = await begin(ledger, 'packets', kind, 1, ALL);
      assert.equal((await fault.confirm()).confirmed, true);
      assert.equal((await fault.heal()).confirmed, true);
    }
  });

  it('should bring a node back with the last fault that wants it down, whichever ends first', async () => {
    for (const first of ['kill', 'power', 'memory']) {
      const cluster = await started();
      const ledger = createLedger(cluster);
      const memory = await begin(ledger, 'memory', 'n1');
      const deaths = { memory, kill: await beginOn(cluster, ledger, 'kill'), power: memory };
      deaths.power = await beginOn(cluster, ledger, 'power');
      const order = [first, ...Object.keys(deaths).filter((name) => name !== first)];
      for (const [index, name] of order.entries()) {
        assert.equal(await cluster.state('n1'), 'down', `before ${name} heals`);
        const { confirmed, masked } = await deaths[name as keyof typeof deaths].heal();
        const isLast = index === order.length - 1;
        assert.deepEqual([confirmed, masked], isLast ? [true, undefined] : [false, true], name);
      }
      assert.deepEqual([await cluster.state('n1'), ledger.healthy()], ['running', NODES]);
    }
  });

  it('should be masked while no node can confirm it, and confirmed afterwards', async () => {
    for (const [name, kind, parameters] of [
      ['partition', 'n1/n2-n3', undefined],
      ['slow-link', 'all', {}],
      ['packets', 'loss', ALL],
      ['packets', 'corrupt', ALL],
      ['packets', 'rate', ALL],
      ['connections', 'reset', ALL],
      ['connections', 'slow-close', ALL],
      ['connections', 'names', ALL],
      ['clock', 'jump', ALL],
      ['disk', 'slow', ALL],
      ['bit-flip', 'running', ALL],
      ['slow-node', 'all', {}],
      ['processor', 'all', {}],
      ['descriptors', 'all', undefined],
      ['clients', 'all', undefined],
    ] as const) {
      const ledger = createLedger(await startedProbed());
      const fault = await begin(ledger, name, kind, 1, parameters);
      const kill = await begin(ledger, 'kill', 'all');
      const { confirmed, masked, evidence } = await fault.confirm();
      assert.deepEqual([confirmed, masked], [false, true], `${name}: ${evidence}`);
      const healed = await kill.heal();
      // Nodes without descriptors do not start.
      const starts = name !== 'descriptors';
      assert.equal(healed.confirmed, starts, `${name}: ${healed.evidence}`);
      // Only connections that were open when the fault began are closed.
      if (kind !== 'names' && starts) assert.equal((await fault.confirm()).confirmed, true, name);
      assert.equal((await fault.heal()).confirmed, true, name);
    }
  });
});

/** Begins this fault on n1, even if n1 is dead already: the fault is aimed as if the node ran. */
async function beginOn(cluster: SimCluster, ledger: FaultLedger, name: string): Promise<Fault> {
  const family = familyOf(name);
  const state = cluster.state.bind(cluster);
  Object.defineProperty(cluster, 'state', { configurable: true, value: () => Promise.resolve('running') });
  const fault = await family.aim(family.plan('n1', NODES, createRandom(1)), ledger);
  Object.defineProperty(cluster, 'state', { configurable: true, value: state });
  if (typeof fault === 'string') assert.fail(fault);
  await fault.inject();
  return fault;
}
