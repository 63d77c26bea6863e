/**
 * Scenarios for fast-check: generated from its random source, and shrunk pass by pass (simplify/). Shrinking continues
 * from the last accepted step rather than from the beginning. When no simpler scenario fails any more, all passes are
 * tried again under other seeds. Runs are short by then, so that is cheap.
 */
import fc from 'fast-check';
import type { Scenario } from '../../run/repro/scenario.ts';
import { countPorted } from './simplify/faults.ts';
import { REMOVALS, passes, type Cursor, type Manner, type Rules } from './simplify/index.ts';
import { isSimpler, isSmallStep, stepsOf } from './size.ts';
import { type Leads, scheduleTries } from './zoom.ts';

/** The effort of one round of all passes. */
interface Round {
  /** The most parts into which a list is split. */
  readonly partsMax: number;
  /**
   * Number of other seeds under which each candidate is tried. The order of messages, elections and timeouts come from
   * the seed, so a bug that does not show under one seed may show under another. The size of a scenario ignores its
   * seed, so shrinking still ends.
   */
  readonly seeds: Readonly<Record<Manner, number>>;
  /** The `tidy` passes skip a scenario with more operations and faults than this. */
  readonly tidyMax: number;
  /** Whether candidates that remove only a few operations, or a little time, wait for the next round. */
  readonly skipsSmallSteps?: boolean;
  /** The effort for leads, which come before the passes, in repetitions of the scenario. */
  readonly leads: number;
}

/** The budget may last for only a few dozen long runs. The first round spends those on the steps that remove most. */
const ROUNDS: readonly Round[] = [
  { leads: 4, partsMax: 8, seeds: { bold: 0, plain: 0, tidy: 0 }, tidyMax: 0, skipsSmallSteps: true },
  { leads: 16, partsMax: 16, seeds: { bold: 2, plain: 0, tidy: 0 }, tidyMax: 0 },
  { leads: 48, partsMax: 16, seeds: { bold: 12, plain: 4, tidy: 0 }, tidyMax: 6 },
  { leads: 0, partsMax: Infinity, seeds: { bold: 12, plain: 0, tidy: 0 }, tidyMax: 6 },
  { leads: 0, partsMax: Infinity, seeds: { bold: 12, plain: 4, tidy: 0 }, tidyMax: 12 },
  { leads: 0, partsMax: Infinity, seeds: { bold: 40, plain: 12, tidy: 2 }, tidyMax: 30 },
  { leads: 0, partsMax: Infinity, seeds: { bold: 100, plain: 40, tidy: 12 }, tidyMax: Infinity },
];
/** The first rounds, which try few seeds. */
const HASTY_ROUNDS = 2;
/** The budget for one candidate over all its seeds. A long scenario is tried under fewer seeds. */
const COST_MAX = { simulatedMs: 200_000, operations: 2000 };

/** A scenario's leads are tried at once if it costs less than this share of the last one whose leads were tried. */
const FRESH_LEADS = 0.6;

/** Progress of shrinking. fast-check hands it back with the accepted scenario. */
interface ShrinkPosition {
  readonly round: number;
  readonly pass: number;
  readonly cursor: Cursor;
  /** The cost of the last scenario whose leads were tried. */
  readonly followed?: number;
}

const BEGINNING: ShrinkPosition = { round: 0, pass: 0, cursor: [] };

export interface TestbedRules extends Omit<Rules, 'partsMax' | 'finalOperations'> {
  /** Only where runs are costly: the most other seeds for a candidate. */
  readonly seedsMax?: number;
  /** A list of at most this many operations and faults only loses some of them. Default: it is tidied too. */
  readonly fewSteps?: number;
  /** The cost of a run whose leads have been tried already. */
  readonly followed?: number | undefined;
  /** Whether only the first rounds are made. */
  readonly isHasty?: boolean;
  /** Tells of the run of the scenario that is being shrunk. Without it, there are no leads. */
  readonly describeRun?: () => FailingRun;
}

export interface FailingRun {
  readonly operations: number;
  readonly leads: Leads | undefined;
}

export type Draw = (seed: number) => Scenario;

export class ScenarioArbitrary extends fc.Arbitrary<Scenario> {
  readonly #draw: Draw;
  readonly #rules: TestbedRules;
  readonly #goesOn: () => boolean;

  /** `goesOn` is asked before each step of shrinking whether there is time left. */
  constructor(draw: Draw, rules: TestbedRules, goesOn: () => boolean) {
    super();
    this.#draw = draw;
    this.#rules = rules;
    this.#goesOn = goesOn;
  }

  generate(random: fc.Random): fc.Value<Scenario> {
    return new fc.Value(this.#draw(random.nextInt(0, 0x7fff_ffff)), BEGINNING);
  }

  canShrinkWithoutContext(value: unknown): value is Scenario {
    return typeof value === 'object' && value !== null && 'faults' in value && 'settings' in value;
  }

  shrink(value: Scenario, context?: unknown): fc.Stream<fc.Value<Scenario>> {
    return fc.stream(this.#simpler(value, (context as ShrinkPosition | undefined) ?? BEGINNING));
  }

  /** All passes once in each round that is left, starting from the last accepted step. */
  *#simpler(scenario: Scenario, place: ShrinkPosition): Generator<fc.Value<Scenario>, void> {
    const { seedsMax, fewSteps = -1, processes } = this.#rules;
    const isCostly = seedsMax !== undefined;
    const run = this.#rules.describeRun?.();
    const finalOperations = (run?.operations ?? 0) - (scenario.operations?.length ?? Infinity);
    const isFew = scenario.operations !== undefined && stepsOf(scenario) <= fewSteps;
    const rounds = this.#rules.isHasty === true ? ROUNDS.slice(0, HASTY_ROUNDS) : ROUNDS;
    let followed = place.followed ?? this.#rules.followed ?? Infinity;
    for (const [round, { leads, partsMax, seeds, tidyMax, skipsSmallSteps }] of rounds.entries()) {
      if (round < place.round) continue;
      // After a small step, the leads resemble those that have missed already.
      if (run?.leads && (round > place.round || run.leads.cost < FRESH_LEADS * followed)) {
        followed = run.leads.cost;
        for (const lead of scheduleTries(run.leads, round > place.round ? leads : ROUNDS[0].leads)) {
          if (!this.#goesOn()) return;
          if (isSimpler(lead, scenario)) yield new fc.Value(lead, { ...BEGINNING, followed });
        }
      }
      const rules = { ...this.#rules, partsMax, finalOperations };
      for (let turn = 0; turn <= passes.length; turn++) {
        const index = (place.pass + turn) % passes.length;
        const [pass, manner] = passes[index];
        if (manner === 'tidy' && stepsOf(scenario) > tidyMax) continue;
        if (isFew && !REMOVALS.includes(pass)) continue;
        const from = turn === 0 && round === place.round ? place.cursor : [];
        for (const { scenario: candidate, cursor = [] } of pass(scenario, from, rules)) {
          const ported = countPorted(candidate, scenario, processes);
          if (ported < 0 || (ported === 0 && !isSimpler(candidate, scenario))) continue;
          // After a step that only saves a little time, all candidates that have passed would be run again.
          const onlySavesTime = isCostly && manner !== 'tidy' && stepsOf(candidate) === stepsOf(scenario);
          if ((skipsSmallSteps === true || onlySavesTime) && isSmallStep(candidate, scenario)) continue;
          const worth = isCostly ? Math.min(seedsMax, countWorthySeeds(candidate)) : Infinity;
          for (const seed of seedsFor(candidate, Math.min(worth, seeds[manner]))) {
            if (!this.#goesOn()) return;
            yield new fc.Value({ ...candidate, seed }, { round, pass: index, cursor, followed });
          }
        }
      }
    }
  }
}

/** A seed changes how steps meet. So the fewer steps a candidate has, the less another seed can change. */
function countWorthySeeds(candidate: Scenario): number {
  if (candidate.operations === undefined) return Infinity;
  return candidate.operations.length === 0 ? 0 : Math.floor(stepsOf(candidate) / 2);
}

/** The seeds to try: the scenario's own, and up to `wanted` others as far as COST_MAX allows. */
function seedsFor({ seed, timeLimitMs, operations }: Scenario, wanted: number): string[] {
  const cost = Math.max(
    timeLimitMs / COST_MAX.simulatedMs,
    (operations?.length ?? COST_MAX.operations) / COST_MAX.operations,
  );
  const count = Math.min(wanted, Math.floor(1 / cost) - 1);
  const others = Array.from({ length: Math.max(0, count) }, (_, index) => String(index + 1));
  return [seed, ...others.filter((other) => other !== seed)];
}
