/**
 * Decides in which order, and how often, guesses are tried. The shrinker cannot predict which guess will fail, and many
 * fail only in some tries. So each gets equal effort: a guess of rank 100 is tried ten times before a guess of rank
 * 1000 is tried once (Levin's universal search). Guesses of equal rank take turns, in their order.
 */
import type { Scenario } from '../../../repro/run/scenario.ts';
import type { Try } from '../candidates.ts';

export interface Guess {
  readonly scenario: Scenario;
  /** The most tries that the guess gets. Default: 1. */
  readonly tries?: number;
  /** Roughly the cost of a try, divided by its chance to fail. */
  readonly rank: number;
  /** The cost of a try, in repetitions of the failed run. Without a cost, the guess is tried whatever the effort. */
  readonly cost?: number;
}

/** @param effort what the tries may cost together */
export function* scheduleTries(guesses: readonly Guess[], effort = Infinity): Generator<Try, void> {
  const queue = guesses.map((guess) => ({ ...guess, index: 0 }));
  const rankAfterNextTry = ({ index, rank }: (typeof queue)[number]): number => (index + 1) * rank;
  let spent = 0;
  for (;;) {
    const next = queue.sort((a, b) => rankAfterNextTry(a) - rankAfterNextTry(b)).shift();
    if (next === undefined) return;
    const { scenario, index, tries = 1, cost } = next;
    if (cost !== undefined && spent >= effort) continue;
    yield { scenario, index, kind: 'guess' };
    spent += cost ?? 0;
    if (index + 1 < tries) queue.push({ ...next, index: index + 1 });
  }
}
