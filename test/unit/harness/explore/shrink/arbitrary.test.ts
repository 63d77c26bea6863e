import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { ScenarioArbitrary } from '../../../../../harness/explore/shrink/arbitrary.ts';
import { CHEAP_RUNS } from '../../../../../harness/explore/shrink/effort.ts';
import type { ShrinkRules } from '../../../../../harness/explore/shrink/rules.ts';
import { parseScenario, type Scenario } from '../../../../../harness/repro/run/scenario.ts';
import { isSimpler } from '../../../../../harness/explore/shrink/size.ts';
import { faults } from '../../../../../nemesis/index.ts';
import { madeUp } from '../scenarios.ts';

const RULES = { families: faults, nodesMin: 1, effort: CHEAP_RUNS };

function arbitrary(goesOn = (): boolean => true): ScenarioArbitrary {
  return new ScenarioArbitrary((seed) => madeUp(String(seed)), RULES, goesOn);
}

/** Asserts that the scenario refers only to things that exist in it. */
function requireWellFormed(scenario: Scenario): void {
  parseScenario(JSON.parse(JSON.stringify(scenario)), 'candidate');
  const { nodes, faults: planned, operations = [], concurrency, settings } = scenario;
  const named = [
    ...(JSON.stringify(planned.map(({ plan }) => plan)).match(/\bn\d+\b/g) ?? []),
    ...settings.delays.flatMap(({ from, to }) => [from, to]),
  ];
  for (const node of named) assert.ok(nodes.includes(node), `${node} among ${nodes.join(' ')}`);
  for (const { thread } of operations) assert.ok(thread < concurrency, `thread ${thread} of ${concurrency}`);
  for (const { start, end } of planned) assert.ok(start >= 0 && end >= start, `from ${start} to ${end}`);
  assert.equal(new Set(planned.map(({ id }) => id)).size, planned.length);
  const values = operations.map(({ value, key }) => JSON.stringify([value, key]));
  assert.equal(new Set(values).size, values.length, 'each value is written once');
}

describe('ScenarioArbitrary', () => {
  it('should offer only well-formed scenarios, each simpler than the last', async () => {
    let offered = 0;
    let [value] = await fc.sample(arbitrary(), { seed: 1, numRuns: 1 });
    let context: unknown;
    // Takes every seventeenth scenario, so that all passes occur at all sizes.
    for (let taken = 0; taken < 60; taken++) {
      let next: fc.Value<Scenario> | undefined;
      for (const candidate of arbitrary().shrink(value, context)) {
        requireWellFormed(candidate.value);
        assert.ok(isSimpler(candidate.value, value));
        assert.ok(!isSimpler(value, candidate.value));
        next = candidate;
        if (++offered % 17 === 0) break;
      }
      if (next === undefined) break;
      ({ value, context } = next);
    }
    assert.ok(offered > 200, `${offered} offered`);
  });

  /** The result of fast-check's shrinking for this property. */
  async function shrunk(
    fails: (scenario: Scenario) => boolean,
    first?: Scenario,
    rules: ShrinkRules = RULES,
  ): Promise<Scenario> {
    const scenarios =
      first === undefined
        ? arbitrary()
        : new ScenarioArbitrary(
            () => first,
            rules,
            () => true,
          );
    const failing: Scenario[] = [];
    const property = fc.property(scenarios, (scenario) => {
      if (fails(scenario)) failing.push(scenario);
      return failing.at(-1) !== scenario;
    });
    await assert.rejects(fc.assert(property, { seed: 1, numRuns: 1 }), /Counterexample/);
    return failing.at(-1);
  }

  it('should end with only the final operations if everything fails', async () => {
    const scenario = await shrunk(() => true);
    const { operations, faults: planned, nodes, concurrency, final, progressLimitMs, timeLimitMs } = scenario;
    assert.deepEqual(
      { operations, planned, nodes, concurrency, final, progressLimitMs, timeLimitMs },
      {
        operations: [],
        planned: [],
        nodes: ['n1'],
        concurrency: 1,
        final: true,
        progressLimitMs: 0,
        timeLimitMs: 0,
      },
    );
    assert.deepEqual(scenario.settings.latencyMs, { constant: 1 });
    assert.deepEqual(scenario.settings.delays, []);
    assert.equal(scenario.settings.loss, 0);
  });

  it('should keep only the parts that the failure needs', async () => {
    const needed = ({ operations = [], faults: planned, nodes }: Scenario): boolean =>
      nodes.length >= 3 &&
      operations.filter(({ thread }) => thread === 0).length >= 2 &&
      planned.some(({ plan, start, end }) => plan.family === 'kill' && end - start >= 100);
    const { operations = [], faults: planned, nodes, concurrency } = await shrunk(needed);
    assert.deepEqual(nodes, ['n1', 'n2', 'n3']);
    assert.equal(concurrency, 1);
    assert.deepEqual(
      operations.map(({ thread, key, value }) => ({ thread, key, value })),
      [
        { thread: 0, key: 0, value: 1 },
        { thread: 0, key: 1, value: 2 },
      ],
    );
    assert.deepEqual(
      planned.map(({ id, start, end, plan }) => ({ id, start, end, kind: plan.kind })),
      [{ id: 0, start: 0, end: 100, kind: 'leader' }],
    );
  });

  it('should drop the options, rare paths and late messages that the failure does not need', async () => {
    const rule = {
      types: ['ack', 'vote'],
      chance: 1,
      everyMs: 1,
      mostMs: 800,
      copies: false,
      untilMs: 20_000,
    };
    const { settings, ...plain } = madeUp('1');
    const drawn = {
      ...plain,
      options: { batch: 9, page: 7 },
      rarePaths: 1,
      settings: { ...settings, late: [{ ...rule, types: ['ping'] }, rule] },
    };
    const needed = ({ options = {}, rarePaths = 0, settings: { late = [] } }: Scenario): boolean =>
      'page' in options &&
      rarePaths >= 0.25 &&
      late.some(({ types, mostMs }) => Array.isArray(types) && types.includes('vote') && mostMs >= 200);
    const some = await shrunk(needed, drawn);
    assert.deepEqual([some.options, some.rarePaths], [{ page: 7 }, 0.25]);
    assert.deepEqual(some.settings.late, [{ ...rule, types: ['vote'], mostMs: 200, untilMs: 0 }]);
    const none = await shrunk(() => true, drawn);
    assert.deepEqual([none.options, none.rarePaths, none.settings.late], [undefined, undefined, undefined]);
  });

  it('should lower a limit that was not drawn, if fewer operations then suffice', async () => {
    const overflows = ({ options, operations = [] }: Scenario): boolean =>
      operations.length > Number(options?.['page'] ?? 20);
    const ranges = {
      other: { page: { least: 1, most: 20 } },
      [madeUp('1').workload]: { batch: { least: 1, most: 9 }, page: { least: 2, most: 20 } },
    };
    const { options, operations } = await shrunk(overflows, madeUp('1'), { ...RULES, ranges });
    assert.deepEqual([options, operations?.length], [{ page: 2 }, 3]);
  });

  it('should try another seed if a simpler scenario passes with its own', async () => {
    // Without any one of these, the seed decides whether the scenario fails.
    const lucky = ({ seed, operations = [] }: Scenario): boolean =>
      operations.length > 1 && (operations.length === 200 || (Number(seed) + operations.length) % 3 === 0);
    assert.equal((await shrunk(lucky)).operations?.length, 2);
  });

  it('should stop when the time is over', () => {
    let asked = 0;
    const stopped = arbitrary(() => ++asked <= 10);
    assert.equal([...stopped.shrink(madeUp('1'))].length, 10);
  });

  it('should generate the same for the same seed of fast-check, and something else for another', async () => {
    const sample = (seed: number): Promise<Scenario[]> => fc.sample(arbitrary(), { seed, numRuns: 1 });
    assert.deepEqual(await sample(1), await sample(1));
    assert.notDeepEqual(await sample(1), await sample(2));
  });
});
