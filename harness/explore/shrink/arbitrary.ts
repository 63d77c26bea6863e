/**
 * A fast-check arbitrary for scenarios (complete descriptions of simulated runs). It generates a scenario from a seed,
 * and shrinks a failing scenario through the candidates of candidates.ts. reduce.ts and `clusterProperty` use it.
 */
import * as fc from 'fast-check';
import type { Scenario } from '../../run/repro/scenario.ts';
import { type ShrinkPosition, BEGINNING, listCandidates } from './candidates.ts';
import type { ShrinkRules } from './rules.ts';

/** The largest integer that fast-check's random source returns. */
const SEED_MAX = 0x7fff_ffff;

export class ScenarioArbitrary extends fc.Arbitrary<Scenario> {
  readonly #createScenario: (seed: number) => Scenario;
  readonly #rules: ShrinkRules;
  readonly #shouldContinue: () => boolean;

  /** @param shouldContinue is asked before each candidate. If it returns false, there are no more candidates. */
  constructor(createScenario: (seed: number) => Scenario, rules: ShrinkRules, shouldContinue: () => boolean) {
    super();
    this.#createScenario = createScenario;
    this.#rules = rules;
    this.#shouldContinue = shouldContinue;
  }

  generate(random: fc.Random): fc.Value<Scenario> {
    return new fc.Value(this.#createScenario(random.nextInt(0, SEED_MAX)), BEGINNING);
  }

  canShrinkWithoutContext(value: unknown): value is Scenario {
    return typeof value === 'object' && value !== null && 'faults' in value && 'settings' in value;
  }

  *shrink(value: Scenario, context?: unknown): Generator<fc.Value<Scenario>, void> {
    // fast-check hands back the context that this class has given to the value.
    const start = (context as ShrinkPosition | undefined) ?? BEGINNING;
    for (const { scenario, position } of listCandidates(value, start, this.#rules)) {
      if (!this.#shouldContinue()) return;
      yield new fc.Value(scenario, position);
    }
  }
}
