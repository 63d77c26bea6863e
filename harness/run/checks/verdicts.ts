/**
 * Decides the verdict of a run: pass, fail or `unknown`. Tests, searches and checks of stored runs all end here.
 *
 * The verdict is the worst verdict among the deciding checks. Beyond that, a pass needs evidence, so a run in which no
 * check has failed is still `unknown` if:
 *
 * - a checker examined nothing, or left out too much (history/examined.ts has made its verdict `unknown` already);
 * - no claim was tested (claims.ts), or no check of the workload decides (unknown-reasons.ts);
 * - acknowledged writes were not read back by the final reads, so they may be lost;
 * - no write was acknowledged;
 * - the run has a caveat, such as a worker that never connected;
 * - the system hardly served its clients (service.ts), or did not recover;
 * - a fault was injected or healed, and no probe confirmed that;
 * - the run has not shown what its plan requires (requirements.ts);
 * - the run is a replay with other values of the environment variables that its target reads;
 * - the run was cut short (drive/cut.ts), or the harness had a problem.
 */
import { ASSERTIONS } from '../../history/assertions.ts';
import { type Problem, type Validity, worst } from '../../history/checker.ts';
import { findClientBug, withoutFalseSuccesses } from '../../history/external/misreports.ts';
import { RECOVERY } from '../../history/recovery.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { findCut, mentionsTimeout } from '../../history/time-up.ts';
import { OUT_OF_MEMORY } from '../../base/threads/memory.ts';
import { formatDuration, NANOS_PER_MS } from '../../base/time.ts';
import { rankCheck } from '../../store/headline.ts';
import { judgeClaims } from './claims.ts';
import { hasOnlyKnownFailures } from '../../findings/run/known-failures.ts';
import { listNotes } from './notes.ts';
import { collectRunEvidence } from './run-evidence.ts';
import {
  type CheckResult,
  type ClaimResult,
  type EarlyStop,
  type Service,
  type Shown,
  decides,
  formatProblem,
} from '../../store/results.ts';
import { type ServiceJudgement, judgeService } from './service.ts';
import {
  describeUnmetRequirements,
  explainNothingTested,
  explainNoRecovery,
  explainNoWrite,
  toClause,
  explainOtherEnvironment,
  OUTDATED_REPRO,
  describeUnconfirmedFaults,
} from './unknown-reasons.ts';
import type { Evidence } from './recorded-run.ts';
import { COMPLETE_RUN, READ_BACK } from './requirements.ts';
import { defined } from '../../base/json.ts';

export interface Judgement {
  readonly valid: Validity;
  /** In the order for reports, which take their headline from the first failed check. */
  readonly checks: readonly CheckResult[];
  readonly claims: readonly ClaimResult[];
  /** Failures of the harness, and a violation that the final check did not confirm. */
  readonly problems: readonly Problem[];
  /** Reasons why the run does not pass although no check failed: one clause each, without a full stop. */
  readonly unknownReasons: readonly string[];
  /** The most important reason why the run cannot pass, of all kinds. Undefined if there is none. */
  readonly whyNoPass: string | undefined;
  readonly notes: readonly string[];
  readonly service: Service;
  /** The requirements that the run has met, for the checklist of a search or a suite (requirements.ts). */
  readonly shown: Shown;
}

const SERVICE_WITHOUT_CLIENTS: ServiceJudgement = {
  service: { successes: { before: 0, during: 0, between: 0, after: 0 }, stalledNs: 0, prolongedNs: 0 },
};

/** Judges a run whose checkers have finished. It only reads its argument, so a stored run can be judged again. */
export function judgeRun(recorded: Evidence): Judgement {
  const evidence = { ...recorded, history: withoutFalseSuccesses(recorded.history, recorded.misreports) };
  const { plan, history, faults, stopped, caveats = [] } = evidence;
  const cut = findCut(history);
  const ranToItsEnd = stopped === undefined && cut === undefined;
  const hadFinalReads = ranToItsEnd && plan.final !== false;
  // Only a run with final reads can lack a read-back, and only a stopped run can have a live violation.
  const checks = evidence.checks.map((check) =>
    hadFinalReads ? requireReadBack(check) : keepLiveViolation(check, stopped),
  );
  const checked = { ...evidence, checks };
  const { claims, service, unknownReason: poorServiceReason } = judgeClaimsAndService(checked);
  const problems = listHarnessProblems(checked);
  const runEvidence = collectRunEvidence(checked, claims);

  const unknownReasons = [
    plan.originalEnvironment && explainOtherEnvironment(plan.originalEnvironment),
    plan.replaysOutdated ? OUTDATED_REPRO : undefined,
    cut?.why,
    ...caveats.map(toClause),
    ...describeUnconfirmedFaults(faults),
    describeUnmetRequirements(plan, runEvidence),
    explainNothingTested(evidence, claims),
    poorServiceReason,
    explainNoRecovery(checks, claims),
    explainNoWrite(evidence),
  ].filter((reason) => reason !== undefined);
  const decidingChecks = checks.filter((check) => decides(check.checker, claims));
  const unknownChecks = decidingChecks.filter(({ valid }) => valid === 'unknown');
  const reasons = [...problems.map(formatProblem), ...unknownChecks.map(describeCheck), ...unknownReasons];
  const whyNoPass = reasons.at(0);
  // A failed check outranks all reasons for `unknown`.
  const verdictUnlessFailed = whyNoPass === undefined ? true : 'unknown';
  const valid = worst([...decidingChecks.map((check) => check.valid), verdictUnlessFailed]);

  // Writes that were not read back keep a whole search from passing. So they are reported only if this run could have
  // read them: it made its final reads, on a system that had recovered, with a harness that worked.
  const couldReadBack = hadFinalReads && hasRecovered(checks) && problems.length === 0;
  const whyNotReadBack = couldReadBack ? findUnreadWrites(decidingChecks) : undefined;
  const whyIncomplete = stopped?.why ?? whyNoPass;
  const obstacles = defined({ [COMPLETE_RUN]: whyIncomplete, [READ_BACK]: whyNotReadBack });
  const shown = {
    met: whyIncomplete === undefined ? [COMPLETE_RUN, ...runEvidence.met] : runEvidence.met,
    obstacles: { ...runEvidence.obstacles, ...obstacles },
  };
  // A caveat is a reason for `unknown`, unless a check has failed. Then the report shows it as a note.
  const notes = [
    ...(valid === true ? (evidence.passNotes ?? []) : []),
    ...(valid === false ? caveats : []),
    ...listNotes(evidence, valid),
  ];
  const sortedChecks = sortForHeadline(checked);
  return { valid, checks: sortedChecks, claims, problems, unknownReasons, whyNoPass, notes, service, shown };
}

function describeCheck({ problems, summary }: CheckResult): string {
  return problems.length === 0 ? summary : `${problems[0].title}: ${summary}`;
}

/** A search for races has no clients, and so neither claims nor service to judge. */
function judgeClaimsAndService(evidence: Evidence): ServiceJudgement & Pick<Judgement, 'claims'> {
  const { plan, target, history, faults } = evidence;
  if (!findRunTraits(plan).hasClients) return { claims: [], ...SERVICE_WITHOUT_CLIENTS };
  const confirmedFaults = faults.filter(({ confirmed }) => confirmed);
  const workload = target.workloads.find(({ name }) => name === plan.workload);
  return {
    claims: judgeClaims({ ...evidence, faults: confirmedFaults }),
    ...judgeService({ plan, history, faults, mayFail: workload?.mayFail }),
  };
}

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

/** If the final check has run out of time or memory, it fails with the violation that the live check has found. */
function keepLiveViolation(check: CheckResult, stopped: EarlyStop | undefined): CheckResult {
  if (check.checker !== stopped?.checker || check.valid !== 'unknown') return check;
  if (!mentionsTimeout(check.summary) && !check.summary.includes(OUT_OF_MEMORY)) return check;
  const sentence = `The live check reported that ${stopped.why}.`;
  const problem = {
    title: 'A violation was found during the run',
    sentence,
    explanation: `${sentence} The check of the whole history, which would have explained it, says: ${check.summary}`,
    operations: [stopped.operation],
  };
  return { ...check, valid: false, summary: sentence, problems: [problem] };
}

/** Returns a checker's message about acknowledged writes that were not read back. A failed check does not count. */
function findUnreadWrites(checks: readonly CheckResult[]): string | undefined {
  const check = checks.find(({ valid, examined }) => valid !== false && examined?.unread !== undefined);
  return check?.examined?.unread;
}

/** Whether the system has served again after the faults. True if the run did not check that. */
function hasRecovered(checks: readonly CheckResult[]): boolean {
  return checks.every(({ checker, valid }) => checker !== RECOVERY || valid === true);
}

/** Lower numbers come first. `rankCheck` orders the checks within each group. */
const HEADLINE_GROUP = { brokenAssertion: 0, ordinary: 1, knownFailure: 2 };

/** A broken assertion or invariant is closest to the bug, so it comes first. A known failure is of least interest. */
function sortForHeadline({ checks, plan, faults, stopped }: Evidence): CheckResult[] {
  const findGroup = (check: CheckResult): number => {
    if (hasOnlyKnownFailures(check, plan.known, faults)) return HEADLINE_GROUP.knownFailure;
    if (check.checker !== ASSERTIONS) return HEADLINE_GROUP.ordinary;
    // Only the assertion at which the run was stopped comes first. A run with known failures never stops at one, so
    // there any failed assertion does.
    const isBroken = plan.known === undefined ? stopped?.checker === ASSERTIONS : check.valid === false;
    return isBroken ? HEADLINE_GROUP.brokenAssertion : HEADLINE_GROUP.ordinary;
  };
  return checks.toSorted((a, b) => findGroup(a) - findGroup(b) || rankCheck(a) - rankCheck(b));
}

/** Returns the failures of the harness, including a stop at a violation that the final check has not confirmed. */
function listHarnessProblems({ problems, stopped, checks }: Evidence): readonly Problem[] {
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
