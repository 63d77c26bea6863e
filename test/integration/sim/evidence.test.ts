/** A system that gives no wrong answer passes only if it has given enough answers. */
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import type { RunOptions } from '../../../harness/plan/options.ts';
import { loadSubject } from '../../../harness/plan/plan.ts';
import { planTest } from '../../../harness/plan/test.ts';
import type { Scenario } from '../../../harness/repro/run/scenario.ts';
import { withRecordedOperations } from '../../../harness/repro/run/recorded-scenario.ts';
import { judge, simulate } from '../../../harness/explore/evaluate/simulate.ts';
import { findTestbed } from '../../../harness/stock/testbed.ts';
import { fromFunction } from '../../../harness/generator/index.ts';
import { listRecoveryWaits } from '../../../harness/history/recovery.ts';
import { faultSpans } from '../../../harness/history/faults.ts';
import { findDecidingCheck } from '../../../harness/store/results.ts';
import type { Target } from '../../../harness/run/target/target.ts';
import type { Ailment } from '../../fixtures/targets/ailing-target.ts';

const TARGET = fileURLToPath(new URL('../../fixtures/targets/ailing-target.ts', import.meta.url));
const DEFAULTS = {
  runtime: 'sim',
  interval: '3s',
  concurrency: '4',
  timeLimit: '30s',
  operationTimeout: '3s',
};
const NO_FAULTS = { nemesis: 'none', timeLimit: '5s' };
const NEVER = 1e9;
const ADD = { f: 'add', value: 1 };
const READ = { f: 'read', value: null };

/** What `splitbrain test` does, in memory. */
async function tested(
  ailment: Ailment,
  options: RunOptions = {},
  change = (target: Target): Partial<Target> => target,
  more: Partial<Scenario> = {},
) {
  const scenario = planTest(await loadSubject(TARGET, DEFAULTS), { ...DEFAULTS, ...options }).createScenario(
    '1',
  );
  const found = await findTestbed(TARGET);
  const testbed = { ...found, target: { ...found.target, ...change(found.target), options: ailment } };
  const run = await simulate({ ...scenario, ...more }, testbed);
  const judged = await judge(run, testbed, 20_000);
  const problems = judged.checks.flatMap((check) => check.problems);
  const told = [
    ...judged.unknownReasons,
    ...problems.map((each) => `${each.sentence} ${each.explanation}`),
  ].join('\n');
  return { ...judged, run, testbed, told, failed: findDecidingCheck(judged, false)?.kind };
}

describe('evidence for a pass', () => {
  describe('of a system that stalls', () => {
    it('should pass a healthy system at its time limit, with successes after its faults', async () => {
      const { valid, service, run } = await tested({});
      assert.equal(valid, true);
      assert.equal(service.prolongedNs, 0);
      assert.equal(listRecoveryWaits(run.history).length, 1);
      assert.ok(service.successes.during > 0 && service.successes.after > 0);
    });

    it('should be too thin if the faults never let it recover', async () => {
      const { valid, told } = await tested({ recoverMs: 4000 }, { recoveryLimit: '0' });
      assert.equal(valid, 'unknown');
      assert.match(
        told,
        /tested too little: no operation succeeded for 2\d\.\d s of 30\.0 s; give the system fewer faults/,
      );
    });

    it('should heal, wait, prolong the run by the lost time, and still inject all faults', async () => {
      const { valid, service, run, told } = await tested({ recoverMs: 4000 });
      assert.equal(valid, true, told);
      assert.ok(service.prolongedNs > 20e9);
      assert.ok(Math.abs(service.prolongedNs - service.stalledNs) < 5e9);
      const starts = run.history.filter(
        ({ f, value }) => f.startsWith('start-') && typeof value === 'object',
      );
      assert.equal(starts.length, run.scenario.faults.length);
      const [waits, spans] = [listRecoveryWaits(run.history), faultSpans(run.history)];
      assert.ok(waits.length > 2);
      for (const { time, value } of waits)
        assert.deepEqual(
          spans.filter(({ start, end }) => start < time && end > value.healed),
          [],
          'no fault is in force during a wait',
        );
    });

    it('should wait for one function while another goes on succeeding', async () => {
      const ailment = { recoverMs: 5000, keepsReading: true };
      const unaided = await tested(ailment, { nemesis: 'partition', interval: '2s', recoveryLimit: '0' });
      assert.match(unaided.told, /tested too little: no add succeeded/);
      assert.equal((await tested(ailment, { nemesis: 'partition', interval: '2s' })).valid, true);
    });

    it('should prolong a run only up to a limit, and say that it is still too thin', async () => {
      const { valid, service, told } = await tested({ recoverMs: 50_000 }, { timeLimit: '40s' });
      assert.equal(valid, 'unknown');
      assert.equal(service.prolongedNs, 80e9);
      assert.match(told, /tested too little/);
    });

    it('should go on after the time limit only while the run is too thin', async () => {
      const short = { nemesis: 'kill:all', interval: '1s', timeLimit: '3s' };
      const inOvertime = (recoverMs: number, overtimes: number) =>
        tested({ recoverMs }, short, undefined, { overtimes, stallMs: 2000, toleratedMs: 60_000 });
      assert.match((await inOvertime(4000, 0)).told, /tested too little/);
      const { valid, told, run } = await inOvertime(4000, 3);
      assert.equal(valid, true, told);
      assert.equal(listRecoveryWaits(run.history).length, 3, 'after the stall, the script and one overtime');
      assert.equal((await inOvertime(0, 3)).service.prolongedNs, 0);
    });

    it('should go on while a rare function has never succeeded, but not for ever', async () => {
      const withReads = (reads: number) => {
        const generator = () => fromFunction((index) => (index === 30 || index === reads ? READ : ADD));
        const change = ({ workloads }: Target) => ({ workloads: [{ ...workloads[0], generator }] });
        const plan = { family: 'kill', kind: 'n1', parameters: ['n1'] };
        const more = { overtimes: 3, faults: [{ id: 0, start: 200, end: 1500, plan }] };
        return tested({}, { nemesis: 'kill', timeLimit: '8s', operationTimeout: '100ms' }, change, more);
      };
      const [again, never] = [await withReads(560), await withReads(-1)];
      assert.deepEqual([again.valid, never.valid], [true, 'unknown']);
      assert.match(never.told, /No read succeeded/);
      assert.equal(listRecoveryWaits(never.run.history).length, 4);
    });

    it('should write out a prolonged run with the times that its faults had', async () => {
      const { run, testbed } = await tested({ recoverMs: 4000 }, { timeLimit: '12s' });
      const recorded = withRecordedOperations(run.scenario, run.history);
      assert.equal(recorded.recoveryLimitMs, undefined);
      assert.ok(recorded.timeLimitMs > 20_000);
      const again = await simulate(recorded, testbed);
      const seen = ({ faults }: typeof run) =>
        faults.map(({ family, start }) => [family, Math.round(start / 1e8)]);
      assert.deepEqual(seen(again), seen(run));
    });
  });

  describe('of a system that does not recover', () => {
    it('should fail a cluster that never serves again, and blame no harness', async () => {
      const { failed, problems, told } = await tested({ recoverMs: NEVER });
      assert.deepEqual([failed, problems], ['recovery', []]);
      assert.match(told, /No operation succeeded for 60 s, though all faults were healed.*"recovering"/);
    });

    it('should fail it also in a run that is shorter than a stall', async () => {
      const short = { nemesis: 'kill:all', interval: '1s', timeLimit: '2s' };
      assert.equal((await tested({ recoverMs: NEVER }, short)).failed, 'recovery');
      assert.equal((await tested({ recoverMs: 20_000 }, short)).valid, true);
    });

    it('should fail it if one function stays dead after the last fault', async () => {
      const late = { nemesis: 'kill:all', interval: '6s', timeLimit: '6s' };
      const { valid, told } = await tested({ recoverMs: NEVER, keepsReading: true }, late);
      assert.equal(valid, false);
      assert.match(told, /No add succeeded for 60 s, though all faults were healed/);
      assert.equal((await tested({ recoverMs: 1000, keepsReading: true }, late)).valid, true);
    });

    it('should fail a cluster that dies without any fault', async () => {
      const { failed, told } = await tested({ hangsAtMs: 20_000 }, { nemesis: 'none' });
      assert.equal(failed, 'recovery');
      assert.match(told, /though no fault was injected/);
    });

    it('should fail a node that hangs when it restarts', async () => {
      const { failed, told } = await tested(
        { hangsAtRestart: true },
        { nemesis: 'kill:all', timeLimit: '5s' },
      );
      assert.equal(failed, 'recovery');
      assert.match(told, /n1, n2 and n3 did not recover/);
    });

    it('should neither fail nor pass it under faults for which it promises no progress', async () => {
      const progress = { property: 'progress', checker: 'progress', under: ['pause'] };
      const { valid, told } = await tested({ recoverMs: NEVER }, {}, ({ claims }) => ({
        claims: [...claims, progress],
      }));
      assert.equal(valid, 'unknown');
      assert.match(told, /did not recover, which it does not claim/);
    });
  });

  describe('of errors that no fault explains', () => {
    it('should pass the same system without them', async () => {
      assert.equal((await tested({}, NO_FAULTS)).valid, true);
    });

    it('should fail a handler that throws a TypeError, however seldom, with its stack', async () => {
      for (const options of [NO_FAULTS, {}]) {
        const { failed, told } = await tested({ reads: 'slip', share: 0.05 }, options);
        assert.equal(failed, 'log-patterns');
        assert.match(told, /TypeError: Cannot read.*\n +at ailingRead \(\S+ailing-target\.ts:\d+/);
      }
    });

    it('should fail a function that mostly throws, also under faults, and pass one that seldom does', async () => {
      for (const options of [NO_FAULTS, {}]) {
        const { failed, told } = await tested({ reads: 'throw', share: 0.8 }, options);
        assert.equal(failed, 'errors');
        assert.match(
          told,
          /operations "read" ended in an error while no fault was active.*"index is broken"/,
        );
        assert.equal((await tested({ reads: 'throw', share: 0.2 }, options)).valid, true);
      }
    });

    it('should give no verdict on time-outs, which may be the mistake of the client', async () => {
      const options = { nemesis: 'none', operationTimeout: '100ms', timeLimit: '10s' };
      const { valid, told } = await tested({ reads: 'hang', share: 0.8 }, options);
      assert.equal(valid, 'unknown');
      assert.match(told, /raise --operation-timeout/);
    });

    it('should give no verdict on a function that is always refused, unless the workload allows it', async () => {
      const refused = await tested({ reads: 'refuse' }, { nemesis: 'none', timeLimit: '10s' });
      assert.equal(refused.valid, 'unknown');
      assert.match(refused.told, /mayFail/);
      const allowed = await tested(
        { reads: 'refuse' },
        { nemesis: 'none', timeLimit: '10s' },
        ({ workloads }) => ({
          workloads: [{ ...workloads[0], mayFail: ['read'] }],
        }),
      );
      assert.equal(allowed.valid, true);
      assert.equal((await tested({ reads: 'refuse', share: 0.8 }, NO_FAULTS)).valid, true);
    });
  });
});
