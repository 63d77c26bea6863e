/** A crash does not end a run that keeps going, and a busy application does not hold up a search. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { findEarliestCut } from '../../../../harness/explore/evaluate/earliest-cut.ts';
import { createLocalEvaluator } from '../../../../harness/explore/evaluate/local-evaluator.ts';
import { toOutcome } from '../../../../harness/explore/evaluate/outcome.ts';
import { judge, simulate } from '../../../../harness/explore/evaluate/simulate.ts';
import { splitbrain, temporaryDirectory } from '../../../support/e2e/cli.ts';
import { requirePrograms } from '../../../support/programs.ts';
import { DEADLINE_MS, until } from '../../../support/until.ts';
import { planShortTest } from '../../../tools/determinism/transcript.ts';

const TARGET = join(import.meta.dirname, '../../../fixtures/external/app/troubles.ts');
const CRASH = /RangeError: the cart is empty/;
const TOTAL = 'invariants: the total is right';

async function plan(param, fields = {}, timeLimit = '1500ms') {
  const options = { nemesis: 'none', timeLimit, rate: '50', recoveryLimit: '90s', param };
  const { createScenario, testbed } = await planShortTest(TARGET, options);
  return { scenario: { ...createScenario('1'), ...fields }, testbed };
}

/** @param cutMs the simulated time at which the real time is up */
async function run({ scenario, testbed }, cutMs = Infinity) {
  const timeUp = new AbortController();
  const journal = { event: ({ time }) => time >= cutMs * 1e6 && timeUp.abort() };
  const simulated = await simulate(scenario, testbed, { journal, timeUp: timeUp.signal });
  const judgement = await judge(simulated, testbed, DEADLINE_MS);
  const outcome = toOutcome(simulated, judgement, {});
  return { simulated, judgement, outcome, names: outcome.symptoms?.names };
}

function listProcesses() {
  const lines = execFileSync('ps', ['-eo', 'pid=,ppid=,stat=,comm='], { encoding: 'utf8' })
    .trim()
    .split('\n');
  return lines
    .map((line) => line.trim().split(/\s+/))
    .filter(([, , state]) => !state.startsWith('Z'))
    .map(([pid, parent, , name]) => ({ pid: Number(pid), parent: Number(parent), name }));
}

function listDescendants(pid, all = listProcesses()) {
  return all.filter(({ parent }) => parent === pid).flatMap((one) => [one, ...listDescendants(one.pid, all)]);
}

describe('the bounds of a simulated application', () => {
  const store = temporaryDirectory();
  before(function () {
    requirePrograms(this, 'redis-server', 'cc');
  });
  after(store.remove);

  it('should show two crashes and a bug behind them only in a run that keeps going', async () => {
    const param = 'has=crash+second-crash+total';
    assert.match((await run(await plan(param))).names.join('\n'), /^uncaught: .*cart is empty.*$/);
    const { names } = await run(await plan(param, { keepsGoing: true }));
    assert.equal(names.length, 3, names.join('\n'));
    assert.equal(names[0], TOTAL);
    assert.match(names[1], CRASH);
    assert.match(names[2], /no such price/);
  });

  it('should restart a command too', async () => {
    const { names } = await run(await plan('has=command', { keepsGoing: true }));
    assert.equal(names.length, 2, names.join('\n'));
    assert.equal(names[0], TOTAL);
    assert.match(names[1], CRASH);
  });

  it('should end a crash loop, and report only the crash', async () => {
    const { names, simulated } = await run(await plan('has=crash,every=3', { keepsGoing: true }, '10m'));
    assert.match(names.join('\n'), /^uncaught: .*cart is empty.*$/);
    const restarts = simulated.history.filter(({ f }) => f === 'restarted').length;
    assert.ok(restarts >= 20 && restarts <= 30, `${restarts} restarts`);
  });

  it('should not change a run that stays within its real time', async () => {
    const { scenario, testbed } = await plan('has=nothing');
    const evaluator = createLocalEvaluator(testbed);
    const outcome = await evaluator.evaluate(scenario, { realLimitMs: DEADLINE_MS });
    assert.equal(outcome.valid, true);
    assert.deepEqual(outcome, await evaluator.evaluate(scenario));
  });

  it('should fail a wait only if it was not cut', async () => {
    const waiting = await plan('has=never-done', { recoveryLimitMs: 10_000 }, '200ms');
    assert.deepEqual((await run(waiting)).names, ['invariants: the work is done']);
    const { valid, wasCutShort, harnessFailed } = (await run(waiting, 5000)).outcome;
    assert.deepEqual([valid, wasCutShort, harnessFailed], ['unknown', true, undefined]);
  });

  for (const [trouble, where] of [
    ['polls', /while it made its final .* events, \d+% from (app-\d to db|db to app-\d)/],
    ['immediates', /while it made its final .* events, \d+% in app-\d/],
  ])
    it(`should say where the time went if a worker ${trouble}`, async () => {
      const { outcome } = await run(await plan(`has=${trouble}+never-done`, {}, '100ms'), 500);
      assert.equal(outcome.valid, 'unknown');
      assert.match(outcome.unknown, where);
    });

  it('should cut a start that never ends', async () => {
    const { scenario, testbed } = await plan('has=slow-start');
    const { valid, unknown } = await createLocalEvaluator(testbed).evaluate(scenario, { realLimitMs: 300 });
    assert.equal(valid, 'unknown');
    assert.match(unknown, /while the cluster was starting/);
  });

  it('should repeat a failing run that was cut, and cut it again at its failure', async () => {
    const { scenario, testbed } = await plan('has=total+never-done,every=2', { keepsGoing: true });
    const { simulated, judgement, names } = await run({ scenario, testbed }, 5000);
    assert.deepEqual(names, [TOTAL]);
    const again = await simulate(simulated.scenario, testbed);
    assert.deepEqual([again.checksum, again.history], [simulated.checksum, simulated.history]);
    const earliest = await run({ scenario: await findEarliestCut(simulated, judgement, testbed), testbed });
    assert.deepEqual(earliest.names, [TOTAL]);
    assert.ok(earliest.simulated.history.length < simulated.history.length / 2);
  });

  it('should stop a search in a busy run at SIGTERM, and leave no process', async () => {
    const flags = ['--runtime', 'sim', '--runs', '1', '--param', 'has=immediates+never-done', '--jobs', '1'];
    let child;
    const finished = splitbrain(['explore', TARGET, ...flags, '--out', store.path], {
      started: (one) => (child = one),
    });
    // The keeper of Redis, and the server itself.
    await until(() => listDescendants(child.pid).filter(({ name }) => name.startsWith('redis')).length >= 2);
    const pids = listDescendants(child.pid).map(({ pid }) => pid);
    child.kill('SIGTERM');
    const { code, stdout, stderr } = await finished;
    assert.equal(code, 2, stdout + stderr);
    assert.match(stdout, /^Unknown\s+The search was interrupted/m);
    await until(() => !listProcesses().some(({ pid }) => pids.includes(pid)));
  });
});
