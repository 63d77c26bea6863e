/**
 * Measures whether a search gains by steering: `npm run bench -- steering`. One search of a planted mistake draws its
 * runs in three ways, by turns: fresh, as `explore` does; near an earlier run that reached rare `sometimes`; and near
 * one that reached rare code. The way with the most failures would find the mistake first.
 *
 * A failed run is never a parent, because a real search would have ended with it. SPLITBRAIN_SEEDS sets the runs of
 * each way.
 */
import { createRandom, type Random } from '../../../../harness/base/random.ts';
import { loadSubject } from '../../../../harness/plan/plan.ts';
import { planSearch } from '../../../../harness/plan/search.ts';
import { scanProgram } from '../../../../harness/explore/coverage/program.ts';
import type { Outcome } from '../../../../harness/explore/evaluate/evaluate.ts';
import { poolEvaluator } from '../../../../harness/explore/evaluate/pool.ts';
import { Explorer } from '../../../../harness/explore/explore.ts';
import { drawScenario } from '../../../../harness/explore/swarm.ts';
import type { Scenario } from '../../../../harness/run/repro/scenario.ts';
import { temporaryDirectory } from '../../../support/e2e/cli.ts';
import { chooseMistakes, readCatalogue } from '../../mutants/catalogue/sets.ts';
import type { Mistake } from '../../mutants/catalogue/mistake.ts';
import { plant } from '../../mutants/catalogue/patch.ts';
import type { Benchmark, Measurement } from '../benchmark.ts';

/** Mistakes that fail few runs. */
const MISTAKES = [
  'raft-overwritten-members-kept',
  'multi-paxos-evicted-session-reopened',
  'lease-lock-torn-tail-kept',
  'redlock-token-on-minority',
  'coordination-ending-session-confirmed',
  'vote-after-lost-locks',
  'successor-skips-pre-commit',
];
const RUNS_EACH = 60;
const WAYS = ['fresh', 'assertions', 'coverage'] as const;

type Way = (typeof WAYS)[number];

/** The valid runs so far, and how often each thing was reached. */
class Parents {
  readonly #runs: { readonly scenario: Scenario; readonly reached: readonly (string | number)[] }[] = [];
  readonly #counts = new Map<string | number, number>();

  add(scenario: Scenario, reached: readonly (string | number)[]): void {
    this.#runs.push({ scenario, reached });
    for (const thing of reached) this.#counts.set(thing, (this.#counts.get(thing) ?? 0) + 1);
  }

  /** Picks a thing, the rarer the likelier, and then a run that has reached it (as FairFuzz does with branches). */
  pick(random: Random): Scenario | undefined {
    const weights = [...this.#counts].map(([thing, count]) => ({ thing, weight: 1 / count ** 2 }));
    let left = random.next() * weights.reduce((sum, { weight }) => sum + weight, 0);
    const rare = weights.find(({ weight }) => (left -= weight) <= 0);
    return rare && random.pick(this.#runs.filter(({ reached }) => reached.includes(rare.thing))).scenario;
  }
}

function pointsIn({ covered = '' }: Outcome): number[] {
  return [...Buffer.from(covered, 'base64')].flatMap((byte, at) =>
    [0, 1, 2, 3, 4, 5, 6, 7].filter((bit) => (byte >> bit) & 1).map((bit) => 8 * at + bit),
  );
}

/** The parent with another seed, and in most cases with one part of the fresh scenario. */
function near(parent: Scenario, fresh: Scenario, random: Random): Scenario {
  const { seed, settings, concurrency, rate } = fresh;
  return { ...parent, seed, ...random.pick([{}, { settings }, { concurrency, rate }]) };
}

async function failuresOf({ target, patch }: Mistake, runsEach: number): Promise<Record<Way, number>> {
  const { space, testbed } = planSearch(await loadSubject(target, {}, 'sim'), {});
  const parents = { assertions: new Parents(), coverage: new Parents() };
  const failures = { fresh: 0, assertions: 0, coverage: 0 };
  const wayOf = (seed: string): Way => WAYS[Number(seed) % WAYS.length];
  const scratch = temporaryDirectory();
  // The processes of a pool inherit these options.
  const { execArgv } = process;
  process.execArgv = [...execArgv, ...plant(patch, scratch.path).nodeArgs];
  const evaluator = poolEvaluator(testbed.modules, { coverage: true });
  try {
    await new Explorer({
      draw(seed) {
        const [way, fresh, random] = [wayOf(seed), drawScenario(space, seed), createRandom(seed)];
        const parent = way === 'fresh' ? undefined : parents[way].pick(random);
        return parent === undefined ? fresh : near(parent, fresh, random);
      },
      ended(scenario, outcome) {
        if (outcome.valid === false) failures[wayOf(scenario.seed)]++;
        if (outcome.valid !== true) return;
        parents.assertions.add(scenario, outcome.asserted?.sometimes ?? []);
        parents.coverage.add(scenario, pointsIn(outcome));
      },
      evaluator,
      firstSeed: 1,
      runs: WAYS.length * runsEach,
      keepGoing: true,
      counted: (await scanProgram(testbed.target.nodeModule, true)).counted,
      signal: new AbortController().signal,
    }).run();
    return failures;
  } finally {
    await evaluator.close();
    process.execArgv = execArgv;
    scratch.remove();
  }
}

export const steering: Benchmark = {
  name: 'steering',
  async *run(): AsyncGenerator<Measurement> {
    const runsEach = Number(process.env['SPLITBRAIN_SEEDS'] ?? RUNS_EACH);
    for (const mistake of chooseMistakes(await readCatalogue(), MISTAKES)) {
      const begun = performance.now();
      const failures = await failuresOf(mistake, runsEach);
      yield {
        name: mistake.name,
        operations: WAYS.length * runsEach,
        ms: performance.now() - begun,
        outcome: `failures in ${runsEach} runs: ${WAYS.map((way) => `${way} ${failures[way]}`).join(', ')}`,
        values: failures,
      };
    }
  },
};
