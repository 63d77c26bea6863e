/** The rules and words for regressions that suites (from their journals) and tasks/regression.ts (in memory) share. */
import { ANY_FAULT, type Requirement, isFaultRequirement } from '../../run/checks/requirements.ts';

export const OUTDATED_NOTE =
  'predates the engine, so it may miss its bug. To renew it: npx splitbrain keep --renew';

export const REGRESSION_REMEDY =
  'if the system was changed on purpose, change the faults in the file or add operations';

/** A run counts only if it passed the check that had failed, and had some fault if the bug needs one. */
export function listRegressionPreconditions(requirements: readonly Requirement[]): Requirement[] {
  const checks = requirements.filter(
    (requirement) => requirement.startsWith('check ') || requirement.startsWith('invariant '),
  );
  return requirements.some(isFaultRequirement) ? [...checks, ANY_FAULT] : checks;
}
