/**
 * Where shrinking begins. One repetition of a long run can use up the budget, so shrinking starts from the first *lead*
 * that fails in the same way. A lead is an excerpt of the failed run (excerpt.ts): some of its operations, some of its
 * faults, and a timing. This file has the guesses for applications and for real clusters, the boldest first. The
 * simulator can afford many more, which zoom.ts lists.
 */
import type { Runtime } from '../../cluster/cluster.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import { wasBroken } from '../../history/external/statement.ts';
import { RECOVERY } from '../../history/recovery.ts';
import { findSources } from '../../run/checks/evidence/sources.ts';
import type { ScheduledFault } from '../../run/faults/schedule.ts';
import type { Kind } from '../../run/kind.ts';
import { isShortList } from '../../run/repro/recipe.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import {
  BEFORE_MS,
  BOLD,
  type Clues,
  type FailedRun,
  type Step,
  endOf,
  findFaultsAround,
  listRecent,
  msOf,
  readClues,
} from './excerpt.ts';
import { withFaults } from './simplify/faults.ts';
import { sliceRecipe } from './simplify/load.ts';
import { MARGIN_MS, endedAt } from './simplify/times.ts';
import { leavesOf } from './size.ts';
import { listRealStepTries } from './steps.ts';
import { cutAtViolation, scheduleTries, zoomIn } from './zoom.ts';

/** The timing of a careful lead. An election must fit into it. */
const CAREFUL = { idleMs: 3000 };
/** The operations that a lead keeps on each side of one that the checker names: on its keys, and on any key. */
const NEIGHBOURS = { ofKeys: 4, any: 40 };
/** If a problem names more requests, or has more in flight, the last ones count. */
const CULPRITS_MAX = 8;
/** An operation ends within the gap to the next one, and a lagging node hears of it only after that one has begun. */
const LAG = { gapMs: 150, delayMs: 400 };
/** The delay of statements outweighs what a cold instance or a new connection costs. */
const SLOW = { gapMs: 1000, delayMs: 100 };
/** The first leads of a simulated run may cost as much as this many repetitions of it. */
const REPETITIONS = 4;
const SEEDS = 3;

export function listLeads(run: FailedRun, kind: Kind['name'], runtime: Runtime): Scenario[] {
  const clues = readClues(run, kind);
  if (run.scenario.steps !== undefined && !runtime.simulates) return listRealStepTries(clues);
  // Only further load shows that a system does not recover.
  const needsLoad = run.checker === RECOVERY;
  const leads = kind === 'application' && !needsLoad ? guessRequests(clues, runtime) : [];
  // A system that was running before gets only the faults that its owner has asked for.
  const mayLag = kind !== 'application' && runtime.name !== 'running' && runtime.abilities.has('delay');
  if (runtime.simulates)
    leads.push(...scheduleTries(zoomIn(clues, kind), REPETITIONS), cutAtViolation(clues));
  else if (!needsLoad) leads.push(...guessReal(clues, mayLag));
  return [...new Map(leads.map((lead) => [JSON.stringify(lead), lead])).values()];
}

/**
 * An application's bugs need few requests: the culprits, and those whose rows they read. Without the other requests,
 * the pools and the delays differ, and a failure does not simply repeat. So each set of requests gets several timings.
 */
function guessRequests(clues: Clues, { simulates }: Runtime): Scenario[] {
  const { steps, named, problem, from, accesses } = clues;
  // An uncaught error names no request. It comes from one that its node was serving, or had served last.
  const own = steps.filter(({ node = '' }) => problem.nodes?.includes(node) ?? true);
  const suspects = [named, own.filter((step) => endOf(step) >= from), own.slice(-1)];
  const culprits = suspects.find(({ length }) => length > 0)?.slice(-CULPRITS_MAX);
  if (culprits === undefined) return [];
  const indexes = culprits.map(({ invoke }) => invoke.index);
  const { certain, likely } = findSources(accesses, indexes);
  // No statement shows what instances keep in memory. The last request of each function may have put it there.
  const earlier = steps.filter((step) => step.completion?.type === 'ok' && endOf(step) <= culprits[0].at);
  const latest = new Map(earlier.map(({ invoke }) => [invoke.f, invoke.index])).values();
  // Sources can be dozens, and a real cluster may have no time left to shrink such a lead.
  const more = [new Set(indexes), likely, new Set([...indexes, ...latest])].sort((a, b) => a.size - b.size);
  const sets = [certain, ...more].map((kept) => steps.filter(({ invoke }) => kept.has(invoke.index)));
  const [first, ...others] = sets.map((kept) => guessTimings(clues, kept, culprits));
  // On real clusters too, the seed draws each delay, so a second try with it tends to miss as the first did.
  const byChance = first.filter(({ faults }) =>
    faults.some(({ plan }) => simulates || plan.kind === 'delay'),
  );
  return [...first, ...reseed(byChance, SEEDS), ...others.flat()];
}

function guessTimings(clues: Clues, kept: readonly Step[], culprits: readonly Step[]): Scenario[] {
  const { scenario, faults, named, to, accesses, cut } = clues;
  const rest = kept.slice(kept.indexOf(culprits[0]));
  const touching = faults.filter(({ start, end }) =>
    culprits.some((step) => end >= step.at && start <= (named.length > 0 ? endOf(step) : to)),
  );
  // An instance that has served nothing yet is slow, so requests also move to that of the first culprit.
  const move = (step: Step): Step => ({ ...step, node: culprits[0].node });
  const before = kept.slice(0, -rest.length);
  const groups = groupOverlapping(rest);
  const parameters = { aim: 'all', nodes: scenario.nodes, share: 1, delayMs: SLOW.delayMs };
  const [slow, delays] = stage(groups, SLOW.gapMs, [{ family: 'statements', kind: 'delay', parameters }]);
  const races = groups.length < rest.length ? [slow, slow.map(move)] : [];
  // A fault of statements takes its first occasion, so it must begin with the statement that it broke.
  const broken = accesses
    .filter(({ statement }) => culprits.some(({ invoke }) => invoke.index === statement.operation))
    .flatMap(({ sender }) => sender.statements)
    .find(wasBroken);
  const brokenMs = msOf(broken?.time ?? Infinity);
  const aimed = touching
    .filter(({ start, end, plan }) => plan.family === 'statements' && start <= brokenMs && brokenMs <= end)
    .map((fault) => ({ ...fault, start: brokenMs }));
  return [
    ...cut(...stage(groups, MARGIN_MS, []), { before }),
    ...(aimed.length > 0 ? cut(rest, aimed, { before: before.map(move) }) : []),
    ...races.flatMap((steps) => cut(steps, delays, { before })),
    ...cut(rest, touching, { before }),
  ];
}

/** Real clusters have no time to remove operations one by one. Shorter recipes replace the long lists of a recipe. */
function guessReal(clues: Clues, mayLag: boolean): Scenario[] {
  const { scenario, recorded, from, to, steps, named, ofKeys, faults, cut } = clues;
  if (steps.length === 0) return scenario.operations === undefined ? [recorded].filter(isShortList) : [];
  const countNodes = ({ plan }: ScheduledFault): number =>
    scenario.nodes.filter((node) => leavesOf(plan.parameters).includes(node)).length;
  const widest = faults.filter(({ end }) => end >= from).sort((a, b) => countNodes(b) - countNodes(a));
  const lists = [
    ...cut(named, undefined, BOLD),
    ...(mayLag ? guessLag(clues) : []),
    // A replicated write survives until a fault hits all of its copies.
    ...cut(named, widest.slice(0, 1), BOLD),
    ...cut(addNeighbours(named, ofKeys, NEIGHBOURS.ofKeys)),
    // Keys share a log, a sync or a compaction.
    ...cut(addNeighbours(named, steps, NEIGHBOURS.any)),
    ...cut(listRecent(clues), undefined, BOLD),
    ...cut(ofKeys, undefined, CAREFUL),
    ...cut(ofKeys, faults, CAREFUL),
    endedAt(recorded, Math.min(recorded.timeLimitMs, Math.ceil(to + BEFORE_MS))),
  ];
  if (scenario.operations !== undefined) return lists;
  const near = findFaultsAround(named, faults);
  const times = [from, named.at(-1)?.at ?? to, ...near.flatMap(({ start, end }) => [start, end])];
  const fromMs = Math.max(0, Math.min(...times) - BEFORE_MS);
  return [
    ...lists.filter(isShortList),
    sliceRecipe(withFaults(scenario, near), fromMs, Math.max(...times) + BEFORE_MS),
    sliceRecipe(scenario, 0, to + BEFORE_MS),
  ];
}

/**
 * Under load, a replica can be behind for a moment without any fault, which a few operations on an idle cluster almost
 * never hit. This lead widens that moment: it slows the links of the node that served the last named operation.
 */
function guessLag({ named, faults, cut }: Clues): Scenario[] {
  const nodes = named.flatMap(({ node }) => node ?? []);
  if (faults.length > 0 || new Set(nodes).size < 2) return [];
  const node = nodes[nodes.length - 1];
  const turns = named.map((step) => [step]);
  const plan = { family: 'slow-link', kind: node, parameters: { delayMs: LAG.delayMs, nodes: [node] } };
  return cut(...stage(turns, LAG.gapMs, [plan]), { idleMs: LAG.gapMs });
}

/** The groups one after another, under these faults from first to last. The steps of a group start together. */
function stage(groups: Step[][], gapMs: number, plans: FaultPlan[]): [Step[], ScheduledFault[]] {
  const start = groups[0][0].at;
  const timeAt = (place: number): number => start + MARGIN_MS + place * gapMs;
  const steps = groups.flatMap((group, place) => group.map((step) => ({ ...step, at: timeAt(place) })));
  return [steps, plans.map((plan, id) => ({ id, start, end: timeAt(groups.length), plan }))];
}

function groupOverlapping(steps: readonly Step[]): Step[][] {
  const groups: Step[][] = [];
  for (const step of steps) {
    const last = groups.at(-1);
    if (last?.some((other) => endOf(other) > step.at)) last.push(step);
    else groups.push([step]);
  }
  return groups;
}

function addNeighbours(named: readonly Step[], steps: readonly Step[], count: number): Step[] {
  const wanted = new Set(named);
  const near = steps.flatMap((step, place) =>
    wanted.has(step) ? steps.slice(Math.max(0, place - count), place + count + 1) : [],
  );
  return [...new Set(near)];
}

/** Under another seed, an excerpt has other leaders, and its faults affect other statements. */
function reseed(leads: readonly Scenario[], seeds: number): Scenario[] {
  return Array.from({ length: seeds }, (_, at) =>
    leads.map((lead) => ({ ...lead, seed: `${at + 1}` })),
  ).flat();
}
