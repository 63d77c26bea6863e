/**
 * Where shrinking begins. A single repetition of a long run can use up the budget, so shrinking starts from the first
 * *guess* that fails in the same way. A guess is a small scenario built around the checker's evidence (clues.ts). For a
 * lost write, the first guess is just the write, the kill that followed it, and the read that missed it.
 *
 * This file has the guesses for applications and for real clusters. They go from small and unlikely to large and safe.
 * The simulator can afford many more guesses, which zoom.ts lists. A real run in steps gets its guesses from steps.ts.
 */
import type { Runtime } from '../../cluster/cluster.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import { wasBroken } from '../../history/external/statement.ts';
import { RECOVERY } from '../../history/recovery.ts';
import { findSourceRequests } from '../../run/checks/evidence/sources.ts';
import type { ScheduledFault } from '../../run/faults/schedule.ts';
import type { Kind } from '../../run/kind.ts';
import { hasShortOperationList } from '../../run/repro/recipe.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { type ExcerptPlan, SHORT_GAP_MS, cutExcerpt, findFaultsAround } from './cut-excerpt.ts';
import {
  type Clues,
  EVIDENCE_MARGIN_MS,
  type FailedRun,
  type RecordedCall,
  getEndMs,
  listRecentCalls,
  readClues,
  toMsSinceStart,
} from './clues.ts';
import { withFaults } from './simplify/faults.ts';
import { sliceRecipe } from './simplify/load.ts';
import { MARGIN_MS, endedAt } from './simplify/times.ts';
import { listLeaves } from './size.ts';
import { listRealStepTries } from './steps.ts';
import { cutAtViolation, scheduleTries, zoomIn } from './zoom.ts';

/** The longest gap in the larger guesses. An election must fit into it. */
const LONG_GAP_MS = 3000;
/** How many calls a guess keeps on each side of a cited call: of the calls on the same keys, or of all calls. */
const NEIGHBOURS = { sameKey: 4, anyKey: 40 };
/** If a problem points to more requests of an application than this, a guess keeps only the last of them. */
const CULPRITS_MAX = 8;
/** A call ends within the gap to the next call. The delay is longer, so a slow node is still behind then. */
const SLOW_LINK = { gapMs: 150, delayMs: 400 };
/** This delay of each statement outweighs what a cold instance or a new connection costs, so requests overlap. */
const SLOW_STATEMENTS = { gapMs: 1000, delayMs: 100 };
/** The guesses of zoom.ts may together cost as much as this many repetitions of the run. */
const ZOOM_REPETITIONS = 4;
/** An application's best guesses are also tried under these seeds, with which faults hit other statements. */
const OTHER_SEEDS = ['1', '2', '3'];

/** The guesses for a failed run on this runtime, each once, in the order in which to try them. */
export function listGuesses(run: FailedRun, kind: Kind['name'], runtime: Runtime): Scenario[] {
  const clues = readClues(run, kind);
  if (run.scenario.steps !== undefined && !runtime.simulates) return listRealStepTries(clues);
  // Only continued load shows that a system does not recover, so a few listed calls cannot repeat that failure.
  const needsLoad = run.checker === RECOVERY;
  const guesses = kind === 'application' && !needsLoad ? guessForApplication(clues, runtime) : [];
  if (runtime.simulates)
    guesses.push(...scheduleTries(zoomIn(clues), ZOOM_REPETITIONS), cutAtViolation(clues));
  else if (!needsLoad) guesses.push(...guessForRealCluster(clues, runtime));
  return [...new Map(guesses.map((guess) => [JSON.stringify(guess), guess])).values()];
}

/**
 * An application's bug needs few requests: the *culprits*, to which the problem points, and the requests that wrote the
 * rows that the culprits read. Without all other requests, the connection pools and the delays differ, and the failure
 * does not simply repeat. So each set of requests is tried with several timings.
 */
function guessForApplication(clues: Clues, { simulates }: Runtime): Scenario[] {
  const culprits = findCulprits(clues);
  if (culprits.length === 0) return [];
  const [bestGuesses, ...otherGuesses] = listRequestSets(clues, culprits).map((requests) =>
    guessTimings(clues, requests, culprits),
  );
  // On real clusters too, each delay comes from the seed. So a second try with the same seed tends to miss again.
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
  const atInstance = calls.filter(({ node = '' }) => problem.nodes?.includes(node) ?? true);
  const inFlight = atInstance.filter((call) => getEndMs(call) >= fromMs);
  return inFlight.length > 0 ? inFlight.slice(-CULPRITS_MAX) : atInstance.slice(-1);
}

/** The culprits with different sets of earlier requests. The first set has the requests that they certainly need. */
function listRequestSets({ calls, accesses }: Clues, culprits: readonly RecordedCall[]): RecordedCall[][] {
  const culpritIndexes = culprits.map(({ invoke }) => invoke.index);
  const sources = findSourceRequests(accesses, culpritIndexes);
  // No statement shows what instances keep in memory. The last request of each function may have put it there.
  const earlierSuccesses = calls.filter(
    (call) => call.completion?.type === 'ok' && getEndMs(call) <= culprits[0].at,
  );
  const lastIndexByFunction = new Map(earlierSuccesses.map(({ invoke }) => [invoke.f, invoke.index]));
  const withLastOfEachFunction = new Set([...culpritIndexes, ...lastIndexByFunction.values()]);
  // Smaller sets go first. There can be dozens of likely sources, and a real cluster may have no time to shrink them.
  const fallbacks = [new Set(culpritIndexes), sources.likely, withLastOfEachFunction].sort(
    (a, b) => a.size - b.size,
  );
  return [sources.certain, ...fallbacks].map((indexes) =>
    calls.filter(({ invoke }) => indexes.has(invoke.index)),
  );
}

/** Excerpts of the same requests with different timings and faults. Requests before the first culprit only prepare. */
function guessTimings(
  clues: Clues,
  requests: readonly RecordedCall[],
  culprits: readonly RecordedCall[],
): Scenario[] {
  const calls = requests.slice(requests.indexOf(culprits[0]));
  const preparingCalls = requests.slice(0, -calls.length);
  const groups = groupOverlapping(calls);
  // An instance that has served nothing yet is slow. On a single instance, all requests start equally warm.
  const moveToOneInstance = (call: RecordedCall): RecordedCall => ({ ...call, node: culprits[0].node });
  const touchingFaults = listTouchingFaults(clues, culprits);

  // Requests that overlapped start at the same instant, without any fault.
  const plans: ExcerptPlan[] = [{ ...arrangeInSequence(groups, MARGIN_MS), preparingCalls }];
  // A fault breaks the same statement as in the failed run.
  const aimedFaults = aimAtBrokenStatement(clues, culprits, touchingFaults);
  if (aimedFaults.length > 0)
    plans.push({ calls, faults: aimedFaults, preparingCalls: preparingCalls.map(moveToOneInstance) });
  // Slow statements widen a race between requests that overlapped.
  if (groups.some((group) => group.length > 1)) {
    const parameters = {
      aim: 'all',
      nodes: clues.scenario.nodes,
      share: 1,
      delayMs: SLOW_STATEMENTS.delayMs,
    };
    const delay = { family: 'statements', kind: 'delay', parameters };
    const slowed = { ...arrangeInSequence(groups, SLOW_STATEMENTS.gapMs, delay), preparingCalls };
    plans.push(slowed, { ...slowed, calls: slowed.calls.map(moveToOneInstance) });
  }
  // The requests and faults keep the distances that they had.
  plans.push({ calls, faults: touchingFaults, preparingCalls });
  return plans.flatMap((plan) => cutExcerpt(clues, plan));
}

/** The faults that were in force during a culprit. If the problem cites no request, until the violation. */
function listTouchingFaults(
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
  { accesses }: Clues,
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

/**
 * A real cluster has no time to remove operations one by one, so these guesses cover several sizes. If the workload has
 * generated the operations, the scenario is a *recipe*, and shorter recipes take the place of very long lists.
 */
function guessForRealCluster(clues: Clues, runtime: Runtime): Scenario[] {
  const { scenario, recorded, toMs, calls, citedCalls, sameKeyCalls, faults } = clues;
  const isRecipe = scenario.operations === undefined;
  if (calls.length === 0) return isRecipe && hasShortOperationList(recorded) ? [recorded] : [];
  const plans: ExcerptPlan[] = [
    { calls: citedCalls, gapMaxMs: SHORT_GAP_MS },
    ...planLaggingReplica(clues, runtime),
    // A replicated write survives until a fault hits all of its copies.
    { calls: citedCalls, faults: findWidestFault(clues), gapMaxMs: SHORT_GAP_MS },
    { calls: addNeighbours(citedCalls, sameKeyCalls, NEIGHBOURS.sameKey) },
    // Other keys can matter, because keys share a log, a sync or a compaction.
    { calls: addNeighbours(citedCalls, calls, NEIGHBOURS.anyKey) },
    { calls: listRecentCalls(clues), gapMaxMs: SHORT_GAP_MS },
    { calls: sameKeyCalls, gapMaxMs: LONG_GAP_MS },
    { calls: sameKeyCalls, faults, gapMaxMs: LONG_GAP_MS },
  ];
  const untilViolation = endedAt(
    recorded,
    Math.min(recorded.timeLimitMs, Math.ceil(toMs + EVIDENCE_MARGIN_MS)),
  );
  const lists = [...plans.flatMap((plan) => cutExcerpt(clues, plan)), untilViolation];
  return isRecipe ? [...lists.filter(hasShortOperationList), ...guessShorterRecipes(clues)] : lists;
}

/** The recipe around the cited calls and their faults, and the recipe from its start until the violation. */
function guessShorterRecipes({ scenario, fromMs, toMs, citedCalls, faults }: Clues): Scenario[] {
  const nearFaults = findFaultsAround(citedCalls, faults);
  const timesMs = [
    fromMs,
    citedCalls.at(-1)?.at ?? toMs,
    ...nearFaults.flatMap(({ start, end }) => [start, end]),
  ];
  const startMs = Math.max(0, Math.min(...timesMs) - EVIDENCE_MARGIN_MS);
  const endMs = Math.max(...timesMs) + EVIDENCE_MARGIN_MS;
  return [
    sliceRecipe(withFaults(scenario, nearFaults), startMs, endMs),
    sliceRecipe(scenario, 0, toMs + EVIDENCE_MARGIN_MS),
  ];
}

/** A list with the fault that hit the most nodes since the evidence began. Empty if there was no fault since then. */
function findWidestFault({ scenario, faults, fromMs }: Clues): ScheduledFault[] {
  const countNodes = ({ plan }: ScheduledFault): number =>
    scenario.nodes.filter((node) => listLeaves(plan.parameters).includes(node)).length;
  const widestFirst = faults.filter(({ end }) => end >= fromMs).sort((a, b) => countNodes(b) - countNodes(a));
  return widestFirst.slice(0, 1);
}

/**
 * Under load, a replica can be behind for a moment without any fault. A few calls on an idle cluster almost never hit
 * that moment. This guess widens it, by slowing the links of the node that served the last cited call. The list is
 * empty if a fault may be the cause, if one node served all cited calls, or if no link may be slowed.
 */
function planLaggingReplica({ kind, citedCalls, faults }: Clues, runtime: Runtime): ExcerptPlan[] {
  // A system that splitbrain has not started gets only the faults that its owner has asked for.
  if (kind === 'application' || runtime.name === 'running') return [];
  if (!runtime.abilities.has('delay') || faults.length > 0) return [];
  const nodes = citedCalls.flatMap(({ node }) => node ?? []);
  if (new Set(nodes).size <= 1) return [];
  const node = nodes[nodes.length - 1];
  const slowLink = {
    family: 'slow-link',
    kind: node,
    parameters: { delayMs: SLOW_LINK.delayMs, nodes: [node] },
  };
  const groups = citedCalls.map((call) => [call]);
  return [{ ...arrangeInSequence(groups, SLOW_LINK.gapMs, slowLink), gapMaxMs: SLOW_LINK.gapMs }];
}

/** Starts the groups `gapMs` apart, and all calls of a group at once. The fault, if any, lasts through all groups. */
function arrangeInSequence(groups: readonly RecordedCall[][], gapMs: number, fault?: FaultPlan): ExcerptPlan {
  const startMs = groups[0][0].at;
  const getGroupMs = (index: number): number => startMs + MARGIN_MS + index * gapMs;
  return {
    calls: groups.flatMap((group, index) => group.map((call) => ({ ...call, at: getGroupMs(index) }))),
    faults:
      fault === undefined ? [] : [{ id: 0, start: startMs, end: getGroupMs(groups.length), plan: fault }],
  };
}

/** Splits the calls into groups. A call joins the previous group if some call of that group was still running. */
function groupOverlapping(calls: readonly RecordedCall[]): RecordedCall[][] {
  const groups: RecordedCall[][] = [];
  for (const call of calls) {
    const lastGroup = groups.at(-1);
    if (lastGroup?.some((earlier) => getEndMs(earlier) > call.at)) lastGroup.push(call);
    else groups.push([call]);
  }
  return groups;
}

/** The cited calls, each with the `count` members of `calls` before it and after it. */
function addNeighbours(
  citedCalls: readonly RecordedCall[],
  calls: readonly RecordedCall[],
  count: number,
): RecordedCall[] {
  const cited = new Set(citedCalls);
  const neighbourhoods = calls.flatMap((call, index) =>
    cited.has(call) ? calls.slice(Math.max(0, index - count), index + count + 1) : [],
  );
  return [...new Set(neighbourhoods)];
}
