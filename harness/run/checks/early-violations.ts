/**
 * A fault that a claim does not cover excuses only what follows it. So a checker also reads the part of the run before
 * the first such fault, and a violation in that part breaks the claim.
 *
 * Only a check of that part proves that the violation was complete by then. The operations that a problem names do not,
 * and a checker may name only a later violation. The proof needs a `prefixClosed` checker, because any other may miss
 * something that was about to happen. If no such fault began, the part is the whole run, which any checker can judge.
 */
import { NANOS_PER_MS, formatDuration } from '../../base/time.ts';
import type { CheckContext, Checker, LogEntry } from '../../history/checker.ts';
import { faultSpans } from '../../history/faults.ts';
import type { History } from '../../history/operation.ts';
import { type CheckResult, type FaultRecord, type TestPlan, listClaimsOn } from '../../store/results.ts';
import type { Claim } from '../target/claim.ts';
import { familiesIn } from '../faults/nemesis-spec.ts';
import { isClaimed, isViolated } from './claims.ts';
import { isPrefixClosed } from './online-checks.ts';

/** The fields of a plan that say which claims a run makes, and until when. */
export type ClaimedPlan = Pick<TestPlan, 'nemesis' | 'claims' | 'startTrouble' | 'habits' | 'runtime'>;

export type RunPart = { readonly history: History; readonly logs: CheckContext['logs'] };

interface RecordedRun extends RunPart {
  /** If absent, only the whole run is checked. */
  readonly plan?: ClaimedPlan | undefined;
  readonly faults?: readonly FaultRecord[] | undefined;
  readonly startedMs?: number | undefined;
  readonly watched?: CheckContext['watched'];
}

type FaultStart = Pick<FaultRecord, 'family' | 'start'>;

/** How far a log's time may lag: the simulator only rounds it, but a container has a clock of its own. */
const LOG_LAG_MS = { simulated: 1, real: 250 };

/**
 * The checker's result for a run. It has `brokenEarly` if a violation preceded the faults that a claim does not cover.
 *
 * @param check runs the checker on the run, or on a part of it
 */
export async function checkUnderClaims(
  checker: Checker,
  claims: readonly Claim[],
  run: RecordedRun,
  check: (part: RunPart) => Promise<CheckResult>,
): Promise<CheckResult> {
  const { plan } = run;
  if (plan === undefined) return check(run);
  const governing = listClaimsOn(checker.name, claims);
  const dropped = governing.filter((claim) => !isClaimed(claim, familiesIn(plan.nemesis), plan.claims));
  if (dropped.length === 0) return check(run);
  const starts = listFaultStarts(plan, run);
  const findExcuse = (claim: Claim): FaultStart | undefined =>
    starts.find(({ family }) => !isClaimed(claim, [family]));
  const listBroken = (result: CheckResult, untilNs: number): string[] =>
    dropped
      .filter((claim) => result.valid === false && (findExcuse(claim)?.start ?? Infinity) >= untilNs)
      .filter((claim) => claim.checker !== checker.name || isViolated(claim, result))
      .map(({ property }) => property);
  const excuses = starts.filter(
    (fault) => fault.start > -Infinity && dropped.some((claim) => findExcuse(claim) === fault),
  );
  // The parts come first, because a check of the whole run may use up the time.
  for (const fault of isPrefixClosed(checker) ? excuses : []) {
    const part = cutRun(run, plan, fault.start);
    if (checker.applies?.(part.history, part.logs, run.watched) === false) continue;
    const early = await check(part);
    const brokenEarly = listBroken(early, fault.start);
    if (brokenEarly.length === 0) continue;
    // Later violations count too if another claim of this checker covers all faults of the run.
    const whole = dropped.length < governing.length ? await check(run) : undefined;
    const result = whole?.valid === false ? whole : early;
    const notes = [...(result.notes ?? []), describeEarly(brokenEarly[0], fault)];
    return { ...result, brokenEarly, notes };
  }
  const whole = await check(run);
  const brokenEarly = listBroken(whole, Infinity);
  return brokenEarly.length === 0 ? whole : { ...whole, brokenEarly };
}

/**
 * The planned faults that began, the earliest first. One that no probe confirmed may still have had an effect. The
 * history counts beside the records, because a run that was killed may lack the end of either.
 */
function listFaultStarts(plan: ClaimedPlan, { history, faults = [] }: RecordedRun): FaultStart[] {
  const { startTrouble, habits } = plan;
  const disturbsClients = habits?.impatience !== undefined || (habits?.crowd?.slowMs ?? 0) > 0;
  // A search lets these two families act from the start, outside the schedule.
  const unscheduled = [...(startTrouble ? ['statements'] : []), ...(disturbsClients ? ['clients'] : [])];
  const planned = familiesIn(plan.nemesis);
  return [...unscheduled.map((family) => ({ family, start: -Infinity })), ...faultSpans(history), ...faults]
    .filter(({ family }) => planned.includes(family))
    .sort((a, b) => a.start - b.start);
}

/** The history and the logs before this time. Each log ends at its last entry that is certain to be earlier. */
function cutRun({ history, logs, startedMs }: RecordedRun, plan: ClaimedPlan, endNs: number): RunPart {
  const lagMs = plan.runtime === 'sim' ? LOG_LAG_MS.simulated : LOG_LAG_MS.real;
  const endMs = (startedMs ?? -Infinity) + endNs / NANOS_PER_MS - lagMs;
  const areClocksRight = !familiesIn(plan.nemesis).includes('clock');
  const isEarlier = ({ time, trueTime }: LogEntry): boolean =>
    typeof trueTime === 'number' ? trueTime < endMs : areClocksRight && time < endMs;
  const firstLater = history.findIndex(({ time }) => time >= endNs);
  return {
    history: firstLater === -1 ? history : history.slice(0, firstLater),
    logs: Object.fromEntries(
      Object.entries(logs).map(([node, log]) => [node, log.slice(0, log.findLastIndex(isEarlier) + 1)]),
    ),
  };
}

function describeEarly(property: string, { family, start }: FaultStart): string {
  return (
    `The fault ${family} does not excuse the violation of "${property}", which was complete before that fault ` +
    `began at ${formatDuration(start / NANOS_PER_MS)}.`
  );
}
