/**
 * Decides in which order, and under how many seeds, the guesses of zoom.ts are tried. A *guess* is a small scenario
 * that may fail like a long run. Costs are the estimates of size.ts.
 *
 * A *moved* guess fails only under some seeds, and the shrinker cannot predict which guess will fail. So each guess
 * gets equal effort: a guess that costs 100 is tried under ten seeds before a guess that costs 1000 is tried once
 * (Levin's universal search). A guess *in place* depends on the seed of the failed run, so it gets a single, early try.
 */
import type { Scenario } from '../../run/repro/scenario.ts';
import { estimateCost } from './size.ts';
import type { ZoomGuesses } from './zoom.ts';

/** One try of a guess in place fails about as often as this many tries of a moved guess. */
const IN_PLACE_ADVANTAGE = 10;

interface QueuedGuess {
  readonly guess: Scenario;
  readonly isInPlace: boolean;
  tries: number;
  /** The effort that the guess will have had after its next try. The lowest rank goes first. */
  rank: number;
}

/** Yields the tries of these guesses, until they have cost as much as this many repetitions of the failed run. */
export function* scheduleTries(
  { inPlace, moved, cost }: ZoomGuesses,
  repetitions: number,
): Generator<Scenario> {
  const queue: QueuedGuess[] = [
    ...inPlace.map((guess) => ({
      guess,
      isInPlace: true,
      tries: 0,
      rank: estimateCost(guess) / IN_PLACE_ADVANTAGE,
    })),
    ...moved.map((guess) => ({ guess, isInPlace: false, tries: 0, rank: estimateCost(guess) })),
  ];
  let spentCost = 0;
  while (queue.length > 0 && spentCost < repetitions * cost) {
    queue.sort((a, b) => a.rank - b.rank);
    const [next] = queue;
    const { guess, tries } = next;
    yield tries === 0 ? guess : { ...guess, seed: String(tries) };
    spentCost += estimateCost(guess);
    next.tries++;
    next.rank += estimateCost(guess);
    if (next.isInPlace) queue.shift();
  }
}
