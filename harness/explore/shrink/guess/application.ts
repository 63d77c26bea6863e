/**
 * The guesses for a failure of an application.
 *
 * An application's bug needs few requests: the *culprits*, to which the problem points, and the requests that wrote the
 * rows that the culprits read. Without all other requests, the connection pools and the delays differ, and the failure
 * does not simply repeat. So each set of requests is tried with several timings.
 */
import type { Runtime } from '../../../cluster/cluster.ts';
import type { FaultPlan } from '../../../cluster/fault.ts';
import { wasBroken } from '../../../history/external/statement.ts';
import { findSourceRequests } from '../../../run/checks/evidence/sources.ts';
import type { ScheduledFault } from '../../../run/script/schedule.ts';
import type { Scenario } from '../../../repro/run/scenario.ts';
import { type Clues, type RecordedCall, getEndMs, toMsSinceStart } from './clues.ts';
import { type ExcerptPlan, arrangeInSequence, cutExcerpt } from './cut-excerpt.ts';
import { MARGIN_MS } from '../simplify/timeline.ts';

const CULPRITS_MAX = 8;
/**
 * For a guess that delays each statement by `delayMs`, and starts its groups of requests `gapMs` apart. The delay is
 * longer than the warm-up of an instance or a connection, so the requests of a group overlap.
 */
const SLOW_STATEMENTS = { gapMs: 1000, delayMs: 100 };
/** An application's best guesses are also tried under these seeds, with which faults hit other statements. */
const OTHER_SEEDS = ['1', '2', '3'];

export function guessForApplication(clues: Clues, { simulates }: Runtime): Scenario[] {
  const culprits = findCulprits(clues);
  if (culprits.length === 0) return [];
  const [bestGuesses, ...otherGuesses] = listRequestSets(clues, culprits).map((requests) =>
    guessTimings(clues, requests, culprits),
  );
  // In the simulator, the seed decides what every fault does. On real clusters it still decides each delay, so a
  // second try with the same seed tends to pass again.
  const dependsOnSeed = ({ faults }: Scenario): boolean =>
    faults.some(({ plan }) => simulates || plan.kind === 'delay');
  const reseeded = OTHER_SEEDS.flatMap((seed) =>
    bestGuesses.filter(dependsOnSeed).map((guess) => ({ ...guess, seed })),
  );
  return [...bestGuesses, ...reseeded, ...otherGuesses.flat()];
}

function findCulprits({ calls, citedCalls, problem, fromMs }: Clues): RecordedCall[] {
  if (citedCalls.length > 0) return citedCalls.slice(-CULPRITS_MAX);
  // An uncaught error cites no request. It comes from a request that its instance was serving, or had served last.
  const atInstance = calls.filter(
    ({ node = '' }) => problem.nodes === undefined || problem.nodes.includes(node),
  );
  const inFlight = atInstance.filter((call) => getEndMs(call) >= fromMs);
  return inFlight.length > 0 ? inFlight.slice(-CULPRITS_MAX) : atInstance.slice(-1);
}

/** The culprits with different sets of earlier requests. The first set has the requests that they certainly need. */
function listRequestSets(
  { calls, accesses = [] }: Clues,
  culprits: readonly RecordedCall[],
): RecordedCall[][] {
  const culpritIndexes = culprits.map(({ invoke }) => invoke.index);
  const sources = findSourceRequests(accesses, culpritIndexes);
  // No statement shows what instances keep in memory. The last request of each function may have filled such a cache.
  const earlierSuccesses = calls.filter(
    (call) => call.completion?.type === 'ok' && getEndMs(call) <= culprits[0].at,
  );
  const lastIndexByFunction = new Map(earlierSuccesses.map(({ invoke }) => [invoke.f, invoke.index]));
  const withLastOfEachFunction = new Set([...culpritIndexes, ...lastIndexByFunction.values()]);
  // Smaller sets go first. There can be dozens of likely sources, and a real cluster may have no time to shrink them.
  const fallbacks = [new Set(culpritIndexes), sources.likely, withLastOfEachFunction];
  const indexSets = [sources.certain, ...fallbacks.toSorted((a, b) => a.size - b.size)];
  return indexSets.map((indexes) => calls.filter(({ invoke }) => indexes.has(invoke.index)));
}

/** Excerpts of the same requests with different timings and faults. Requests before the first culprit only prepare. */
function guessTimings(
  clues: Clues,
  requests: readonly RecordedCall[],
  culprits: readonly RecordedCall[],
): Scenario[] {
  const firstCulpritIndex = requests.indexOf(culprits[0]);
  const preparingCalls = requests.slice(0, firstCulpritIndex);
  const calls = requests.slice(firstCulpritIndex);
  const groups = groupOverlapping(calls);
  // An instance that has served nothing yet is slow. On a single instance, no request has that disadvantage.
  const moveToOneInstance = (call: RecordedCall): RecordedCall => ({ ...call, node: culprits[0].node });
  const activeFaults = listFaultsDuringCulprits(clues, culprits);

  // Requests that overlapped start at the same instant, without any fault.
  const plans: ExcerptPlan[] = [{ ...arrangeInSequence(groups, MARGIN_MS), preparingCalls }];
  // A fault breaks the same statement as in the failed run.
  const aimedFaults = aimAtBrokenStatement(clues, culprits, activeFaults);
  if (aimedFaults.length > 0)
    plans.push({ calls, faults: aimedFaults, preparingCalls: preparingCalls.map(moveToOneInstance) });
  // Slow statements widen a race between requests that overlapped.
  if (groups.some((group) => group.length > 1)) {
    const delay = planStatementDelay(clues.scenario);
    const slowed = { ...arrangeInSequence(groups, SLOW_STATEMENTS.gapMs, delay), preparingCalls };
    plans.push(slowed, { ...slowed, calls: slowed.calls.map(moveToOneInstance) });
  }
  // The requests and faults keep the distances that they had.
  plans.push({ calls, faults: activeFaults, preparingCalls });
  return plans.flatMap((plan) => cutExcerpt(clues, plan));
}

function planStatementDelay({ nodes }: Scenario): FaultPlan {
  const parameters = { aim: 'all', nodes, share: 1, delayMs: SLOW_STATEMENTS.delayMs };
  return { family: 'statements', kind: 'delay', parameters };
}

/**
 * The faults that were in force while a culprit ran. An uncaught error can come after its request has ended, so a
 * culprit that the problem does not cite counts as running until the violation.
 */
function listFaultsDuringCulprits(
  { faults, citedCalls, toMs }: Clues,
  culprits: readonly RecordedCall[],
): ScheduledFault[] {
  const findEndMs = (culprit: RecordedCall): number => (citedCalls.length > 0 ? getEndMs(culprit) : toMs);
  return faults.filter(({ start, end }) =>
    culprits.some((culprit) => end >= culprit.at && start <= findEndMs(culprit)),
  );
}

/**
 * A fault of statements breaks the first statement that it can. To break the same statement of a culprit again, the
 * fault must begin just then. Empty if no statement of a culprit was broken.
 */
function aimAtBrokenStatement(
  { accesses = [] }: Clues,
  culprits: readonly RecordedCall[],
  faults: readonly ScheduledFault[],
): ScheduledFault[] {
  const broken = accesses
    .filter(({ statement }) => culprits.some(({ invoke }) => invoke.index === statement.operation))
    .flatMap(({ sender }) => sender.statements)
    .find(wasBroken);
  if (broken === undefined) return [];
  const brokenMs = toMsSinceStart(broken.time);
  return faults
    .filter(({ plan }) => plan.family === 'statements')
    .filter(({ start, end }) => start <= brokenMs && brokenMs <= end)
    .map((fault) => ({ ...fault, start: brokenMs }));
}

function groupOverlapping(calls: readonly RecordedCall[]): RecordedCall[][] {
  const groups: RecordedCall[][] = [];
  for (const call of calls) {
    const lastGroup = groups.at(-1);
    if (lastGroup?.some((earlier) => getEndMs(earlier) > call.at)) lastGroup.push(call);
    else groups.push([call]);
  }
  return groups;
}
