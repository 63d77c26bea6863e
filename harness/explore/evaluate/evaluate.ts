/**
 * Evaluates a scenario: runs it, checks it, and returns an `Outcome`. A scenario describes a run completely, as plain
 * data (run/repro/scenario.ts). An outcome is a summary that is small enough to send between processes.
 *
 * Searches and shrinking see only the `Evaluator` interface. This file implements it for simulations in the current
 * thread, pool.ts for simulations in other processes, and real-evaluator.ts for real clusters.
 */
import { defined } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Validity } from '../../history/checker.ts';
import { findClientBug } from '../../history/external/misreports.ts';
import { isKnownFailure } from '../../history/findings/finding.ts';
import { type OutcomeCounts, countOutcomes, isClient } from '../../history/operation.ts';
import { PROGRESS } from '../../history/progress.ts';
import { findCut } from '../../history/time-up.ts';
import { listTestedClaims } from '../../run/checks/claims.ts';
import { abortAfter } from '../../run/drive/cut.ts';
import { type Kind, findKind } from '../../run/kind.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { type Testbed, type TestbedModules, findSimRuntime } from '../../run/testbed.ts';
import type { WriteRunOptions } from '../../run/write-run.ts';
import { TypesSent } from '../../simulator/late.ts';
import type { Sighting } from '../../store/diagnosis.ts';
import {
  confirmedFamilies,
  confirmedKinds,
  countLeaderChanges,
  decides,
  findDecidingCheck,
  symptomsOf,
  type CheckResult,
  type Failure,
  type RunResults,
  type Shown,
  type Symptoms,
} from '../../store/results.ts';
import type { CoverageSubject } from '../coverage/program.ts';
import { type AssertionsReached, findReachedAssertions } from '../coverage/tally.ts';
import { measure, type MeasurementResult } from '../measurement.ts';
import { Behaviours } from './behaviours.ts';
import { requireDeterminism } from './determinism.ts';
import { findDiagnostics } from './diagnostics.ts';
import { findEarliestCut } from './earliest-cut.ts';
import type { FuturePlan } from './future.ts';
import { withListedOperations, withActualFaultTimes, withListedFinalOperations } from './recorded.ts';
import { judge, simulate, type Judgement, type SimulateOptions, type SimulatedRun } from './simulate.ts';
import type { Witnessed } from './witness.ts';

export type { Failure };

/** The summary of one run and its checks. */
export interface Outcome {
  readonly valid: Validity;
  /** The check that fails the run, or the way in which the run ended its process. Absent if nothing failed. */
  readonly failure?: Failure;
  /** The names of all problems that fail the run. Absent if no check failed, as when the run killed its process. */
  readonly symptoms?: Symptoms;
  /** Whether the scenario lists the failure as known. */
  readonly isKnown?: boolean;
  /** The names of the checkers whose verdict is a failure or unknown. Absent if there are none. */
  readonly notPassed?: readonly string[];
  /** The requirements of the plan that the run has met. Absent if the run was not checked. */
  readonly shown?: Shown;
  /** Remarks for the user that do not change the verdict. */
  readonly notes?: readonly string[];
  /** The abilities of the runtime, such as disk faults, that turned out to have no effect on this system. */
  readonly lacks?: SimulatedRun['lacks'];
  /** The claims that held or were violated. Absent if the verdict is unknown. */
  readonly tested?: readonly string[];
  /** The assertions in the nodes' code that the run has reached. */
  readonly asserted?: AssertionsReached;

  /** Why the verdict is unknown. */
  readonly unknown?: string;
  /**
   * Whether the verdict is unknown only because too little happened: no operation succeeded, no claim was tested, or
   * no probe confirmed a fault.
   */
  readonly thin?: boolean;
  /** Whether the verdict is unknown because the client reported outcomes that its recorded requests contradict. */
  readonly hasClientBug?: boolean;
  /** Whether the verdict is unknown because the harness could not perform the run as planned. */
  readonly harnessFailed?: boolean;
  /** Whether `EvaluateOptions.realLimitMs` ended the run early. The verdict is then a failure or unknown. */
  readonly wasCutShort?: boolean;
  /** For a simulated run that was cut short and failed: a scenario that stops soon after the same failure. */
  readonly cut?: Scenario;

  /** The number of client operations, including the final operations that follow the faults. */
  readonly operations: number;
  /** The numbers of client operations, by function name and outcome. */
  readonly counts?: Readonly<Record<string, OutcomeCounts>>;
  /** A description of each fault, such as `n2 killed`. */
  readonly faults: readonly string[];
  /** The family of each entry of `faults`. Absent if the run did not finish. */
  readonly families?: readonly string[];
  /** Whether the progress phase or the recovery audit took nodes away. `faults` does not list such a removal. */
  readonly hasRemoval?: boolean;
  /** The families of the faults that a probe confirmed. */
  readonly confirmed?: readonly string[];
  /** The kinds of the faults that a probe confirmed, each as `family:kind`. */
  readonly faultKinds?: readonly string[];
  /** For a real run, by the name of a failure: the `faultKinds` that had begun when that failure first showed. */
  readonly faultsBefore?: Readonly<Record<string, readonly string[]>>;
  /** The number of times that the leader changed. Undefined if no node was seen to lead. */
  readonly leaderChanges?: number | undefined;
  /** The length of the run on the cluster's clock, which is real time on a real cluster. */
  readonly simulatedMs: number;
  /** Equal simulated runs have equal checksums. Empty for a real run, and if the process died. */
  readonly checksum: string;
  /** The run's directory. Absent if the run was made in memory. */
  readonly directory?: string;

  // The remaining fields are filled only on request. `EvaluateOptions` explains them.
  readonly features: readonly number[];
  readonly recorded?: Scenario;
  readonly unrolled?: Scenario;
  readonly timed?: Scenario;
  readonly availability?: MeasurementResult;
  readonly evidence?: Evidence;
  readonly messageTypes?: readonly string[];
  readonly witnessed?: Witnessed | undefined;
  readonly sighting?: Sighting | undefined;
  readonly covered?: string;
}

/** The problems that a failed check has found, with the history to which they refer. */
export interface Evidence
  extends Pick<SimulatedRun, 'history' | 'startedMs'>, Pick<CheckResult, 'checker' | 'problems'> {
  /** The kind of system: a node program, a server or an application. */
  readonly kind: Kind['name'];
}

/** How to run a scenario, and what to return beside the verdict. A result has the name of its option in `Outcome`. */
export interface EvaluateOptions {
  /** Returns a hash for each behaviour that the run has shown (behaviours.ts). */
  readonly features?: boolean;
  /** Returns the scenario with an explicit list of the operations that the workload generated. */
  readonly recorded?: boolean;
  /** Returns the scenario with an explicit list of operations that also includes the final operations. */
  readonly unrolled?: boolean;
  /** Returns the scenario with fixed times for the faults that waited for a trigger, if there are any. */
  readonly timed?: boolean;
  /** Returns the claims and the availability that `splitbrain cap` reports. */
  readonly availability?: boolean;
  /** The name of a checker. Returns that checker's evidence if its failure decides the run. */
  readonly evidence?: string | undefined;
  /** Returns the types of the messages that nodes sent. A run has one observer, so `features` must be off. */
  readonly messageTypes?: boolean;
  /**
   * With `true`, returns `witnessed`, a description of the failure for a report. With the number of an event, returns
   * `sighting`, a description of that event (witness.ts). No other result is computed then.
   */
  readonly witness?: true | number;
  /** Makes the run take another course from one of its events on (future.ts). */
  readonly future?: FuturePlan;
  /** First runs the scenario twice, and rejects with a UsageError if the two runs differ. */
  readonly verifyDeterminism?: boolean;
  /** The time limit for each checker. Default: `CHECKER_LIMIT_MS`. */
  readonly checkMs?: number;
  /** The real time that the run and its checks may take. A run that takes longer is cut short, and cannot pass. */
  readonly realLimitMs?: number;
  /** Only for a pool: the modules of this scenario's target, if the pool was started for another target. */
  readonly modules?: TestbedModules;
  /** Only for a pool with `coverage`: returns `covered`, with one bit for each point of this program, in base64. */
  readonly counted?: CoverageSubject;
  /** Only for a pool: writes the run into a directory, so that the history survives the death of the process. */
  readonly written?: Pick<WriteRunOptions, 'store' | 'run' | 'command' | 'checkLimitMs'>;
}

export interface Evaluator {
  /** The number of scenarios that can be evaluated in parallel. */
  readonly width: number;
  /**
   * Rejects with a UsageError when the scenario cannot be run at all, and with a HarnessError when the harness fails.
   */
  evaluate(scenario: Scenario, options?: EvaluateOptions): Promise<Outcome>;
  /** A status line about the oldest run in progress. Undefined unless that run is slow. */
  describeSlowRun?(): string | undefined;
  /** How long the evaluations so far were held up because the machine had no free CPU core. */
  waitedMs?(): number;
  /** Releases everything that was started. Safe to call twice. */
  close(): Promise<void>;
}

/** The default time limit for each checker. */
export const CHECKER_LIMIT_MS = 10_000;
/** A checker gets this long even if `realLimitMs` is used up, so that a run that was cut short can still fail. */
const CHECKER_LIMIT_MIN_MS = 2000;

/**
 * An evaluator that simulates in this thread, one scenario at a time.
 *
 * @param onChecking is called between a run and its checks
 */
export function createLocalEvaluator(
  testbed: Testbed,
  onChecking?: () => void,
  onStart?: SimulateOptions['onStart'],
): Evaluator {
  return {
    width: 1,
    async evaluate(scenario, options = {}) {
      if (options.verifyDeterminism === true) await requireDeterminism(scenario, testbed, undefined, onStart);
      const deadlineMs = performance.now() + (options.realLimitMs ?? Infinity);
      const timeUp = abortAfter(options.realLimitMs);
      if (options.witness !== undefined)
        return evaluateWithEventLog(scenario, testbed, options.witness, { onStart, timeUp });

      const future =
        options.future && (await findDiagnostics(testbed, scenario)).createFuture(options.future, scenario);
      const behaviours = options.features === true ? new Behaviours() : undefined;
      const typesSent = options.messageTypes === true ? new TypesSent() : undefined;
      const observer = behaviours ?? typesSent;
      const run = await simulate(scenario, testbed, defined({ observer, future, onStart, timeUp }));

      onChecking?.();
      const remainingMs = Math.max(CHECKER_LIMIT_MIN_MS, deadlineMs - performance.now());
      const judgement = await judge(run, testbed, Math.min(options.checkMs ?? CHECKER_LIMIT_MS, remainingMs));

      const outcome = toOutcome(run, judgement, options, behaviours?.listFeatures(run));
      const ranOutOfTime = outcome.valid === 'unknown' && performance.now() >= deadlineMs;
      const failedBeforeCut = outcome.wasCutShort === true && outcome.valid === false;
      const failedCheck = judgement.checks.find(({ checker }) => checker === outcome.failure?.kind);
      const wantsEvidence = failedCheck !== undefined && failedCheck.checker === options.evidence;
      return {
        ...outcome,
        ...(ranOutOfTime && { wasCutShort: true }),
        ...(failedBeforeCut && { cut: await findEarliestCut(run, judgement, testbed) }),
        ...(typesSent && { messageTypes: [...typesSent.types] }),
        ...(wantsEvidence && { evidence: await collectEvidence(run, failedCheck, testbed) }),
      };
    },
    close: () => Promise.resolve(),
  };
}

async function collectEvidence(
  { scenario, history, startedMs }: SimulatedRun,
  { checker, problems }: CheckResult,
  testbed: Testbed,
): Promise<Evidence> {
  const { name } = findKind(testbed.target, await findSimRuntime(testbed, scenario.variant));
  return { history, startedMs, checker, problems, kind: name };
}

/** Implements `EvaluateOptions.witness`. */
async function evaluateWithEventLog(
  scenario: Scenario,
  testbed: Testbed,
  witness: true | number,
  { onStart, timeUp }: Pick<SimulateOptions, 'onStart' | 'timeUp'>,
): Promise<Outcome> {
  const { witnessEvent, witnessRun } = await import('./witness.ts');
  const log = (await findDiagnostics(testbed, scenario)).createLog({ readsStacks: witness !== true });
  const run = await simulate(scenario, testbed, { observer: log, journal: log, onStart, timeUp });
  const judgement = await judge(run, testbed, CHECKER_LIMIT_MS);
  const outcome = toOutcome(run, judgement, {});
  return witness === true
    ? { ...outcome, witnessed: await witnessRun(run, judgement, log, testbed) }
    : { ...outcome, sighting: await witnessEvent(run, witness, log, testbed, onStart) };
}

/** The outcome of a simulated run that has been checked. */
export function toOutcome(
  run: SimulatedRun,
  judgement: Judgement,
  options: EvaluateOptions,
  features: readonly number[] = [],
): Outcome {
  const summary = summarizeRun({ ...run, ...judgement, notes: [...run.notes, ...judgement.notes] });
  const isUnknown = judgement.valid === 'unknown';
  const notPassed = judgement.checks.filter(({ valid }) => valid !== true).map(({ checker }) => checker);
  return {
    ...markKnown(summary, run.plan.known),
    ...(notPassed.length > 0 && { notPassed }),
    ...(isUnknown && defined({ unknown: summary.unknown ?? explainUnknown(judgement) })),
    ...(isUnknown && judgement.problems.length > 0 && { harnessFailed: true }),
    ...defined({ lacks: run.lacks }),
    counts: countOutcomes(run.history),
    simulatedMs: run.simulatedNs / NANOS_PER_MS,
    checksum: run.checksum,
    features,
    ...(options.recorded && { recorded: withListedOperations(run) }),
    ...(options.unrolled && { unrolled: withListedFinalOperations(run) }),
    ...(options.timed && defined({ timed: withActualFaultTimes(run) })),
    ...(options.availability && { availability: measure({ ...run, claims: judgement.claims }) }),
  };
}

/** Names a failure of the harness, or else a check without a verdict, or else a gap such as an unconfirmed fault. */
function explainUnknown({
  checks,
  claims,
  problems: harnessProblems,
  unknownReasons,
}: Judgement): string | undefined {
  if (harnessProblems.length > 0) return harnessProblems[0];
  const unknownCheck = checks.find(({ checker, valid }) => valid === 'unknown' && decides(checker, claims));
  if (unknownCheck === undefined) return unknownReasons.at(0);
  const problem = unknownCheck.problems.at(0);
  return problem === undefined ? unknownCheck.summary : `${problem.title}: ${unknownCheck.summary}`;
}

/**
 * Sets `isKnown` if the user has listed the run's failure as known. The symptoms list new failures before known
 * failures, so it is enough to look at the first symptom.
 */
export function markKnown<Run extends Pick<Outcome, 'symptoms' | 'isKnown' | 'faultKinds'>>(
  outcome: Run,
  knownFailures: readonly string[] = [],
): Run {
  return outcome.symptoms && isKnownFailure(knownFailures, outcome.symptoms.names[0], outcome.faultKinds)
    ? { ...outcome, isKnown: true }
    : outcome;
}

type JudgedRun = Pick<SimulatedRun, 'history' | 'logs' | 'faults'> &
  Pick<RunResults, 'valid' | 'checks' | 'claims' | 'shown' | 'notes' | 'leaders'> & {
    /** The failures of the harness. */
    readonly problems: readonly unknown[];
  };

/** The part of an outcome that is computed in the same way for simulated and real runs. */
export function summarizeRun(run: JudgedRun): Omit<Outcome, 'simulatedMs' | 'checksum' | 'features'> {
  const { valid, shown, history, logs, notes = [] } = run;
  const faults = run.faults.filter(({ family }) => family !== PROGRESS);
  const failure = findDecidingCheck(run, false);
  const cut = findCut(history);
  const wasCutShort = cut !== undefined;
  const decidingChecks = run.checks.filter(({ checker }) => decides(checker, run.claims));
  const clientBug =
    valid === 'unknown' ? decidingChecks.map(findClientBug).find((bug) => bug !== undefined) : undefined;
  const hasOtherReason = wasCutShort || clientBug !== undefined;
  return {
    valid,
    ...defined({ failure, symptoms: symptomsOf(run), shown, asserted: findReachedAssertions(logs) }),
    ...defined({ leaderChanges: countLeaderChanges(run) }),
    ...(valid !== 'unknown' && { tested: listTestedClaims(run) }),
    ...(notes.length > 0 && { notes }),
    ...(!hasOtherReason && isUnknownForLackOfEvidence(run) && { thin: true }),
    ...(wasCutShort && { wasCutShort: true }),
    ...(wasCutShort && valid === 'unknown' && { unknown: cut.why }),
    ...(clientBug && { hasClientBug: true, unknown: `${clientBug.sentence} ${clientBug.explanation}` }),
    operations: history.filter((entry) => entry.type === 'invoke' && isClient(entry)).length,
    faults: faults.map(({ description }) => description),
    families: faults.map(({ family }) => family),
    hasRemoval: faults.length < run.faults.length,
    confirmed: confirmedFamilies(faults),
    faultKinds: confirmedKinds(faults),
  };
}

function isUnknownForLackOfEvidence({ history, valid, claims, problems }: JudgedRun): boolean {
  if (valid !== 'unknown' || problems.length > 0) return false;
  const testedClaims = claims.filter(({ claimed, untested }) => claimed === 'yes' && untested !== true);
  if (testedClaims.every((claim) => claim.valid !== 'unknown')) return true;
  // A checker has given no verdict on a claim. That is a lack of evidence only if no operation succeeded.
  return !history.some((entry) => entry.type === 'ok' && isClient(entry));
}
