/** The number of runs of a search, the reasons for its end, and its counts. */
import assert from 'node:assert/strict';
import { HarnessError, UsageError } from '../../../../harness/base/errors.ts';
import type { Evaluator, Outcome } from '../../../../harness/explore/evaluate/evaluate.ts';
import { Explorer, type ExploreRequest } from '../../../../harness/explore/explore.ts';
import type { Exploration } from '../../../../harness/explore/exploration.ts';
import { drawScenario } from '../../../../harness/explore/strategies/swarm.ts';
import type { Scenario } from '../../../../harness/repro/run/scenario.ts';
import { didHarnessFail, judgeSearch } from '../../../../harness/tasks/search/search.ts';

const RIGHT: Outcome = {
  valid: true,
  operations: 10,
  faults: ['n1 killed'],
  simulatedMs: 100,
  checksum: '',
  features: [],
};
const WRONG: Outcome = { ...RIGHT, valid: false, failure: { kind: 'linearizable', summary: 'stale' } };

/** An evaluator that takes the outcomes from a function of the seed, several at a time, and records the seeds. */
function evaluatorOf(
  answer: (seed: number) => Outcome | Error,
  width = 1,
): Evaluator & { readonly seeds: number[] } {
  const seeds: number[] = [];
  return {
    width,
    seeds,
    async evaluate({ seed }, extras) {
      seeds.push(Number(seed));
      await Promise.resolve();
      const found = answer(Number(seed));
      if (found instanceof Error) throw found;
      return extras?.features === true ? found : { ...found, features: [] };
    },
    close: () => Promise.resolve(),
  };
}

function scenario(workload: string, seed: string): Scenario {
  const space = {
    workloads: [workload],
    nodeCounts: [1],
    parts: [],
    fixed: { target: 'none', timeLimitMs: 1000, operationTimeoutMs: 100, progressLimitMs: 0, final: true },
  };
  return drawScenario(space, seed);
}

function explore(evaluator: Evaluator, changes: Partial<ExploreRequest> = {}): Promise<Exploration> {
  const { signal } = new AbortController();
  const draw = (seed: string): Scenario => scenario('none', seed);
  const request = { draw, evaluator, firstSeed: 1, keepGoing: false, signal, ...changes };
  return new Explorer({ ...request, runs: 20, ...changes }).run();
}

describe('exploring', () => {
  it('should run each seed once from the first on, as many as requested', async () => {
    const evaluator = evaluatorOf(() => RIGHT, 3);
    const { runs, operations, simulatedMs, found } = await explore(evaluator, { firstSeed: 100, runs: 10 });
    assert.deepEqual(evaluator.seeds, [100, 101, 102, 103, 104, 105, 106, 107, 108, 109]);
    assert.deepEqual(
      { runs, operations, simulatedMs, found },
      { runs: 10, operations: 100, simulatedMs: 1000, found: [] },
    );
  });

  it('should limit the real time of runs only if the search has a budget', async () => {
    async function findLimit(budgetMs) {
      let limit;
      const evaluate = async (_, { realLimitMs }) => ((limit = realLimitMs), RIGHT);
      await explore({ ...evaluatorOf(() => RIGHT), evaluate }, { runs: 1, budgetMs });
      return limit;
    }
    assert.deepEqual([await findLimit(undefined), await findLimit(3_600_000)], [undefined, 1_200_000]);
  });

  it('should count a run that was cut short as unknown, unless the end of the budget has cut it', async () => {
    const cut: Outcome = { ...RIGHT, valid: 'unknown', wasCutShort: true };
    async function count(second, budgetMs) {
      const evaluator = evaluatorOf((seed) => (seed === 2 ? second : RIGHT));
      const { runs, next, unjudged, found } = await explore(evaluator, { runs: 2, budgetMs });
      return { runs, next, unknown: unjudged.runs, found: found.length };
    }
    assert.deepEqual(await count(cut, 3_600_000), { runs: 2, next: 3, unknown: 1, found: 0 });
    assert.deepEqual(await count(cut, 20_000), { runs: 1, next: 2, unknown: 0, found: 0 });
    assert.deepEqual(await count({ ...WRONG, wasCutShort: true }, 20_000), {
      runs: 2,
      next: 3,
      unknown: 0,
      found: 1,
    });
  });

  it('should report the shortest of the runs that fail side by side', async () => {
    const draw = (seed) => ({ ...scenario('none', seed), timeLimitMs: seed === '1' ? 2000 : 1000 });
    const { found } = await explore(
      evaluatorOf(() => WRONG, 3),
      { draw },
    );
    assert.deepEqual([found[0].scenario.seed, found[0].count], ['2', 3]);
  });

  it('should not wait for a longer run after a failure, and leave its seed for the next search', async () => {
    const draw = (seed) => ({ ...scenario('none', seed), timeLimitMs: seed === '1' ? 2000 : 1000 });
    const evaluator = evaluatorOf((seed) => (seed === 1 ? Promise.withResolvers().promise : WRONG), 2);
    const { found, runs, next } = await explore(evaluator, { draw });
    assert.deepEqual([found[0].scenario.seed, runs, next], ['2', 1, 1]);
  });

  it('should count known failures and go on, until a new one', async () => {
    const failing = (name, isKnown) => ({ ...WRONG, isKnown, symptoms: { names: [name], kinds: [name] } });
    const { runs, known, found } = await explore(
      evaluatorOf((seed) => (seed < 4 ? failing('old', true) : failing('new'))),
    );
    assert.deepEqual([runs, [...known], found[0].names], [4, [['old', 3]], ['new']]);
  });

  it('should begin no real run but the first that does not fit the budget', async () => {
    const countRuns = async (fits) =>
      (
        await explore(
          evaluatorOf(() => RIGHT),
          { fitsBudget: () => fits },
        )
      ).runs;
    assert.deepEqual([await countRuns(false), await countRuns(true)], [1, 20]);
  });

  it("should go on until a variant's own checker fails, and put that run first", async () => {
    const failing = (...checks) => ({
      ...WRONG,
      failure: { kind: checks[0], summary: '' },
      symptoms: { kinds: checks.map((check) => `${check}: wrong`), sentence: '' },
    });
    const outcomes = { 2: failing('assertions'), 3: failing('bank'), 5: failing('bank', 'agreement') };
    const search = (caughtBy) =>
      explore(
        evaluatorOf((seed) => outcomes[seed] ?? RIGHT),
        { caughtBy },
      );
    const { runs, found } = await search('agreement');
    assert.equal(runs, 5);
    assert.deepEqual(
      found.map(({ scenario: { seed }, count }) => `${seed}: ${count}`),
      ['5: 2', '2: 1'],
    );
    const uncaught = await search('agree');
    assert.deepEqual([uncaught.runs, judgeSearch(uncaught)], [20, false]);
  });

  it('should stop at the first failure, and report its time', async () => {
    const evaluator = evaluatorOf((seed) => (seed === 7 ? WRONG : RIGHT));
    const { runs, found } = await explore(evaluator);
    assert.equal(runs, 7);
    assert.equal(found.length, 1);
    assert.equal(found[0]?.scenario.seed, '7');
    assert.equal(found[0].after, 7);
  });

  it('should continue and count failures by kind on request', async () => {
    const other = { ...WRONG, failure: { kind: 'progress', summary: 'stuck' } };
    const evaluator = evaluatorOf((seed) => (seed === 12 ? other : seed % 5 === 0 ? WRONG : RIGHT));
    const { runs, found } = await explore(evaluator, { keepGoing: true });
    assert.equal(runs, 20);
    assert.deepEqual(
      found.map(({ failure, count, after }) => [failure.kind, count, after]),
      [
        ['linearizable', 4, 5],
        ['progress', 1, 12],
      ],
    );
  });

  it('should stop when its time is over', async () => {
    const evaluator = evaluatorOf(() => RIGHT);
    assert.equal((await explore(evaluator, { budgetMs: 0 })).runs, 0);
    assert.equal((await explore(evaluator, { budgetMs: 600_000 })).runs, 20);
  });

  it('should stop when it is interrupted, and report that', async () => {
    const controller = new AbortController();
    const evaluator = evaluatorOf((seed) => {
      if (seed === 4) controller.abort();
      return RIGHT;
    });
    const { runs, next, interrupted } = await explore(evaluator, { signal: controller.signal });
    assert.deepEqual({ runs, next, interrupted }, { runs: 4, next: 5, interrupted: true });
  });

  it('should know the first seed whose run has not ended, even if later ones have', async () => {
    const controller = new AbortController();
    const { signal } = controller;
    const evaluator = {
      ...evaluatorOf(() => RIGHT, 2),
      evaluate({ seed }: Scenario): Promise<Outcome> {
        if (seed === '6') controller.abort();
        const stopped = new Promise<never>((_, reject) =>
          signal.addEventListener('abort', () => reject(new HarnessError('stopped'))),
        );
        return seed === '3' ? stopped : Promise.resolve(RIGHT);
      },
    };
    const { runs, next } = await explore(evaluator, { signal });
    assert.deepEqual({ runs, next }, { runs: 5, next: 3 });
  });

  it('should count a run that could not be made, name its seed, and continue', async () => {
    const evaluator = evaluatorOf((seed) => (seed === 3 ? new HarnessError('no room') : RIGHT));
    const { runs, unjudged } = await explore(evaluator);
    assert.equal(runs, 20);
    assert.equal(unjudged.harnessFailures, 1);
    assert.deepEqual(unjudged.reasons, [{ reason: 'no room', runs: 1, seeds: ['3'] }]);
  });

  it('should end with an error if the request cannot be run', async () => {
    const evaluator = evaluatorOf((seed) => (seed === 3 ? new UsageError('no such workload') : RIGHT));
    await assert.rejects(explore(evaluator), /no such workload/);
    assert.equal(evaluator.seeds.length, 3);
  });

  it('should end early if the harness fails in every run, but not if it fails in most', async () => {
    const failing = new HarnessError('no room');
    assert.equal((await explore(evaluatorOf(() => failing))).runs, 10);
    assert.equal((await explore(evaluatorOf((seed) => (seed === 10 ? RIGHT : failing)))).runs, 20);
  });

  it('should count each behaviour once, in the runs that it samples', async () => {
    const evaluator = evaluatorOf((seed) => ({ ...RIGHT, features: [0, seed] }));
    assert.equal((await explore(evaluator)).behaviours, 3);
    const alike = evaluatorOf(() => ({ ...RIGHT, features: [0, 1] }));
    assert.equal((await explore(alike)).behaviours, 2);
  });
});

describe('the verdict on a search', () => {
  const outcomes = async (
    answer: (seed: number) => Outcome | Error,
  ): Promise<ReturnType<typeof judgeSearch>> =>
    judgeSearch(await explore(evaluatorOf(answer), { keepGoing: true }));
  const unknown: Outcome = { ...RIGHT, valid: 'unknown', unknown: 'out of time' };

  it('should be valid if nothing was found', async () => assert.equal(await outcomes(() => RIGHT), true));

  it('should be invalid if anything was found, even if other runs are unknown', async () =>
    assert.equal(await outcomes((seed) => (seed === 9 ? WRONG : unknown)), false));

  const reasons: readonly (readonly [string, Outcome | Error])[] = [
    ['a check was undecided', unknown],
    ['too little happened', { ...unknown, thin: true }],
    ['the harness failed', new HarnessError('no room')],
  ];
  for (const [reason, unjudged] of reasons) {
    it(`should be valid if a few runs have no verdict, and unknown if most have none: ${reason}`, async () => {
      assert.equal(await outcomes((seed) => (seed % 2 === 0 ? unjudged : RIGHT)), true);
      assert.equal(await outcomes((seed) => (seed % 3 === 0 ? RIGHT : unjudged)), 'unknown');
    });
  }

  it('should be unknown if all runs of a workload lack a verdict', async () => {
    const draw = (seed: string): Scenario => scenario(Number(seed) % 2 === 0 ? 'even' : 'odd', seed);
    const of = async (judged: number): Promise<unknown> =>
      judgeSearch(
        await explore(
          evaluatorOf((seed) => (seed % 2 === 0 && seed > judged ? unknown : RIGHT)),
          { draw },
        ),
      );
    assert.equal(await of(0), 'unknown');
    assert.equal(await of(2), true);
  });

  it('should blame the harness if it failed in most runs and no violation was found', async () => {
    const failed = async (answer: (seed: number) => Outcome | Error): Promise<boolean> =>
      didHarnessFail(await explore(evaluatorOf(answer)));
    assert.equal(await failed((seed) => (seed % 3 === 0 ? RIGHT : new HarnessError('no room'))), true);
    assert.equal(await failed((seed) => (seed % 3 === 0 ? RIGHT : unknown)), false);
    assert.equal(await failed((seed) => (seed % 2 === 0 ? RIGHT : new HarnessError('no room'))), false);
  });

  it('should be unknown without runs', async () =>
    assert.equal(
      judgeSearch(
        await explore(
          evaluatorOf(() => RIGHT),
          { budgetMs: 0 },
        ),
      ),
      'unknown',
    ));
});
