/**
 * A fast-check arbitrary for scenarios (complete descriptions of simulated runs). Its main job is to decide which
 * simpler scenarios, the *candidates*, fast-check tries for a failing scenario, and in which order. shrink.ts and
 * `clusterProperty` use it.
 *
 * The candidates come from *passes* (simplify/), each of which knows one way to simplify. A *round* goes through all
 * passes once. Each round makes finer cuts and tries more seeds than the round before. It can afford that, because the
 * earlier rounds have made the runs short. When a candidate fails, shrinking continues from the same place in the same
 * pass, and not from the beginning.
 *
 * A round can begin with *guesses*: small excerpts around the checker's evidence (zoom.ts). A guess that fails is such
 * a large jump that the rounds start over.
 */
import fc from 'fast-check';
import type { Scenario } from '../../run/repro/scenario.ts';
import { countPortabilityGain } from './simplify/faults.ts';
import { PASSES, REMOVING_PASSES, type PassKind } from './simplify/index.ts';
import type { Cursor, PassRules } from './simplify/pass.ts';
import { countListed, isSimpler, isSmallGain } from './size.ts';
import { type ZoomGuesses, scheduleTries } from './zoom.ts';

interface Round {
  /** The guesses before the passes may cost as much as this many repetitions of the scenario. */
  readonly guessEffort: number;
  /** The most parts into which a pass splits a list. */
  readonly partsMax: number;
  /**
   * By the kind of its pass: under how many seeds besides its own a candidate is tried. The order of messages and
   * timeouts comes from the seed, so a bug that does not show under one seed may show under another.
   */
  readonly otherSeeds: Readonly<Record<PassKind, number>>;
  /** The cosmetic passes skip a scenario that lists more operations and faults than this. */
  readonly cosmeticMax: number;
  /** Whether candidates that remove only a few operations, or a little time, wait for the next round. */
  readonly skipsSmallGains?: boolean;
}

/** The budget may last for only a few dozen long runs. The first round spends them on the largest removals. */
const ROUNDS: readonly Round[] = [
  {
    guessEffort: 4,
    partsMax: 8,
    otherSeeds: { coarse: 0, fine: 0, cosmetic: 0 },
    cosmeticMax: 0,
    skipsSmallGains: true,
  },
  { guessEffort: 16, partsMax: 16, otherSeeds: { coarse: 2, fine: 0, cosmetic: 0 }, cosmeticMax: 0 },
  { guessEffort: 48, partsMax: 16, otherSeeds: { coarse: 12, fine: 4, cosmetic: 0 }, cosmeticMax: 6 },
  { guessEffort: 0, partsMax: Infinity, otherSeeds: { coarse: 12, fine: 0, cosmetic: 0 }, cosmeticMax: 6 },
  { guessEffort: 0, partsMax: Infinity, otherSeeds: { coarse: 12, fine: 4, cosmetic: 0 }, cosmeticMax: 12 },
  { guessEffort: 0, partsMax: Infinity, otherSeeds: { coarse: 40, fine: 12, cosmetic: 2 }, cosmeticMax: 30 },
  {
    guessEffort: 0,
    partsMax: Infinity,
    otherSeeds: { coarse: 100, fine: 40, cosmetic: 12 },
    cosmeticMax: Infinity,
  },
];
/** The rounds that try hardly any other seeds. */
const EARLY_ROUNDS = ROUNDS.slice(0, 2);
/** What one candidate may cost over all its seeds. So a long candidate is tried under fewer seeds. */
const CANDIDATE_BUDGET = { simulatedMs: 200_000, operations: 2000 };
/** Where runs are costly, a candidate gets one other seed for this many operations and faults that it lists. */
const LISTED_PER_SEED = 2;
/**
 * Within a round, guesses are tried again once the scenario's cost has fallen below this share of what it was at the
 * last guesses. After a smaller gain, the new guesses would resemble those that have passed already.
 */
const GUESS_AGAIN_SHARE = 0.6;
/** The largest integer that fast-check's random source returns. */
const SEED_MAX = 0x7fff_ffff;

/** Where a candidate came from. fast-check hands it back, as the context, when it shrinks that candidate further. */
interface ShrinkPosition {
  readonly roundIndex: number;
  readonly passIndex: number;
  readonly cursor: Cursor;
  /** The estimated cost of the last scenario whose guesses were tried. */
  readonly guessedCost?: number;
}

const BEGINNING: ShrinkPosition = { roundIndex: 0, passIndex: 0, cursor: [] };

export interface ShrinkRules extends Omit<PassRules, 'partsMax' | 'finalOperations'> {
  /** The most other seeds for a candidate. Present only for servers and applications, whose runs are costly. */
  readonly otherSeedsMax?: number;
  /** A scenario that lists at most this many operations and faults gets only `REMOVING_PASSES`. Default: all passes. */
  readonly removalsOnlyMax?: number;
  /** The estimated cost of a run whose guesses the caller has tried already. */
  readonly guessedCost?: number | undefined;
  /** Whether to stop before the rounds that try many seeds. */
  readonly onlyEarlyRounds?: boolean;
  /** Describes the run of the scenario that is being shrunk. Without this function, there are no guesses. */
  readonly describeRun?: () => FailingRun;
}

export interface FailingRun {
  /** The number of client operations in the run, including the final operations that follow the faults. */
  readonly operations: number;
  readonly guesses: ZoomGuesses | undefined;
}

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

  shrink(value: Scenario, context?: unknown): fc.Stream<fc.Value<Scenario>> {
    const position = (context as ShrinkPosition | undefined) ?? BEGINNING;
    return fc.stream(this.#listCandidates(value, position)).takeWhile(() => this.#shouldContinue());
  }

  /** The candidates of all rounds that remain after this position. */
  *#listCandidates(scenario: Scenario, position: ShrinkPosition): Generator<fc.Value<Scenario>, void> {
    const { guesses, operations = 0 } = this.#rules.describeRun?.() ?? {};
    // This is negative, and so means none, if the run is not described or its operations are generated.
    const finalOperations = operations - (scenario.operations?.length ?? Infinity);
    const rounds = this.#rules.onlyEarlyRounds === true ? EARLY_ROUNDS : ROUNDS;
    let guessedCost = position.guessedCost ?? this.#rules.guessedCost ?? Infinity;

    for (const [roundIndex, round] of rounds.entries()) {
      if (roundIndex < position.roundIndex) continue;
      const isNewRound = roundIndex > position.roundIndex;
      if (guesses && (isNewRound || guesses.cost < GUESS_AGAIN_SHARE * guessedCost)) {
        guessedCost = guesses.cost;
        const { guessEffort } = isNewRound ? round : ROUNDS[0];
        for (const guess of scheduleTries(guesses, guessEffort))
          if (isSimpler(guess, scenario)) yield new fc.Value(guess, { ...BEGINNING, guessedCost });
      }

      const passRules = { ...this.#rules, partsMax: round.partsMax, finalOperations };
      // The loop wraps around and ends with the pass at which it began, because it may have begun in mid-pass.
      for (let offset = 0; offset <= PASSES.length; offset++) {
        const passIndex = (position.passIndex + offset) % PASSES.length;
        if (!this.#shouldApply(passIndex, scenario, round)) continue;
        const { pass, kind } = PASSES[passIndex];
        const startCursor = offset === 0 && !isNewRound ? position.cursor : [];
        for (const { scenario: candidate, cursor = [] } of pass(scenario, startCursor, passRules)) {
          if (!this.#isWorthTrying(candidate, scenario, kind, round)) continue;
          for (const seed of this.#listSeeds(candidate, round.otherSeeds[kind]))
            yield new fc.Value({ ...candidate, seed }, { roundIndex, passIndex, cursor, guessedCost });
        }
      }
    }
  }

  #shouldApply(passIndex: number, scenario: Scenario, round: Round): boolean {
    const { pass, kind } = PASSES[passIndex];
    const listed = countListed(scenario);
    if (kind === 'cosmetic' && listed > round.cosmeticMax) return false;
    const { removalsOnlyMax = -Infinity } = this.#rules;
    const allowsOnlyRemovals = scenario.operations !== undefined && listed <= removalsOnlyMax;
    return !allowsOnlyRemovals || REMOVING_PASSES.includes(pass);
  }

  #isWorthTrying(candidate: Scenario, scenario: Scenario, kind: PassKind, round: Round): boolean {
    // Having fewer faults that real processes cannot replay counts for more than any other simplification.
    const portabilityGain = countPortabilityGain(candidate, scenario, this.#rules.processes);
    const isProgress = portabilityGain === 0 ? isSimpler(candidate, scenario) : portabilityGain > 0;
    if (!isProgress) return false;
    // After any accepted candidate, the candidates that have passed are run again. Where runs are costly, saving a
    // little simulated time is not worth that.
    const onlySavesTime = kind !== 'cosmetic' && countListed(candidate) === countListed(scenario);
    const needsLargeGain = round.skipsSmallGains === true || (this.#hasCostlyRuns && onlySavesTime);
    return !(needsLargeGain && isSmallGain(candidate, scenario));
  }

  get #hasCostlyRuns(): boolean {
    return this.#rules.otherSeedsMax !== undefined;
  }

  /** The candidate's own seed, and then up to `wanted` of the seeds "1", "2", and so on. */
  #listSeeds(candidate: Scenario, wanted: number): string[] {
    const { otherSeedsMax } = this.#rules;
    const useful =
      otherSeedsMax === undefined ? Infinity : Math.min(otherSeedsMax, countUsefulSeeds(candidate));
    const count = Math.min(wanted, useful, countAffordableSeeds(candidate));
    const otherSeeds = Array.from({ length: count }, (_, index) => String(index + 1));
    return [candidate.seed, ...otherSeeds.filter((seed) => seed !== candidate.seed)];
  }
}

/** A seed changes how operations and faults interleave. The fewer a candidate has, the less another seed can change. */
function countUsefulSeeds(candidate: Scenario): number {
  if (candidate.operations === undefined) return Infinity;
  return candidate.operations.length === 0 ? 0 : Math.floor(countListed(candidate) / LISTED_PER_SEED);
}

/** How many seeds besides its own fit into a candidate's budget. Generated operations use up the whole budget. */
function countAffordableSeeds({ timeLimitMs, operations }: Scenario): number {
  const budgetSharePerRun = Math.max(
    timeLimitMs / CANDIDATE_BUDGET.simulatedMs,
    operations === undefined ? 1 : operations.length / CANDIDATE_BUDGET.operations,
  );
  return Math.max(0, Math.floor(1 / budgetSharePerRun) - 1);
}
