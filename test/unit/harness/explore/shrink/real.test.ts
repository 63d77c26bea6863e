/** Shrinking of failures that do not show every time, on invented clusters with a clock of their own. */
import assert from 'node:assert/strict';
import { UsageError } from '../../../../../harness/base/errors.ts';
import { createRandom } from '../../../../../harness/base/random.ts';
import { shrink } from '../../../../../harness/explore/shrink/shrink.ts';
import { measureLengthMs } from '../../../../../harness/explore/shrink/simplify/timeline.ts';
import { madeUp, outcomeOf } from '../scenarios.ts';

const FIRST = { ...madeUp('1'), progressLimitMs: 0 };
const KIND = 'linearizable';
const START_MS = 1000;

/** The bug needs the write of 120, and a kill. */
const hasBug = ({ operations, faults }): boolean =>
  operations.some(({ value }) => value === 120) && faults.some(({ plan }) => plan.family === 'kill');

/** @param outcomeFor gets the scenario, whether its cluster is fresh, and a seeded random source */
async function shrunkBy(
  outcomeFor,
  {
    scenario: given = FIRST,
    seed = '1',
    budgetMs = 3_600_000,
    guesses = [],
    keeps = false,
    signal,
    judges,
  } = {},
) {
  const random = createRandom(seed);
  const tried = [];
  let now = 0;
  const evaluate = async (scenario, { needsFreshCluster }) => {
    const isFresh = needsFreshCluster || !keeps;
    now += START_MS + measureLengthMs(scenario);
    tried.push(scenario);
    const { recorded: _recorded, ...outcome } = await outcomeFor(scenario, isFresh, random);
    return { ...outcome, isShared: !isFresh, hasJudged: judges?.(scenario) };
  };
  const { recorded: _recorded, ...failed } = outcomeOf(given, KIND);
  const stored = {
    scenario: given,
    outcome: { ...failed, families: given.faults.map(({ plan }) => plan.family), hasJudged: judges?.(given) },
    guesses: guesses.map((scenario) => ({ scenario, rank: 1, tries: 2 })),
  };
  const options = { testbed: {}, runtime: { name: 'process' }, stored, budgetMs, signal, now: () => now };
  return { ...(await shrink(given, failed.failure, { width: 1, evaluate }, options)), tried, now };
}

const failing = (fails) => (scenario, isFresh, random) =>
  outcomeOf(scenario, fails(scenario, isFresh, random) ? KIND : undefined);
const sizeOf = ({ operations, faults }) => [operations.length, faults.length];

describe('shrinking on real clusters', () => {
  it('should leave only the cause, without idle time, and measure it', async () => {
    const { scenario, fails, finished, needsEachFault } = await shrunkBy(failing(hasBug));
    assert.deepEqual([sizeOf(scenario), fails], [[1, 1], { times: 5, of: 5 }]);
    assert.ok(finished && needsEachFault && hasBug(scenario));
    assert.ok(measureLengthMs(scenario) < 1500, `${measureLengthMs(scenario)} ms`);
  });

  it('should shrink a failure that shows in half of the runs, and say how often it did', async () => {
    const halfOfThem = failing((scenario, _, random) => hasBug(scenario) && random.chance(0.5));
    const counts = new Set();
    for (let seed = 0; seed < 10; seed++) {
      const { scenario, fails } = await shrunkBy(halfOfThem, { seed: String(seed) });
      assert.ok(
        hasBug(scenario) && scenario.operations.length <= 3 && scenario.faults.length <= 2,
        `seed ${seed}`,
      );
      counts.add(fails.times);
    }
    assert.ok(counts.size > 1 && !counts.has(0));
  });

  it('should keep the fewest steps that fail', async () => {
    const withSteps = (count) => ({
      ...FIRST,
      operations: undefined,
      steps: {},
      faults: FIRST.faults.slice(0, count),
    });
    const given = { scenario: withSteps(3), guesses: [0, 1, 2].map(withSteps) };
    const countLeft = async (needed) =>
      (
        await shrunkBy(
          failing(({ faults }) => faults.length >= needed),
          given,
        )
      ).scenario.faults.length;
    assert.deepEqual([await countLeft(2), await countLeft(Infinity)], [2, 3]);
  });

  it('should replace steps by a guessed list of operations, if that list fails too', async () => {
    const inSteps = { ...FIRST, operations: undefined, steps: {}, faults: [] };
    const given = { scenario: inSteps, guesses: [{ ...FIRST, faults: [] }] };
    const isLeftInSteps = async (fails) =>
      (await shrunkBy(failing(fails), given)).scenario.steps !== undefined;
    assert.equal(await isLeftInSteps(() => true), false);
    assert.equal(await isLeftInSteps(({ steps }) => steps !== undefined), true);
  });

  it('should give a rarer failure more tries', async () => {
    const scenario = { ...FIRST, operations: FIRST.operations.slice(0, 1), faults: [] };
    const countTries = async (failsEvery) => {
      let reruns = 0;
      const { tried } = await shrunkBy(
        failing((one) => one === scenario && reruns++ % failsEvery === 0),
        { scenario },
      );
      return tried.filter(({ operations }) => operations.length === 0).length;
    };
    assert.deepEqual([await countTries(1), await countTries(3)], [2, 6]);
  });

  it('should need far fewer runs with a guess', async () => {
    const kill = FIRST.faults.find(({ plan }) => plan.family === 'kill');
    const guess = { ...FIRST, operations: FIRST.operations.slice(119, 122), faults: [kill] };
    const [led, blind] = [
      await shrunkBy(failing(hasBug), { guesses: [guess] }),
      await shrunkBy(failing(hasBug)),
    ];
    assert.equal(led.tried[0], guess);
    assert.deepEqual(sizeOf(led.scenario), [1, 1]);
    assert.ok(led.now < blind.now / 2, `${led.now} ms and ${blind.now} ms`);
  });

  it('should not call a fault needed that a guess has added', async () => {
    const plan = { family: 'slow-link', kind: 'n1', parameters: { delayMs: 400, nodes: ['n1'] } };
    const fault = { id: 0, start: 0, end: 500, plan };
    const guess = { ...FIRST, operations: FIRST.operations.slice(0, 1), faults: [fault] };
    const isSlowOrBusy = failing(({ operations, faults }) => faults.length > 0 || operations.length > 100);
    const shrinkWith = async (faults) => {
      const shrunk = await shrunkBy(isSlowOrBusy, { scenario: { ...FIRST, faults }, guesses: [guess] });
      return [sizeOf(shrunk.scenario)[1], shrunk.finished, shrunk.needsEachFault];
    };
    assert.deepEqual(await shrinkWith([]), [1, true, false]);
    assert.deepEqual(await shrinkWith([fault]), [1, true, true]);
  });

  it('should not cut short a delay of statements in a short run, as it does other faults', async () => {
    const operations = [{ ...FIRST.operations[0], at: 250 }];
    const needsBoth = failing((scenario) => !sizeOf(scenario).includes(0));
    const findEnd = async (kind) => {
      const faults = [{ id: 0, start: 0, end: 1250, plan: { family: 'statements', kind, parameters: null } }];
      const { scenario } = await shrunkBy(needsBoth, { scenario: { ...FIRST, operations, faults } });
      return scenario.faults[0].end;
    };
    assert.deepEqual([await findEnd('delay'), await findEnd('reply')], [1250, 550]);
  });

  it('should not believe a failure that only old data causes', async () => {
    const withOldData = failing((scenario, isFresh) => !isFresh || hasBug(scenario));
    const { scenario } = await shrunkBy(withOldData, { keeps: true });
    assert.ok(hasBug(scenario));
    assert.deepEqual(sizeOf(scenario), [1, 1]);
  });

  it('should keep an operation that prepares the system, without which a correct one fails', async () => {
    const topology = { at: 0, thread: 0, f: 'topology', value: null };
    const scenario = { ...FIRST, operations: [topology, ...FIRST.operations] };
    const isUnprepared = ({ operations }): boolean => operations[0]?.f !== 'topology';
    const shrunk = await shrunkBy(
      failing((one) => isUnprepared(one) || hasBug(one)),
      { scenario },
    );
    assert.deepEqual(
      shrunk.scenario.operations.map(({ value }) => value),
      [null, 120],
    );
  });

  const hasSecond = ({ operations }): boolean => operations.some(({ value }) => value === 110);
  const valuesOf = ({ scenario }) => scenario.operations.map(({ value }) => value);

  it('should keep what its check needs to pass the mended system', async () => {
    assert.deepEqual(valuesOf(await shrunkBy(failing(hasBug), { judges: hasSecond })), [110, 120]);
  });

  it('should pass over a candidate that is so small that the target looks wrong', async () => {
    const refuse = (): never => {
      throw new UsageError('read returned nothing');
    };
    const shrunk = await shrunkBy(failing((one) => (hasSecond(one) ? hasBug(one) : refuse())));
    assert.deepEqual([valuesOf(shrunk), shrunk.finished], [[110, 120], true]);
    assert.equal((await shrunkBy(refuse)).harnessFailure, 'read returned nothing');
  });

  it('should step back from a result that failed only once', async () => {
    let isFirst = true;
    const once = (scenario): boolean => {
      if (!isFirst || sizeOf(scenario).join() !== '0,1') return false;
      isFirst = false;
      return true;
    };
    const { scenario, fails, finished } = await shrunkBy(failing((one) => hasBug(one) || once(one)));
    assert.ok(!isFirst && hasBug(scenario) && !finished);
    assert.equal(fails.times, 5);
  });

  it('should take neither another failure nor a run without a verdict', async () => {
    for (const other of [
      { valid: 'unknown', thin: true },
      { valid: false, failure: { kind: 'recovery' } },
    ]) {
      const { scenario } = await shrunkBy((one) =>
        hasBug(one) ? outcomeOf(one, KIND) : { ...outcomeOf(one, undefined), ...other },
      );
      assert.ok(hasBug(scenario));
      assert.deepEqual(sizeOf(scenario), [1, 1]);
    }
  });

  it('should keep to its budget, and still measure', async () => {
    const { now, finished, needsEachFault, fails, accepted } = await shrunkBy(failing(hasBug), {
      budgetMs: 200_000,
    });
    assert.ok(now <= 200_000 + START_MS && accepted > 0 && fails.of > 0, `${now} ms`);
    assert.deepEqual([finished, needsEachFault], [false, false]);
  });

  it('should keep the smallest failure so far when it is interrupted', async () => {
    const user = new AbortController();
    const { scenario, finished, tried } = await shrunkBy(
      failing((one) => {
        if (one.operations.length < 50) user.abort();
        return user.signal.aborted || hasBug(one);
      }),
      { signal: user.signal },
    );
    assert.ok(hasBug(scenario) && scenario.faults.length < FIRST.faults.length && !finished);
    assert.notEqual(scenario, tried.at(-1));
  });

  it('should stop when the harness keeps failing, and count none of those runs', async () => {
    const broken = {
      ...outcomeOf(FIRST, undefined),
      valid: 'unknown',
      harnessFailed: true,
      unknown: 'no engine',
    };
    const { scenario, harnessFailure, fails, finished, tried } = await shrunkBy(() => broken);
    assert.deepEqual(
      [scenario, harnessFailure, fails, finished, tried.length],
      [FIRST, 'no engine', undefined, false, 3],
    );
  });
});

describe('shrinking a recipe', () => {
  const recipe = { ...FIRST, operations: undefined, concurrency: 100 };
  const list = { ...FIRST, operations: FIRST.operations.slice(119, 122) };
  const options = { scenario: recipe, guesses: [list] };
  const isLoad = ({ operations, concurrency, timeLimitMs }): boolean =>
    operations === undefined && concurrency >= 20 && timeLimitMs >= 5000;

  it('should prefer a short list of operations that fails', async () => {
    const { scenario } = await shrunkBy(
      failing((one) => (one.operations ? hasBug(one) : true)),
      options,
    );
    assert.deepEqual(sizeOf(scenario), [1, 1]);
  });

  it('should give slow lists half of a small budget before it tries less load', async () => {
    // Each try takes 12 s.
    const operations = [{ ...FIRST.operations[0], at: 11_000 }];
    const guesses = [...'12345678'].map((seed) => ({ ...FIRST, seed, faults: [], operations }));
    const { tried } = await shrunkBy(failing(isLoad), { scenario: recipe, guesses, budgetMs: 100_000 });
    assert.equal(
      tried.findIndex((one) => one.operations === undefined),
      5,
    );
  });

  it('should keep the least load that fails if no list does, and measure it', async () => {
    const { scenario, fails, finished } = await shrunkBy(failing(isLoad), options);
    assert.deepEqual(scenario, { ...recipe, faults: [], concurrency: 25, timeLimitMs: 5000 });
    assert.deepEqual([fails, finished], [{ times: 10, of: 10 }, true]);
  });

  it('should trade it neither for a list nor for less load that failed by luck', async () => {
    const seen = new Set();
    const isNew = (one): boolean => seen.size < seen.add(JSON.stringify(one)).size;
    const { scenario } = await shrunkBy(
      failing((one) => isLoad(one) || isNew(one)),
      options,
    );
    assert.deepEqual(
      [scenario.operations, scenario.concurrency, scenario.timeLimitMs],
      [undefined, 25, 5000],
    );
  });

  it('should stay as it is, within its budget, if nothing fails again', async () => {
    const { scenario, fails, now } = await shrunkBy(
      failing(() => false),
      { ...options, budgetMs: 300_000 },
    );
    assert.deepEqual([scenario, fails.times], [recipe, 0]);
    assert.ok(now <= 300_000 + START_MS, `${now} ms`);
  });
});
