/** The rules and words for regressions that suites (from their journals) and tasks/regression.ts (in memory) share. */
import { ANY_FAULT, type Requirement, isFaultRequirement } from '../../run/checks/requirements.ts';

/** Marks a regression that has passed although it is outdated. */
export const OUTDATED_NOTE =
  'predates the engine, so it may miss its bug. To renew it: npx splitbrain keep --renew';

/** The advice for a regression whose runs do not meet its requirements. */
export const REGRESSION_REMEDY =
  'if the system was changed on purpose, change the faults in the file or add operations';

/**
 * What a single run must meet before it counts towards the requirements: it passed the check that had failed, and it
 * had some fault if the bug needs a fault.
 */
export function listRegressionPreconditions(requirements: readonly Requirement[]): Requirement[] {
  const checks = requirements.filter(
    (requirement) => requirement.startsWith('check ') || requirement.startsWith('invariant '),
  );
  return requirements.some(isFaultRequirement) ? [...checks, ANY_FAULT] : checks;
}
