/**
 * Lists the *candidates* of a failing scenario (the description of a simulated run): the simpler scenarios to try, in
 * order. The caller (arbitrary.ts) stops at the first candidate that fails too, and goes on from there.
 *
 * A *pass* knows one way to simplify (simplify/). A *round* goes through all passes once, and later rounds try harder
 * (rounds.ts). Each candidate carries its position in that order. So after a candidate has failed, shrinking continues
 * from the same place in the same pass, and not from the beginning.
 *
 * A round can begin with *guesses*: small excerpts around the checker's evidence (zoom.ts). A guess that fails is such
 * a large jump that the rounds start over.
 */
import type { Scenario } from '../../run/repro/scenario.ts';
import { type Round, EARLY_ROUNDS, ROUNDS, listSeeds } from './rounds.ts';
import type { FailingRun, ShrinkRules } from './rules.ts';
import { countPortabilityGain } from './simplify/faults.ts';
import { PASSES, REMOVING_PASSES } from './simplify/index.ts';
import type { Cursor, PassRules } from './simplify/pass.ts';
import { countListed, isSimpler, isSmallGain } from './size.ts';
import { scheduleTries } from './zoom-schedule.ts';
import type { ZoomGuesses } from './zoom.ts';

/**
 * Within a round, guesses are tried again once the scenario's cost has fallen below this share of what it was at the
 * last guesses. After a smaller gain, the new guesses would resemble those that have passed already.
 */
const GUESS_AGAIN_SHARE = 0.6;

/** Where shrinking continues if a candidate fails. */
export interface ShrinkPosition {
  readonly roundIndex: number;
  readonly passIndex: number;
  readonly cursor: Cursor;
  /** The estimated cost (size.ts) of the last scenario whose guesses were tried. Undefined if none were tried. */
  readonly guessedCost?: number | undefined;
}

export const BEGINNING: ShrinkPosition = { roundIndex: 0, passIndex: 0, cursor: [] };

/** The rules, with what the passes need to know about the scenario's run. */
type RunRules = ShrinkRules & Pick<PassRules, 'finalOperations'>;

interface Candidate {
  readonly scenario: Scenario;
  readonly position: ShrinkPosition;
}

/** Yields the remainder of the round that `start` is in, and then all later rounds. */
export function* listCandidates(
  scenario: Scenario,
  start: ShrinkPosition,
  rules: ShrinkRules,
): Generator<Candidate, void> {
  const run = rules.describeRun?.();
  const guesses = run?.guesses;
  const passRules = { ...rules, finalOperations: countFinalOperations(scenario, run) };
  let guessedCost = start.guessedCost ?? rules.guessedCost;

  if (guesses !== undefined && areWorthRepeating(guesses, guessedCost)) {
    yield* listGuessCandidates(scenario, guesses, ROUNDS[0]);
    guessedCost = guesses.cost;
  }
  yield* listRound(scenario, { ...start, guessedCost }, passRules);

  const roundCount = (rules.onlyEarlyRounds === true ? EARLY_ROUNDS : ROUNDS).length;
  for (let roundIndex = start.roundIndex + 1; roundIndex < roundCount; roundIndex++) {
    if (guesses !== undefined) {
      yield* listGuessCandidates(scenario, guesses, ROUNDS[roundIndex]);
      guessedCost = guesses.cost;
    }
    yield* listRound(
      scenario,
      { roundIndex, passIndex: start.passIndex, cursor: [], guessedCost },
      passRules,
    );
  }
}

/** How many operations the run has made after those that its scenario lists. 0 if that is not known. */
function countFinalOperations({ operations }: Scenario, run: FailingRun | undefined): number {
  if (run === undefined || operations === undefined) return 0;
  return Math.max(0, run.operations - operations.length);
}

function areWorthRepeating({ cost }: ZoomGuesses, guessedCost: number | undefined): boolean {
  return guessedCost === undefined || cost < GUESS_AGAIN_SHARE * guessedCost;
}

function* listGuessCandidates(
  scenario: Scenario,
  guesses: ZoomGuesses,
  round: Round,
): Generator<Candidate, void> {
  const position = { ...BEGINNING, guessedCost: guesses.cost };
  for (const guess of scheduleTries(guesses, round.guessEffort))
    if (isSimpler(guess, scenario)) yield { scenario: guess, position };
}

/** Goes once around all passes. It ends with the pass at which it began, because it may have begun in mid-pass. */
function* listRound(scenario: Scenario, start: ShrinkPosition, rules: RunRules): Generator<Candidate, void> {
  yield* listPass(scenario, start, rules);
  for (let offset = 1; offset <= PASSES.length; offset++) {
    const passIndex = (start.passIndex + offset) % PASSES.length;
    yield* listPass(scenario, { ...start, passIndex, cursor: [] }, rules);
  }
}

/** The offers of one pass from its cursor on, each under the seeds that the round allows. */
function* listPass(scenario: Scenario, start: ShrinkPosition, rules: RunRules): Generator<Candidate, void> {
  const round = ROUNDS[start.roundIndex];
  const { pass, kind } = PASSES[start.passIndex];
  if (kind === 'cosmetic' && countListed(scenario) > round.cosmeticMax) return;
  if (allowsOnlyRemovals(scenario, rules) && !REMOVING_PASSES.includes(pass)) return;

  const offers = pass(scenario, start.cursor, { ...rules, partsMax: round.partsMax });
  for (const { scenario: offer, cursor = [] } of offers) {
    if (!isProgress(offer, scenario, rules)) continue;
    // After any accepted candidate, the candidates that have passed are run again. For a server or an application,
    // saving a little simulated time is not worth that.
    const onlySavesTime = kind !== 'cosmetic' && countListed(offer) === countListed(scenario);
    const needsLargeGain =
      round.skipsSmallGains === true || (rules.costLimits !== undefined && onlySavesTime);
    if (needsLargeGain && isSmallGain(offer, scenario)) continue;
    for (const seed of listSeeds(offer, round.otherSeeds[kind], rules))
      yield { scenario: { ...offer, seed }, position: { ...start, cursor } };
  }
}

function allowsOnlyRemovals(scenario: Scenario, { costLimits }: ShrinkRules): boolean {
  if (costLimits === undefined || scenario.operations === undefined) return false;
  return countListed(scenario) <= costLimits.removalsOnlyMax;
}

/** Having fewer faults that real processes cannot replay counts for more than any other simplification. */
function isProgress(offer: Scenario, scenario: Scenario, { processes }: ShrinkRules): boolean {
  const portabilityGain = countPortabilityGain(offer, scenario, processes);
  return portabilityGain === 0 ? isSimpler(offer, scenario) : portabilityGain > 0;
}
