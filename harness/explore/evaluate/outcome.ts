/** Builds the `Outcome` of a run that has been checked: its verdict, its counts, and why the verdict is unknown. */
import { defined } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { findClientBug } from '../../history/external/misreports.ts';
import { isKnownFailure } from '../../findings/finding.ts';
import { countOutcomes, isClient } from '../../history/operation.ts';
import { PROGRESS } from '../../history/progress.ts';
import { findCut } from '../../history/time-up.ts';
import { listTestedClaims } from '../../run/checks/claims.ts';
import {
  type RunResults,
  confirmedFamilies,
  confirmedKinds,
  countLeaderChanges,
  decides,
  findDecidingCheck,
  findSymptoms,
} from '../../store/results.ts';
import { findReachedAssertions } from '../coverage/tally.ts';
import { measure } from '../measurement.ts';
import { type EvaluateOptions, type Outcome, NO_MEASUREMENTS } from './evaluate.ts';
import { withListedFinalOperations, withListedOperations } from './recorded.ts';
import type { Judgement, SimulatedRun } from './simulate.ts';

export function toOutcome(
  run: SimulatedRun,
  judgement: Judgement,
  options: EvaluateOptions,
  features: readonly number[] = [],
): Outcome {
  const summary = summarizeRun({ ...run, ...judgement, notes: [...run.notes, ...judgement.notes] });
  const isUnknown = judgement.valid === 'unknown';
  const hasHarnessFailed = isUnknown && judgement.problems.length > 0;
  const notPassed = judgement.checks.filter(({ valid }) => valid !== true).map(({ checker }) => checker);
  return {
    ...markKnown(summary, run.plan.known),
    ...(notPassed.length > 0 && { notPassed }),
    ...(isUnknown && defined({ unknown: summary.unknown ?? judgement.whyNoPass })),
    ...(hasHarnessFailed && { harnessFailed: true }),
    ...defined({ lacks: run.lacks }),
    counts: countOutcomes(run.history),
    simulatedMs: run.simulatedNs / NANOS_PER_MS,
    checksum: run.checksum,
    features,
    ...(options.recorded && { recorded: withListedOperations(run) }),
    ...(options.unrolled && { unrolled: withListedFinalOperations(run) }),
    ...(options.availability && { availability: measure({ ...run, claims: judgement.claims }) }),
  };
}

/** The symptoms list new failures before known failures, so it is enough to look at the first symptom. */
export function markKnown(outcome: Outcome, knownFailures: readonly string[] = []): Outcome {
  const firstName = outcome.symptoms?.names[0];
  const isKnown = firstName !== undefined && isKnownFailure(knownFailures, firstName, outcome.faultKinds);
  return isKnown ? { ...outcome, isKnown } : outcome;
}

type JudgedRun = Pick<SimulatedRun, 'history' | 'logs' | 'faults'> &
  Pick<RunResults, 'valid' | 'checks' | 'claims' | 'shown' | 'notes' | 'leaders'> & {
    readonly problems: readonly unknown[];
  };

/** The part of an outcome that is computed in the same way for simulated and real runs. */
export function summarizeRun(run: JudgedRun): Outcome {
  const { valid, shown, history, logs, notes = [] } = run;
  // The removal of nodes at the end of a run is recorded as a fault of this family. `hasRemoval` reports it instead.
  const faults = run.faults.filter(({ family }) => family !== PROGRESS);
  const failure = findDecidingCheck(run, false);
  return {
    ...NO_MEASUREMENTS,
    valid,
    ...defined({
      failure,
      symptoms: findSymptoms(run),
      shown,
      asserted: findReachedAssertions(logs),
      leaderChanges: countLeaderChanges(run),
    }),
    ...(notes.length > 0 && { notes }),
    ...(findCut(history) !== undefined && { wasCutShort: true }),
    ...(valid === 'unknown' ? classifyUnknown(run) : { tested: listTestedClaims(run) }),
    operations: history.filter((entry) => entry.type === 'invoke' && isClient(entry)).length,
    faults: faults.map(({ description }) => description),
    families: faults.map(({ family }) => family),
    hasRemoval: faults.length < run.faults.length,
    confirmed: confirmedFamilies(faults),
    faultKinds: confirmedKinds(faults),
  };
}

/** Recognises the reasons for an unknown verdict that a search treats specially. Empty for any other reason. */
function classifyUnknown(run: JudgedRun): Pick<Outcome, 'unknown' | 'hasClientBug' | 'thin'> {
  const decidingChecks = run.checks.filter(({ checker }) => decides(checker, run.claims));
  const clientBug = decidingChecks.map(findClientBug).find((bug) => bug !== undefined);
  if (clientBug !== undefined)
    return { hasClientBug: true, unknown: `${clientBug.sentence} ${clientBug.explanation}` };
  const cut = findCut(run.history);
  if (cut !== undefined) return { unknown: cut.why };
  return lacksOnlyEvidence(run) ? { thin: true } : {};
}

/** Whether the verdict is unknown only because too little happened in the run. */
function lacksOnlyEvidence({ history, claims, problems }: JudgedRun): boolean {
  if (problems.length > 0) return false;
  const testedClaims = claims.filter(({ claimed, untested }) => claimed === 'yes' && untested !== true);
  // If each tested claim has a verdict, the run lacks only something like a confirmed fault or a tested claim.
  if (testedClaims.every((claim) => claim.valid !== 'unknown')) return true;
  // A checker has given no verdict on a claim. That is a lack of evidence only if no operation succeeded.
  return !history.some((entry) => entry.type === 'ok' && isClient(entry));
}
