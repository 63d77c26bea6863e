/**
 * The guesses in which the workload still generates the operations.
 *
 * Most guesses list their operations, but a listed operation is sent whatever the earlier operations returned. Only a
 * generator can follow a protocol such as "release the lock that you have acquired".
 */
import type { Scenario } from '../../../repro/run/scenario.ts';
import { type Clues, EVIDENCE_MARGIN_MS } from './clues.ts';
import { findFaultsAround } from './cut-excerpt.ts';
import { sliceRecipe } from '../simplify/load.ts';
import { withFaults } from '../simplify/faults.ts';
import { endedAt, startedAt } from '../simplify/timeline.ts';

const GENERATED_MARGIN_MS = 2500;
/** The lengths of further generated guesses for a server, whose elections and timeouts may take seconds. */
const SERVER_LENGTHS_MS = [4000, 8000, 16_000];
const GENERATED_OPERATIONS = { share: 0.05, least: 50, most: 300 };

/** Under the same load: the time around the cited calls and their faults, and the time until the violation. */
export function listShorterRecipes({ scenario, fromMs, toMs, citedCalls, faults }: Clues): Scenario[] {
  const nearFaults = findFaultsAround(citedCalls, faults);
  const timesMs = [
    fromMs,
    citedCalls.at(-1)?.at ?? toMs,
    ...nearFaults.flatMap(({ start, end }) => [start, end]),
  ];
  const startMs = Math.max(0, Math.min(...timesMs) - EVIDENCE_MARGIN_MS);
  const endMs = Math.max(...timesMs) + EVIDENCE_MARGIN_MS;
  return [
    sliceRecipe(withFaults(scenario, nearFaults), startMs, endMs),
    sliceRecipe(scenario, 0, toMs + EVIDENCE_MARGIN_MS),
  ];
}

/** Recipes with so few operations that the simulator can try them under many seeds. */
export function listThinnerRecipes(clues: Clues, untilViolation: Scenario): Scenario[] {
  const { operations = [] } = clues.recorded;
  const { share, least, most } = GENERATED_OPERATIONS;
  const operationCount = Math.min(most, Math.max(least, Math.ceil(share * operations.length)));
  // This setting would extend a run in which few operations succeed.
  const { stallMs: _stallMs, ...scenario } = untilViolation;
  const endMs = scenario.timeLimitMs;

  const firstOperationsEndMs = Math.min(endMs, Math.ceil(operations.at(operationCount)?.at ?? endMs));
  const beginningWithoutFaults = withFaults(endedAt(scenario, firstOperationsEndMs), []);
  const beforeEvidenceMs = Math.min(clues.fromMs, endMs) - GENERATED_MARGIN_MS;
  const serverStartsMs = clues.kind === 'server' ? SERVER_LENGTHS_MS.map((lengthMs) => endMs - lengthMs) : [];
  const startsMs = [beforeEvidenceMs, ...serverStartsMs, 0];
  return [
    beginningWithoutFaults,
    ...startsMs.map((startMs) => thinOutFrom(scenario, startMs, operationCount)),
  ];
}

function thinOutFrom(scenario: Scenario, startMs: number, operationCount: number): Scenario {
  const tail = startedAt(scenario, Math.max(0, Math.floor(startMs)));
  const ratePerSecond = Math.ceil((1000 * operationCount) / tail.timeLimitMs);
  return { ...tail, rate: Math.min(tail.rate ?? Infinity, ratePerSecond) };
}
