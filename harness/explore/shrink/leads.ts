/**
 * First guesses for shrinking a simulated run in a few seconds. One repetition of a long run would use up that time, so
 * shrinking starts from the first of these that fails in the same way. The cheap ones come first.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Problem } from '../../history/checker.ts';
import type { History } from '../../history/operation.ts';
import { asRecorded, type Scenario } from '../../run/repro/scenario.ts';
import { leadsOf } from './clues.ts';
import { withFaults } from './simplify/faults.ts';
import { endedAt, startedAt } from './simplify/times.ts';

/** A run with this many operations takes about a tenth of a second. */
const CHEAP = 500;
/** How long before the evidence its cause is looked for. */
const BEFORE_MS = 2500;
/** Time after the violation, in which its operations end. */
const AFTER_MS = 100;
/** A part of a run has other leaders than the whole, so it gets several tries. */
const SEEDS = ['1', '2', '3'];

/** The problem's `window` must be the time of its evidence. */
export function simulatedLeads(scenario: Scenario, history: History, problem: Problem): Scenario[] {
  const recorded = asRecorded(scenario, history);
  const { operations = [], timeLimitMs } = recorded;
  const [from, to] = problem.window?.map((ns) => Math.max(0, ns / NANOS_PER_MS)) ?? [0, timeLimitMs];
  const endMs = Math.min(timeLimitMs, Math.ceil(to + AFTER_MS));
  const cheapMs = Math.ceil(operations.at(CHEAP)?.at ?? timeLimitMs);
  const calm = withFaults(endedAt(scenario, Math.min(cheapMs, endMs)), []);
  const prefix = endedAt(scenario, endMs);
  if (endMs <= cheapMs) return [calm, prefix];
  const clues = leadsOf({ scenario: endedAt(recorded, endMs), history, problem, struck: [] }).filter(
    (lead) => (lead.operations?.length ?? 0) <= CHEAP,
  );
  const near = thinned(startedAt(prefix, Math.max(0, Math.floor(Math.min(from, endMs) - BEFORE_MS))));
  const guesses = [scenario.seed, ...SEEDS].flatMap((seed) =>
    [...clues.slice(0, 2), near].map((lead) => ({ ...lead, seed })),
  );
  const isPrefixCheap = endMs <= (operations.at((guesses.length * CHEAP) / 2)?.at ?? Infinity);
  return [
    calm,
    ...guesses.slice(0, isPrefixCheap ? 3 : undefined),
    ...clues.slice(2),
    thinned(prefix),
    prefix,
  ];
}

/** The same faults with fewer generated operations. */
function thinned(scenario: Scenario): Scenario {
  const { rate = Infinity, timeLimitMs } = scenario;
  return { ...scenario, rate: Math.min(rate, Math.ceil((1000 * CHEAP) / timeLimitMs)) };
}
