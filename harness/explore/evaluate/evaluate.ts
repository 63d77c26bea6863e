/**
 * Evaluates a scenario: runs it, checks it, and answers with a few numbers and words that are cheap to send between
 * processes. A search or a shrinker uses the same interface for this process and for a pool of others.
 */
import type { Validity } from '../../history/checker.ts';
import { type OutcomeCounts, countOutcomes, isClient } from '../../history/operation.ts';
import { findClientBug } from '../../history/external/misreports.ts';
import { PROGRESS } from '../../history/progress.ts';
import { findCut } from '../../history/time-up.ts';
import { defined } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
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
import type { Counted } from '../coverage/program.ts';
import { type AssertionsReached, assertedIn } from '../coverage/tally.ts';
import { TypesSent } from '../../simulator/late.ts';
import type { Sighting } from '../../store/diagnosis.ts';
import { findDiagnostics } from './diagnostics.ts';
import { findEarliestCut } from './earliest-cut.ts';
import type { FuturePlan } from './future.ts';
import type { Witnessed } from './witness.ts';
import { Behaviours } from './behaviours.ts';
import { requireDeterminism } from './determinism.ts';
import { listTestedClaims } from '../../run/checks/claims.ts';
import { type Kind, findKind } from '../../run/kind.ts';
import { type Testbed, type TestbedModules, findSimRuntime } from '../../run/testbed.ts';
import { abortAfter } from '../../run/drive/cut.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { recordedOf, timedOf, unrolledOf } from './recorded.ts';
import { judge, simulate, type Judgement, type SimulateOptions, type SimulatedRun } from './simulate.ts';
import { measure, type TrialResult } from '../trial.ts';
import type { WriteRunOptions } from '../../run/write-run.ts';
import { isKnownFailure } from '../../history/findings/finding.ts';

export type { Failure };

export interface Outcome {
  readonly valid: Validity;
  /** Present unless the run is valid. */
  readonly failure?: Failure;
  /** Absent if no check failed, as when the run killed its process. */
  readonly symptoms?: Symptoms;
  /** Whether the scenario lists the failure as known. */
  readonly isKnown?: boolean;
  /** The checks that failed or gave no verdict, if any. */
  readonly notPassed?: readonly string[];
  /** The requirements that the run has met. Absent if it was not checked. */
  readonly shown?: Shown;
  /** Remarks that change no verdict, if any. */
  readonly notes?: readonly string[];
  /** The abilities that have turned out not to reach the system, if any. */
  readonly lacks?: SimulatedRun['lacks'];
  /** The claims that held or were violated. Absent if the run is unknown. */
  readonly tested?: readonly string[];
  /** The assertions that the nodes have reached, if any. */
  readonly asserted?: AssertionsReached;
  /** The points of the program that the run has reached, if asked for: one bit for each, in base64. */
  readonly covered?: string;
  /** Why the verdict is `unknown`. */
  readonly unknown?: string;
  /**
   * The verdict is `unknown` only because too little happened (no operation succeeded, or no claim was tested) or
   * because no probe confirmed a fault.
   */
  readonly thin?: boolean;
  /** The verdict is `unknown` because the client has reported outcomes that its exchanges contradict. */
  readonly hasClientBug?: boolean;
  /** The verdict is `unknown` because the harness could not perform the run, or not as planned. */
  readonly harnessFailed?: boolean;
  /** `Extras.realLimitMs` has ended the run early. It has failed by what it had shown until then, or is `unknown`. */
  readonly wasCutShort?: boolean;
  /** For a simulated run that was cut short and has failed: the scenario that shows the failure in bounded time. */
  readonly cut?: Scenario;
  /** Number of client operations, including the final ones. */
  readonly operations: number;
  /** The client operations by function and outcome. */
  readonly counts?: Readonly<Record<string, OutcomeCounts>>;
  /** The faults in words: `n2 killed`. */
  readonly faults: readonly string[];
  /** The family of each of these faults, where it is known. */
  readonly families?: readonly string[];
  /** Whether the progress phase or the audit has taken nodes away. `faults` does not list that. */
  readonly hasRemoval?: boolean;
  /** The families of which a probe confirmed a fault. */
  readonly confirmed?: readonly string[];
  /** The same by kind, as `family:kind`. */
  readonly faultKinds?: readonly string[];
  /** For a real run: those kinds that had begun when a failure first showed, by the failure's name. */
  readonly faultsBefore?: Readonly<Record<string, readonly string[]>>;
  /** Absent if no node was seen to lead. */
  readonly leaderChanges?: number | undefined;
  readonly simulatedMs: number;
  readonly checksum: string;
  /** Present if the run was stored. */
  readonly directory?: string;
  /** Hashes of the behaviours of the run; empty unless asked for. */
  readonly features: readonly number[];
  /** The scenario with an explicit list of client operations, if asked for. */
  readonly recorded?: Scenario;
  /** The scenario with its final operations among the listed ones, if asked for. */
  readonly unrolled?: Scenario;
  /** The scenario with the start times of faults that waited for a trigger, if asked for and there are any. */
  readonly timed?: Scenario;
  /** What the failure rests on, if asked for. */
  readonly evidence?: Evidence;
  /** The types of the messages that nodes sent, if asked for. */
  readonly messageTypes?: readonly string[];
  /** Claims and availability, if asked for. */
  readonly trial?: TrialResult;
  /** The failure, or one of its events, as `Extras.witness` asks for them. */
  readonly witnessed?: Witnessed | undefined;
  readonly sighting?: Sighting | undefined;
}

export interface Evidence
  extends Pick<SimulatedRun, 'history' | 'startedMs'>, Pick<CheckResult, 'checker' | 'problems'> {
  readonly kind: Kind['name'];
}

/** Results to compute in addition to the verdict. */
export interface Extras {
  readonly features?: boolean;
  readonly recorded?: boolean;
  readonly unrolled?: boolean;
  readonly timed?: boolean;
  readonly trial?: boolean;
  /** The checker whose evidence is wanted, if its failure decides the run. */
  readonly evidence?: string | undefined;
  /** Not together with `features`. */
  readonly messageTypes?: boolean;
  /** Describes the failure for a report, or the event with this turn. Not together with other observers. */
  readonly witness?: true | number;
  /** Changes the run from one of its events on. */
  readonly future?: FuturePlan;
  /** First runs the scenario twice, and rejects with a UsageError if the two runs differ. */
  readonly verifyDeterminism?: boolean;
  /** Time limit for each checker, if it is not the default. */
  readonly checkMs?: number;
  /** The real time that the run and its checks may take. A run that takes longer is cut short, and cannot pass. */
  readonly realLimitMs?: number;
  /** Only for a pool: the testbed of this scenario, if it is not the one with which the pool began. */
  readonly modules?: TestbedModules;
  /** Only for a pool with `coverage`: the program whose points to count. */
  readonly counted?: Counted;
  /** Only for a pool: the process records the run into a directory, so that its history outlives the process. */
  readonly written?: Pick<WriteRunOptions, 'store' | 'run' | 'command' | 'checkLimitMs'>;
}

export interface Evaluator {
  /** Number of scenarios that are evaluated in parallel. */
  readonly width: number;
  /**
   * Rejects with a UsageError when the scenario cannot be run at all, and with a HarnessError when the harness fails.
   */
  evaluate(scenario: Scenario, extras?: Extras): Promise<Outcome>;
  /** A line about the oldest run in progress, if it takes long. */
  describeSlowRun?(): string | undefined;
  /** How long the evaluations so far were held up because the machine had no free CPU core, if that is known. */
  waitedMs?(): number;
  /** Releases everything that was started. Safe to call twice. */
  close(): Promise<void>;
}

export const CHECK_MS = 10_000;
/** The least time for a checker, however little of `Extras.realLimitMs` is left. */
const LATE_CHECK_MS = 2000;

/** Why a run is `unknown`: a problem of the harness, an undecided check, or a fault without confirmation. */
function whyUnknown({ checks, claims, problems, doubts }: Judgement): string | undefined {
  const undecided = checks.find(({ checker, valid }) => valid === 'unknown' && decides(checker, claims));
  if (problems.length > 0 || undecided === undefined) return [...problems, ...doubts].at(0);
  const problem = undecided.problems.at(0);
  return problem === undefined ? undecided.summary : `${problem.title}: ${undecided.summary}`;
}

/** Evaluates in this thread, one scenario at a time. `onChecking` is called between a run and its checks. */
export function evaluatorHere(
  testbed: Testbed,
  onChecking?: () => void,
  started?: SimulateOptions['started'],
): Evaluator {
  return {
    width: 1,
    async evaluate(scenario, extras = {}) {
      if (extras.verifyDeterminism === true) await requireDeterminism(scenario, testbed, undefined, started);
      const endMs = performance.now() + (extras.realLimitMs ?? Infinity);
      const timeUp = abortAfter(extras.realLimitMs);
      if (extras.witness !== undefined) return witness(scenario, testbed, extras.witness, started, timeUp);
      const future =
        extras.future && (await findDiagnostics(testbed, scenario)).createFuture(extras.future, scenario);
      const observer = extras.features === true ? new Behaviours() : undefined;
      const sent = extras.messageTypes === true ? new TypesSent() : undefined;
      const run = await simulate(
        scenario,
        testbed,
        defined({ observer: observer ?? sent, future, started, timeUp }),
      );
      onChecking?.();
      const checkMs = Math.min(
        extras.checkMs ?? CHECK_MS,
        Math.max(LATE_CHECK_MS, endMs - performance.now()),
      );
      const judgement = await judge(run, testbed, checkMs);
      const outcome = outcomeOf(run, judgement, extras, observer?.of(run));
      const isLate = outcome.valid === 'unknown' && performance.now() >= endMs;
      const proof = judgement.checks.find(({ checker }) => checker === outcome.failure?.kind);
      const wantsEvidence = proof !== undefined && proof.checker === extras.evidence;
      return {
        ...outcome,
        ...(isLate && { wasCutShort: true }),
        ...(outcome.wasCutShort &&
          outcome.valid === false && { cut: await findEarliestCut(run, judgement, testbed) }),
        ...(sent && { messageTypes: [...sent.types] }),
        ...(wantsEvidence && { evidence: await collectEvidence(run, proof, testbed) }),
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

async function witness(
  scenario: Scenario,
  testbed: Testbed,
  turn: true | number,
  started: SimulateOptions['started'],
  timeUp: AbortSignal | undefined,
): Promise<Outcome> {
  const { witnessEvent, witnessRun } = await import('./witness.ts');
  const log = (await findDiagnostics(testbed, scenario)).createLog(turn !== true);
  const run = await simulate(scenario, testbed, { observer: log, journal: log, started, timeUp });
  const judgement = await judge(run, testbed, CHECK_MS);
  const outcome = outcomeOf(run, judgement, {});
  return turn === true
    ? { ...outcome, witnessed: await witnessRun(run, judgement, log, testbed) }
    : { ...outcome, sighting: await witnessEvent(run, turn, log, testbed, started) };
}

export function outcomeOf(
  run: SimulatedRun,
  judgement: Judgement,
  extras: Extras,
  features: readonly number[] = [],
): Outcome {
  const outcome = summarizeRun({ ...run, ...judgement, notes: [...run.notes, ...judgement.notes] });
  const isUnknown = judgement.valid === 'unknown';
  const notPassed = judgement.checks.filter(({ valid }) => valid !== true).map(({ checker }) => checker);
  return {
    ...markKnown(outcome, run.plan.known),
    ...(notPassed.length > 0 && { notPassed }),
    ...(isUnknown && defined({ unknown: outcome.unknown ?? whyUnknown(judgement) })),
    ...(isUnknown && judgement.problems.length > 0 && { harnessFailed: true }),
    ...defined({ lacks: run.lacks }),
    counts: countOutcomes(run.history),
    simulatedMs: run.simulatedNs / NANOS_PER_MS,
    checksum: run.checksum,
    features,
    ...(extras.recorded && { recorded: recordedOf(run) }),
    ...(extras.unrolled && { unrolled: unrolledOf(run) }),
    ...(extras.timed && defined({ timed: timedOf(run) })),
    ...(extras.trial && { trial: measure({ ...run, claims: judgement.claims }) }),
  };
}

/** New failures come first among the symptoms, so the first one decides. */
export function markKnown<Run extends Pick<Outcome, 'symptoms' | 'isKnown' | 'faultKinds'>>(
  outcome: Run,
  known: readonly string[] = [],
): Run {
  return outcome.symptoms && isKnownFailure(known, outcome.symptoms.names[0], outcome.faultKinds)
    ? { ...outcome, isKnown: true }
    : outcome;
}

type JudgedRun = Pick<SimulatedRun, 'history' | 'logs' | 'faults'> &
  Pick<RunResults, 'valid' | 'checks' | 'claims' | 'shown' | 'notes' | 'leaders'> & {
    readonly problems: readonly unknown[];
  };

/** The part of an outcome that is the same on every runtime. */
export function summarizeRun(run: JudgedRun): Omit<Outcome, 'simulatedMs' | 'checksum' | 'features'> {
  const { valid, shown, history, logs, notes = [] } = run;
  const faults = run.faults.filter(({ family }) => family !== PROGRESS);
  const failure = findDecidingCheck(run, false);
  const cut = findCut(history);
  const deciding = run.checks.filter(({ checker }) => valid === 'unknown' && decides(checker, run.claims));
  const clientBug = deciding.map(findClientBug).find((problem) => problem !== undefined);
  return {
    valid,
    ...defined({ failure, symptoms: symptomsOf(run), shown, asserted: assertedIn(logs) }),
    ...defined({ leaderChanges: countLeaderChanges(run) }),
    ...(valid !== 'unknown' && { tested: listTestedClaims(run) }),
    ...(notes.length > 0 && { notes }),
    ...(cut === undefined && clientBug === undefined && isThin(run) && { thin: true }),
    ...(cut !== undefined && { wasCutShort: true }),
    ...(cut !== undefined && valid === 'unknown' && { unknown: cut.why }),
    ...(clientBug && { hasClientBug: true, unknown: `${clientBug.sentence} ${clientBug.explanation}` }),
    operations: history.filter((entry) => entry.type === 'invoke' && isClient(entry)).length,
    faults: faults.map(({ description }) => description),
    families: faults.map(({ family }) => family),
    hasRemoval: faults.length < run.faults.length,
    confirmed: confirmedFamilies(faults),
    faultKinds: confirmedKinds(faults),
  };
}

function isThin({ history, valid, claims, problems }: JudgedRun): boolean {
  if (valid !== 'unknown' || problems.length > 0) return false;
  const undecided = claims.some(
    (claim) => claim.claimed === 'yes' && claim.valid === 'unknown' && claim.untested !== true,
  );
  return !undecided || !history.some((entry) => entry.type === 'ok' && isClient(entry));
}
