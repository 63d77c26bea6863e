/**
 * The nemesis records which faults are in force, were skipped or failed. test/unit/nemesis tests the faults themselves.
 */
import assert from 'node:assert/strict';
import { createLedger } from '../../../../../harness/cluster/ledger.ts';
import { type NemesisFamily, Nemesis } from '../../../../../harness/run/faults/nemesis.ts';
import type { FaultRecord } from '../../../../../harness/store/results.ts';
import type { Confirmation, Fault, FaultLedger } from '../../../../../harness/cluster/fault.ts';
import type { ScheduledFault } from '../../../../../harness/run/script/schedule.ts';
import { faults } from '../../../../../nemesis/index.ts';
import { FAKE_ABILITIES, FakeCluster } from '../../../../support/fake-cluster.ts';

const NODES = ['n1', 'n2', 'n3'];
const KILL: ScheduledFault = {
  id: 0,
  start: 0,
  end: 60_000,
  plan: { family: 'kill', kind: 'minority', parameters: ['n1', 'n2'] },
};
const CUT: ScheduledFault = {
  id: 1,
  start: 0,
  end: 1,
  plan: { family: 'partition', kind: 'one', parameters: [{ from: 'n3', to: 'n1' }] },
};

describe('nemesis', () => {
  let cluster: FakeCluster;
  let nemesis: Nemesis;

  beforeEach(() => {
    cluster = new FakeCluster(NODES);
    nemesis = nemesisFor();
  });

  function nemesisFor(families: readonly NemesisFamily[] = faults, probesAside = false): Nemesis {
    const ledger = createLedger(cluster);
    return new Nemesis({
      families,
      ledger,
      time: cluster.time,
      abilities: FAKE_ABILITIES,
      probesAside,
      isSingleNode: () => cluster.nodes.length === 1,
    });
  }

  it('should record a fault from its injection to its end', async () => {
    const started = await nemesis.start(KILL);
    assert.deepEqual(started, { value: 'n1 n2 killed (confirmed: 2 of 2 nodes down)' });
    assert.deepEqual(nemesis.inForce, ['n1 n2 killed']);
    const ended = await nemesis.stop(KILL);
    assert.deepEqual(ended, { value: 'healed: n1 n2 killed (confirmed: 2 of 2 nodes answering again)' });
    assert.deepEqual([nemesis.inForce, nemesis.failures], [[], []]);
    const [record] = nemesis.records;
    assert.ok(record !== undefined && record.end !== undefined && record.end > record.start);
    assert.deepEqual([record.confirmed, record.healed], [true, true]);
  });

  it('should skip the faults that need a second node if there is none, and no others', async () => {
    cluster = new FakeCluster(['n1']);
    const pause = (id, kind) => ({ id, plan: { family: 'pause', kind, parameters: ['n1'] } });
    nemesis = nemesisFor();
    const skipped = { value: 'skipped: this fault needs at least two nodes' };
    assert.deepEqual(await nemesis.start(pause(0, 'past-lease')), skipped);
    assert.deepEqual(await nemesis.start(CUT), skipped);
    assert.match((await nemesis.start(pause(2, 'one'))).value, /^n1 paused \(confirmed/);
  });

  it('should skip a fault that cannot apply, and not count or heal it', async () => {
    for (const node of NODES) cluster.states.set(node, 'down');
    assert.deepEqual(await nemesis.start(KILL), {
      value: 'skipped: n1 n2 already down',
    });
    assert.deepEqual(await nemesis.stop(KILL), { value: 'nothing to heal' });
    assert.deepEqual([nemesis.records, nemesis.failures], [[], []]);
  });

  /** The record of a fault with these methods, after its start and its end. */
  async function recordOf(methods: (ledger: FaultLedger) => Partial<Fault>): Promise<FaultRecord> {
    const aim: NemesisFamily['aim'] = (_, ledger) =>
      Promise.resolve({
        description: 'something',
        nodes: NODES,
        inject: () => Promise.resolve(),
        confirm: () => Promise.reject(new Error('no probe is due')),
        heal: () => Promise.resolve({ confirmed: true, evidence: 'gone' }),
        ...methods(ledger),
      });
    nemesis = nemesisFor([{ name: 'kill', aim }]);
    await nemesis.start(KILL);
    await nemesis.stop(KILL);
    assert.deepEqual(nemesis.failures, []);
    return nemesis.records[0];
  }

  it('should record when a fault held, apart from a slow injection and healing', async () => {
    let now = 0;
    Object.assign(cluster, { time: { now: () => now } });
    const seen = { confirmed: true, evidence: 'seen' };
    const timesOf = async (inject, healNs) => {
      now = 0;
      const heal = async () => ((now += healNs), seen);
      const confirm = async () => ((now += 100), seen);
      const { start, heldFrom, heldUntil, end } = await recordOf(() => ({ inject, confirm, heal }));
      return [start, heldFrom, heldUntil, end];
    };
    assert.deepEqual(await timesOf(async () => (now += 30), 5), [0, 30, 130, 135]);
    const inTwoSteps = async (holds) => {
      now += 10;
      holds();
      now += 20;
    };
    assert.deepEqual(await timesOf(inTwoSteps, 5), [0, 10, 130, 135]);
    assert.deepEqual(await timesOf(async () => undefined, 0), [0, undefined, undefined, 100]);
  });

  it('should let a conclusion withdraw the errors that a fault explains', async () => {
    const errorsAfter = async (more) => {
      const conclude = async () => ({ confirmed: true, evidence: 'seen', ...more });
      return (await recordOf(() => ({ errors: ['EIO'], conclude }))).errors;
    };
    assert.deepEqual([await errorsAfter({ errors: [] }), await errorsAfter({})], [[], ['EIO']]);
  });

  it('should not wait for a fault that strikes in its own time, and count it only if it did', async () => {
    const struck = { confirmed: true, evidence: 'n2 died', nodes: ['n2'] };
    const hit = await recordOf(() => ({ conclude: () => Promise.resolve(struck) }));
    assert.deepEqual([hit.confirmed, hit.masked, hit.nodes], [true, undefined, ['n2']]);
    const idle = { confirmed: false, masked: true, evidence: 'no moment' } as const;
    const missed = await recordOf(() => ({ conclude: () => Promise.resolve(idle) }));
    assert.deepEqual([missed.confirmed, missed.masked], [false, true]);
  });

  it('should take a fault for masked only if nodes crashed during the probe that missed it', async () => {
    for (const crashes of [true, false]) {
      const { confirmed, masked } = await recordOf((ledger) => ({
        confirm() {
          if (crashes) ledger.noteUpheaval();
          return Promise.resolve({ confirmed: false, evidence: 'not seen' });
        },
      }));
      assert.deepEqual([confirmed, masked], [false, crashes ? true : undefined]);
    }
  });

  it('should go on during a probe aside, and excuse its miss only if another fault came between', async () => {
    for (const [confirmed, isOvertaken, masked] of [
      [true, true, undefined],
      [false, true, true],
      [false, false, undefined],
    ] as const) {
      const probe = Promise.withResolvers<Confirmation>();
      const fault: Fault = {
        description: 'slow to show',
        nodes: NODES,
        inject: () => Promise.resolve(),
        confirm: () => probe.promise,
        heal: () => Promise.resolve({ confirmed: true, evidence: 'gone' }),
      };
      nemesis = nemesisFor([{ name: 'kill', aim: () => Promise.resolve(fault) }], true);
      assert.deepEqual(await nemesis.start(KILL), { value: 'slow to show (injected)' });
      if (isOvertaken) await nemesis.stop(CUT);
      // The fault's own end waits for the probe, so it does not come between.
      const ended = nemesis.stop(KILL);
      probe.resolve({ confirmed, evidence: 'looked' });
      await ended;
      const [record] = nemesis.records;
      assert.deepEqual([record.confirmed, record.masked], [confirmed, masked]);
    }
  });

  it('should not heal a fault before its probe aside has ended', async () => {
    nemesis = nemesisFor(faults, true);
    await nemesis.start(KILL);
    await nemesis.stop(KILL);
    assert.equal(nemesis.records[0].evidence, '2 of 2 nodes down');
  });

  it('should heal a fault once', async () => {
    await nemesis.start(KILL);
    await nemesis.stop(KILL);
    assert.deepEqual(await nemesis.stop(KILL), { value: 'nothing to heal' });
  });

  it('should try a second time to heal, and record that as evidence, not as a failure', async () => {
    await nemesis.start(KILL);
    cluster.mishaps.set('restart n1', 1);
    const { value, error } = await nemesis.stop(KILL);
    assert.match(JSON.stringify(value), /confirmed: 2 of 2 .* at the second try, after: restart n1 failed/);
    assert.deepEqual([error, nemesis.failures], [undefined, []]);
    assert.equal(nemesis.records[0]?.healed, true);
  });

  it('should keep a fault in force that cannot be healed, heal the others, and report a failure', async () => {
    await nemesis.start(CUT);
    await nemesis.start(KILL);
    cluster.mishaps.set('restart n1', 99);
    for (const fault of [KILL, CUT]) await nemesis.stop(fault);
    assert.deepEqual(nemesis.inForce, ['n1 n2 killed']);
    assert.equal(cluster.states.get('n2'), 'running');
    assert.equal(cluster.cutNow.size, 0);
    assert.deepEqual(nemesis.failures, ['stop-kill failed: restart n1 failed']);
    const kill = nemesis.records.find(({ family }) => family === 'kill');
    assert.deepEqual([kill?.healed, kill?.end], [false, undefined]);
    cluster.mishaps.clear();
    await nemesis.stop(KILL);
    assert.deepEqual([nemesis.inForce, cluster.states.get('n1')], [[], 'running']);
  });

  it('should record and heal a fault whose injection failed half-way', async () => {
    cluster.mishaps.set('kill n2', 1);
    const { error } = await nemesis.start(KILL);
    assert.equal(error, 'kill n2 failed');
    assert.deepEqual(nemesis.failures, ['start-kill failed: kill n2 failed']);
    assert.equal(nemesis.records[0]?.confirmed, false);
    assert.equal(cluster.states.get('n1'), 'down');
    await nemesis.stop(KILL);
    assert.deepEqual([cluster.states.get('n1'), nemesis.inForce], ['running', []]);
  });

  it('should accept the end of a fault when the cluster is healthy, but not while the fault is in force', async () => {
    await nemesis.start(CUT);
    await nemesis.start(KILL);
    const { value } = await nemesis.stop(CUT);
    assert.match(JSON.stringify(value), /NOT confirmed: 0 of 0 links carry again/);
    assert.deepEqual(
      nemesis.records.map(({ healed }) => healed),
      [false, false],
    );
    nemesis.confirmAllHealed();
    assert.deepEqual(
      nemesis.records.map(({ healed }) => healed),
      [true, false],
    );
  });

  it('should never count a fault as confirmed that did not happen', async () => {
    cluster.leaky = true;
    const { value } = await nemesis.start(CUT);
    assert.match(JSON.stringify(value), /NOT confirmed: 0 of 1 cut links silent/);
    assert.equal(nemesis.records[0]?.confirmed, false);
  });

  describe('repeated probes', () => {
    /** A family whose fault shows only at the `nth` probe. */
    const shy = (
      nth: number,
      masked?: true,
    ): { readonly family: NemesisFamily; readonly looks: () => number } => {
      let looks = 0;
      const fault: Fault = {
        description: 'shy',
        nodes: ['n1'],
        inject: () => Promise.resolve(),
        confirm: () => {
          const confirmed = ++looks >= nth;
          return Promise.resolve({ confirmed, evidence: `look ${looks}`, ...(masked ? { masked } : {}) });
        },
        heal: () => Promise.resolve({ confirmed: true, evidence: 'gone' }),
      };
      return { family: { name: 'shy', aim: () => Promise.resolve(fault) }, looks: () => looks };
    };
    const SHY = { id: 0, plan: { family: 'shy', kind: 'x', parameters: null } };

    it('should confirm a fault at the second look, while it is in force', async () => {
      const { family, looks } = shy(2);
      nemesis = nemesisFor([family]);
      await nemesis.start(SHY);
      const [record] = nemesis.records;
      assert.deepEqual([record?.confirmed, looks()], [true, 2]);
      assert.equal(record?.evidence, 'look 2, at the second look, after: look 1');
    });

    it('should not look after the fault has ended, nor more than twice, nor if other faults mask it', async () => {
      for (const [isEnding, nth, masked, expected] of [
        [true, 2, undefined, 1],
        [false, 3, undefined, 2],
        [false, 2, true, 1],
      ] as const) {
        const { family, looks } = shy(nth, masked);
        nemesis = nemesisFor([family]);
        await nemesis.start(SHY, () => void (isEnding && nemesis.finishProbe(SHY.id)));
        const [record] = nemesis.records;
        assert.deepEqual([record?.confirmed, record?.masked, looks()], [false, masked, expected]);
      }
    });
  });

  it('should look again at an unconfirmed end, but not a third time', async () => {
    for (const [nth, healed] of [
      [2, true],
      [3, false],
    ] as const) {
      let looks = 0;
      const fault: Fault = {
        description: 'clinging',
        nodes: ['n1'],
        inject: () => Promise.resolve(),
        confirm: () => Promise.resolve({ confirmed: true, evidence: 'there' }),
        heal: () => Promise.resolve({ confirmed: ++looks >= nth, evidence: `look ${looks}` }),
      };
      const plan = { family: 'clinging', kind: 'x', parameters: null };
      const family: NemesisFamily = { name: 'clinging', aim: () => Promise.resolve(fault) };
      nemesis = nemesisFor([family]);
      await nemesis.start({ id: 0, plan });
      await nemesis.stop({ id: 0, plan });
      const [record] = nemesis.records;
      assert.deepEqual([record?.healed, looks], [healed, 2]);
      assert.equal(record?.healEvidence, 'look 2, at the second try, after: look 1');
    }
  });

  it('should record how the runtime injects the fault, and what it waited for', async () => {
    await nemesis.start({ ...CUT, trigger: { state: 'new-leader' } });
    const [record] = nemesis.records;
    assert.ok(record !== undefined);
    assert.deepEqual(record.way, { means: 'native', how: 'said to be there' });
    assert.equal(record.trigger, 'at a new leader');
  });

  it('should return the faults that happened as a schedule', async () => {
    await nemesis.start(KILL);
    await nemesis.start(CUT);
    await nemesis.stop(KILL);
    const [kill, cut] = nemesis.injectedSchedule;
    assert.ok(kill !== undefined && cut !== undefined);
    assert.deepEqual(kill, { ...KILL.plan, kind: 'n1-n2', start: kill.start, end: kill.end });
    assert.ok((kill.end ?? 0) >= (kill.start ?? Infinity));
    assert.deepEqual(cut, { ...CUT.plan, start: cut.start }, 'one that was never healed has no end');
  });
});
