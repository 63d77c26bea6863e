/**
 * Counts the operations and faults that a run has *performed*. That can be less than its scenario plans, because a run
 * may stop at its failure. The user sees these counts before and after shrinking, so the result of shrinking must not
 * exceed those of the original run. size.ts measures what scenarios plan.
 */
import type { ScheduledFault } from '../../run/script/schedule.ts';
import type { Scenario } from '../../repro/run/scenario.ts';

interface FinishedRun {
  readonly scenario: Scenario;
  readonly outcome: { readonly operations: number; readonly faults: readonly string[] };
}

interface Performed {
  readonly operations: number;
  readonly faults: number;
}

/** A run whose process died has counted nothing. The numbers that its scenario lists are used instead. */
export function countPerformed({ scenario, outcome }: FinishedRun): Performed {
  const { operations, faults } = outcome;
  return operations === 0 && faults.length === 0
    ? { operations: scenario.operations?.length ?? 0, faults: scenario.faults.length }
    : { operations, faults: faults.length };
}

/**
 * Whether a run has performed more operations or more faults than the limit. One added fault is allowed: a race that
 * load has caused without any fault may need a delay to show among fewer operations. Shrinking may add that delay.
 */
export function exceedsLimit(run: FinishedRun, limit: Performed): boolean {
  const { operations, faults } = countPerformed(run);
  // A limit of 0 operations comes from a run whose process died, so the true number is unknown.
  if (limit.operations > 0 && operations > limit.operations) return true;
  const hasSingleDelay = faults === 1 && run.scenario.faults.every(isDelay);
  const tradesLoadForDelay = hasSingleDelay && operations < limit.operations;
  return faults > limit.faults && !tradesLoadForDelay;
}

function isDelay({ plan }: ScheduledFault): boolean {
  return plan.family === 'slow-link' || (plan.family === 'statements' && plan.kind === 'delay');
}

/** Compares runs and not scenarios, because dropping what was planned after the failure removes nothing. */
export function hasDoneLess(run: FinishedRun, original: Scenario, originalCounts: Performed): boolean {
  // If the original run killed its process, its operations were not counted, so the time limits are compared instead.
  if (originalCounts.operations === 0 && run.scenario.timeLimitMs < original.timeLimitMs) return true;
  if (run.scenario.nodes.length < original.nodes.length) return true;
  const { operations, faults } = countPerformed(run);
  return operations < originalCounts.operations || faults < originalCounts.faults;
}
