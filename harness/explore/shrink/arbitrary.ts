/**
 * A fast-check arbitrary for the scenarios of simulated runs, for `clusterProperty`. It generates a scenario from a
 * seed, and shrinks a failing scenario through the same rounds as reduce.ts, but without guesses.
 */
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

  shrink(value: Scenario, context?: unknown): IteratorObject<fc.Value<Scenario>> {
    // fast-check hands back the context that this class has given to the value.
    const start = (context as Position | undefined) ?? BEGINNING;
    return this.#listCandidates(value, start);
  }

  /** Yields the remainder of the round that `start` is in, and then all later rounds. */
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
