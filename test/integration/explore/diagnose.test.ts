/** The causes of simulated failures, and the events after which nearly all reruns fail. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { HarnessError } from '../../../harness/base/errors.ts';
import { findDecidingEvent } from '../../../harness/explore/diagnose/deciding-event.ts';
import { diagnose } from '../../../harness/explore/diagnose/diagnose.ts';
import { FUTURE_COUNT, WORST_FUTURE, createProgramFuture } from '../../../harness/explore/evaluate/future.ts';
import { poolEvaluator } from '../../../harness/explore/evaluate/pool.ts';
import { judge, simulate } from '../../../harness/explore/evaluate/simulate.ts';
import { toRunWithGuesses } from '../../../harness/explore/shrink/runner.ts';
import { shrink } from '../../../harness/explore/shrink/shrink.ts';
import { fewerChoices } from '../../../harness/explore/shrink/simplify/choices.ts';
import { listUnscheduledTroubles } from '../../../harness/explore/shrink/troubles.ts';
import { readRepro } from '../../../harness/repro/run/repro.ts';
import { simRuntime } from '../../../harness/simulator/runtime.ts';
import { findSymptoms } from '../../../harness/store/results.ts';
import { runsMistake, untruths } from '../../tools/mutants/untruths.ts';
import { ROOT } from '../../support/e2e/cli.ts';
import { scenarioOf, testbedOf } from '../../support/simulate.ts';

const TARGET = join(ROOT, 'test/fixtures/targets/voting-target.ts');
const REPROS = join(ROOT, 'test/fixtures/stored/repros');
/** Some whose certain event runs their mistake. */
const LEADING = /^(hash-ring|load-balancer|two-phase-commit)\./;
/** These repros take seconds, so their variants are left to that command. */
const SLOW = /paxos|mapreduce|dataflow|three-phase|sharded|abd|dfs/;
const FAILURE = { kind: 'one-leader', summary: '' };
const NEVER = () => false;
/** Shrinking stops at once, and the proof has all the time that it needs. */
const ONLY_PROOF = { enoughMs: 0, budgetMs: 600_000 };

const fault = (id, family, node, start) => ({
  id,
  start,
  end: start + 100,
  plan: { family, kind: node, parameters: [node] },
});

describe('diagnosis of a simulated failure', () => {
  let [testbed, pool, scenario] = [];
  const witness = async (small, evaluator = pool) =>
    (await evaluator.evaluate(small, { witness: true })).witnessed;
  const evaluatorOf = ({ modules }) => ({
    width: 1,
    evaluate: (one, extras) => pool.evaluate(one, { ...extras, modules }),
  });

  before(async () => {
    testbed = await testbedOf(TARGET);
    // Counting calls would discard the optimised code of this process, which other tests share.
    pool = poolEvaluator(testbed.modules, { jobs: 1 });
    scenario = {
      ...scenarioOf(testbed, { target: TARGET, seed: 1, timeLimitMs: 9000 }),
      faults: [fault(0, 'pause', 'n2', 200), fault(1, 'kill', 'n3', 1000), fault(2, 'kill', 'n3', 4000)],
      operations: [
        { at: 100, thread: 0, f: 'stand', value: 'n1' },
        { at: 2100, thread: 1, f: 'stand', value: 'n2' },
        { at: 8000, thread: 2, f: 'read', value: null },
      ],
    };
  });
  after(() => pool?.close());

  it('should keep only the fault that is needed, and say between what it fell', async () => {
    const shrunk = await shrink(scenario, FAILURE, pool, { testbed, ...ONLY_PROOF });
    assert.deepEqual([shrunk.isProved, shrunk.scenario.faults], [true, [fault(0, 'kill', 'n3', 1000)]]);
    const { small, faults: needs } = await witness(shrunk.scenario);
    assert.deepEqual(needs, [{ fault: 0, between: ['vote to n1', 'vote to n2'] }]);
    assert.deepEqual(await untruths({ ...small, needs }, shrunk.scenario, testbed), []);
  });

  it('should have a test that notices innocent faults', async () => {
    const { small, faults: needs } = await witness(scenario);
    assert.deepEqual(await untruths({ ...small, needs }, scenario, testbed), [
      'it also fails without: n2 paused',
      'it also fails without: n3 killed',
    ]);
    assert.deepEqual(await untruths({ ...small, needs: [] }, scenario, testbed), [
      'the small run has a fault',
    ]);
  });

  it('should prove nothing by a run that has no verdict, or could not be made', async () => {
    for (const instead of [
      (outcome) => ({ ...outcome, valid: 'unknown', notPassed: [FAILURE.kind] }),
      () => Promise.reject(new HarnessError('no process')),
    ]) {
      const evaluate = (...asked) =>
        pool.evaluate(...asked).then((outcome) => (outcome.valid === false ? outcome : instead(outcome)));
      const shrunk = await shrink(scenario, FAILURE, { width: 1, evaluate }, { testbed, ...ONLY_PROOF });
      assert.equal(shrunk.isProved, false);
    }
  });

  it('should name no cause and no event without time for the experiments', async () => {
    const { diagnosis } = await diagnose(scenario, FAILURE, pool, { testbed, budgetMs: 0 });
    assert.deepEqual([diagnosis.operations, diagnosis.needs, diagnosis.certain], [3, undefined, undefined]);
  });

  it('should say nothing about a run that is different each time', async () => {
    let runs = 0;
    const evaluate = async (...asked) => ({ ...(await pool.evaluate(...asked)), checksum: String(runs++) });
    const { diagnosis } = await diagnose(scenario, FAILURE, { width: 1, evaluate }, { testbed, budgetMs: 0 });
    assert.equal(diagnosis, undefined);
  });

  it('should find the event seconds before the wrong read, with its handler, its messages and the states', async () => {
    const { event, earlier, states, futures } = await findDecidingEvent(
      scenario,
      await witness(scenario),
      pool,
      NEVER,
    );
    const brief = ({ node, name, from, code }) => [node, name, from, code[0].source.lines[0].trim()];
    assert.deepEqual(earlier.map(brief), [
      ['n2', undefined, undefined, 'start({ network, clients, timers }) {'],
      ['n2', 'stand', undefined, 'stand() {'],
      ['n3', 'ask', 'n2', 'function onAsk(from: string): void {'],
    ]);
    assert.deepEqual(brief(event), ['n2', 'vote', 'n3', 'function onVote(): void {']);
    assert.equal((event.time / 1e9).toFixed(1), '2.1');
    assert.deepEqual(futures, { drawn: 8, before: 4, after: 8 });
    assert.deepEqual(states.slice(1), [
      { node: 'n2', status: { role: '"<b>leader</b>"', vote: '""' }, before: { role: '"follower"' } },
      { node: 'n3', status: { role: '"follower"', vote: '"n2"' }, before: {} },
    ]);
  });

  const certainIn = async (small) => {
    const evaluator = evaluatorOf(await testbedOf(small.target));
    return findDecidingEvent(small, await witness(small, evaluator), evaluator, NEVER);
  };

  it('should find the message that a paused node handles when it goes on', async () => {
    const { event } = await certainIn({
      ...scenario,
      faults: [
        scenario.faults[1],
        fault(2, 'pause', 'n3', 2090),
        { ...fault(3, 'pause', 'n2', 2150), end: 3000 },
      ],
    });
    assert.deepEqual([event.node, event.name, Math.floor(event.time / 1e9)], ['n2', 'vote', 3]);
  });

  it('should end the worst future, although the nemesis waits for a node to run out of memory', async () => {
    const eaten = { ...scenario, faults: [fault(0, 'memory', 'n3', 1000)] };
    const { faults, simulatedMs } = await pool.evaluate(eaten, {
      future: { kept: 60, number: WORST_FUTURE, isEndless: true },
    });
    assert.match(faults.join(), /memory/);
    assert.ok(simulatedMs < 100_000);
  });

  it('should not blame the next turn, if something else has decided', async () => {
    const witnessed = await witness(scenario);
    const turns = witnessed.turns.filter(({ what }) => what === 'timer');
    assert.equal(await findDecidingEvent(scenario, { ...witnessed, turns }, pool, NEVER), undefined);
  });

  it('should name no event after which more than one future escapes', async () => {
    const witnessed = await witness(scenario);
    const escaping = (count) => ({
      width: 1,
      evaluate: async (one, extras) =>
        extras.future?.number >= FUTURE_COUNT - count ? {} : pool.evaluate(one, extras),
    });
    assert.equal(
      (await findDecidingEvent(scenario, witnessed, escaping(1), NEVER)).futures.after,
      FUTURE_COUNT - 1,
    );
    assert.equal(await findDecidingEvent(scenario, witnessed, escaping(2), NEVER), undefined);
  });

  it('should show what a node has forgotten in a restart', async () => {
    const small = readRepro(join(REPROS, 'raft.volatile-vote.json')).scenario;
    const evaluator = evaluatorOf(await testbedOf(small.target));
    const restart = (await witness(small, evaluator)).turns.find(({ what }) => what === 'start');
    const { event, states } = (await evaluator.evaluate(small, { witness: restart.number })).sighting;
    assert.deepEqual([event.what, states[0].before.epoch, states[0].status.epoch], ['start', '1', '0']);
  });

  it('should keep a run up to the moment, and give it different futures', async () => {
    const eventsOf = async (options) => {
      const events = [];
      await simulate(scenario, testbed, { ...options, journal: { event: (_, sum) => events.push(sum) } });
      return events;
    };
    const [kept, own, ends] = [60, await eventsOf({}), new Set()];
    for (let number = 0; number < FUTURE_COUNT; number++) {
      const events = await eventsOf({
        future: createProgramFuture({ kept, number, isEndless: false }, scenario),
      });
      assert.deepEqual(events.slice(0, kept), own.slice(0, kept));
      ends.add(events.at(-1));
    }
    assert.equal(ends.size, FUTURE_COUNT);
  });

  it('should shrink a long run from its evidence, without repeating it', async () => {
    const { operations: _operations, ...long } = { ...scenario, rate: 100 };
    const run = await simulate(long, testbed);
    const judged = await judge(run, testbed, 60_000);
    const { checker, problems } = judged.checks.find(({ valid }) => valid === false);
    const evidence = { ...run, checker, problems, kind: 'program' };
    const tried = [];
    const evaluator = { width: 1, evaluate: (one, extras) => tried.push(one) && pool.evaluate(one, extras) };
    const failed = {
      failure: FAILURE,
      symptoms: findSymptoms(judged),
      operations: run.history.filter(({ type }) => type === 'invoke').length,
      faults: run.faults,
    };
    const stored = toRunWithGuesses(long, { ...failed, evidence }, simRuntime);
    // The clock starts when a guess has been accepted, so that only the proof follows.
    let accepted = 0;
    const clock = { enoughMs: 1, now: () => accepted, progress: (state) => ({ accepted } = state) };
    const { outcome } = await shrink(long, FAILURE, evaluator, { testbed, stored, ...ONLY_PROOF, ...clock });
    assert.deepEqual(outcome.faults, ['n3 killed']);
    assert.ok(tried[0].operations.length < 10);
    assert.ok(tried.every(({ timeLimitMs }) => timeLimitMs < long.timeLimitMs));
  });

  it('should drop no field of the habits that a repro must have', () => {
    const offers = [...fewerChoices({ ...scenario, habits: { untilMs: 5, mixMs: 1 } })];
    assert.deepEqual(
      offers.map((offer) => offer.scenario.habits),
      [undefined, { untilMs: 5 }],
    );
  });

  for (const name of readdirSync(REPROS).filter((file) => !SLOW.test(file))) {
    const leads = LEADING.test(name);
    it(`should prove the causes of ${name}${leads ? ', and lead to its mistake' : ''}`, async () => {
      const stored = readRepro(join(REPROS, name));
      const own = await testbedOf(stored.scenario.target);
      const evaluator = evaluatorOf(own);
      const { failure } = await evaluator.evaluate(stored.scenario);
      const shrunk = await shrink(stored.scenario, failure, evaluator, { testbed: own, ...ONLY_PROOF });
      const witnessed = await witness(shrunk.scenario, evaluator);
      const needs = [...witnessed.faults, ...listUnscheduledTroubles(shrunk.scenario)];
      assert.equal(shrunk.isProved, true);
      assert.deepEqual(await untruths({ ...witnessed.small, needs }, shrunk.scenario, own), []);
      if (!leads) return;
      const { event } = await findDecidingEvent(shrunk.scenario, witnessed, evaluator, NEVER);
      assert.ok(runsMistake(event));
    });
  }
});
