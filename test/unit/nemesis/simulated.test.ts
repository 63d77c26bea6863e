/**
 * Every kind of fault on simulated clusters: it is confirmed when it is in force, not confirmed when it does
 * nothing, and heals without leaving a node behind.
 */
import assert from 'node:assert/strict';
import type { Confirmation } from '../../../harness/cluster/fault.ts';
import { createLedger } from '../../../harness/cluster/ledger.ts';
import { UsageError } from '../../../harness/base/errors.ts';
import type { JsonObject } from '../../../harness/base/json.ts';
import { createRandom } from '../../../harness/base/random.ts';
import { supportedKinds } from '../../../harness/cluster/fault.ts';
import { simRuntime } from '../../../harness/simulator/runtime.ts';
import { AIMS } from '../../../nemesis/common/aim.ts';
import { faults } from '../../../nemesis/index.ts';
import {
  ALL,
  begin,
  ECHO,
  familyOf,
  NODES,
  RAFT,
  settle,
  started,
  startedNumb,
  startedProbed,
  statesOf,
  whileWriting,
} from './simulated-nodes.ts';
import { stopSimulations } from '../../support/hooks.ts';
import { STEP_KINDS } from '../../../nemesis/process/chain-kinds.ts';
import { readEffect } from '../../../harness/store/fault-record.ts';

/** Faults that come and go. At the moment of healing, they may be absent anyway. */
const PASSING: readonly string[] = [
  'partition:flaky',
  'connections:reset',
  'connections:half-open',
  ...familyKinds('restart-storm'),
  ...familyKinds('hunt'),
  ...[...familyKinds('crash-point'), ...familyKinds('power')].filter((name) => name.includes('then-')),
  ...['kill', 'power', 'crash-point'].flatMap((name) => STEP_KINDS.map((kind) => `${name}:${kind}`)),
  ...[
    'rolling-restart',
    'rolling-upgrade',
    'flapping-link',
    'leader-hunt',
    'split-vote-storm',
    'leaders-in-turn',
  ].map((kind) => `scenario:${kind}`),
];

function familyKinds(name: string): string[] {
  return Object.keys(familyOf(name).kinds).map((kind) => `${name}:${kind}`);
}

/** Some faults need a program that elects leaders. */
const moduleFor = (name: string, kind: string): string =>
  name === 'hunt' || ['leader-hunt', 'split-vote-storm', 'leaders-in-turn'].includes(kind) ? RAFT : ECHO;

/** Their effects say more than their descriptions. All others must get the same report as in runs of older releases. */
const SAY_MORE = ['hunt:alternate', 'scenario:flapping-link'];

describe('fault families on simulated nodes', () => {
  afterEach(stopSimulations);

  // Membership has tests of its own.
  for (const family of faults.filter(({ asks }) => asks === undefined)) {
    for (const kind of [
      ...supportedKinds(family, simRuntime.abilities),
      ...STEP_KINDS.filter((one) => one in family.kinds),
    ]) {
      const name = `${family.name}:${kind}`;
      const module = moduleFor(family.name, kind);
      // Among three nodes, this shape cuts nothing.
      if (name === 'partition:ring') continue;

      it(`should inject, confirm and heal ${name}`, async () => {
        for (const seed of [1, 2]) {
          const cluster = await started(module);
          await settle(cluster);
          const ledger = createLedger(cluster);
          await whileWriting(cluster, async () => {
            const fault = await begin(ledger, family.name, kind, seed);
            assert.ok(fault.nodes.length > 0);
            const { effect, ...older } = fault;
            assert.ok(effect, 'the effect is data');
            if (!SAY_MORE.includes(name)) assert.deepEqual(effect, readEffect(older), fault.description);
            const held = await fault.confirm();
            assert.equal(held.confirmed, true, `${fault.description}: ${held.evidence}`);
            const healed = await fault.heal();
            assert.equal(healed.confirmed, true, `${fault.description}: ${healed.evidence}`);
          });
          assert.deepEqual(await statesOf(cluster), ['running', 'running', 'running']);
          assert.deepEqual([ledger.healthy(), ledger.conditions(), ledger.cutLinks()], [NODES, [], []]);
        }
      });

      it(`should not confirm a ${name} that does nothing, nor take it for masked`, async () => {
        const cluster = await startedNumb(module);
        await settle(cluster);
        const { confirmed, masked, evidence } = await whileWriting(cluster, async () => {
          const fault = await begin(cluster.ledger(), family.name, kind);
          const confirmation = await fault.confirm();
          await fault.heal().catch(() => undefined);
          return confirmation;
        });
        assert.deepEqual([confirmed, masked], [false, undefined], evidence);
      });

      if (!PASSING.includes(name))
        it(`should not take ${name} for healed while it goes on`, async () => {
          const cluster = await startedNumb(module);
          cluster.numb = false;
          await settle(cluster);
          await whileWriting(cluster, async () => {
            const fault = await begin(cluster.ledger(), family.name, kind);
            await fault.confirm();
            cluster.numb = true;
            // Healing rejects if nodes cannot start.
            const { confirmed, evidence } = await fault
              .heal()
              .catch(() => ({ confirmed: false, evidence: '' }));
            assert.equal(confirmed, false, `${fault.description}: ${evidence}`);
          });
        });
    }
  }

  it('should draw the same from the same seed, and strike given nodes', () => {
    for (const family of faults) {
      for (const kind of Object.keys(family.kinds)) {
        const plan = (seed: number): unknown => family.plan(kind, NODES, createRandom(seed));
        assert.deepEqual(plan(5), plan(5), `${family.name}:${kind}`);
        if (family.aimed === undefined || Object.hasOwn(AIMS, kind)) continue;
        const { parameters } = family.plan(kind, NODES, createRandom(5), 'n3-n1');
        assert.deepEqual((parameters as JsonObject)['nodes'], ['n3', 'n1']);
        assert.throws(() => family.plan(kind, NODES, createRandom(5), 'n9'), UsageError);
      }
    }
  });

  it('should not take the least slow link for a healed one', async () => {
    const cluster = await startedNumb();
    cluster.numb = false;
    const fault = await begin(createLedger(cluster), 'slow-link', 'all', 1, { delayMs: 200 });
    assert.equal((await fault.confirm()).confirmed, true);
    cluster.numb = true;
    assert.equal((await fault.heal()).confirmed, false);
  });

  for (const [name, kind, sizes, parametersFor] of [
    ['slow-link', 'one', [5, 40, 149, 5000], (delayMs) => ({ delayMs })],
    ['packets', 'reorder', [5, 40, 121], (byMs) => ({ byMs, late: 0.5 })],
    ['disk', 'slow', [5, 1500], (slowMs) => ({ trouble: { slowMs } })],
  ])
    it(`should confirm ${name}:${kind} of any size, but only while it has its effect`, async () => {
      for (const ms of sizes) {
        const cluster = Object.assign(await startedNumb(), { record: undefined });
        const ledger = createLedger(cluster);
        const parameters = parametersFor(ms);
        const idle = await begin(ledger, name, kind, 1, parameters);
        const { confirmed, masked } = await idle.confirm();
        assert.deepEqual([confirmed, masked], [false, undefined], `${ms} ms`);
        await idle.heal();
        cluster.numb = false;
        const fault = await begin(ledger, name, kind, 1, parameters);
        assert.equal((await fault.confirm()).confirmed, true, `${ms} ms`);
        assert.equal((await fault.heal()).confirmed, true, `${ms} ms`);
      }
    });

  it('should not take a link with a short delay for a healed one', async () => {
    const cluster = await startedNumb();
    cluster.numb = false;
    const fault = await begin(createLedger(cluster), 'slow-link', 'all', 1, { delayMs: 40 });
    cluster.numb = true;
    assert.equal((await fault.heal()).confirmed, false);
  });

  it('should say when a delay is too short to tell from noise', async () => {
    const fault = await begin(createLedger(await startedProbed()), 'slow-link', 'all', 1, {
      delayMs: 1,
    });
    const { masked, evidence } = await fault.confirm();
    assert.equal(masked, true);
    assert.match(evidence, /a delay of 1 ms is too short to tell from noise/);
  });

  it('should be masked if a node does not reach the point where it should die', async () => {
    for (const writes of [true, false]) {
      const cluster = await started();
      const fault = await begin(createLedger(cluster), 'crash-point', 'after-sync', 1, ALL);
      const write = (): Promise<Confirmation> => fault.confirm();
      const { confirmed, masked } = await (writes ? whileWriting(cluster, write) : write());
      assert.deepEqual([confirmed, masked], writes ? [true, undefined] : [false, true]);
      assert.equal((await fault.heal()).confirmed, true);
      assert.deepEqual(await statesOf(cluster), ['running', 'running', 'running']);
      // The crash is disarmed, so nodes survive the point.
      await whileWriting(cluster, () => cluster.time.sleep(500));
      assert.deepEqual(await statesOf(cluster), ['running', 'running', 'running']);
    }
  });

  it('should name the nodes that it found, so that the fault can be repeated', async () => {
    const cluster = await started();
    for (const family of faults.filter(({ asks, name }) => asks === undefined && name !== 'hunt')) {
      for (const kind of supportedKinds(family, simRuntime.abilities).filter((name) => name !== 'flaky')) {
        const ledger = createLedger(cluster);
        const fault = await family.aim(family.plan(kind, NODES, createRandom(1)), ledger);
        if (typeof fault === 'string') continue;
        if (family.name === 'scenario') continue;
        const again = await family.aim(fault.named ?? assert.fail(`${family.name}:${kind}`), ledger);
        if (typeof again === 'string') assert.fail(again);
        assert.deepEqual(again.nodes, fault.nodes);
        if (kind !== 'past-lease') assert.equal(again.description, fault.description);
      }
    }
  });
});
