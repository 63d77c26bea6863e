/** The passes that make a recipe smaller, for a failure that needs load: less time, fewer clients, a lower rate. */
import type { Scenario } from '../../../repro/run/scenario.ts';
import type { Pass } from './pass.ts';
import { endedAt, startedAt } from './timeline.ts';

/**
 * A recipe never goes below these limits. With less load, a run of the fixed system would have too little evidence to
 * pass. And a workload may reserve several clients for particular roles.
 */
const LOAD_MIN = { lengthMs: 3000, clients: 4, ratePerSecond: 50 };
/** Each try takes seconds, so a lighter recipe divides the rate or the number of clients by a large factor. */
const LOAD_DIVISOR = { rate: 10, clients: 4 };
/** If `LOAD_MIN` keeps the rate from falling by more than this factor, the lower rate is not worth a try. */
const RATE_DIVISOR_MIN = 2;

/** The part of a recipe between two times, moved to time 0. A part that is too short is extended at its end. */
export function sliceRecipe(scenario: Scenario, fromMs: number, toMs: number): Scenario {
  const endMs = Math.ceil(Math.max(toMs, fromMs + LOAD_MIN.lengthMs));
  return startedAt(endedAt(scenario, endMs), Math.floor(fromMs));
}

/** Offers each half of the recipe's time. Without faults, the second half would be the same recipe as the first. */
export const shorterLoad: Pass = function* (scenario) {
  const { timeLimitMs, faults } = scenario;
  const middleMs = timeLimitMs / 2;
  yield { scenario: sliceRecipe(scenario, 0, middleMs) };
  if (faults.length > 0) yield { scenario: sliceRecipe(scenario, middleMs, timeLimitMs) };
};

export const guessedRecipes: Pass = (_scenario, _startCursor, { run }) =>
  (run?.guesses ?? []).filter(({ operations }) => operations === undefined).map((scenario) => ({ scenario }));

export const lighterLoad: Pass = function* (scenario, _startCursor, { run }) {
  const actualRate = (1000 * (run?.operations ?? 0)) / scenario.timeLimitMs;
  const rate = Math.max(LOAD_MIN.ratePerSecond, Math.round(actualRate / LOAD_DIVISOR.rate));
  if (RATE_DIVISOR_MIN * rate < actualRate) yield { scenario: { ...scenario, rate } };
  const concurrency = Math.max(LOAD_MIN.clients, Math.ceil(scenario.concurrency / LOAD_DIVISOR.clients));
  yield { scenario: { ...scenario, concurrency } };
};
