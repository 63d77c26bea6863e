/** The events that faults can wait for, on nodes with scripted answers and in simulated runs. */
import assert from 'node:assert/strict';
import type { JsonObject } from '../../../../../../harness/base/json.ts';
import { Bell, NANOS_PER_MS } from '../../../../../../harness/base/time.ts';
import type { Reply } from '../../../../../../harness/cluster/cluster.ts';
import { withListedOperations } from '../../../../../../harness/explore/evaluate/recorded.ts';
import { judge, simulate, type SimulatedRun } from '../../../../../../harness/explore/evaluate/simulate.ts';
import { formatLine } from '../../../../../../harness/history/formats/jsonl.ts';
import { isClient } from '../../../../../../harness/history/operation.ts';
import { awaitTrigger } from '../../../../../../harness/run/drive/loop/triggers.ts';
import type { ScheduledFault } from '../../../../../../harness/run/script/schedule.ts';
import { describeTrigger, type Trigger } from '../../../../../../harness/run/script/triggers.ts';
import { parseSettings } from '../../../../../../harness/simulator/options.ts';
import { FakeCluster } from '../../../../../support/fake-cluster.ts';
import { testbedOf, scenarioOf } from '../../../../../support/simulate.ts';
import { createToyRun, driveToy, listFaultTimes, toMs, toyFault } from '../../../../../support/toy-run.ts';

/** Nodes with scripted answers. */
class Told extends FakeCluster {
  points = new Map<string, JsonObject>();

  override call(node: string, path: string, body: JsonObject): Promise<Reply> {
    if (path === '_/points') return Promise.resolve({ kind: 'answer', body: this.points.get(node) ?? {} });
    return super.call(node, path, body);
  }
}

const POLL_MS = 10;
const POLLS = 40;

/** Calls `script` before each poll. Returns whether the event happened. */
async function watched(trigger: Trigger, script: (cluster: Told, look: number) => void): Promise<boolean> {
  const cluster = new Told(['n1', 'n2']);
  const ended = new Bell();
  let hasHappened = false;
  script(cluster, 0);
  const awaited = awaitTrigger(createToyRun({ cluster }), trigger, POLL_MS, ended).then(
    () => (hasHappened = !ended.aborted),
  );
  for (let look = 1; look < POLLS; look++)
    await cluster.time.sleep(POLL_MS).then(() => script(cluster, look));
  ended.ring();
  await awaited;
  return hasHappened;
}

const leads = (cluster: Told, node: string, epoch: number): void => {
  for (const other of cluster.nodes) cluster.statuses.delete(other);
  cluster.statuses.set(node, { role: 'leader', epoch });
};

describe('triggers', () => {
  it('should recognise a new leader, but not one that has led all along', async () => {
    const old = (cluster: Told): void => leads(cluster, 'n1', 3);
    assert.equal(await watched({ state: 'new-leader' }, old), false);
    const later = (cluster: Told, look: number): void =>
      look < 10 ? leads(cluster, 'n1', 3) : leads(cluster, 'n2', 4);
    assert.equal(await watched({ state: 'new-leader' }, later), true);
    assert.equal(await watched({ state: 'new-leader', nth: 2 }, later), false);
    const again = (cluster: Told, look: number): void => leads(cluster, look % 20 < 10 ? 'n1' : 'n2', look);
    assert.equal(await watched({ state: 'new-leader', nth: 2 }, again), true);
  });

  it('should recognise that there is no leader, even from the start', async () => {
    assert.equal(await watched({ state: 'no-leader' }, () => undefined), true);
    assert.equal(await watched({ state: 'no-leader' }, (cluster) => leads(cluster, 'n1', 1)), false);
    const dies = (cluster: Told, look: number): void => {
      leads(cluster, 'n1', 1);
      if (look > 10) cluster.states.set('n1', 'down');
    };
    assert.equal(await watched({ state: 'no-leader' }, dies), true);
  });

  it('should count passes of a fail point across restarts: at any node, at one, or at the leader', async () => {
    const passing = (cluster: Told, look: number): void => {
      leads(cluster, 'n2', 1);
      // The count starts again at 0 when the node restarts.
      cluster.points.set('n1', { append: look % 10, vote: 1 });
    };
    assert.equal(await watched({ point: 'append', nth: 15 }, passing), true);
    assert.equal(await watched({ point: 'append', nth: 99 }, passing), false);
    assert.equal(await watched({ point: 'vote' }, passing), false, 'passed before anybody looked');
    assert.equal(await watched({ point: 'append', node: 'n1', nth: 3 }, passing), true);
    assert.equal(await watched({ point: 'append', node: 'n2' }, passing), false);
    assert.equal(await watched({ point: 'append', node: 'leader' }, passing), false);
    const atLeader = (cluster: Told, look: number): void => {
      leads(cluster, 'n1', 1);
      cluster.points.set('n1', { append: look });
    };
    assert.equal(await watched({ point: 'append', node: 'leader' }, atLeader), true);
  });

  it('should count operations, and begin the given delay after them, but not before the start', async () => {
    const schedule = [
      toyFault(0, 0, 5, { trigger: { operations: 2, afterMs: 10 } }),
      toyFault(1, 500, 520, { trigger: { operations: 2 } }),
      toyFault(2, 0, 5, { trigger: { operations: 9999 } }),
    ];
    const { history } = await driveToy({ schedule });
    const secondMs = toMs(history.filter((entry) => isClient(entry) && entry.type === 'ok')[1].time);
    assert.deepEqual(listFaultTimes(history).flat(), [secondMs + 10, secondMs + 15, 500, 520]);
  });

  it('should describe the event in words', () => {
    assert.deepEqual(
      [
        { operations: 9 },
        { state: 'new-leader' as const, nth: 2, afterMs: 30 },
        { state: 'no-leader' as const },
        { point: 'after-append', node: 'leader' },
      ].map(describeTrigger),
      [
        'after 9 operations',
        '30 ms after time 2 of a new leader',
        'at nobody leading',
        'at the point after-append at leader',
      ],
    );
  });
});

describe('faults with triggers in the simulator', () => {
  async function run(faults: readonly ScheduledFault[]): Promise<SimulatedRun> {
    const testbed = await testbedOf('raft');
    const scenario = scenarioOf(testbed, { seed: 3, timeLimitMs: 4000, rate: 50, nemesis: 'none' });
    return simulate({ ...scenario, settings: parseSettings({}), faults }, testbed);
  }
  const plan = { family: 'kill', kind: 'leader', parameters: [] };
  const waiting: readonly ScheduledFault[] = [
    { id: 0, start: 500, end: 500, plan },
    {
      id: 1,
      start: 0,
      end: 300,
      trigger: { operations: 20 },
      plan: { ...plan, kind: 'one', parameters: ['n1'] },
    },
    { id: 2, start: 500, end: 800, trigger: { state: 'new-leader', afterMs: 50 }, plan },
    { id: 3, start: 0, end: 300, trigger: { state: 'new-leader', nth: 90 }, plan },
  ];

  it('should strike at the event, each time in the same way, and return the same faults by time', async () => {
    const first = await run(waiting);
    const again = await run(waiting);
    const text = ({ history }: SimulatedRun): string => history.map(formatLine).join('');
    assert.equal(text(first), text(again));
    assert.equal(first.checksum, again.checksum);
    assert.deepEqual(
      first.faults.map(({ kind, trigger, confirmed }) => [kind, trigger, confirmed]),
      [
        ['one', 'after 20 operations', true],
        ['leader', undefined, true],
        ['leader', '50 ms after a new leader', true],
      ],
    );
    const { valid } = await judge(first, await testbedOf('raft'), 5000);
    assert.equal(valid, true);
    const timed = withListedOperations(first).faults;
    assert.deepEqual(
      timed.map(({ id, trigger }) => [id, trigger]),
      [1, 0, 2].map((id) => [id, undefined]),
      'one that never began is left out',
    );
    // The length counts from the injection, which may first have to find the leader.
    for (const at of [0, 2]) {
      const { start, heldFrom = start } = first.faults[at];
      assert.ok(start > 0 && Math.abs(timed[at].end - heldFrom / NANOS_PER_MS - 300) < 1e-3);
    }
    const byTime = await run(timed);
    assert.deepEqual(
      byTime.faults.map(({ kind }) => kind),
      ['one', 'leader', 'leader'],
    );
  });
});
