/**
 * Evaluates scenarios in other processes. The outcomes are the same as in this process, and a process that ends fails
 * only its scenario.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UsageError } from '../../../harness/base/errors.ts';
import type { Evaluator } from '../../../harness/explore/evaluate/evaluate.ts';
import { createLocalEvaluator } from '../../../harness/explore/evaluate/local-evaluator.ts';
import { CRASH, RUN_AWAY } from '../../../harness/explore/evaluate/death.ts';
import { poolEvaluator, type PoolOptions } from '../../../harness/explore/evaluate/pool.ts';
import type { Scenario } from '../../../harness/repro/run/scenario.ts';
import { moduleBeside } from '../../../harness/base/module-url.ts';
import { MARKER } from '../../fixtures/targets/fatal-target.ts';
import { testbedOf, scenarioOf } from '../../support/simulate.ts';
import { skip } from '../../support/skip.ts';
import { DEADLINE_MS, until } from '../../support/until.ts';

const FATAL = moduleBeside(import.meta.url, '../../fixtures/targets/fatal-target');
const RUMOURS = moduleBeside(import.meta.url, '../../fixtures/targets/rumour-target');
const testbed = await testbedOf(FATAL);

function scenario(workload: string): Scenario {
  return scenarioOf(testbed, {
    seed: 1,
    target: FATAL,
    workload,
    nemesis: 'none',
    timeLimitMs: 500,
    rate: 100,
  });
}

/** Child processes of this process. */
function children(): string[] {
  const listed = execFileSync('ps', ['-eo', 'ppid,args'], { encoding: 'utf8' }).split('\n');
  return listed.filter((line) => line.includes('pool-worker') && line.trim().startsWith(`${process.pid} `));
}

describe('a pool of evaluating processes', function () {
  let pool: Evaluator;
  const start = (options: PoolOptions = {}): Evaluator =>
    (pool = poolEvaluator(testbed.modules, { jobs: 1, ...options }));
  afterEach(() => pool.close());

  it('should give the same outcomes as an evaluation in this process, with any number of processes', async () => {
    const raft = await testbedOf('raft');
    pool = poolEvaluator(raft.modules, { jobs: 2 });
    const here = createLocalEvaluator(raft);
    const scenarios = [1, 2, 3].map((seed) => scenarioOf(raft, { seed, timeLimitMs: 2000, rate: 20 }));
    const outcomes = await Promise.all(scenarios.map((one) => pool.evaluate(one, { features: true })));
    for (const [index, one] of scenarios.entries())
      assert.deepEqual(outcomes[index], await here.evaluate(one, { features: true }));
    assert.equal(new Set(outcomes.map(({ checksum }) => checksum)).size, scenarios.length);
    assert.ok(outcomes.every(({ features }) => features.length > 10));
  });

  it('should distinguish a violation from a correct run', async () => {
    start();
    assert.equal((await pool.evaluate(scenario('fine'))).failure, undefined);
    const { valid, failure } = await pool.evaluate(scenario('wrong'));
    assert.deepEqual(
      { valid, failure },
      { valid: false, failure: { kind: 'wrong', summary: 'wrong as ever' } },
    );
  });

  it('should count a dead process as a failure of its scenario, and continue with another process', async () => {
    start();
    const [before, fatal, after] = await Promise.all(
      ['fine', 'leaving', 'fine'].map((name) => pool.evaluate(scenario(name))),
    );
    assert.equal(fatal?.valid, false);
    assert.equal(fatal.failure?.kind, CRASH);
    assert.match(fatal.failure.summary, /exit code 7/);
    assert.equal(before?.valid, true);
    assert.deepEqual(after, before);
  });

  it('should try a second time first, because something else may have killed the process', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'splitbrain-test-'));
    process.env[MARKER] = join(directory, 'left');
    try {
      start();
      assert.equal((await pool.evaluate(scenario('leaving-once'))).valid, true);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });

  it('should count it as a failure if a process exceeds its memory limit', async () => {
    start({ heapMib: 64 });
    const { failure } = await pool.evaluate(scenario('hoarding-in-run'));
    assert.equal(failure?.kind, CRASH);
    assert.match(failure.summary, /heap/);
  });

  it('should give no verdict if it is a checker that exceeds the memory limit', async () => {
    start({ heapMib: 64 });
    const { valid, failure, unknown } = await pool.evaluate(scenario('hoarding'));
    assert.deepEqual([valid, failure], ['unknown', undefined]);
    assert.match(unknown, /ran out of memory\. Use a machine/);
  });

  it("should fit its processes and their heaps into a container's memory", () => {
    const real = Reflect.get(process, 'constrainedMemory');
    process.constrainedMemory = () => 2 ** 30;
    try {
      start({ jobs: 8 });
    } finally {
      process.constrainedMemory = real;
    }
    const heaps = children().map((line) => /max-old-space-size=(\d+)/.exec(line)[1]);
    assert.deepEqual(heaps, ['224', '224']);
  });

  it('should name a call of process.exit(), and continue', async () => {
    start();
    const message = /fatal-target\.ts:\d+ calls process\.exit/;
    await assert.rejects(pool.evaluate(scenario('exiting')), { name: 'UsageError', message });
    assert.equal((await pool.evaluate(scenario('fine'))).valid, true);
  });

  it('should end a process that does not answer', async () => {
    // Long enough for a replacement to start on a busy machine.
    start({ stallMs: 5000 });
    const { failure } = await pool.evaluate(scenario('waiting'));
    assert.equal(failure?.kind, RUN_AWAY);
    assert.match(failure.summary, /did not respond within/);
    assert.equal((await pool.evaluate(scenario('fine'))).valid, true);
  });

  it('should not fail a run that was cut short by a check that needs its end', async () => {
    start();
    const { valid, unknown } = await pool.evaluate({ ...scenario('wrong'), eventLimit: 50 });
    assert.equal(valid, 'unknown');
    assert.match(unknown, /^the run was out of real time while the clients were working/);
  });

  it('should give no verdict if the checks outlast the real time limit, and say which run is slow', async () => {
    start();
    assert.equal(pool.describeSlowRun(), undefined);
    const evaluating = pool.evaluate(scenario('waiting'), { realLimitMs: 0 });
    await until(() => pool.describeSlowRun());
    assert.match(pool.describeSlowRun(), /^seed 1 has taken/);
    assert.partialDeepStrictEqual(await evaluating, { valid: 'unknown', wasCutShort: true });
    assert.equal((await pool.evaluate(scenario('fine'), { realLimitMs: DEADLINE_MS })).valid, true);
  });

  it('should wait for a process that is starved, and end one that computes for ever', async function () {
    if (process.platform !== 'linux') skip(this, 'needs Linux');
    start({ stallMs: 2500 });
    assert.equal((await pool.evaluate(scenario('starving'))).valid, true);
    assert.equal((await pool.evaluate(scenario('spinning'))).failure?.kind, RUN_AWAY);
  });

  it('should name a node whose code never returns', async () => {
    const rumours = await testbedOf(RUMOURS);
    pool = poolEvaluator(rumours.modules, { jobs: 1 });
    const calm = { seed: 1, target: RUMOURS, workload: 'spin', nemesis: 'none', timeLimitMs: 500, rate: 10 };
    const { failure } = await pool.evaluate({ ...scenarioOf(rumours, calm), variant: 'run-away' });
    assert.equal(failure?.kind, RUN_AWAY);
    assert.match(failure.summary, /^n\d is blocking the event loop.*run-away-node\.ts/);
  });

  it('should name the place of a mistake in the target, and continue', async () => {
    start();
    await assert.rejects(pool.evaluate(scenario('throwing')), {
      name: 'UsageError',
      message: /throwing threw: no operations \(at .*fatal-target\.ts:\d+\)/,
    });
    assert.equal((await pool.evaluate(scenario('fine'))).valid, true);
  });

  it('should refuse a scenario that cannot be run', async () => {
    start();
    await assert.rejects(pool.evaluate({ ...scenario('fine'), workload: 'none' }), UsageError);
    assert.equal((await pool.evaluate(scenario('fine'))).valid, true);
  });

  it('should leave no process and no pending promise behind', async () => {
    start({ jobs: 2 });
    const settled = Promise.allSettled(
      ['waiting', 'waiting', 'fine'].map((name) => pool.evaluate(scenario(name))),
    );
    assert.equal(children().length, 2);
    await pool.close();
    assert.deepEqual(children(), []);
    for (const one of await settled) assert.equal(one.status, 'rejected');
  });
});
