/**
 * The pass for the two optional phases at the end of a run. In the *progress* phase, a majority of the nodes must serve
 * on its own. The *recovery audit* repeats what worked before, and may also take a minority away.
 *
 * The workload's final operations always stay. Without them, a checker may take an unread value for a lost value, or
 * have nothing to judge once the bug is fixed. They become fewer along with the keys and clients, and
 * ../make-explicit.ts lists them for the other passes if the failing checker allows that.
 */
import { plansRemoval, withoutRemoval } from '../../../run/drive/closing/plan.ts';
import { withoutAudit } from '../../../repro/run/scenario.ts';
import type { Pass } from './pass.ts';

export const fewerPhases: Pass = function* (scenario) {
  const hasAudit = scenario.audit !== undefined;
  const withoutProgress = { ...scenario, progressLimitMs: 0 };
  if (hasAudit) yield { scenario: withoutAudit(withoutProgress) };
  yield { scenario: withoutProgress };
  if (hasAudit) yield { scenario: withoutAudit(scenario) };
  if (plansRemoval(scenario)) yield { scenario: withoutRemoval(scenario) };
};
