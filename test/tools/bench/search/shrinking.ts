/**
 * Measures how small failures get: `npm run bench -- shrinking`, on two idle cores. The sample is the first and the
 * last variant of every target. Each is searched as `splitbrain explore` does it, and its first failure is shrunk for
 * 60 s at most.
 *
 * Operations are all that clients invoke, the final ones and their retries too. Faults are all that `repro.json` lists.
 * Each result also runs on the correct target, where it must pass as a regression.
 */
import { findTestbed } from '../../../../harness/stock/testbed.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../harness/plan/search.ts';
import type { Evaluator } from '../../../../harness/explore/evaluate/evaluate.ts';
import { poolEvaluator } from '../../../../harness/explore/evaluate/pool.ts';
import { Explorer } from '../../../../harness/explore/explore.ts';
import { runRegression } from '../../../../harness/explore/regression/regression.ts';
import { reproOf, shrink } from '../../../../harness/explore/shrink/shrink.ts';
import { drawScenario } from '../../../../harness/explore/swarm.ts';
import type { Testbed } from '../../../../harness/run/testbed.ts';
import { targets } from '../../../../targets/index.ts';
import type { Benchmark, Measurement } from '../benchmark.ts';

const GOAL = { operations: 15, faults: 4, share: 0.9 };
const BUDGET_MS = 60_000;
const JOBS = 2;
/** Each search has seeds of its own, because one seed draws the same faults for every target. */
const SEEDS_EACH = 1000;

export const shrinking: Benchmark = {
  name: 'shrinking',
  async *run() {
    const measured: Measurement[] = [];
    for (const name of Object.keys(targets)) {
      const testbed = await findTestbed(name);
      const variants = Object.keys(testbed.target.variants ?? {});
      for (const variant of new Set([...variants.slice(0, 1), ...variants.slice(-1)])) {
        const evaluator = poolEvaluator(testbed.modules, { jobs: JOBS });
        const firstSeed = (measured.length + 1) * SEEDS_EACH;
        const one = await measure(testbed, variant, firstSeed, evaluator).finally(() => evaluator.close());
        measured.push(one);
        yield one;
      }
    }
    yield total(measured);
  },
};

/** Has no `values` if the search finds nothing. */
async function measure(
  testbed: Testbed,
  variant: string,
  firstSeed: number,
  evaluator: Evaluator,
): Promise<Measurement> {
  const name = `${testbed.target.name} ${variant}`;
  const { space } = planSearch(await loadSubject(testbed.target.name, {}, 'sim'), { variant });
  const search = await new Explorer({
    draw: (seed) => drawScenario(space, seed),
    evaluator,
    firstSeed,
    budgetMs: BUDGET_MS,
    keepGoing: false,
    signal: new AbortController().signal,
  }).run();
  const found = search.found.at(0);
  if (found === undefined)
    return { name, operations: search.runs, ms: search.elapsedMs, outcome: 'NOT FOUND' };
  const begun = performance.now();
  const shrunk = await shrink(found.scenario, found.failure, evaluator, { testbed, budgetMs: BUDGET_MS });
  const ms = performance.now() - begun;
  const { operations = Infinity, faults = [] } = reproOf(shrunk, found.failure).shrunk ?? {};
  const { variant: _variant, ...correct } = shrunk.scenario;
  const notFixed = await runRegression({ ...reproOf(shrunk, found.failure), scenario: correct }, evaluator);
  const passes = notFixed === undefined;
  const isMet = passes && operations <= GOAL.operations && faults.length <= GOAL.faults;
  const listed = shrunk.scenario.operations?.length ?? 'none';
  return {
    name: `${name}, seed ${found.scenario.seed}`,
    operations: shrunk.tried,
    ms,
    outcome: `${operations} operations (${listed} listed), ${faults.length} faults${isMet ? '' : ', MISSED'}`,
    values: { operations, faults: faults.length, met: Number(isMet) },
    ...(!passes && { wrong: `on the correct target: ${notFixed.why}` }),
  };
}

function total(measured: readonly Measurement[]): Measurement {
  const failures = measured.filter(({ values }) => values !== undefined);
  const met = failures.filter(({ values }) => values?.['met'] === 1).length;
  const share = met / failures.length;
  return {
    name: `at most ${GOAL.operations} operations and ${GOAL.faults} faults`,
    operations: failures.length,
    ms: failures.reduce((sum, { ms }) => sum + ms, 0),
    outcome:
      `${met} of ${failures.length} failures${share >= GOAL.share ? '' : ', MISSED nine in ten'}; ` +
      `${measured.length - failures.length} variants not found`,
    values: { met, failures: failures.length },
  };
}
