/**
 * The main stage of shrinking. Each round (effort.ts) tries the guesses of the best run, and then the candidates of all
 * passes. A guess that fails changes the scenario so much that the rounds start over. That is called a *jump*.
 */
import { STARTUP } from '../../history/external/startup.ts';
import type { Target } from '../../run/target/target.ts';
import { BEGINNING, listRound } from './candidates.ts';
import { scheduleTries } from './guess/schedule.ts';
import { listFinalOperations, listLateMessages, listOperations } from './make-explicit.ts';
import type { ShrinkSession } from './session.ts';
import { estimateCost } from './size.ts';

/** The number of rounds that are made before the final operations are listed. They try hardly any other seeds. */
const EARLY_ROUNDS = 2;
/** Guesses are tried again once the cost has fallen below this share. Earlier, they would resemble the last ones. */
const GUESS_AGAIN_SHARE = 0.6;
/**
 * The share of the budget for the guesses of a recipe on a real cluster or in a guest. It is limited because all these
 * guesses pass if the failure needs load. A cluster can take ten seconds to start, so the first guesses get at least
 * `firstMs`, up to `firstMax` of the budget.
 */
const RECIPE_GUESSES = { first: 0.25, firstMs: 60_000, firstMax: 0.5, later: 0.1 };

export async function reduce(session: ShrinkSession, target: Target): Promise<void> {
  await listOperations(session);
  await listLateMessages(session);
  // A failed start has no operations and no faults to remove, and each candidate may take a whole `readyTimeoutMs`.
  if (session.rules.isExact && session.original.outcome.failure?.kind === STARTUP) return;
  // The later rounds try many seeds, which gains most if the final operations can be removed too. So list those first.
  if (!session.rules.isChaotic) {
    await applyRounds(session, EARLY_ROUNDS);
    await listFinalOperations(session, target);
  }
  await applyRounds(session);
  if (await listFinalOperations(session, target)) await applyRounds(session);
  if (!session.isLargerThanOriginal(session.best)) return;
  session.forbidLargerRuns();
  await reduce(session, target);
}

async function applyRounds(
  session: ShrinkSession,
  count = session.rules.effort.rounds.length,
): Promise<void> {
  let roundIndex = 0;
  while (roundIndex < count && !session.isStopped) {
    const hasJumped = (await tryGuesses(session, roundIndex)) || (await applyPasses(session, roundIndex));
    roundIndex = hasJumped ? 0 : roundIndex + 1;
  }
}

async function tryGuesses(session: ShrinkSession, roundIndex: number): Promise<boolean> {
  const { rounds, isGuessWorthTrying } = session.rules.effort;
  const { scenario: best, guesses } = session.best;
  const tries = scheduleTries(guesses, rounds[roundIndex].guessEffort).filter(
    ({ scenario }) => scenario.steps === undefined && isGuessWorthTrying(scenario, best),
  );
  const limitMs = session.elapsedMs + planGuessesMs(session, roundIndex);
  if (!(await session.acceptFirst(tries, limitMs))) return false;
  await listOperations(session);
  return true;
}

function planGuessesMs(
  { rules, isRecipe, best, state, budgetMs }: ShrinkSession,
  roundIndex: number,
): number {
  if (!rules.isChaotic || !isRecipe) return Infinity;
  const { first, firstMs, firstMax, later } = RECIPE_GUESSES;
  const isFirst = roundIndex === 0 && (state.accepted === 0 || best.scenario.steps !== undefined);
  return isFirst ? Math.max(first * budgetMs, Math.min(firstMs, firstMax * budgetMs)) : later * budgetMs;
}

/** Ends when no candidate of the round fails. Returns true if it has ended earlier, after a jump. */
async function applyPasses(session: ShrinkSession, roundIndex: number): Promise<boolean> {
  await session.adjustTries();
  const estimateBestCost = (): number => estimateCost(session.best.scenario, session.best.outcome.operations);
  let guessedCost = estimateBestCost();
  let position = { ...BEGINNING, roundIndex };
  for (;;) {
    const { scenario, outcome, guesses } = session.best;
    const run = { operations: outcome.operations, guesses: guesses.map((guess) => guess.scenario) };
    const accepted = await session.acceptFirst(
      listRound(scenario, position, { ...session.rules, run }, session.triesMin),
    );
    if (accepted === undefined) return false;
    position = accepted.position;
    // If the accepted candidate was a recipe, the list of its operations is a jump too.
    if (await listOperations(session)) return true;
    if (estimateBestCost() >= GUESS_AGAIN_SHARE * guessedCost) continue;
    guessedCost = estimateBestCost();
    if (await tryGuesses(session, 0)) return true;
  }
}
