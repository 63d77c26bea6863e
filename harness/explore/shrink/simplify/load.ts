/** Shrinking passes for a recipe on real clusters: less time, fewer clients, a lower rate. */
import type { Scenario } from '../../../run/repro/scenario.ts';
import type { Pass } from './pass.ts';
import { endedAt, startedAt } from './times.ts';

/** Below these, a run of a fixed system has too little evidence to pass. Workloads reserve clients for roles. */
const LOAD_LEAST = { ms: 3000, clients: 4, rate: 50 };

/** The part of a recipe between two times, moved to time 0. */
export function sliceRecipe(scenario: Scenario, fromMs: number, toMs: number): Scenario {
  const endMs = Math.ceil(Math.max(toMs, fromMs + LOAD_LEAST.ms));
  return startedAt(endedAt(scenario, endMs), Math.floor(fromMs));
}

export const shorterLoad: Pass = function* (scenario) {
  const { timeLimitMs, faults } = scenario;
  const half = timeLimitMs / 2;
  yield { scenario: sliceRecipe(scenario, 0, half) };
  if (faults.length > 0) yield { scenario: sliceRecipe(scenario, half, timeLimitMs) };
};

/** @param reached the operations per second that the recipe has made */
export function lighterLoad(scenario: Scenario, reached: number): Scenario[] {
  const rate = Math.max(LOAD_LEAST.rate, Math.round(reached / 10));
  const concurrency = Math.max(LOAD_LEAST.clients, Math.ceil(scenario.concurrency / 4));
  return [...(2 * rate < reached ? [{ ...scenario, rate }] : []), { ...scenario, concurrency }];
}
