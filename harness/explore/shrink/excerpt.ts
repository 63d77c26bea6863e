/**
 * Reads what a problem singles out of its run, and cuts excerpts from that run. In an excerpt, each operation reaches
 * the node that served it, and each fault the nodes that it hit. leads.ts and zoom.ts choose the excerpts.
 */
import { getOrInsert } from '../../base/collections.ts';
import { canonical } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import type { Problem } from '../../history/checker.ts';
import { momentsIn } from '../../history/figure.ts';
import { type Call, type History, callsAt, pairCalls } from '../../history/operation.ts';
import { problemKind } from '../../history/problem-kind.ts';
import { faultSpans } from '../../history/faults.ts';
import type { Access } from '../../run/checks/evidence/writes.ts';
import type { ScheduledFault } from '../../run/faults/schedule.ts';
import type { Kind } from '../../run/kind.ts';
import type { ScheduledOperation } from '../../run/operations.ts';
import { LISTED_MAX } from '../../run/repro/recipe.ts';
import { type Scenario, asRecorded } from '../../run/repro/scenario.ts';
import { withFaults } from './simplify/faults.ts';
import { preparing } from './simplify/operations.ts';
import { MARGIN_MS, lengthOf, mapTimes, paced } from './simplify/times.ts';

/** The most idle time that stays before an excerpt of a cluster. An application has no leader to wait for. */
const LEAD_IN_MS = 1000;
/** How long before the evidence its cause is looked for. */
export const BEFORE_MS = 1000;
/** The timing of a bold excerpt. */
export const BOLD = { idleMs: 1000 };

export interface FailedRun {
  /** As it was planned. */
  readonly scenario: Scenario;
  readonly history: History;
  readonly checker: string;
  readonly problem: Problem;
  /** What an application's statements have read and written. */
  readonly accesses: readonly Access[];
  /** The faults that began, in order, with the nodes that they hit. Default: as planned. */
  readonly struck?: readonly FaultPlan[];
}

export interface Step extends Call {
  readonly operation: ScheduledOperation;
  /** Its start in an excerpt, and the node that served it. */
  readonly at: number;
  readonly node: string | undefined;
}

interface CutOptions {
  /** The longest gap. Default: the steps keep their distances. */
  readonly idleMs?: number;
  /** Steps that only prepare the others. They run one after another, before any fault. */
  readonly before?: readonly Step[];
}

/** Times are in milliseconds. A problem without a time spans the run, and has no steps. */
export interface Clues extends FailedRun {
  /** With the operations of the history, in its order. */
  readonly recorded: Scenario;
  readonly from: number;
  readonly to: number;
  /** The steps until the violation, those that the checker names, and those on their keys. */
  readonly steps: readonly Step[];
  readonly named: readonly Step[];
  readonly ofKeys: readonly Step[];
  /** The faults that began before the violation. */
  readonly faults: readonly ScheduledFault[];
  /** A scenario of only these steps, by default with the faults around them. None without steps. */
  readonly cut: (kept: readonly Step[], during?: readonly ScheduledFault[], how?: CutOptions) => Scenario[];
}

export const msOf = (ns: number): number => Math.max(0, ns) / NANOS_PER_MS;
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

/**
 * The problem from which shrinking starts, with the time of its evidence as its window. A problem in the nodes' logs
 * has that time only in its figure.
 *
 * @param startedMs the wall clock at time 0 of the history
 */
export function pickTimedProblem(problems: readonly Problem[], startedMs: number): Problem | undefined {
  const problem = pickProblem(problems);
  if (problem === undefined) return undefined;
  const { window = [], figures = [] } = problem;
  const times = [...window, ...figures.slice(0, 1).flatMap(momentsIn)]
    .map((moment) => (typeof moment === 'number' ? moment : (moment.logged - startedMs) * NANOS_PER_MS))
    .sort((a, b) => a - b);
  // A figure may extend past the violation.
  const end = window.at(1) ?? times.at(-1);
  return end === undefined ? problem : { ...problem, window: [times[0], end] };
}

export function readClues(run: FailedRun, kind: Kind['name']): Clues {
  const { scenario, history, problem } = run;
  const recorded = asRecorded(scenario, history);
  const culprit = callsAt(problem.culprit === undefined ? [] : [problem.culprit], history);
  const evidence = [...callsAt(problem.operations ?? [], history), ...culprit];
  const window = (problem.window ?? []).map(msOf);
  const times = [...window, ...evidence.flatMap((call) => [msOf(call.invoke.time), endOf(call)])];
  times.sort((a, b) => a - b);
  const to = culprit.map(endOf).at(0) ?? times.at(-1) ?? scenario.timeLimitMs;

  const calls = pairCalls(history);
  const all = (recorded.operations ?? []).map((operation, place): Step => {
    return { ...calls[place], operation, at: operation.at, node: calls[place].completion?.node };
  });
  const isApplication = kind === 'application';
  const prelude = all.slice(0, isApplication ? 0 : preparing(recorded.operations).length);
  const steps = all.slice(prelude.length).filter(({ at }) => times.length > 0 && at <= to);
  const indexes = new Set(evidence.map(({ invoke }) => invoke.index));
  const named = steps.filter(({ invoke }) => indexes.has(invoke.index));
  const keys = new Set(
    (problem.key === undefined ? evidence.map(({ invoke }) => invoke) : [problem]).map(keyOf),
  );
  const ofKeys = steps.filter(({ operation }) => keys.size === 0 || keys.has(keyOf(operation)));
  const faults = listActualFaults(run, recorded).filter(({ start }) => start <= to);

  const cut: Clues['cut'] = (kept, during = findFaultsAround(kept, faults), how = {}) => {
    const { idleMs, before = [] } = how;
    if (kept.length === 0 || (kept.length > LISTED_MAX && scenario.operations === undefined)) return [];
    const startMs = Math.min(kept[0].at, ...during.map(({ start }) => start));
    const first = before.map((step, place) => ({
      ...step,
      at: startMs - (before.length - place) * MARGIN_MS,
    }));
    const listed = [...prelude, ...first, ...kept];
    const only = (isApplication ? placeAtInstances : placeAtNodes)(withFaults(recorded, during), listed, all);
    if (idleMs !== undefined) return [paced(only, idleMs)];
    const firstMs = Math.min(startMs, listed[0].at);
    const cutMs = isApplication ? firstMs : Math.max(0, Math.floor(firstMs - LEAD_IN_MS));
    const moved = mapTimes(only, (ms) => Math.round(1000 * (ms - cutMs)) / 1000);
    const lengthMs = Math.ceil(lengthOf({ ...moved, timeLimitMs: Infinity }));
    return [{ ...moved, timeLimitMs: lengthMs + scenario.operationTimeoutMs }];
  };
  return { ...run, recorded, from: times.at(0) ?? 0, to, steps, named, ofKeys, faults, cut };
}

export function listRecent({ ofKeys, from }: Clues): Step[] {
  return ofKeys.filter((step) => endOf(step) >= from - BEFORE_MS);
}

function keyOf({ key = null }: Pick<Problem, 'key'>): string {
  return canonical(key);
}

/**
 * The faults at their actual times and nodes. A fresh cluster has another leader, and a fault that followed it would
 * miss the nodes of the few operations that are left.
 */
function listActualFaults({ history, struck = [] }: FailedRun, scenario: Scenario): ScheduledFault[] {
  const planned = new Map(scenario.faults.map(({ id, plan }) => [id, plan]));
  return faultSpans(history).flatMap(({ id, start, stop, end: healed }, place) => {
    const plan = planned.get(id);
    if (plan === undefined) return [];
    const actual = struck.at(place);
    // A fault of statements goes on after its planned end, while it waits for commits.
    const end = Math.min(msOf(plan.family === 'statements' ? healed : stop), scenario.timeLimitMs);
    return [{ id, start: msOf(start), end, plan: actual?.family === plan.family ? actual : plan }];
  });
}

/** The faults in force during these steps, and the next one, which may have destroyed what the steps wrote. */
export function findFaultsAround(
  steps: readonly Step[],
  faults: readonly ScheduledFault[],
): ScheduledFault[] {
  const from = steps.at(0)?.at ?? 0;
  const to = steps.reduce((last, step) => Math.max(last, endOf(step)), from);
  const next = faults.find(({ start }) => start > to);
  const near = faults.filter((fault) => fault === next || (fault.start <= to && fault.end >= from));
  return near.length > 0 ? near : faults.slice(-1);
}

/**
 * A client moves to the next node after an error. Without its earlier operations it would ask other nodes than it did.
 * So each stay of a client at a node gets a thread that begins at this node, if threads take the nodes in turn.
 */
function placeAtNodes(scenario: Scenario, steps: readonly Step[], all: readonly Step[]): Scenario {
  const { habits, ...plain } = scenario;
  const { nodes, operationTimeoutMs } = scenario;
  const isInTurn = [...Map.groupBy(all, ({ operation }) => operation.thread)].every(
    ([thread, [{ node }]]) =>
      habits?.crowd !== undefined || [undefined, nodes[thread % nodes.length]].includes(node),
  );
  // A call that timed out names no node, and one that outlasted the timeout needs its patient client.
  const isMovable = (step: Step): boolean =>
    nodes.includes(step.node ?? '') &&
    (habits?.patienceMs === undefined || endOf(step) - step.operation.at < operationTimeoutMs);
  if (!isInTurn || habits?.impatience !== undefined || !steps.every(isMovable))
    return { ...scenario, operations: steps.map(({ operation, at }) => ({ ...operation, at })) };
  const last = nodes.map((_, index) => index - nodes.length);
  return assignThreads(plain, steps, ({ node = '' }) => (last[nodes.indexOf(node)] += nodes.length));
}

/** A client stays with its instance, so each gets the first free thread there. */
function placeAtInstances(scenario: Scenario, steps: readonly Step[], all: readonly Step[]): Scenario {
  const homes = new Map(all.map(({ operation, node }) => [operation.thread, node]));
  const free = [...homes.keys()].sort((a, b) => a - b);
  return assignThreads({ ...scenario, progressLimitMs: 0 }, steps, ({ operation, node }) => {
    const place = free.findIndex((thread) => homes.get(thread) === (node ?? homes.get(operation.thread)));
    return free.splice(place, 1).at(0) ?? operation.thread;
  });
}

function assignThreads(scenario: Scenario, steps: readonly Step[], take: (step: Step) => number): Scenario {
  const threads = new Map<string, number>();
  const operations = steps.map((step) => {
    const thread = getOrInsert(threads, `${step.invoke.process} ${step.node}`, () => take(step));
    return { ...step.operation, at: step.at, thread };
  });
  return { ...scenario, operations, concurrency: Math.max(...threads.values()) + 1 };
}
