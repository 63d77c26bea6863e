/** Chooses the calls and faults for excerpts of several sizes, from the cited calls to all calls on their keys. */
import type { Runtime } from '../../../cluster/cluster.ts';
import type { Scenario } from '../../../repro/run/scenario.ts';
import type { ScheduledFault } from '../../../run/script/schedule.ts';
import { listLeaves } from '../size.ts';
import { type Clues, EVIDENCE_MARGIN_MS, type RecordedCall, getEndMs } from './clues.ts';
import { type ExcerptPlan, arrangeInSequence, cutExcerpt } from './cut-excerpt.ts';

/** A gap that removes most idle time. Such an excerpt is cheap, but may leave no time for an election. */
const SHORT_GAP_MS = 1000;
/** The longest gap in the larger guesses. An election must fit into it. */
const LONG_GAP_MS = 3000;
/** How many calls a guess keeps on each side of a cited call: of the calls on the same keys, or of all calls. */
const NEIGHBOURS = { sameKey: 4, anyKey: 40 };
/**
 * For a guess that delays a node's links by `delayMs`, and starts its calls `gapMs` apart. A call ends within the gap.
 * The delay is longer, so the slow node is still behind when the next call begins.
 */
const SLOW_LINK = { gapMs: 150, delayMs: 400 };

export function listExcerpts(clues: Clues, runtime: Runtime): Scenario[] {
  const { fromMs, calls, focusCalls, sameKeyCalls, faults } = clues;
  const recentCalls = sameKeyCalls.filter((call) => getEndMs(call) >= fromMs - EVIDENCE_MARGIN_MS);
  const plans: ExcerptPlan[] = [
    { calls: focusCalls, gapMaxMs: SHORT_GAP_MS },
    ...planLaggingReplica(clues, runtime),
    // A replicated write survives until a fault hits all of its copies.
    { calls: focusCalls, faults: listWidestFault(clues), gapMaxMs: SHORT_GAP_MS },
    { calls: addNeighbours(focusCalls, sameKeyCalls, NEIGHBOURS.sameKey) },
    // Other keys can matter, because keys share a log, a sync or a compaction.
    { calls: addNeighbours(focusCalls, calls, NEIGHBOURS.anyKey) },
    { calls: recentCalls, gapMaxMs: SHORT_GAP_MS },
    { calls: sameKeyCalls, gapMaxMs: LONG_GAP_MS },
    { calls: sameKeyCalls, faults, gapMaxMs: LONG_GAP_MS },
  ];
  return plans.flatMap((plan) => cutExcerpt(clues, plan));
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
  // The simulator finds that moment under other seeds, and need not add a fault.
  if (kind === 'application' || runtime.simulates) return [];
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
