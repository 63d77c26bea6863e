/**
 * Decides the verdict of a run: pass, fail or `unknown`. Tests, searches and checks of stored runs all end here.
 *
 * The verdict is the worst verdict among the *deciding* checks. A check decides unless the target makes none of that
 * check's claims (guarantees) under the run's faults. Beyond that, a pass needs evidence, so a run in which no check
 * has failed is still `unknown` if:
 *
 * - a checker examined nothing, or left out too much (history/examined.ts has made its verdict `unknown` already);
 * - no claim was tested (claims.ts), or no check of the workload decides;
 * - the system hardly served its clients (service.ts), or did not recover;
 * - a fault was injected or healed, and no probe confirmed that;
 * - the run has not shown what its plan requires (requirements.ts);
 * - the run was cut short (drive/cut.ts), or the harness had a problem.
 */
import { defined } from '../../base/json.ts';
import { ASSERTIONS } from '../../history/assertions.ts';
import { type CheckContext, type Problem, type Validity, worst } from '../../history/checker.ts';
import { findClientBug } from '../../history/external/misreports.ts';
import { countOutcomes, type History } from '../../history/operation.ts';
import { PROGRESS } from '../../history/progress.ts';
import { RECOVERY } from '../../history/recovery.ts';
import { INVARIANTS } from '../../history/external/background.ts';
import { type RunKindSettings, findRunTraits } from '../../history/external/run-traits.ts';
import { findCut } from '../../history/time-up.ts';
import { formatDuration, NANOS_PER_MS } from '../../base/time.ts';
import { rankCheck } from '../../store/headline.ts';
import { collectCheckers } from './checkers.ts';
import {
  type ClaimsRequest,
  NO_DATABASE,
  NONE_SUCCEEDED,
  describeLeftOutFaults,
  judgeClaims,
  lacksSuccess,
} from './claims.ts';
import { hasOnlyKnownFailures } from './known-failures.ts';
import { listNotes } from './notes.ts';
import { Checklist, describeMissing, listRunRequirements } from './requirements.ts';
import { addCompleteness, collectRunEvidence } from './run-evidence.ts';
import {
  type CheckResult,
  type ClaimResult,
  type EarlyStop,
  type FaultRecord,
  type RunResults,
  type Service,
  type Shown,
  type TestPlan,
  decides,
} from '../../store/results.ts';
import { type ServiceJudgement, type ServiceRequest, judgeService } from './service.ts';
import { summarize } from './summary.ts';
import { findKind } from '../kind.ts';
import type { Target } from '../target/target.ts';

/** Everything that counts for the verdict. The run may have just ended, or may have been read from its directory. */
export interface Evidence {
  readonly plan: ClaimsRequest['plan'] &
    ServiceRequest['plan'] &
    RunKindSettings &
    Pick<TestPlan, 'scheduleFile' | 'requires' | 'known' | 'runtime' | 'nodes'> & {
      /** False if shrinking has removed the final operations, which read the data back after the faults. */
      readonly final?: boolean;
    };
  readonly target: Pick<Target, 'system' | 'name' | 'claims' | 'workloads' | 'checkers'>;
  readonly history: History;
  readonly logs: CheckContext['logs'];
  readonly checks: readonly CheckResult[];
  readonly faults: readonly FaultRecord[];
  /** Present if the run was stopped at a violation. */
  readonly stopped?: EarlyStop | undefined;
  /** Failures of the harness, such as logs that could not be collected. */
  readonly problems: readonly Problem[];
  /** Notes that matter only if the run passes. */
  readonly passNotes?: readonly string[] | undefined;
}

export interface Judgement {
  readonly valid: Validity;
  /** In the order for reports, which take their headline from the first failed check. */
  readonly checks: readonly CheckResult[];
  readonly claims: readonly ClaimResult[];
  /** Failures of the harness, and a violation that the final check did not confirm. */
  readonly problems: readonly Problem[];
  /** Reasons why the run does not pass although no check failed: one clause each, without a full stop. */
  readonly unknownReasons: readonly string[];
  /** What a reader must know to trust the verdict (notes.ts). */
  readonly notes: readonly string[];
  /** How well the system has served its clients. */
  readonly service: Service;
  /** The requirements that the run has met, for the checklist of a search or a suite (requirements.ts). */
  readonly shown: Shown;
}

const SERVICE_WITHOUT_CLIENTS: ServiceJudgement = {
  service: { successes: { before: 0, during: 0, between: 0, after: 0 }, stalledNs: 0, prolongedNs: 0 },
};

/** Judges a run whose checkers have finished. It only reads `evidence`, so a stored run can be judged again. */
export function judgeRun(evidence: Evidence): Judgement {
  const { plan, target, history, faults, stopped } = evidence;
  const cut = findCut(history);
  const ranToItsEnd = stopped === undefined && cut === undefined;
  const hadFinalReads = ranToItsEnd && plan.final !== false;
  const checks = hadFinalReads ? evidence.checks.map(requireReadBack) : evidence.checks;
  const workload = target.workloads.find(({ name }) => name === plan.workload);
  // A search for races has no clients, and so neither claims nor service to judge.
  const { hasClients } = findRunTraits(plan);
  const confirmedFaults = faults.filter(({ confirmed }) => confirmed);
  const claims = hasClients ? judgeClaims({ ...evidence, checks, faults: confirmedFaults }) : [];
  const { service, unknownReason: poorServiceReason } = hasClients
    ? judgeService({ plan, history, faults, mayFail: workload?.mayFail })
    : SERVICE_WITHOUT_CLIENTS;
  const problems = listHarnessProblems(evidence, checks);
  const runEvidence = collectRunEvidence({ plan, history, faults, checks, claims });

  const targetCheckerNames = collectCheckers(target, workload ?? { checkers: [] }).map(({ name }) => name);
  const unknownReasons = [
    cut?.why,
    ...describeUnconfirmedFaults(faults),
    describeUnmetRequirements(plan, runEvidence),
    explainNothingTested(evidence, claims, targetCheckerNames),
    poorServiceReason,
    explainNoRecovery(checks, claims),
  ].filter((reason) => reason !== undefined);
  const decidingChecks = checks.filter((check) => decides(check.checker, claims));
  const unknownCheck = decidingChecks.find(({ valid }) => valid === 'unknown');
  const whyNoPass = problems.at(0)?.title ?? unknownCheck?.summary ?? unknownReasons.at(0);
  const bestPossible = whyNoPass === undefined ? true : 'unknown';
  const valid = worst([...decidingChecks.map((check) => check.valid), bestPossible]);

  // Writes that were not read back count against a whole search, but only if this run had the chance to read them.
  const couldReadBack = hadFinalReads && hasRecovered(checks) && problems.length === 0;
  const shown = addCompleteness(runEvidence, {
    whyIncomplete: stopped?.why ?? whyNoPass,
    whyNotReadBack: couldReadBack ? findUnreadWrites(decidingChecks) : undefined,
  });
  const notes = [
    ...(valid === true ? (evidence.passNotes ?? []) : []),
    ...listNotes(evidence, valid),
    ...(valid === false ? [] : describeLeftOutFaults(evidence)),
  ];
  return {
    valid,
    checks: sortForHeadline(checks, evidence),
    claims,
    problems,
    unknownReasons,
    notes,
    service,
    shown,
  };
}

/** The facts about a run that its results only pass on. */
type RunDetails = Pick<
  RunResults,
  'startedMs' | 'watched' | 'misreports' | 'stopped' | 'notes' | 'gaps' | 'keyPrefix' | 'leaders'
>;

/** Judges the run, and returns the content of its `results.json`. */
export function buildResults(
  evidence: Evidence & { readonly plan: TestPlan },
  details: RunDetails,
): RunResults {
  const { plan, target, history, faults } = evidence;
  const judgement = judgeRun(evidence);
  const { valid, checks, claims, service, shown } = judgement;
  const { startedMs, watched, misreports, leaders, stopped, gaps = [], keyPrefix = '' } = details;
  const notes = [...new Set([...(details.notes ?? []), ...judgement.notes])];
  const hasFailedOnRealNodes = valid === false && plan.runtime !== 'sim';
  const canSimulate = hasFailedOnRealNodes && findKind(target).prefersSimulator === true;
  const results = {
    valid,
    claims,
    checks,
    faults,
    counts: countOutcomes(history),
    service,
    shown,
    ...defined({ startedMs, watched, misreports, leaders }),
    durationNs: history.at(-1)?.time ?? 0,
    ...defined({ stopped }),
    ...(notes.length > 0 && { notes }),
    ...(gaps.length > 0 && { gaps }),
    ...(keyPrefix !== '' && { keyPrefix }),
    ...(canSimulate && { canSimulate }),
    harnessProblems: judgement.problems,
  };
  return { ...results, summary: summarize(plan, results, judgement.unknownReasons) };
}

/** Turns a pass into `unknown` if acknowledged writes were not read back, because those writes may be lost. */
function requireReadBack(check: CheckResult): CheckResult {
  const summary = check.examined?.unread;
  if (check.valid !== true || summary === undefined) return check;
  const problem = {
    title: 'Acknowledged writes were not read back',
    sentence: summary,
    explanation: 'The acknowledged writes may be lost.',
  };
  return { ...check, valid: 'unknown', summary, problems: [problem] };
}

/** Returns a checker's message about acknowledged writes that were not read back. A failed check does not count. */
function findUnreadWrites(checks: readonly CheckResult[]): string | undefined {
  return checks.find(({ valid, examined }) => valid !== false && examined?.unread !== undefined)?.examined
    ?.unread;
}

/** Whether the system has served again after the faults. True if the run did not check that. */
function hasRecovered(checks: readonly CheckResult[]): boolean {
  return checks.every(({ checker, valid }) => checker !== RECOVERY || valid === true);
}

/** Lower numbers come first. `rankCheck` orders the checks within each group. */
const HEADLINE_GROUP = { brokenAssertion: 0, ordinary: 1, knownFailure: 2 };

/** A broken assertion or invariant is closest to the bug, so it comes first. A known failure is of least interest. */
function sortForHeadline(checks: readonly CheckResult[], { plan, faults, stopped }: Evidence): CheckResult[] {
  const findGroup = (check: CheckResult): number => {
    if (hasOnlyKnownFailures(check, plan.known, faults)) return HEADLINE_GROUP.knownFailure;
    if (check.checker !== ASSERTIONS) return HEADLINE_GROUP.ordinary;
    // A run with known failures does not stop at a broken invariant, so there the check's verdict tells.
    const isBroken = plan.known === undefined ? stopped?.checker === ASSERTIONS : check.valid === false;
    return isBroken ? HEADLINE_GROUP.brokenAssertion : HEADLINE_GROUP.ordinary;
  };
  return checks.toSorted((a, b) => findGroup(a) - findGroup(b) || rankCheck(a) - rankCheck(b));
}

/** Says what the plan requires and the run has not shown, with the remedy. Undefined if nothing is missing. */
function describeUnmetRequirements(plan: Evidence['plan'], runEvidence: Shown): string | undefined {
  // The checklist has no preconditions, because whether the run is complete is still being decided.
  const { missing } = new Checklist(listRunRequirements(plan), []).add(runEvidence);
  if (missing.length === 0) return undefined;
  const remedy =
    plan.scheduleFile === undefined
      ? 'raise --time-limit, or name other faults in --nemesis'
      : `change the faults in ${plan.scheduleFile}`;
  return describeMissing(missing, remedy);
}

/**
 * Says why the run tested nothing, or returns undefined if it tested something. A pass needs a tested claim that the
 * target makes under the run's faults. It also needs a deciding check of the target or its workload, because the
 * standard checks only show that the nodes were alive. A target without claims, or without checkers, is exempt from the
 * respective rule.
 *
 * @param targetCheckerNames the checkers of the target and its workload, without the standard checkers
 */
function explainNothingTested(
  { plan, checks, target }: Evidence,
  claims: readonly ClaimResult[],
  targetCheckerNames: readonly string[],
): string | undefined {
  const { search } = findRunTraits(plan);
  if (search !== undefined) return checks.length > 0 ? undefined : search.words.noReport;
  const testedClaims = claims.filter(({ untested }) => !untested);
  const meetsClaimRule = claims.length === 0 || testedClaims.some(({ claimed }) => claimed === 'yes');
  const targetChecks = checks.filter(({ checker }) => targetCheckerNames.includes(checker));
  const meetsCheckRule =
    targetCheckerNames.length === 0 || targetChecks.some(({ checker }) => decides(checker, claims));
  if (meetsClaimRule && meetsCheckRule) return undefined;

  // The rest looks for the most helpful reason.
  if (claims.some(lacksSuccess)) return `${NONE_SUCCEEDED}, so no claim was tested`;
  const lack = meetsClaimRule
    ? "no check of the system's responses counts for the verdict"
    : 'no claim was tested';
  if (testedClaims.some(({ claimed }) => claimed === 'no')) {
    const reason = `the target makes ${meetsClaimRule ? 'no such claim' : 'none'} under the faults ${plan.nemesis}`;
    return `${lack}, because ${reason} (--claims all checks them anyway)`;
  }
  const checksDatabaseOfProgram = target.system === undefined && targetCheckerNames.includes(INVARIANTS);
  if (checksDatabaseOfProgram && targetChecks.length === 0) return `${lack}: ${NO_DATABASE}`;
  const untestedClaim = claims.find(({ why }) => why !== undefined);
  if (untestedClaim === undefined) return `${lack}, because none of them applies to this history`;
  return `${lack}; "${untestedClaim.property}": ${untestedClaim.why}`;
}

/** A target that does not claim to recover violates no claim by staying down, but it does not pass either. */
function explainNoRecovery(
  checks: readonly CheckResult[],
  claims: readonly ClaimResult[],
): string | undefined {
  if (decides(RECOVERY, claims)) return undefined;
  const hasFailed = checks.some(({ checker, valid }) => checker === RECOVERY && valid === false);
  return hasFailed
    ? 'the system did not recover, which it does not claim to do under these faults'
    : undefined;
}

/**
 * Returns one clause for each fault whose effect no probe has confirmed, since it may have done nothing, and for each
 * fault whose healing no probe has confirmed, since it may have gone on.
 */
function describeUnconfirmedFaults(faults: readonly FaultRecord[]): string[] {
  return faults.flatMap(({ family, kind, start, end, confirmed, masked, evidence, healed, healEvidence }) => {
    const fault = `the fault ${family}:${kind} at ${formatDuration(start / NANOS_PER_MS)}`;
    // Other faults have hidden a masked fault from every probe. The progress checker judges its own fault.
    const needsConfirmation = masked !== true && family !== PROGRESS;
    if (needsConfirmation && !confirmed)
      return [`${fault} was injected, but no probe confirmed that it took effect: ${evidence}`];
    if (end !== undefined && !healed)
      return [`${fault} was healed, but no probe confirmed that its effect ended: ${healEvidence}`];
    return [];
  });
}

/** Returns the failures of the harness, including a stop at a violation that the final check has not confirmed. */
function listHarnessProblems(
  { problems, stopped }: Evidence,
  checks: readonly CheckResult[],
): readonly Problem[] {
  const unconfirmedStop = stopped && findUnconfirmedStop(stopped, checks);
  if (unconfirmedStop === undefined) return problems;
  // A stored run that is judged again has this problem already.
  const isListed = problems.some(({ title }) => title === unconfirmedStop.title);
  return isListed ? problems : [...problems, unconfirmedStop];
}

/**
 * Returns a problem if the run was stopped at a violation that the check of the whole history does not find. One of the
 * two checks is wrong then, and a run that was stopped early proves nothing.
 */
function findUnconfirmedStop(stopped: EarlyStop, checks: readonly CheckResult[]): Problem | undefined {
  const check = checks.find(({ checker }) => checker === stopped.checker);
  // The final check may also have found the violation, and blamed it on the user's client.
  const isConfirmed = check !== undefined && (check.valid === false || findClientBug(check) !== undefined);
  if (isConfirmed) return undefined;
  const finalOutcome = check === undefined ? 'was not run.' : `says: ${check.summary}`;
  // A broken invariant stops a run even without the flag.
  const remedy = stopped.checker === ASSERTIONS ? '' : ' Without --fail-fast the run continues to its end.';
  return {
    title: 'The run was stopped at a violation that was not confirmed',
    explanation:
      `At ${formatDuration(stopped.time / NANOS_PER_MS)} the live check reported that ${stopped.why}; ` +
      `the check of the whole history ${finalOutcome}${remedy}`,
    operations: [stopped.operation],
  };
}
