import assert from 'node:assert/strict';
import { Bell } from '../../../../../../harness/base/time.ts';
import { listRecoveryWaits } from '../../../../../../harness/history/recovery.ts';
import { Recovery } from '../../../../../../harness/run/drive/loop/recovery.ts';
import { FakeCluster } from '../../../../../support/fake-cluster.ts';
import {
  NODES,
  OK,
  REFUSED,
  TIMED_OUT,
  createToyRun,
  driveToy,
  injectFault,
  listFaultTimes,
  recordCalls,
  toMs,
  toyFault,
} from '../../../../../support/toy-run.ts';

const PLAN = { stallMs: 5000, recoveryLimitMs: 60_000 };

/**
 * One client calls `f` once a second, and is served before a fault. During the wait, `respond` decides each outcome. A
 * start of the members takes three seconds.
 */
async function waitFor(respond, { f = 'read', crashSecond, workload, before = () => undefined } = {}) {
  const run = createToyRun({ plan: PLAN, workload });
  const { time } = run;
  const findSecond = () => Math.round(toMs(time.now()) / 1000);
  const starts = [];
  run.ledger.settleMembers = () => (starts.push(findSecond()), time.sleep(3000));
  recordCalls(run, { f, node: 'n1' });
  before(run);
  await time.sleep(1);
  await injectFault(run, toyFault(0, 0, 0));
  if (crashSecond !== undefined) run.earlyStopper.restartedNs = crashSecond * 1e9;
  let isWaiting = true;
  const waiting = new Recovery(run).wait(new Bell(), { isLast: false }).then((outcome) => {
    isWaiting = false;
    return { outcome, endedAt: findSecond() };
  });
  while (isWaiting) {
    await time.sleep(1000);
    recordCalls(run, { f, node: 'n1', ...respond(findSecond(), starts) });
  }
  return { starts, ...(await waiting) };
}

describe('the wait for recovery', () => {
  it('should have no outcome if a crash has spoilt it', async () => {
    const hasOutcome = async (crashSecond) =>
      (await waitFor(() => REFUSED, { crashSecond })).outcome !== undefined;
    assert.deepEqual([await hasOutcome(0), await hasOutcome(30)], [true, false]);
  });

  it('should start no members if the system soon serves by itself', async () => {
    const { starts, endedAt, outcome } = await waitFor((second) => (second >= 4 ? OK : REFUSED));
    assert.deepEqual([starts, endedAt, outcome.stuck], [[], 4, undefined]);
  });

  it('should start the members after a stall, and end only when they have started', async () => {
    const { starts, endedAt, outcome } = await waitFor((_, begun) => (begun.length > 0 ? OK : REFUSED));
    assert.deepEqual([starts, endedAt, outcome.stuck], [[5], 8, undefined]);
  });

  it('should start them again and again, and still find that a dead system is stuck', async () => {
    const { starts, endedAt, outcome } = await waitFor(() => REFUSED);
    assert.deepEqual([starts.slice(0, 3), endedAt, outcome.stuck], [[5, 13, 21], 60, []]);
  });

  it('should hold a normal refusal against the system only if the operation is repeatable', async () => {
    const isOwed = async (f, failure) => {
      const before = (run) => recordCalls(run, { f, node: 'n1', ...REFUSED });
      return (await waitFor(() => failure, { f, before, workload: { repeatable: ['write'] } })).outcome
        .isOwed;
    };
    assert.deepEqual([await isOwed('buy', REFUSED), await isOwed('write', REFUSED)], [undefined, true]);
    assert.equal(await isOwed('buy', TIMED_OUT), true);
  });
});

describe('a stall', () => {
  const schedule = [toyFault(0, 100, 4000), toyFault(1, 4100, 4200)];
  const plan = { timeLimitMs: 5000, stallMs: 1000, recoveryLimitMs: 8000, rate: 100 };
  const failDuringFaults = ({ hit }) => (hit.length > 0 ? TIMED_OUT : OK);
  const listTenths = (history) =>
    listFaultTimes(history).flatMap((times) => times.map((ms) => Math.floor(ms / 100)));

  it('should heal the faults, and postpone the later ones and the end by the lost time', async () => {
    const { history } = await driveToy({ schedule, plan, serve: failDuringFaults });
    assert.deepEqual(listTenths(history), [1, 11, 51, 52]);
    assert.deepEqual(
      listRecoveryWaits(history).map(({ value }) => [value.stuck, Math.floor(toMs(value.limit) / 100)]),
      [
        [undefined, 60],
        [undefined, 60],
      ],
    );
  });

  it('should move nothing if the plan has fixed times', async () => {
    const { history } = await driveToy({
      schedule,
      plan: { ...plan, stallMs: undefined },
      serve: failDuringFaults,
    });
    assert.deepEqual(listTenths(history), [1, 40, 41, 42]);
  });

  it('should end the run if the system does not recover', async () => {
    const { history } = await driveToy({ schedule, plan, serve: ({ ms }) => (ms > 100 ? TIMED_OUT : OK) });
    assert.deepEqual(listTenths(history), [1, 11]);
    assert.deepEqual(
      listRecoveryWaits(history).map(({ value }) => value.stuck),
      [[]],
    );
  });

  it('should prolong a run only up to a limit', async () => {
    const many = Array.from({ length: 100 }, (_, id) => toyFault(id, 100 + 50 * id, 5000));
    let hitMs = -Infinity;
    const recoverSlowly = ({ hit, ms }) => {
      if (hit.length > 0) hitMs = ms;
      return ms - hitMs < 3000 ? TIMED_OUT : OK;
    };
    const { history } = await driveToy({ schedule: many, plan, serve: recoverSlowly });
    assert.equal(Math.round(toMs(listRecoveryWaits(history).at(-1).value.limit) / 1000), 15);
  });
});

describe('the wait for the first response of an application', () => {
  /** All operations end in errors until that time. Returns how late a fault comes, in halves of a second. */
  async function warmUp(respondsAtMs, { response = OK, plan = {}, isSimulated = false } = {}) {
    const system = { entries: NODES, application: { instances: NODES, databases: [] } };
    const { history } = await driveToy({
      cluster: Object.assign(new FakeCluster(NODES), { system }),
      schedule: [toyFault(0, 1000, 1001, { family: 'partition' })],
      plan: { ...PLAN, timeLimitMs: 1500, recoveryLimitMs: 0, ...plan },
      serve: ({ ms }) => (ms < respondsAtMs ? TIMED_OUT : ms < respondsAtMs + 1000 ? response : OK),
      isSimulated,
    });
    return Math.round((listFaultTimes(history)[0][0] - 1000) / 500) * 500;
  }

  it('should move the faults, unless the response is prompt', async () => {
    assert.deepEqual([await warmUp(4000), await warmUp(300)], [3500, 0]);
  });

  it('should end with a refusal, but not with a server error', async () => {
    const respond = (error) => warmUp(2000, { response: { type: 'fail', error } });
    assert.deepEqual([await respond('status 404'), await respond('status 503')], [1500, 2500]);
  });

  it('should not count its time again in a stall that follows', async () => {
    assert.equal(await warmUp(8000, { plan: { recoveryLimitMs: 60_000 } }), 8000);
  });

  it('should not move fixed times, or the faults of a simulated run', async () => {
    assert.equal(await warmUp(4000, { plan: { stallMs: undefined } }), 0);
    assert.equal(await warmUp(4000, { isSimulated: true }), 0);
  });
});
