/**
 * The verdict on a run, and the one rule behind it for every command and report: a pass needs evidence. The verdict is
 * the worst one of the checks that decide, and the target's claims say which checks those are. What would be a pass is
 * `unknown` as long as there is a doubt:
 *
 * - a checker judged nothing, or left out too much (history/examined.ts has made its verdict `unknown` already);
 * - no claim was tested (claims.ts), or no check of the workload decides;
 * - the system hardly worked under faults (service.ts);
 * - a fault was injected, and no probe confirmed it;
 * - the run has not shown what its plan requires (requirements.ts);
 * - the run was cut short (drive/cut.ts), or the harness had a problem.
 *
 * The summary says all this in a sentence.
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
  describeLeftOut,
  judgeClaims,
  lacksSuccess,
} from './claims.ts';
import { hasOnlyKnown } from './known-failures.ts';
import { listNotes } from './notes.ts';
import {
  Checklist,
  describeMissing,
  addCompleteness,
  runRequirements,
  collectRunEvidence,
} from './requirements.ts';
import {
  describeViolations,
  decides,
  claimedProperties,
  findDecidingCheck,
  type CheckResult,
  type ClaimResult,
  type EarlyStop,
  type FaultRecord,
  type RunResults,
  type Service,
  type Shown,
  type TestPlan,
  formatProblem,
} from '../../store/results.ts';
import { type ServiceRequest, judgeService } from './service.ts';
import { findKind } from '../kind.ts';
import type { Target } from '../target/target.ts';

/**
 * Everything that counts for the verdict, from a run that has just ended, was simulated, or was read from its
 * directory.
 */
export interface Evidence {
  readonly plan: ClaimsRequest['plan'] &
    ServiceRequest['plan'] &
    RunKindSettings &
    Pick<TestPlan, 'scheduleFile' | 'requires' | 'known' | 'runtime' | 'nodes'> & {
      /** False if shrinking has removed the final operations. */
      readonly final?: boolean;
    };
  readonly target: Pick<Target, 'system' | 'name' | 'claims' | 'workloads' | 'checkers'>;
  readonly history: History;
  readonly logs: CheckContext['logs'];
  readonly checks: readonly CheckResult[];
  readonly faults: readonly FaultRecord[];
  /** Present if the run was stopped at a violation. */
  readonly stopped?: EarlyStop | undefined;
  /** Failures of the harness. */
  readonly problems: readonly Problem[];
  /** Notes that matter only if the run passes. */
  readonly passNotes?: readonly string[] | undefined;
}

export interface Judgement {
  readonly valid: Validity;
  /** The first check that failed is the headline. So a broken invariant comes first, and a known failure last. */
  readonly checks: readonly CheckResult[];
  readonly claims: readonly ClaimResult[];
  /** Failures of the harness, and a violation that the final check did not confirm. */
  readonly problems: readonly Problem[];
  /** Reasons why the run does not pass although no check failed: one clause each, without a full stop. */
  readonly doubts: readonly string[];
  /** What a reader must know to trust the verdict (notes.ts). */
  readonly notes: readonly string[];
  readonly service: Service;
  readonly shown: Shown;
}

const NO_CLIENTS: ReturnType<typeof judgeService> = {
  service: { successes: { before: 0, during: 0, between: 0, after: 0 }, stalledNs: 0, prolongedNs: 0 },
};

/**
 * Judges a run. A check does not count if the target makes none of its claims under the run's faults, unless its
 * violation precedes those faults (early-violations.ts).
 */
export function judgeRun(evidence: Evidence): Judgement {
  const { plan, target, history, faults, stopped } = evidence;
  const cut = findCut(history);
  const hadFinalReads = plan.final !== false && stopped === undefined && cut === undefined;
  const checks = hadFinalReads ? evidence.checks.map(requireReadBack) : evidence.checks;
  const workload = target.workloads.find(({ name }) => name === plan.workload);
  const { hasClients } = findRunTraits(plan);
  const claims = hasClients
    ? judgeClaims({ ...evidence, checks, faults: faults.filter(({ confirmed }) => confirmed) })
    : [];
  const { service, doubt: poorService } = hasClients
    ? judgeService({ plan, history, faults, mayFail: workload?.mayFail })
    : NO_CLIENTS;
  const targetCheckers = collectCheckers(target, workload ?? { checkers: [] }).map(({ name }) => name);
  const unproven = findUnconfirmedStop(stopped, checks);
  const isKnown = evidence.problems.some(({ title }) => title === unproven?.title);
  const problems = unproven === undefined || isKnown ? evidence.problems : [...evidence.problems, unproven];
  const counts = countOutcomes(history);
  const occurred = collectRunEvidence({
    history,
    faults,
    checks,
    claims,
    counts,
    workload: plan.workload,
    nodes: plan.nodes,
  });
  const { missing } = new Checklist(runRequirements(plan), []).add(occurred);
  const doubts = [
    cut?.why,
    ...describeUnconfirmedFaults(faults),
    missing.length === 0 ? undefined : describeMissing(missing, suggestFaultRemedy(plan)),
    explainNothingTested(evidence, claims, targetCheckers),
    poorService,
    explainNoRecovery(checks, claims),
  ].filter((doubt) => doubt !== undefined);
  const deciding = checks.filter((check) => decides(check.checker, claims));
  const doubt =
    problems.at(0)?.title ?? deciding.find(({ valid }) => valid === 'unknown')?.summary ?? doubts.at(0);
  const valid = worst([...deciding.map((check) => check.valid), doubt === undefined || 'unknown']);
  // Only a system that serves again can be asked for its data.
  const isServing = checks.every(({ checker, valid }) => checker !== RECOVERY || valid === true);
  const unread = deciding.find((check) => check.valid !== false && check.examined?.unread !== undefined);
  const wasAsked = hadFinalReads && isServing && problems.length === 0;
  const shown = addCompleteness(
    occurred,
    stopped?.why ?? doubt,
    wasAsked ? unread?.examined?.unread : undefined,
  );
  const rank = (check: CheckResult): number => {
    if (hasOnlyKnown(check, plan.known, faults)) return 1;
    const hasBroken = plan.known === undefined ? stopped?.checker === ASSERTIONS : check.valid === false;
    return check.checker === ASSERTIONS && hasBroken ? -1 : 0;
  };
  return {
    valid,
    checks: checks.toSorted((a, b) => rank(a) - rank(b) || rankCheck(a) - rankCheck(b)),
    claims,
    problems,
    doubts,
    notes: [
      ...(valid === true ? (evidence.passNotes ?? []) : []),
      ...listNotes(evidence, valid),
      ...(valid === false ? [] : describeLeftOut(evidence)),
    ],
    service,
    shown,
  };
}

/** A check of durability does not pass while acknowledged writes were not read back, because they may be lost. */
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

function suggestFaultRemedy({ scheduleFile }: Evidence['plan']): string {
  return scheduleFile === undefined
    ? 'raise --time-limit, or name other faults in --nemesis'
    : `change the faults in ${scheduleFile}`;
}

/** The results of a run: its verdict, its evidence, and the facts in `more`. */
export function buildResults(
  evidence: Evidence & { readonly plan: TestPlan },
  more: Pick<
    RunResults,
    'startedMs' | 'watched' | 'misreports' | 'stopped' | 'notes' | 'gaps' | 'keyPrefix' | 'leaders'
  >,
): RunResults {
  const { plan, history, faults } = evidence;
  const { valid, checks, claims, problems, doubts, service, shown, ...judged } = judgeRun(evidence);
  const { startedMs, watched, misreports, leaders, stopped, gaps = [], keyPrefix = '' } = more;
  const notes = [...new Set([...(more.notes ?? []), ...judged.notes])];
  const canSimulate =
    valid === false && plan.runtime !== 'sim' && findKind(evidence.target).prefersSimulator === true;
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
    harnessProblems: problems,
  };
  return { ...results, summary: summarize(plan, results, doubts) };
}

/**
 * Why the run tested nothing, or undefined if it tested something. A pass needs a tested claim that the target makes
 * under the run's faults. It also needs a deciding check of the target or its workload, because the standard checks
 * only show that the nodes were alive.
 *
 * @param targetCheckers the names of the checks of the target and its workload
 */
function explainNothingTested(
  { plan, checks, target }: Evidence,
  claims: readonly ClaimResult[],
  targetCheckers: readonly string[],
): string | undefined {
  const { search } = findRunTraits(plan);
  if (search !== undefined) return checks.length > 0 ? undefined : search.words.noReport;
  const hasClaim =
    claims.length === 0 || claims.some(({ claimed, untested }) => claimed === 'yes' && !untested);
  const ran = checks.filter(({ checker }) => targetCheckers.includes(checker));
  if (hasClaim && (targetCheckers.length === 0 || ran.some(({ checker }) => decides(checker, claims))))
    return undefined;
  if (claims.some(lacksSuccess)) return `${NONE_SUCCEEDED}, so no claim was tested`;
  const none = hasClaim ? "no check of the system's responses counts for the verdict" : 'no claim was tested';
  if (claims.some(({ claimed, untested }) => claimed === 'no' && !untested)) {
    const made = `the target makes ${hasClaim ? 'no such claim' : 'none'} under the faults ${plan.nemesis}`;
    return `${none}, because ${made} (--claims all checks them anyway)`;
  }
  const lacksDatabase = target.system === undefined && targetCheckers.includes(INVARIANTS);
  if (lacksDatabase && ran.length === 0) return `${none}: ${NO_DATABASE}`;
  const untested = claims.find(({ why }) => why !== undefined);
  if (untested === undefined) return `${none}, because none of them applies to this history`;
  return `${none}; "${untested.property}": ${untested.why}`;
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
 * One clause for each fault that no probe confirmed, since it may have done nothing, and for each whose healing no
 * probe saw, since it may have gone on. The fault of the progress phase is left to the progress checker.
 */
function describeUnconfirmedFaults(faults: readonly FaultRecord[]): string[] {
  return faults.flatMap(({ family, kind, start, end, confirmed, masked, evidence, healed, healEvidence }) => {
    const which = `the fault ${family}:${kind} at ${formatDuration(start / NANOS_PER_MS)}`;
    if (!confirmed && masked !== true && family !== PROGRESS)
      return [`${which} was injected, but no probe confirmed that it took effect: ${evidence}`];
    if (end !== undefined && !healed)
      return [`${which} was healed, but no probe confirmed that its effect ended: ${healEvidence}`];
    return [];
  });
}

/**
 * The problem when a run was stopped at a violation that the check of the whole history does not find. One of the two
 * checks is wrong, and a run that was cut short proves nothing.
 */
function findUnconfirmedStop(
  stopped: EarlyStop | undefined,
  checks: readonly CheckResult[],
): Problem | undefined {
  const check = checks.find(({ checker }) => checker === stopped?.checker);
  if (stopped === undefined || check?.valid === false || (check && findClientBug(check))) return undefined;
  const found = check === undefined ? 'was not run.' : `says: ${check.summary}`;
  const remedy = stopped.checker === ASSERTIONS ? '' : ' Without --fail-fast the run continues to its end.';
  return {
    title: 'The run was stopped at a violation that was not confirmed',
    explanation:
      `At ${formatDuration(stopped.time / NANOS_PER_MS)} the live check reported that ${stopped.why}; ` +
      `the check of the whole history ${found}${remedy}`,
    operations: [stopped.operation],
  };
}

/**
 * The verdict in one or two sentences, the first line of every report: what was tested, which claim was kept or
 * broken, and under how many faults.
 */
export function summarize(
  plan: TestPlan,
  results: Omit<RunResults, 'summary'>,
  doubts: readonly string[] = [],
): string {
  const isBroken = plan.mistake !== undefined;
  const variant = isBroken ? 'broken variant' : 'variant';
  const name =
    plan.variant === undefined ? plan.targetName : `${plan.targetName} (${variant} ${plan.variant})`;
  const words = findRunTraits(plan).search?.words;
  if (words !== undefined && results.valid !== 'unknown')
    return `${results.valid ? words.passed : words.failed} in ${name}. ${results.checks[0].summary}`;
  if (results.valid === true) return summarizePass(name, isBroken, results);
  if (results.valid === 'unknown')
    return `The verdict is unknown for ${name}: ${explainUnknown(results, doubts)}`;
  const [first, ...others] = describeViolations(results);
  const lead = `${name} ${first} ${describeFaultCount(results)}${describeEarlyStop(results)}.`;
  const rest = others.map((other) => `It also ${other}.`);
  return [lead, findDecidingCheck(results, false)?.summary, ...rest].filter(Boolean).join(' ');
}

/** The summary of a pass. For a broken variant it suggests other seeds, because the bug is still there. */
function summarizePass(name: string, isBroken: boolean, results: Omit<RunResults, 'summary'>): string {
  const kept = claimedProperties(results, true);
  const properties = kept.length === 0 ? '' : ` (${kept.join(', ')})`;
  const sentence = `${name} satisfied its claims${properties} ${describeFaultCount(results)}.`;
  if (!isBroken) return sentence;
  return `This run did not trigger the bug; different seeds may (--runs 10 --fail-fast). ${sentence}`;
}

function describeFaultCount({ faults }: Pick<RunResults, 'faults'>): string {
  const confirmed = faults.filter((fault) => fault.confirmed).length;
  if (faults.length === 0) return 'with no faults injected';
  return `under ${confirmed} confirmed ${confirmed === 1 ? 'fault' : 'faults'}`;
}

function describeEarlyStop({ stopped }: Pick<RunResults, 'stopped'>): string {
  return stopped === undefined ? '' : ` and was stopped after ${formatDuration(stopped.time / NANOS_PER_MS)}`;
}

function explainUnknown(results: Omit<RunResults, 'summary'>, doubts: readonly string[]): string {
  const problem = results.harnessProblems.at(0);
  if (problem !== undefined) return formatProblem(problem);
  const unknownSummary = findDecidingCheck(results, 'unknown')?.summary;
  if (unknownSummary !== undefined) return unknownSummary;
  const more = doubts.length > 1 ? ` (and ${doubts.length - 1} more)` : '';
  return `${doubts.at(0) ?? 'the checks do not say why'}${more}.`;
}
