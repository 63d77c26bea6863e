/**
 * The guesses for a failure on a real cluster. A *guess* is a small scenario that may fail like a long run
 * (guesses.ts). It is cut from the run's *clues*: the calls and faults around the checker's evidence (clues.ts).
 *
 * A real cluster has no time to remove operations one by one, so these guesses cover several sizes, from the cited
 * calls alone to the whole run until its violation. If the workload has generated the operations, the scenario is a
 * *recipe*, and shorter recipes take the place of very long lists of operations.
 */
import type { Runtime } from '../../cluster/cluster.ts';
import type { ScheduledFault } from '../../run/script/schedule.ts';
import { hasShortOperationList } from '../../run/repro/recipe.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { type Clues, type RecordedCall, EVIDENCE_MARGIN_MS, listRecentCalls } from './clues.ts';
import {
  type ExcerptPlan,
  SHORT_GAP_MS,
  arrangeInSequence,
  cutExcerpt,
  findFaultsAround,
} from './cut-excerpt.ts';
import { withFaults } from './simplify/faults.ts';
import { sliceRecipe } from './simplify/load.ts';
import { endedAt } from './simplify/timeline.ts';
import { listLeaves } from './size.ts';

/** The longest gap in the larger guesses. An election must fit into it. */
const LONG_GAP_MS = 3000;
/** How many calls a guess keeps on each side of a cited call: of the calls on the same keys, or of all calls. */
const NEIGHBOURS = { sameKey: 4, anyKey: 40 };
/**
 * For a guess that delays a node's links by `delayMs`, and starts its calls `gapMs` apart. A call ends within the gap.
 * The delay is longer, so the slow node is still behind when the next call begins.
 */
const SLOW_LINK = { gapMs: 150, delayMs: 400 };

export function guessForRealCluster(clues: Clues, runtime: Runtime): Scenario[] {
  const { scenario, recorded, toMs, calls, citedCalls, sameKeyCalls, faults } = clues;
  const isRecipe = scenario.operations === undefined;
  // Without calls to cut around, the only guess is to list all operations.
  if (calls.length === 0) return isRecipe && hasShortOperationList(recorded) ? [recorded] : [];
  const plans: ExcerptPlan[] = [
    { calls: citedCalls, gapMaxMs: SHORT_GAP_MS },
    ...planLaggingReplica(clues, runtime),
    // A replicated write survives until a fault hits all of its copies.
    { calls: citedCalls, faults: listWidestFault(clues), gapMaxMs: SHORT_GAP_MS },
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
function listWidestFault({ scenario, faults, fromMs }: Clues): ScheduledFault[] {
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
  if (kind === 'application') return [];
  // A system that splitbrain has not started gets only the faults that its owner has asked for.
  if (runtime.name === 'running') return [];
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
