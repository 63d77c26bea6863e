/**
 * Applies a *pass* on real clusters. A pass knows one way to simplify a failing scenario, and offers simpler scenarios
 * one after another (simplify/pass.ts). The session (real-session.ts) tries each offer that gains enough.
 */
import type { Scenario } from '../../../run/repro/scenario.ts';
import { isWorthTrying } from './real-compare.ts';
import type { RealSession, Threshold } from './real-session.ts';
import type { Cursor, Pass, PassRules, Simplification } from '../simplify/pass.ts';

/** The passes that are used here need to know neither the fault families nor the target. */
const PASS_RULES: PassRules = { families: [], nodesMin: 1, partsMax: Infinity };

/**
 * Tries the pass's offers. After an offer is accepted, the pass continues on that scenario, from the offer's cursor.
 */
export async function applyPass(
  session: RealSession,
  pass: Pass,
  threshold: Threshold,
  startCursor: Cursor = [],
): Promise<void> {
  const { scenario: best } = session.best;
  for (const { scenario, cursor } of pass(best, startCursor, PASS_RULES)) {
    if (session.isUnfinished) return;
    if (!isWorthTrying(scenario, best)) continue;
    if (await session.acceptIfFailing(scenario, threshold))
      return applyPass(session, pass, threshold, cursor);
  }
}

/** Turns a list of scenarios into the offers of a pass. */
export function toOffers(scenarios: readonly Scenario[]): Simplification[] {
  return scenarios.map((scenario) => ({ scenario }));
}
