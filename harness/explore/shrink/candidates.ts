/**
 * Lists the tries of one round (effort.ts) for a failing scenario, in order. The caller stops at the first try that
 * fails too. Each try carries its position, so that shrinking continues from the same place in the same pass.
 */
import { createRandom } from '../../base/random.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { ShrinkRules } from './rules.ts';
import { countPortabilityGain } from './simplify/faults.ts';
import { type PassKind, REMOVING_PASSES } from './simplify/index.ts';
import type { Cursor } from './simplify/pass.ts';
import { countListed, isSmallGain } from './size.ts';

/** What one candidate may cost over all its tries. So a long candidate gets fewer. */
const CANDIDATE_BUDGET = { timeMs: 200_000, operations: 2000 };
/** A simulated server or application gets one more try for this many operations and faults that it lists. */
const LISTED_PER_TRY = 2;
/** Every third try also reseeds the steps' own choices, because fewer steps may need other operations between them. */
const RESEED_STEPS_EVERY = 3;
const SEED_BOUND = 2 ** 30;

export interface Try {
  readonly scenario: Scenario;
  /** Counts the tries of this candidate, from 0. */
  readonly index: number;
  readonly kind: PassKind | 'guess' | 'proof';
}

export interface Position {
  readonly roundIndex: number;
  readonly passIndex: number;
  readonly cursor: Cursor;
}

export const BEGINNING: Position = { roundIndex: 0, passIndex: 0, cursor: [] };

export function listTries(scenario: Scenario, kind: Try['kind'], count = 1): Try[] {
  return Array.from({ length: count }, (_, index) => ({ scenario, index, kind }));
}

/** The seed decides the order of messages and timeouts, so a bug may show only under another seed. */
export function reseed(scenario: Scenario, index: number): Scenario {
  if (index === 0) return scenario;
  const { steps } = scenario;
  const reseedsSteps = steps !== undefined && index % RESEED_STEPS_EVERY === 0;
  return { ...scenario, seed: String(index), ...(reseedsSteps && { steps: { ...steps, seed: index } }) };
}

/**
 * For a guest: a seed that is a hash of the candidate. Candidates with the same beginning then do not repeat each
 * other's events, and a candidate that is proposed again has the same seed, so its run comes from the cache.
 */
export function withDerivedSeed(scenario: Scenario, index: number): Scenario {
  const { faults, operations, timeLimitMs } = scenario;
  const random = createRandom(JSON.stringify([faults, operations, timeLimitMs, index]));
  return { ...scenario, seed: String(random.int(SEED_BOUND)) };
}

/** Goes once around all passes. It ends with the pass at which it began, to try the candidates before the cursor. */
export function* listRound(
  scenario: Scenario,
  start: Position,
  rules: ShrinkRules,
  triesMin = 1,
): Generator<Try & { readonly position: Position }, void> {
  const { passes, rounds } = rules.effort;
  const round = rounds[start.roundIndex];
  for (let offset = 0; offset <= passes.length; offset++) {
    const passIndex = (start.passIndex + offset) % passes.length;
    const { pass, kind } = passes[passIndex];
    if (kind === 'cosmetic' && countListed(scenario) > round.cosmeticMax) continue;
    if (allowsOnlyRemovals(scenario, rules) && !REMOVING_PASSES.includes(pass)) continue;

    const cursorInPass = offset === 0 ? start.cursor : [];
    for (const offer of pass(scenario, cursorInPass, { ...rules, partsMax: round.partsMax })) {
      const { scenario: candidate, cursor = [] } = offer;
      if (!isProgress(candidate, scenario, rules)) continue;
      // Each accepted candidate causes all rejected candidates to be run again. For a server or an application, saving
      // a little simulated time is not worth that.
      const onlySavesTime = kind !== 'cosmetic' && countListed(candidate) === countListed(scenario);
      const hasCostlyRuns = rules.costLimits !== undefined;
      const needsLargeGain = round.skipsSmallGains === true || (hasCostlyRuns && onlySavesTime);
      if (needsLargeGain && isSmallGain(candidate, scenario)) continue;
      const extraTries = Math.min(round.extraTries[kind] ?? 0, countAffordableTries(candidate, rules));
      // A candidate with less load must fail every time (session.ts), so one passing try is enough to reject it.
      const tryCount = kind === 'load' ? 1 : triesMin + extraTries;
      for (const next of listTries(candidate, kind, tryCount))
        yield { ...next, position: { ...start, passIndex, cursor } };
    }
  }
}

function allowsOnlyRemovals(scenario: Scenario, { costLimits }: ShrinkRules): boolean {
  if (costLimits === undefined || scenario.operations === undefined) return false;
  return countListed(scenario) <= costLimits.removalsOnlyMax;
}

/** Having fewer faults that real processes cannot replay counts for more than any other simplification. */
function isProgress(candidate: Scenario, scenario: Scenario, { processes, effort }: ShrinkRules): boolean {
  const portabilityGain = countPortabilityGain(candidate, scenario, processes);
  return portabilityGain === 0 ? effort.isWorthTrying(candidate, scenario) : portabilityGain > 0;
}

/** The most extra tries for a candidate. A recipe gets none, because its generated operations make each try costly. */
function countAffordableTries(candidate: Scenario, { costLimits }: ShrinkRules): number {
  const { timeLimitMs, operations } = candidate;
  if (operations === undefined) return 0;
  const sharePerTry = Math.max(
    timeLimitMs / CANDIDATE_BUDGET.timeMs,
    operations.length / CANDIDATE_BUDGET.operations,
  );
  const affordable = Math.max(0, Math.floor(1 / sharePerTry) - 1);
  if (costLimits === undefined) return affordable;
  // A seed changes how operations and faults interleave. The fewer a candidate has, the less another seed can change.
  const useful = operations.length === 0 ? 0 : Math.floor(countListed(candidate) / LISTED_PER_TRY);
  return Math.min(affordable, useful, costLimits.extraTriesMax);
}
