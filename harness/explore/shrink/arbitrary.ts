/** A fast-check arbitrary for `clusterProperty`. It shrinks through the rounds of reduce.ts, without guesses. */
import * as fc from 'fast-check';
import type { Scenario } from '../../repro/run/scenario.ts';
import { BEGINNING, type Position, listRound, reseed } from './candidates.ts';
import type { ShrinkRules } from './rules.ts';

/** The largest integer that fast-check's random source returns. */
const SEED_MAX = 0x7fff_ffff;

export class ScenarioArbitrary extends fc.Arbitrary<Scenario> {
  readonly #createScenario: (seed: number) => Scenario;
  readonly #rules: ShrinkRules;
  readonly #shouldContinue: () => boolean;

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

  shrink(value: Scenario, context?: unknown): IteratorObject<fc.Value<Scenario>> {
    // fast-check hands back the context that this class has given to the value.
    const start = (context as Position | undefined) ?? BEGINNING;
    return this.#listCandidates(value, start);
  }

  *#listCandidates(failing: Scenario, start: Position): Generator<fc.Value<Scenario>, void> {
    for (const roundIndex of this.#rules.effort.rounds.keys().drop(start.roundIndex)) {
      const from = roundIndex === start.roundIndex ? start : { ...start, roundIndex, cursor: [] };
      for (const { scenario, index, position } of listRound(failing, from, this.#rules)) {
        if (!this.#shouldContinue()) return;
        yield new fc.Value(reseed(scenario, index), position);
      }
    }
  }
}
