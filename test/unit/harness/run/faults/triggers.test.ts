/** The events that faults can wait for, on nodes with scripted answers and in simulated runs. */
import assert from 'node:assert/strict';
import type { Reply } from '../../../../../harness/cluster/cluster.ts';
import { parseSettings } from '../../../../../harness/simulator/options.ts';
import { judge, simulate, type SimulatedRun } from '../../../../../harness/explore/evaluate/simulate.ts';
import { withActualFaultTimes } from '../../../../../harness/explore/evaluate/recorded.ts';
import { formatLine } from '../../../../../harness/history/formats/jsonl.ts';
import type { JsonObject } from '../../../../../harness/base/json.ts';
import { scheduleGenerator } from '../../../../../harness/run/faults/schedule-generator.ts';
import type { ScheduledFault } from '../../../../../harness/run/script/schedule.ts';
import { describeTrigger, type Trigger } from '../../../../../harness/run/script/triggers.ts';
import { Triggers } from '../../../../../harness/run/faults/trigger-watch.ts';
import { Bell, NANOS_PER_MS, type Time } from '../../../../../harness/base/time.ts';
import { quickOutcomes, simulate as generate } from '../../../../../harness/generator/index.ts';
import { FakeCluster } from '../../../../support/fake-cluster.ts';
import { testbedOf, scenarioOf } from '../../../../support/simulate.ts';

/** Nodes with scripted answers. Each look advances the clock by a millisecond. */
class Told extends FakeCluster {
  points = new Map<string, JsonObject>();
  looks = 0;
  /** Called before each answer. */
  script: (look: number) => void = () => undefined;

  override call(node: string, path: string, body: JsonObject): Promise<Reply> {
    this.script(this.looks++);
    if (path === '_/points') return Promise.resolve({ kind: 'answer', body: this.points.get(node) ?? {} });
    return super.call(node, path, body);
  }
}

/** Watches for at most `looks` looks. Returns whether the event happened. */
async function watched(
  trigger: Trigger,
  script: (cluster: Told, look: number) => void,
  { looks = 40, start = 0 } = {},
): Promise<boolean> {
  const cluster = new Told(['n1', 'n2']);
  let now = 0;
  const over = new Bell();
  const time: Time = {
    now: () => now,
    wall: () => 0,
    sleep: (ms) => {
      now += ms * NANOS_PER_MS;
      return new Promise((resolve) => void setImmediate(resolve));
    },
  };
  cluster.script = (look) => {
    script(cluster, look);
    if (look >= looks) over.ring();
  };
  const triggers = new Triggers([{ id: 7, start, trigger }], cluster, time, 1);
  let woken = 0;
  triggers.listen(() => woken++);
  await triggers.watch(over);
  assert.equal(woken, triggers.due(7) === undefined ? 0 : 1);
  return triggers.due(7) !== undefined;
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

  it('should count operations without asking nodes, and fire late by the given delay', async () => {
    const cluster = new Told(['n1']);
    const time = { now: () => 5 * NANOS_PER_MS, wall: () => 0, sleep: () => assert.fail('it waits') };
    const faults = [
      { id: 1, start: 0, trigger: { operations: 2, afterMs: 10 } },
      { id: 2, start: 100, trigger: { operations: 2 } },
    ];
    const triggers = new Triggers(faults, cluster, time, 1);
    await triggers.watch(new Bell());
    triggers.countOperation();
    assert.equal(triggers.due(1), undefined);
    triggers.countOperation();
    assert.deepEqual([triggers.due(1), triggers.due(2)], [15 * NANOS_PER_MS, 100 * NANOS_PER_MS]);
    assert.equal(cluster.looks, 0);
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

  it('should begin faults when they are due, and let them last as planned', () => {
    const plan = { family: 'kill', kind: 'leader', parameters: [] };
    const schedule: ScheduledFault[] = [
      { id: 0, start: 10, end: 20, plan },
      { id: 1, start: 0, end: 5, trigger: { operations: 1 }, plan },
      { id: 2, start: 0, end: 5, trigger: { operations: 99 }, plan },
    ];
    const due = (id: number): number | undefined => (id === 1 ? 12 * NANOS_PER_MS : undefined);
    const asked = generate(scheduleGenerator(schedule.slice(0, 2), { triggers: { due } }), quickOutcomes);
    assert.deepEqual(
      asked.filter((_, index) => index % 2 === 0).map(({ f, time }) => [f, time / NANOS_PER_MS]),
      [
        ['start-kill', 10],
        ['start-kill', 12],
        ['stop-kill', 17],
        ['stop-kill', 20],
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
    const timed = withActualFaultTimes(first)?.faults ?? [];
    assert.deepEqual(
      timed.map(({ id, trigger }) => [id, trigger]),
      [0, 1, 2].map((id) => [id, undefined]),
      'one that never began is left out',
    );
    for (const { start, end } of timed.slice(1)) assert.ok(start > 0 && Math.abs(end - start - 300) < 1e-6);
    const byTime = await run(timed);
    assert.deepEqual(
      byTime.faults.map(({ kind }) => kind),
      ['one', 'leader', 'leader'],
    );
  });
});
