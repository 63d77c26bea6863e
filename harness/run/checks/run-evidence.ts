/**
 * Lists the requirements that one run has met, such as `fault kill:leader` or `operation buy` (see requirements.ts).
 * For a requirement that the run has missed, it notes the *obstacle* if that is known: for example, that the fault was
 * skipped because there was no leader.
 *
 * verdicts.ts stores the result with the run as `shown`. It has everything that happened, whatever the plan requires,
 * so that any `Checklist` can judge it later.
 */
import { SERVICES, type ServiceUse, backgroundEntries } from '../../history/external/background.ts';
import { SKIPPED, listRequestedFaults } from '../../history/faults.ts';
import { type History, countOutcomes } from '../../history/operation.ts';
import { PROGRESS } from '../../history/progress.ts';
import {
  type RunResults,
  type Shown,
  type TestPlan,
  confirmedFamilies,
  decides,
} from '../../store/results.ts';
import type { Target } from '../target/target.ts';
import { listFamilyNames } from '../script/nemesis-spec.ts';
import { type ClaimsRequest, findListedFaults, listClaimsMet } from './claims.ts';
import { collectFailoverEvidence } from './failovers.ts';
import {
  COMPLETE_RUN,
  READ_BACK,
  type Requirement,
  UNCONFIRMED,
  claimRequirement,
  listRequirementsMetByFault,
  listRequirementsMetByPlan,
  underFaultRequirement,
} from './requirements.ts';

interface CheckedRun extends Pick<RunResults, 'checks' | 'claims' | 'faults'> {
  readonly plan: Pick<TestPlan, 'nodes' | 'workload' | 'nemesis' | 'claims'>;
  readonly target: ClaimsRequest['target'] & Pick<Target, 'mayMiss'>;
  readonly history: History;
}

/** Returns the evidence for all requirements except `COMPLETE_RUN` and `READ_BACK`, which depend on the verdict. */
export function collectRunEvidence(run: CheckedRun): Shown {
  const { plan, history, checks, claims } = run;
  const workloadRequirement = `workload ${plan.workload}`;
  const outcomeCounts = countOutcomes(history);
  const faultEvidence = collectFaultEvidence(run);
  const failoverEvidence = collectFailoverEvidence(run);
  const claimEvidence = collectClaimEvidence(run, faultEvidence);
  const hadConfirmedFault = faultEvidence.met.length > 0;
  const unknownChecks = checks.filter(
    ({ checker, valid }) => valid === 'unknown' && decides(checker, claims),
  );
  // An invariant's outcome is `true` if it was tested, and otherwise the reason why it was not.
  const invariants = checks.flatMap(({ examined }) => Object.entries(examined?.invariants ?? {}));
  const services = Object.entries(backgroundEntries<ServiceUse>(history, SERVICES).at(0)?.value ?? {});
  return {
    met: [
      ...faultEvidence.met,
      ...failoverEvidence.met,
      ...claimEvidence.met,
      workloadRequirement,
      ...(hadConfirmedFault ? [underFaultRequirement(workloadRequirement)] : []),
      ...Object.entries(outcomeCounts).flatMap(([name, { ok }]) => (ok > 0 ? `operation ${name}` : [])),
      ...checks.flatMap(({ checker, valid }) => (valid === true ? `check ${checker}` : [])),
      ...invariants.flatMap(([name, outcome]) => (outcome === true ? `invariant ${name}` : [])),
      ...services.flatMap(([name, wasUsed]) => (wasUsed ? `service ${name}` : [])),
    ],
    obstacles: {
      ...faultEvidence.obstacles,
      ...failoverEvidence.obstacles,
      ...claimEvidence.obstacles,
      ...Object.fromEntries(unknownChecks.map(({ checker, summary }) => [`check ${checker}`, summary])),
      ...Object.fromEntries(
        invariants.flatMap(([name, outcome]) => (outcome === true ? [] : [[`invariant ${name}`, outcome]])),
      ),
    },
  };
}

/** A fault counts only if a probe has confirmed its effect. Skipped and unconfirmed faults become obstacles. */
function collectFaultEvidence({ history, faults }: CheckedRun): Shown {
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

/** What has kept a fault from taking effect has also kept each claim that lists it from meeting it. */
function collectClaimEvidence({ plan, target, faults }: CheckedRun, { obstacles = {} }: Shown): Shown {
  const claimObstacles = target.claims.flatMap((claim) =>
    (findListedFaults(claim) ?? [])
      .filter((family) => `fault ${family}` in obstacles)
      .map(
        (family) =>
          [claimRequirement({ property: claim.property, family }), obstacles[`fault ${family}`]] as const,
      ),
  );
  return {
    met: listClaimsMet(target, plan, listFamilyNames(plan.nemesis), confirmedFamilies(faults)),
    obstacles: Object.fromEntries(claimObstacles),
  };
}

interface Completeness {
  /** Why the run could not pass even if no check failed. Undefined if the run is complete. */
  readonly whyIncomplete: string | undefined;
  /** Why acknowledged writes were not read back from a system that had recovered. Undefined if they were. */
  readonly whyNotReadBack: string | undefined;
}

/** Adds the evidence for `COMPLETE_RUN` and `READ_BACK`. */
export function addCompleteness(
  { met, obstacles }: Shown,
  { whyIncomplete, whyNotReadBack }: Completeness,
): Shown {
  return {
    met: whyIncomplete === undefined ? [COMPLETE_RUN, ...met] : met,
    obstacles: {
      ...obstacles,
      ...(whyIncomplete !== undefined && { [COMPLETE_RUN]: whyIncomplete }),
      ...(whyNotReadBack !== undefined && { [READ_BACK]: whyNotReadBack }),
    },
  };
}
