/**
 * Big steps for shrinking on real nodes, where each try costs seconds. A checker names the operations, the key and the
 * time of a violation. The *leads* of a failed run are scenarios that keep little else.
 */
import { canonical } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import type { Problem } from '../../history/checker.ts';
import { type Call, type History, callsAt, pairCalls } from '../../history/operation.ts';
import { problemKind } from '../../history/problem-kind.ts';
import { faultSpans } from '../../history/faults.ts';
import type { ScheduledFault } from '../../run/faults/schedule.ts';
import type { ScheduledOperation } from '../../run/operations.ts';
import { LISTED_MAX, isShortList } from '../../run/repro/recipe.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { withFaults } from './simplify/faults.ts';
import { sliceRecipe } from './simplify/load.ts';
import { preparing } from './simplify/operations.ts';
import { endedAt, lengthOf, paced, startedAt } from './simplify/times.ts';
import { leavesOf } from './size.ts';

/** How long before the evidence its cause is looked for first. */
const BEFORE_MS = 1000;
/** The longest idle time in a bold lead, and in a careful one. An election must fit into the second. */
const IDLE_MS = { bold: 1000, careful: 3000 };
/** The operations that a lead keeps on each side of one that the checker names: on its keys, and on any key. */
const NEIGHBOURS = { ofKeys: 4, any: 40 };
/** An operation ends within the gap to the next one, and a lagging node hears of it only after that one has begun. */
const LAG = { gapMs: 150, delayMs: 400 };

export interface FailedRun {
  /** With the operations of the history, in its order. */
  readonly scenario: Scenario;
  readonly history: History;
  readonly problem: Problem;
  /** The faults that began, in order, with the nodes that they struck. */
  readonly struck: readonly FaultPlan[];
}

export interface Step {
  readonly operation: ScheduledOperation;
  readonly call: Call;
}

/** What a problem singles out of its run. Times are in milliseconds. */
export interface Clues {
  readonly from: number;
  readonly to: number;
  /** The steps until the violation, those that the checker names, those on their keys, and the recent ones there. */
  readonly steps: readonly Step[];
  readonly named: readonly Step[];
  readonly ofKeys: readonly Step[];
  readonly recent: readonly Step[];
  /** The faults that began before the violation. */
  readonly faults: readonly ScheduledFault[];
  /** A scenario of only these, or none without steps. Without `idleMs`, they keep their exact distances. */
  readonly lead: (kept: readonly Step[], during: readonly ScheduledFault[], idleMs?: number) => Scenario[];
}

const msOf = (ns: number): number => ns / NANOS_PER_MS;
export const endOf = ({ invoke, completion }: Call): number => msOf((completion ?? invoke).time);

/** The first problem, unless another of its kind has evidence that lies much closer together. */
export function pickProblem(problems: readonly Problem[]): Problem | undefined {
  const spread = ({ operations = [] }: Problem): number =>
    operations.length === 0
      ? Infinity
      : operations.reduce((a, b) => Math.max(a, b)) - operations.reduce((a, b) => Math.min(a, b));
  const [first] = problems;
  const closer = problems.filter(
    (one) => problemKind(one) === problemKind(first) && 2 * spread(one) < spread(first),
  );
  return closer.sort((a, b) => spread(a) - spread(b)).at(0) ?? first;
}

/** The boldest lead comes first. There are none if the problem has no time. */
export function leadsOf(run: FailedRun): Scenario[] {
  const clues = readClues(run, Infinity);
  return clues === undefined ? [] : distinct(listLeads(run.scenario, clues));
}

/**
 * The leads for real clusters, which have no time to remove faults and operations one by one. If the run was planned as
 * a recipe, shorter recipes take the place of long lists.
 */
export function realLeadsOf(run: FailedRun, planned: Scenario): Scenario[] {
  const isRecipe = planned.operations === undefined;
  const clues = readClues(run, isRecipe ? LISTED_MAX : Infinity);
  if (clues === undefined) return isRecipe ? [run.scenario].filter(isShortList) : [];
  const { from, steps, named, ofKeys, faults, lead } = clues;
  const since = faults.filter(({ end }) => end >= from);
  const countNodes = ({ plan }: ScheduledFault): number =>
    planned.nodes.filter((node) => leavesOf(plan.parameters).includes(node)).length;
  const near = withNeighbours(named, ofKeys, NEIGHBOURS.ofKeys);
  const crowd = withNeighbours(named, steps, NEIGHBOURS.any);
  const lists = [
    ...lead(named, around(named, faults), IDLE_MS.bold),
    // A replicated write survives until a fault hits all of its copies.
    ...lead(named, since.toSorted((a, b) => countNodes(b) - countNodes(a)).slice(0, 1), IDLE_MS.bold),
    ...lead(near, around(near, faults)),
    // Keys share a log, a sync or a compaction.
    ...lead(crowd, around(crowd, faults)),
    ...listLeads(run.scenario, clues),
  ];
  return distinct(isRecipe ? [...lists.filter(isShortList), ...listRecipes(planned, clues)] : lists);
}

/**
 * Under load, a replica can be behind for a moment without any fault, which a few operations on an idle cluster almost
 * never hit. This lead widens that moment: it slows the links of the node that served the last named operation.
 */
export function listLagLeads(run: FailedRun): Scenario[] {
  const clues = readClues(run, LISTED_MAX);
  if (clues === undefined || clues.faults.length > 0) return [];
  const { named, lead } = clues;
  const nodes = named.flatMap(({ call }) => call.completion?.node ?? []);
  if (new Set(nodes).size < 2) return [];
  const node = nodes[nodes.length - 1];
  const timeOf = (place: number): number => named[0].operation.at + place * LAG.gapMs;
  const inTurn = named.map((step, at) => ({ ...step, operation: { ...step.operation, at: timeOf(at + 1) } }));
  const plan = { family: 'slow-link', kind: node, parameters: { delayMs: LAG.delayMs, nodes: [node] } };
  const fault = { id: 0, start: timeOf(0), end: timeOf(named.length + 1), plan };
  return lead(inTurn, [fault], LAG.gapMs).filter(isShortList);
}

function listLeads(scenario: Scenario, { to, named, ofKeys, recent, faults, lead }: Clues): Scenario[] {
  return [
    ...lead(named, around(named, faults), IDLE_MS.bold),
    ...lead(recent, around(recent, faults), IDLE_MS.bold),
    ...lead(ofKeys, around(ofKeys, faults), IDLE_MS.careful),
    ...lead(ofKeys, faults, IDLE_MS.careful),
    endedAt(scenario, Math.min(scenario.timeLimitMs, Math.ceil(to + BEFORE_MS))),
  ];
}

/** The load around the evidence and its faults, and the load from the start until the violation. */
function listRecipes(planned: Scenario, { from, to, named, faults }: Clues): Scenario[] {
  const near = around(named, faults);
  const times = [from, named.at(-1)?.operation.at ?? to, ...near.flatMap(({ start, end }) => [start, end])];
  const fromMs = Math.max(0, Math.min(...times) - BEFORE_MS);
  return [
    sliceRecipe(withFaults(planned, near), fromMs, Math.max(...times) + BEFORE_MS),
    sliceRecipe(planned, 0, to + BEFORE_MS),
  ];
}

export function readClues(run: FailedRun, stepsMax: number): Clues | undefined {
  const { scenario, history, problem } = run;
  const culprit = callsAt(problem.culprit === undefined ? [] : [problem.culprit], history);
  const evidence = [...callsAt(problem.operations ?? [], history), ...culprit];
  const window = (problem.window ?? []).map(msOf);
  const times = [...window, ...evidence.flatMap((call) => [msOf(call.invoke.time), endOf(call)])];
  if (scenario.operations === undefined || times.length === 0) return undefined;
  times.sort((a, b) => a - b);
  const [from, to] = [times[0], culprit.map(endOf).at(0) ?? times[times.length - 1]];

  const calls = pairCalls(history);
  const all = scenario.operations.map((operation, place) => ({ operation, call: calls[place] }));
  const prelude = all.slice(0, preparing(scenario.operations).length);
  const steps = all.slice(prelude.length).filter(({ operation }) => operation.at <= to);
  const named = new Set(evidence.map(({ invoke }) => invoke.index));
  const keys = new Set(
    (problem.key === undefined ? evidence.map(({ invoke }) => invoke) : [problem]).map(keyOf),
  );
  const ofKeys = steps.filter(({ operation }) => keys.size === 0 || keys.has(keyOf(operation)));
  const isRecent = ({ call }: Step): boolean => endOf(call) >= from - BEFORE_MS;
  const faults = faultsOf(run).filter(({ start }) => start <= to);
  const isInTurn = placesLikeNodes(scenario, all);
  // A call that timed out names no node, and one that outlasted the timeout needs its patient client.
  const isMovable = ({ operation, call }: Step): boolean =>
    scenario.nodes.includes(call.completion?.node ?? '') &&
    (scenario.habits?.patienceMs === undefined || endOf(call) - operation.at < scenario.operationTimeoutMs);

  return {
    from,
    to,
    steps,
    named: steps.filter(({ call }) => named.has(call.invoke.index)),
    ofKeys,
    recent: ofKeys.filter(isRecent),
    faults,
    lead(kept, during, idleMs) {
      if (kept.length === 0 || kept.length > stepsMax) return [];
      const listed = [...prelude, ...kept];
      const place = isInTurn && listed.every(isMovable) ? onTheirNodes : onTheirThreads;
      const only = withFaults(place(scenario, listed), during);
      return [idleMs === undefined ? withoutLeadIn(only) : paced(only, idleMs)];
    },
  };
}

function withoutLeadIn(scenario: Scenario): Scenario {
  const starts = [scenario.operations?.at(0)?.at ?? 0, ...scenario.faults.map(({ start }) => start)];
  const rest = startedAt(scenario, Math.max(0, Math.floor(Math.min(...starts) - BEFORE_MS)));
  return { ...rest, timeLimitMs: Math.ceil(lengthOf(rest)) + scenario.operationTimeoutMs };
}

function withNeighbours(named: readonly Step[], steps: readonly Step[], count: number): Step[] {
  const wanted = new Set(named);
  const near = steps.flatMap((step, place) =>
    wanted.has(step) ? steps.slice(Math.max(0, place - count), place + count + 1) : [],
  );
  return [...new Set(near)];
}

export function distinct(leads: readonly Scenario[]): Scenario[] {
  return [...new Map(leads.map((one) => [JSON.stringify(one), one])).values()];
}

function keyOf({ key = null }: Pick<Problem, 'key'>): string {
  return canonical(key);
}

/**
 * The faults at their actual times and nodes. A fresh cluster has another leader, and a fault that followed it would
 * miss the nodes of the few operations that are left.
 */
function faultsOf({ scenario, history, struck }: FailedRun): ScheduledFault[] {
  const planned = new Map(scenario.faults.map(({ id, plan }) => [id, plan]));
  return faultSpans(history).flatMap(({ id, start, stop }, place) => {
    const plan = planned.get(id);
    if (plan === undefined) return [];
    const actual = struck.at(place);
    const end = Math.min(msOf(stop), scenario.timeLimitMs);
    return [{ id, start: msOf(start), end, plan: actual?.family === plan.family ? actual : plan }];
  });
}

/** The faults in force during these steps, and the next one, which may have destroyed what the steps wrote. */
export function around(steps: readonly Step[], faults: readonly ScheduledFault[]): ScheduledFault[] {
  const from = steps.at(0)?.operation.at ?? 0;
  const to = steps.reduce((last, { call }) => Math.max(last, endOf(call)), from);
  const next = faults.find(({ start }) => start > to);
  const near = faults.filter((fault) => fault === next || (fault.start <= to && fault.end >= from));
  return near.length > 0 ? near : faults.slice(-1);
}

/** Whether thread 0 began at the first node, thread 1 at the second, and so on in turn. */
function placesLikeNodes({ nodes, habits }: Scenario, steps: readonly Step[]): boolean {
  if (habits?.impatience !== undefined) return false;
  const firsts = Map.groupBy(steps, ({ operation }) => operation.thread);
  return (
    habits?.crowd !== undefined ||
    [...firsts].every(([thread, [{ call }]]) =>
      [undefined, nodes[thread % nodes.length]].includes(call.completion?.node),
    )
  );
}

function onTheirThreads(scenario: Scenario, steps: readonly Step[]): Scenario {
  return { ...scenario, operations: steps.map(({ operation }) => operation) };
}

/**
 * A client moves to the next node after an error. Without its earlier operations it would ask other nodes than it did.
 * So each stay of a client at a node gets a thread that begins at this node.
 */
function onTheirNodes({ habits: _habits, ...scenario }: Scenario, steps: readonly Step[]): Scenario {
  const { nodes } = scenario;
  const unused = nodes.map((_, index) => index);
  const threads = new Map<string, number>();
  const operations = steps.map(({ operation, call }) => {
    const node = nodes.indexOf(call.completion?.node ?? '');
    const stay = `${call.invoke.process} ${node}`;
    const thread = threads.get(stay) ?? unused[node];
    if (!threads.has(stay)) unused[node] += nodes.length;
    threads.set(stay, thread);
    return { ...operation, thread };
  });
  return { ...scenario, operations, concurrency: Math.max(...threads.values()) + 1 };
}
