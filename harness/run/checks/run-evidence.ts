/**
 * Lists the requirements that one run has met, and the obstacles to those that it has missed. The result is stored as
 * `shown`. It has everything that happened, whatever the plan requires, so that any `Checklist` can judge it later.
 */
import { SERVICES, type ServiceUse, backgroundEntries } from '../../history/external/background.ts';
import { SKIPPED, listRequestedFaults } from '../../history/faults.ts';
import { countOutcomes } from '../../history/operation.ts';
import { PROGRESS } from '../../history/progress.ts';
import { type ClaimResult, type Shown, confirmedFamilies, decides } from '../../store/results.ts';
import { listFamilyNames } from '../script/nemesis-spec.ts';
import { findListedFaults, listClaimsMet } from './claims.ts';
import { collectFailoverEvidence } from './failovers.ts';
import {
  type Requirement,
  UNCONFIRMED,
  claimRequirement,
  listRequirementsMetByFault,
  listRequirementsMetByPlan,
  underFaultRequirement,
} from './requirements.ts';
import type { Evidence } from './recorded-run.ts';

/** Returns the evidence for all requirements except `COMPLETE_RUN` and `READ_BACK`, which depend on the verdict. */
export function collectRunEvidence(run: Evidence, claims: readonly ClaimResult[]): Shown {
  const { plan, target, history, checks, faults } = run;
  const { met, obstacles } = collectFaultEvidence(run);
  const workload = `workload ${plan.workload}`;
  const hadConfirmedFault = met.length > 0;
  const failover = collectFailoverEvidence(run);
  Object.assign(obstacles, failover.obstacles);
  met.push(...failover.met);

  met.push(...listClaimsMet(target, plan, listFamilyNames(plan.nemesis), confirmedFamilies(faults)));
  // The obstacle to a fault is also the obstacle to testing each claim under that fault.
  for (const claim of target.claims)
    for (const family of findListedFaults(claim) ?? [])
      if (`fault ${family}` in obstacles)
        obstacles[claimRequirement({ property: claim.property, family })] = obstacles[`fault ${family}`];

  met.push(workload);
  if (hadConfirmedFault) met.push(underFaultRequirement(workload));
  for (const [name, { ok }] of Object.entries(countOutcomes(history)))
    if (ok > 0) met.push(`operation ${name}`);
  for (const { checker, valid, summary } of checks) {
    if (valid === true) met.push(`check ${checker}`);
    if (valid === 'unknown' && decides(checker, claims)) obstacles[`check ${checker}`] = summary;
  }
  // An invariant's outcome is `true` if it was tested, and otherwise the reason why it was not.
  const invariants = checks.flatMap(({ examined }) => Object.entries(examined?.invariants ?? {}));
  for (const [name, outcome] of invariants) {
    if (outcome === true) met.push(`invariant ${name}`);
    else obstacles[`invariant ${name}`] = outcome;
  }
  const services = backgroundEntries<ServiceUse>(history, SERVICES).at(0)?.value ?? {};
  for (const [name, wasUsed] of Object.entries(services)) if (wasUsed) met.push(`service ${name}`);
  return { met, obstacles };
}

/** A fault counts only if a probe has confirmed its effect. Skipped and unconfirmed faults become obstacles. */
function collectFaultEvidence({ history, faults }: Evidence): {
  met: Requirement[];
  obstacles: Record<Requirement, string>;
} {
  const obstacles: Record<Requirement, string> = {};
  for (const { family, kind, parameters, whySkipped } of listRequestedFaults(history)) {
    if (whySkipped === undefined || typeof kind !== 'string') continue;
    for (const requirement of listRequirementsMetByPlan({ family, kind, parameters }))
      obstacles[requirement] ??= SKIPPED + whySkipped;
  }
  const met = new Set<Requirement>();
  // The progress check takes nodes away at the end of a run, whichever faults the user asked for. That does not count.
  for (const fault of faults.filter(({ family }) => family !== PROGRESS))
    for (const requirement of listRequirementsMetByFault(fault)) {
      if (fault.confirmed) met.add(requirement);
      else obstacles[requirement] = UNCONFIRMED + fault.evidence;
    }
  const remainingObstacles = Object.entries(obstacles).filter(([requirement]) => !met.has(requirement));
  return { met: [...met], obstacles: Object.fromEntries(remainingObstacles) };
}
