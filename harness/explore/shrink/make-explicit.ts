/**
 * The stages of shrinking that write into a simulated scenario what it has left to the run. Shrinking can remove only
 * what a scenario lists, and a repro with lists and fixed times is easier to read.
 *
 * The explicit version does not always repeat the run exactly. So each function offers it to the session as a
 * candidate, and the best scenario stays as it is if that candidate does not fail.
 */
import { plansRemoval } from '../../run/drive/closing/plan.ts';
import { type Scenario, hasOperationsWithNodes } from '../../repro/run/scenario.ts';
import type { Target } from '../../run/target/target.ts';
import { resolveRuleTypes } from '../../simulator/late.ts';
import { isImplicit } from '../evaluate/recorded.ts';
import type { ShrinkSession } from './session.ts';
import { withLateRules } from './simplify/settings.ts';

/** Lists the generated operations, and gives each fault a time. Returns whether the best scenario has changed. */
export async function listOperations(session: ShrinkSession): Promise<boolean> {
  const { scenario, outcome } = session.best;
  return isImplicit(scenario) && offer(session, outcome.recorded);
}

export async function listLateMessages(session: ShrinkSession): Promise<void> {
  const { scenario, outcome } = session.best;
  const { messageTypes } = outcome;
  if (messageTypes === undefined) return;
  const rulesWithNames = (scenario.settings.late ?? []).map((rule) => resolveRuleTypes(rule, messageTypes));
  await offer(session, withLateRules(scenario, rulesWithNames));
}

/** The explicit version is worth a run even if the time is up. */
async function offer(session: ShrinkSession, explicit: Scenario | undefined): Promise<boolean> {
  return explicit !== undefined && session.acceptIfFailing({ scenario: explicit, index: 0, kind: 'fine' });
}

export async function listFinalOperations(session: ShrinkSession, target: Target): Promise<boolean> {
  if (session.rules.isChaotic || session.isStopped) return false;
  const { scenario, outcome } = session.best;
  const hasFinalOperations =
    scenario.operations !== undefined && outcome.operations > scenario.operations.length;
  // The phases that take nodes away make operations too, but a list cannot repeat the removal.
  const removesNodesAtEnd = scenario.progressLimitMs > 0 || plansRemoval(scenario);
  if (!hasFinalOperations || removesNodesAtEnd) return false;
  if (!mayRemoveFinalOperations(scenario, target, outcome.failure?.kind)) return false;
  const rerun = await session.runner.rerun(scenario, { unrolled: true });
  return offer(session, rerun?.unrolled);
}

/** Whether this checker is safe from false violations when final operations are missing. */
function mayRemoveFinalOperations(scenario: Scenario, target: Target, checkerName?: string): boolean {
  const { workloads, checkers = [] } = target;
  const workloadCheckers = workloads.find(({ name }) => name === scenario.workload)?.checkers ?? [];
  const checker = [...checkers, ...workloadCheckers].find(({ name }) => name === checkerName);
  if (checker === undefined) return false;
  if (checker.needsNoFinal === true) return true;
  // A prefix-closed checker is safe too, because it reports only violations that no later operation can undo. But a
  // listed read gains something only if it names its node. Otherwise it searches for the leader, as final reads do.
  const isPrefixClosed = checker.prefixClosed ?? checker.online !== undefined;
  return isPrefixClosed && hasOperationsWithNodes(scenario);
}
