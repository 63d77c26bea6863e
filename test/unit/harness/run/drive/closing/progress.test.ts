/**
 * The progress phase of a test on a cluster in memory: the majority that stays connected, the records, and the repair.
 */
import assert from 'node:assert/strict';
import type { FaultFamily } from '../../../../../../harness/cluster/fault.ts';
import { clients, delay, op, repeat, sequence, untilOk } from '../../../../../../harness/generator/index.ts';
import { isClient, type History } from '../../../../../../harness/history/operation.ts';
import { findProgress, type ProgressStart } from '../../../../../../harness/history/progress.ts';
import { findUnhealthyEntry } from '../../../../../../harness/history/recovery.ts';
import { memoryRecorder } from '../../../../../../harness/history/recorder.ts';
import { drive } from '../../../../../../harness/run/drive/drive.ts';
import type { DriveOutcome } from '../../../../../../harness/run/drive/request.ts';
import type { TestPlan } from '../../../../../../harness/store/results.ts';
import type { Claim } from '../../../../../../harness/run/target/claim.ts';
import { defineTarget } from '../../../../../../harness/run/target/define-target.ts';
import type { Target } from '../../../../../../harness/run/target/target.ts';
import type { Workload } from '../../../../../../harness/run/target/workload.ts';
import { faults } from '../../../../../../nemesis/index.ts';
import { FakeCluster } from '../../../../../support/fake-cluster.ts';
import { sampleRecord } from '../../../../../support/run-record.ts';

const unprovable: Workload = {
  name: 'work',
  summary: 'writes and reads',
  operations: { write: 'writes', read: 'reads' },
  generator: () => clients(op('write')),
  checkers: [],
};
const workload: Workload = {
  ...unprovable,
  progressGenerator: () =>
    sequence(untilOk(delay(5, repeat(op('write')))), untilOk(delay(5, repeat(op('read'))))),
};
const claim: Claim = { property: 'progress', checker: 'progress', under: 'any' };
const target = defineTarget({
  name: 'store',
  summary: 'a store',
  nodeModule: import.meta.url,
  nodes: 5,
  workloads: [workload],
  claims: [claim],
});

function planFor(count: number, changes: Partial<TestPlan> = {}): TestPlan {
  return {
    ...sampleRecord({ valid: true, operations: 1 }).plan,
    seed: '1',
    nodes: Array.from({ length: count }, (_, index) => `n${index + 1}`),
    concurrency: 2,
    timeLimitMs: 50,
    operationTimeoutMs: 50,
    progressLimitMs: 100,
    ...changes,
  };
}

interface Changes {
  readonly plan?: TestPlan;
  readonly target?: Target;
  readonly workload?: Workload;
  readonly families?: readonly FaultFamily[];
  readonly signal?: AbortSignal;
  readonly schedule?: readonly object[];
}

async function driven(
  cluster: FakeCluster,
  { plan = planFor(cluster.nodes.length), families = faults, ...changes }: Changes = {},
): Promise<DriveOutcome & { readonly history: History }> {
  const recorder = memoryRecorder();
  const outcome = await drive(
    {
      plan,
      target,
      workload,
      nemesis: [],
      schedule: [],
      families,
      runtime: { abilities: new Map() },
      signal: new AbortController().signal,
      observer: { phase: () => undefined, live: () => undefined },
      ...changes,
    },
    cluster,
    recorder,
  );
  return { ...outcome, history: recorder.operations };
}

const clusterOf = (count: number): FakeCluster => new FakeCluster(planFor(count).nodes);
const familyNamed = (name: string): FaultFamily[] => faults.filter((family) => family.name === name);

/** How the phase begins on five nodes. The clients have no time for other operations. */
async function findStart(seed: number, changes: Changes = {}): Promise<ProgressStart> {
  const { history } = await driven(clusterOf(5), {
    plan: planFor(5, { seed: String(seed), timeLimitMs: 0 }),
    ...changes,
  });
  return findProgress(history).start;
}

const findStarts = (seeds: number, changes?: Changes): Promise<ProgressStart[]> =>
  Array.fromAsync({ length: seeds }, (_, seed) => findStart(seed, changes));

describe('progress phase', () => {
  for (const name of ['partition', 'kill', 'pause']) {
    it(`should leave a majority alone by ${name}, confirm that, and bring the others back`, async () => {
      const cluster = clusterOf(5);
      cluster.statuses.set('n1', { role: 'leader' });
      const { history, faults: records, problems } = await driven(cluster, { families: familyNamed(name) });
      const phase = findProgress(history);
      assert.ok(phase?.stop);
      assert.deepEqual([phase.start.alone.length, phase.start.away.length, phase.start.kind], [3, 2, name]);
      assert.equal(phase.stop.confirmed, true);
      assert.deepEqual(Object.keys(phase.stop.nodes), cluster.nodes);
      for (const node of phase.start.away)
        assert.equal(phase.stop.nodes[node] === null, name !== 'partition', node);
      assert.deepEqual(
        phase.calls.map(({ invoke, completion }) => [invoke.f, completion?.type]),
        [
          ['write', 'ok'],
          ['read', 'ok'],
        ],
      );
      assert.deepEqual(
        records.map(({ family, kind, confirmed, healed }) => ({ family, kind, confirmed, healed })),
        [{ family: 'progress', kind: name, confirmed: true, healed: true }],
      );
      assert.deepEqual([problems, cluster.cutNow.size], [[], 0]);
      assert.deepEqual([...new Set(cluster.states.values())], ['running']);
    });
  }

  it('should take the last nodes away if a fault keeps to them, and drawn ones otherwise', async () => {
    const awayAfter = async (kind, parameters) => {
      const schedule = [{ id: 0, start: 0, end: 1, plan: { family: 'any', kind, parameters } }];
      return new Set((await findStarts(3, { schedule })).map(({ away }) => away.join()));
    };
    assert.deepEqual(await awayAfter('same-one', ['n5']), new Set(['n4,n5']));
    assert.deepEqual(await awayAfter('truncate', { aim: 'same-minority' }), new Set(['n4,n5']));
    assert.ok((await awayAfter('truncate', { aim: 'minority' })).size > 1);
  });

  it('should ask until the limit is over if there is no progress, and then bring the others back', async () => {
    const cluster = clusterOf(3);
    cluster.answer = () => Promise.resolve({ kind: 'refused', error: 'no leader', details: {} });
    const { history } = await driven(cluster, { families: familyNamed('partition') });
    const phase = findProgress(history);
    assert.ok(phase?.stop);
    const outcomes = new Set(
      phase.calls.map(({ invoke, completion }) => `${invoke.f} ${completion?.type ?? ''}`),
    );
    assert.deepEqual([...outcomes], ['write fail']);
    assert.deepEqual([...new Set(cluster.states.values())], ['running']);
  });

  it('should only heal if there is no minority, or no family that can separate it', async () => {
    const onlyPartitions = { ...target, claims: [{ ...claim, under: ['partition'] }] };
    for (const [count, changes] of [
      [1, {}],
      [2, {}],
      [5, { families: [] }],
      [5, { families: familyNamed('kill'), target: onlyPartitions }],
    ] as const) {
      const { history, faults: records } = await driven(clusterOf(count), changes);
      const phase = findProgress(history);
      assert.deepEqual([phase?.start.alone.length, phase?.start.away, phase?.start.kind], [count, [], null]);
      assert.deepEqual([phase?.stop?.confirmed, records], [true, []]);
    }
  });

  it('should not happen unless it is requested, claimed and provable', async () => {
    for (const changes of [
      { plan: planFor(3, { progressLimitMs: 0 }) },
      { target: { ...target, claims: [{ ...claim, checker: 'linearizable' }] } },
      { workload: unprovable },
    ]) {
      const { history, faults: records } = await driven(clusterOf(3), changes);
      assert.deepEqual([findProgress(history), records], [undefined, []]);
      assert.ok(history.some(isClient));
    }
  });

  it('should report that no probe confirmed the separation', async () => {
    const cluster = clusterOf(5);
    cluster.leaky = true;
    const { history } = await driven(cluster, { families: familyNamed('partition') });
    assert.equal(findProgress(history)?.stop?.confirmed, false);
  });

  it('should not judge a cluster that did not recover', async () => {
    const cluster = clusterOf(3);
    cluster.states.set('n2', 'down');
    const { history, problems } = await driven(cluster);
    assert.equal(findProgress(history), undefined);
    assert.deepEqual([findUnhealthyEntry(history)?.value.nodes, problems], [['n2'], []]);
  });

  it('should not leave a majority alone while a change of members is pending', async () => {
    for (const pending of [true, false]) {
      const cluster = clusterOf(3);
      const view = (_, node) =>
        Promise.resolve({
          members: cluster.nodes,
          pending: pending && node === 'n1',
          epoch: node === 'n1' ? 2 : 1,
        });
      // The wait for the change ends at once.
      const { now } = cluster.time;
      let leap = 0;
      if (pending) Object.assign(cluster, { time: { ...cluster.time, now: () => now() + (leap += 1e9) } });
      const { history } = await driven(cluster, { target: { ...target, membership: { view } } });
      assert.equal(findProgress(history) === undefined, pending);
    }
  });

  it('should bring the others back when it is interrupted, and leave the phase without an end', async () => {
    const cluster = clusterOf(3);
    const stop = new AbortController();
    cluster.answer = () => {
      if ([...cluster.states.values()].includes('down')) stop.abort();
      return Promise.resolve({ kind: 'refused', error: 'no leader', details: {} });
    };
    const { history } = await driven(cluster, { families: familyNamed('kill'), signal: stop.signal });
    const phase = findProgress(history);
    assert.ok(phase);
    assert.equal(phase.stop, undefined);
    assert.deepEqual([...new Set(cluster.states.values())], ['running']);
  });

  it('should draw the majority from the seed', async () => {
    assert.deepEqual(await findStart(1), await findStart(1));
    assert.ok(new Set((await findStarts(20)).map((start) => JSON.stringify(start))).size > 10);
  });

  it('should not take a minority away by kills on Kubernetes, which brings it back at once', async () => {
    const countAway = async (kind: string): Promise<number> =>
      (await findStart(1, { target: { ...target, system: { kind } }, families: familyNamed('kill') })).away
        .length;
    assert.deepEqual([await countAway('running'), await countAway('kubernetes')], [2, 0]);
  });

  it('should separate as many nodes as the target tolerates, by default the largest minority', async () => {
    assert.equal((await findStart(1)).away.length, 2);
    assert.equal(
      (await findStart(1, { target: { ...target, mayMiss: (nodes) => nodes - 4 } })).away.length,
      1,
    );
  });

  it('should draw the same majority and fault after a new family was added, except for its share', async () => {
    const added = { ...familyNamed('partition')[0], name: 'unplugged' };
    const before = await findStarts(30);
    const after = await findStarts(30, { families: [added, ...faults] });
    const shares = { before: 0, added: 0 };
    for (const [seed, start] of after.entries()) {
      assert.deepEqual({ ...start, kind: '' }, { ...before[seed], kind: '' });
      if (start.kind === before[seed].kind) shares.before++;
      else if (start.kind === 'unplugged') shares.added++;
    }
    assert.equal(shares.before + shares.added, 30);
    assert.ok(shares.added > 3 && shares.before > 15, JSON.stringify(shares));
  });
});
