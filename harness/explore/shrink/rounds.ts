/**
 * How much effort shrinking in the simulator spends at which point. A *pass* knows one way to simplify a failing
 * scenario (simplify/), and offers *candidates*. A *round* goes through all passes once (candidates.ts).
 *
 * Each round makes finer cuts, or tries its candidates under more seeds, than the round before. It can afford that,
 * because the earlier rounds have made the runs short. The seed decides the order of messages and timeouts, so a bug
 * that does not show under one seed may show under another.
 */
import type { Scenario } from '../../run/repro/scenario.ts';
import type { ShrinkRules } from './rules.ts';
import type { PassKind } from './simplify/index.ts';
import { countListed } from './size.ts';

export interface Round {
  /** The guesses (zoom.ts) before the passes may cost as much as this many repetitions of the scenario. */
  readonly guessEffort: number;
  /** The most parts into which a pass splits a list. */
  readonly partsMax: number;
  /** By the kind of its pass: under how many seeds besides its own a candidate is tried. */
  readonly otherSeeds: Readonly<Record<PassKind, number>>;
  /** The cosmetic passes skip a scenario that lists more operations and faults than this. */
  readonly cosmeticMax: number;
  /** Whether candidates that remove only a few operations, or a little time, wait for the next round. */
  readonly skipsSmallGains?: boolean;
}

/** The budget may last for only a few dozen long runs. The first round spends them on the largest removals. */
export const ROUNDS: readonly Round[] = [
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
export const EARLY_ROUNDS = ROUNDS.slice(0, 2);
/** What one candidate may cost over all its seeds. So a long candidate is tried under fewer seeds. */
const CANDIDATE_BUDGET = { simulatedMs: 200_000, operations: 2000 };
/**
 * For a server or an application, a candidate gets one other seed for this many operations and faults that it lists.
 */
const LISTED_PER_SEED = 2;

/** The candidate's own seed, and then up to `wantedCount` of the seeds "1", "2", and so on. */
export function listSeeds(candidate: Scenario, wantedCount: number, { costLimits }: ShrinkRules): string[] {
  const limits = [wantedCount, countAffordableSeeds(candidate)];
  if (costLimits !== undefined) limits.push(costLimits.otherSeedsMax, countUsefulSeeds(candidate));
  const otherSeeds = Array.from({ length: Math.min(...limits) }, (_, index) => String(index + 1));
  return [candidate.seed, ...otherSeeds.filter((seed) => seed !== candidate.seed)];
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
