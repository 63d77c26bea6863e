import assert from 'node:assert/strict';
import { setImmediate as turn } from 'node:timers/promises';
import type { Evaluator, Failure, Outcome } from '../../../../../harness/explore/evaluate/evaluate.ts';
import type { Scenario } from '../../../../../harness/repro/run/scenario.ts';
import { failsAlike } from '../../../../../harness/explore/shrink/same-failure.ts';
import type { ShrinkProgress } from '../../../../../harness/explore/shrink/session.ts';
import { type ShrinkOptions, shrink } from '../../../../../harness/explore/shrink/shrink.ts';
import { buildShrunkRepro } from '../../../../../harness/explore/shrink/shrunk-repro.ts';
import { faults } from '../../../../../nemesis/index.ts';
import raft from '../../../../../targets/raft/target.ts';
import { judgedBy, madeUp, outcomeOf } from '../scenarios.ts';

const FAILURE: Failure = { kind: 'linearizable', summary: 'made up' };
const OPTIONS: ShrinkOptions = { testbed: { families: faults, target: raft }, budgetMs: 600_000 };

/** Fails as long as two certain operations and a partition remain. */
function needed({ operations = [], faults: planned }: Scenario): boolean {
  const at = (index: number): boolean => operations.some(({ at: time }) => Math.floor(time / 100) === index);
  return at(31) && at(90) && planned.some(({ plan }) => plan.family === 'partition');
}

/** Answers after a turn of the event loop, and counts the evaluations. */
class Counting implements Evaluator {
  readonly width: number;
  readonly texts: string[] = [];
  most = 0;
  #underWay = 0;

  constructor(width: number) {
    this.width = width;
  }

  async evaluate(scenario: Scenario): Promise<Outcome> {
    this.texts.push(JSON.stringify(scenario));
    this.most = Math.max(this.most, ++this.#underWay);
    await turn();
    this.#underWay--;
    return outcomeOf(scenario, needed(scenario) ? FAILURE.kind : undefined);
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

describe('shrink', () => {
  it('should keep only the parts that the failure needs', async () => {
    const { scenario, outcome, finished } = await shrink(madeUp('1'), FAILURE, judgedBy(needed), OPTIONS);
    assert.ok(needed(scenario));
    assert.equal(scenario.operations?.length, 2);
    assert.equal(scenario.faults.length, 1);
    assert.deepEqual(scenario.nodes, ['n1']);
    assert.equal(outcome.operations, 2);
    assert.equal(finished, true);
  });

  it('should remove final operations only if the failing checker allows it', async () => {
    const reads = [1, 2, 3].map((key) => ({ at: 0, thread: 0, f: 'read', value: null, key }));
    const evaluate = (scenario: Scenario): Promise<Outcome> => {
      const operations = [...(scenario.operations ?? []), ...(scenario.final ? reads : [])];
      const outcome = outcomeOf(
        scenario,
        operations.some(({ f }) => f === 'read') ? FAILURE.kind : undefined,
      );
      const unrolled = { ...scenario, operations, final: false };
      return Promise.resolve({ ...outcome, operations: operations.length, unrolled });
    };
    for (const needsNoFinal of [true, false]) {
      const checkers = [{ name: FAILURE.kind, needsNoFinal, check: () => assert.fail() }];
      const options = {
        ...OPTIONS,
        testbed: { families: faults, target: { ...raft, checkers, workloads: [] } },
      };
      const { scenario, outcome } = await shrink(
        madeUp('1'),
        FAILURE,
        { ...judgedBy(needed), evaluate },
        options,
      );
      assert.deepEqual([scenario.final, outcome.operations], needsNoFinal ? [false, 1] : [true, 3]);
    }
  });

  for (const [without, changes, expected] of [
    ['passes', {}, true],
    ['leaves another check undecided', { valid: 'unknown', notPassed: ['stats'] }, true],
    ['leaves the failing check undecided', { valid: 'unknown', notPassed: [FAILURE.kind] }, false],
    ['cannot be made', { valid: 'unknown', harnessFailed: true }, false],
  ] as const) {
    it(`should ${expected ? '' : 'not '}call a fault needed if the run without it ${without}`, async () => {
      const evaluate = (scenario: Scenario) =>
        Promise.resolve(
          scenario.faults.length > 0
            ? outcomeOf(scenario, FAILURE.kind)
            : { ...outcomeOf(scenario, undefined), ...changes },
        );
      const shrunk = await shrink(madeUp('1'), FAILURE, { ...judgedBy(needed), evaluate }, OPTIONS);
      assert.deepEqual(
        [shrunk.finished, buildShrunkRepro(shrunk, FAILURE).shrunk.finished],
        [true, expected],
      );
    });
  }

  it('should write out operations later if the whole run does not fail with them', async () => {
    const { operations = [], ...generated } = madeUp('1');
    // Fails with generated operations, and with written ones only in a short run.
    const judge = judgedBy(
      (scenario) =>
        needed({ operations, ...scenario }) &&
        (scenario.operations === undefined ? scenario.timeLimitMs > 9100 : scenario.timeLimitMs < 15_000),
    );
    const evaluator: Evaluator = {
      ...judge,
      evaluate: async (scenario) => ({
        ...(await judge.evaluate(scenario)),
        recorded: { operations, ...scenario },
      }),
    };
    const { scenario, finished } = await shrink(generated, FAILURE, evaluator, OPTIONS);
    assert.equal(scenario.operations?.length, 2);
    assert.equal(finished, true);
  });

  it('should give the same result with two busy processes as with one, and evaluate nothing twice', async () => {
    const [one, two] = [new Counting(1), new Counting(2)];
    const first = await shrink(madeUp('2'), FAILURE, one, OPTIONS);
    const second = await shrink(madeUp('2'), FAILURE, two, OPTIONS);
    assert.deepEqual(second.scenario, first.scenario);
    assert.equal(one.most, 1);
    assert.equal(two.most, 2);
    for (const { texts } of [one, two]) {
      assert.equal(new Set(texts).size, texts.length);
    }
  });

  it('should not accept a failure of another kind', async () => {
    const other: Evaluator = {
      ...judgedBy(needed),
      evaluate: (scenario) => {
        const kind = scenario.nodes.length < 5 ? 'election-safety' : FAILURE.kind;
        return Promise.resolve(outcomeOf(scenario, needed(scenario) ? kind : undefined));
      },
    };
    const { scenario } = await shrink(madeUp('1'), FAILURE, other, OPTIONS);
    assert.equal(scenario.nodes.length, 5);
    assert.equal(scenario.operations?.length, 2);
  });

  /** Judges by `needed`, and changes the outcomes of the runs that fail. */
  function failingWith(change: (scenario: Scenario) => Partial<Outcome>): Evaluator {
    const judge = judgedBy(needed);
    return {
      ...judge,
      evaluate: async (scenario) => ({
        ...(await judge.evaluate(scenario)),
        ...(needed(scenario) && change(scenario)),
      }),
    };
  }

  for (const [checker, kind, isKnown, nodes] of [
    ['linearizable', 'never read', false, 5],
    ['linearizable', 'stale read', false, 1],
    ['linearizable', 'stale read', true, 5],
    ['assertions', 'stale read', false, 5],
    ['assertions', 'lost write', false, 1],
  ] as const) {
    const what = `${nodes === 1 ? '' : 'not '}accept ${isKnown ? 'the known ' : ''}"${checker}: ${kind}"`;
    it(`should ${what} for a run with a lost write and a stale read`, async () => {
      const failure = { ...FAILURE, kind: checker };
      const evaluator = failingWith((scenario) => {
        const kinds = scenario.nodes.length < 5 ? [kind] : ['lost write', 'stale read'];
        return { failure, isKnown, symptoms: { kinds, names: kinds, sentence: '' } };
      });
      const { scenario } = await shrink(madeUp('1'), failure, evaluator, OPTIONS);
      assert.deepEqual([scenario.nodes.length, scenario.operations?.length], [nodes, 2]);
    });
  }

  it('should accept a loss for diverging reads only while the reads still diverge', () => {
    const failing = (...kinds) => ({
      valid: false,
      failure: { kind: 'stream-order' },
      symptoms: { kinds, names: kinds.map((kind) => `stream-order: ${kind}`) },
    });
    assert.ok(failsAlike(failing('lost message', 'diverging read'), failing('diverging read')));
    assert.ok(!failsAlike(failing('lost message'), failing('diverging read')));
  });

  it('should keep the final operations, and take no step that only makes them more', async () => {
    const evaluator = failingWith(({ operations = [], settings }) => ({
      operations: operations.length + ('constant' in settings.latencyMs ? 9 : 1),
    }));
    const { scenario, outcome } = await shrink(madeUp('1'), FAILURE, evaluator, OPTIONS);
    assert.deepEqual([scenario.final, outcome.operations, scenario.settings.delays], [true, 3, []]);
  });

  it('should name the types of late messages that the failure needs, and list them with the faults', async () => {
    const rule = {
      types: { share: 1, seed: 0 },
      chance: 1,
      everyMs: 1,
      mostMs: 9,
      copies: false,
      untilMs: 9,
    };
    const first = { ...madeUp('1'), settings: { ...madeUp('1').settings, late: [rule] } };
    const judge = judgedBy(({ settings: { late = [] } }) =>
      late.some(({ types }) => !Array.isArray(types) || types.includes('vote')),
    );
    const evaluate = async (scenario: Scenario): Promise<Outcome> => ({
      ...(await judge.evaluate(scenario)),
      messageTypes: ['ack', 'vote'],
    });
    const shrunk = await shrink(first, FAILURE, { ...judge, evaluate }, OPTIONS);
    assert.deepEqual(buildShrunkRepro(shrunk, FAILURE).shrunk?.faults, ['late messages: vote']);
  });

  it('should skip candidates that cannot be run, but refuse a first scenario that cannot', async () => {
    const failing = (what: (scenario: Scenario) => boolean): Evaluator => ({
      ...judgedBy(needed),
      evaluate: (scenario) =>
        what(scenario) ? Promise.reject(new Error('did not start')) : judgedBy(needed).evaluate(scenario),
    });
    const { scenario } = await shrink(
      madeUp('1'),
      FAILURE,
      failing(({ nodes }) => nodes.length < 3),
      OPTIONS,
    );
    assert.equal(scenario.nodes.length, 3);
    await assert.rejects(
      shrink(
        madeUp('1'),
        FAILURE,
        failing(() => true),
        OPTIONS,
      ),
      /did not start/,
    );
  });

  it('should refuse a scenario that does not fail', async () => {
    await assert.rejects(
      shrink(
        madeUp('1'),
        FAILURE,
        judgedBy(() => false),
        OPTIONS,
      ),
      /did not reproduce its failure: linearizable/,
    );
  });

  it('should return the best result so far when it is interrupted, and report that', async () => {
    const controller = new AbortController();
    const progress = ({ scenario }: ShrinkProgress): void => {
      if ((scenario.operations?.length ?? 0) < 100) controller.abort();
    };
    const { signal } = controller;
    const options = { ...OPTIONS, signal, progress };
    const { scenario, finished } = await shrink(madeUp('1'), FAILURE, judgedBy(needed), options);
    const left = scenario.operations?.length ?? 0;
    assert.ok(left < 100 && left > 2, `${left} operations`);
    assert.ok(needed(scenario));
    assert.equal(finished, false);
  });

  it('should return the best result so far when the budget is spent', async () => {
    const { scenario, finished } = await shrink(madeUp('1'), FAILURE, new Counting(1), {
      ...OPTIONS,
      budgetMs: 1,
    });
    assert.ok(needed(scenario));
    assert.equal(finished, false);
  });

  it('should measure the budget on the given clock, and record that it was spent', async () => {
    const shrinkFor = async (runs) => {
      const evaluator = new Counting(1);
      const options = { ...OPTIONS, budgetMs: runs, now: () => evaluator.texts.length };
      const shrunk = await shrink(madeUp('1'), FAILURE, evaluator, options);
      return [shrunk.tried <= runs, buildShrunkRepro(shrunk, FAILURE).shrunk.stoppedEarly];
    };
    assert.deepEqual(await shrinkFor(5), [true, true]);
    assert.deepEqual(await shrinkFor(1e9), [true, undefined]);
  });

  it('should follow the evidence of a run to a failure that no removal reaches', async () => {
    const given = madeUp('1');
    const history = given.operations.flatMap(({ at, thread, ...call }, place) => [
      { ...call, index: 2 * place, process: thread, type: 'invoke', time: at * 1e6 },
      { ...call, index: 2 * place + 1, process: thread, type: 'ok', time: (at + 1) * 1e6 },
    ]);
    const judge = judgedBy(
      (one) => one === given || one.operations.map(({ value }) => value).join() === '70,120',
    );
    const count = async (problems) => {
      const evidence = { history, problems, startedMs: 0, checker: FAILURE.kind, kind: 'program' };
      let runs = 0;
      const evaluate = async (scenario, extras) => {
        runs++;
        const isWanted = scenario === given && extras.evidence === FAILURE.kind;
        return { ...(await judge.evaluate(scenario)), ...(isWanted && { evidence }) };
      };
      const options = { ...OPTIONS, budgetMs: 100, now: () => runs };
      return (await shrink(given, FAILURE, { ...judge, evaluate }, options)).scenario.operations.length;
    };
    const cited = { title: 'Stale', explanation: '', operations: [140], culprit: 240 };
    assert.deepEqual([await count([cited]), await count([])], [2, 200]);
  });

  it('should report its progress, which never decreases', async () => {
    const seen: ShrinkProgress[] = [];
    await shrink(madeUp('1'), FAILURE, judgedBy(needed), {
      ...OPTIONS,
      progress: (state) => void seen.push(state),
    });
    const [first] = seen;
    assert.equal(first?.scenario.operations?.length, 200);
    for (const [index, state] of seen.entries()) {
      const before = seen[index - 1];
      if (before === undefined) continue;
      assert.ok(state.tried >= before.tried && state.accepted >= before.accepted);
      assert.ok((state.scenario.operations?.length ?? 0) <= (before.scenario.operations?.length ?? 0));
    }
    assert.ok((seen.at(-1)?.tried ?? 0) > (seen.at(-1)?.accepted ?? 0));
  });
});
