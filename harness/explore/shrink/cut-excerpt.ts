/**
 * Cuts an *excerpt* from a failed run: a new scenario with only some of the run's calls and faults, moved to the
 * beginning of the test. guesses.ts and zoom.ts choose the calls, from the clues that clues.ts has read.
 *
 * A bug often depends on which node serves a call, as when a write goes to the node that is killed next. A scenario
 * gives each operation a client thread, and the thread decides the node. So an excerpt renumbers the threads, such that
 * each call reaches the same node as in the failed run.
 */
import { getOrInsert } from '../../base/collections.ts';
import type { ScheduledFault } from '../../run/faults/schedule.ts';
import { LISTED_OPERATIONS_MAX } from '../../run/repro/recipe.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { type Clues, type RecordedCall, getEndMs } from './clues.ts';
import { withFaults } from './simplify/faults.ts';
import { MARGIN_MS, measureLengthMs, mapTimes, withShortGaps } from './simplify/times.ts';

/** A `gapMaxMs` that removes most idle time. Such an excerpt is cheap, but may leave no time for an election. */
export const SHORT_GAP_MS = 1000;
/** The idle time before the first call or fault, in which a cluster elects its leader. An application needs none. */
const WARM_UP_MS = 1000;
const MICROS_PER_MS = 1000;

export interface ExcerptPlan {
  /** The calls to keep, in order. */
  readonly calls: readonly RecordedCall[];
  /** The faults to keep. Default: those that `findFaultsAround` finds for the calls. */
  readonly faults?: readonly ScheduledFault[];
  /** Calls that only create the data for `calls`. They run one after another, before any fault. */
  readonly preparingCalls?: readonly RecordedCall[];
  /** Longer gaps between calls and faults are shortened to this. Default: all keep their distances. */
  readonly gapMaxMs?: number;
}

/**
 * Returns a list with the excerpt, so that callers can spread it into their guesses. The list is empty if there are no
 * calls, or if there are so many that the workload's generator is the better repro.
 */
export function cutExcerpt(clues: Clues, plan: ExcerptPlan): Scenario[] {
  const { scenario, recorded, allCalls, setupCalls } = clues;
  const { calls, faults = findFaultsAround(calls, clues.faults), preparingCalls = [], gapMaxMs } = plan;
  const isTooLong = calls.length > LISTED_OPERATIONS_MAX && scenario.operations === undefined;
  if (calls.length === 0 || isTooLong) return [];

  const startMs = Math.min(calls[0].at, ...faults.map(({ start }) => start));
  const spacedPreparingCalls = preparingCalls.map((call, index) => ({
    ...call,
    at: startMs - (preparingCalls.length - index) * MARGIN_MS,
  }));
  const keptCalls = [...setupCalls, ...spacedPreparingCalls, ...calls];
  const isApplication = clues.kind === 'application';
  const routeCalls = isApplication ? routeToInstances : routeToNodes;
  const excerpt = routeCalls(withFaults(recorded, faults), keptCalls, allCalls);
  if (gapMaxMs !== undefined) return [withShortGaps(excerpt, gapMaxMs)];

  const firstMs = Math.min(startMs, keptCalls[0].at);
  const shiftMs = isApplication ? firstMs : Math.max(0, Math.floor(firstMs - WARM_UP_MS));
  const shifted = mapTimes(excerpt, (ms) => Math.round(MICROS_PER_MS * (ms - shiftMs)) / MICROS_PER_MS);
  const lastEventMs = Math.ceil(measureLengthMs({ ...shifted, timeLimitMs: Infinity }));
  return [{ ...shifted, timeLimitMs: lastEventMs + scenario.operationTimeoutMs }];
}

/**
 * The faults that are in force during these calls, and the next fault, which may have destroyed what the calls wrote.
 * If there are no such faults, the last fault before the calls.
 */
export function findFaultsAround(
  calls: readonly RecordedCall[],
  faults: readonly ScheduledFault[],
): ScheduledFault[] {
  const fromMs = calls.at(0)?.at ?? 0;
  const toMs = calls.reduce((latestMs, call) => Math.max(latestMs, getEndMs(call)), fromMs);
  const overlaps = ({ start, end }: ScheduledFault): boolean => start <= toMs && end >= fromMs;
  const next = faults.find(({ start }) => start > toMs);
  const around = faults.filter((fault) => fault === next || overlaps(fault));
  return around.length > 0 ? around : faults.slice(-1);
}

/**
 * For a cluster. Thread `t` begins at node `t % nodes.length`, and moves to the next node after an error. Without its
 * earlier errors, a client would ask other nodes than it did. So each stay of a client at a node gets a new thread that
 * begins at that node. If that is not possible, the calls keep their threads.
 */
function routeToNodes(
  scenario: Scenario,
  calls: readonly RecordedCall[],
  allCalls: readonly RecordedCall[],
): Scenario {
  // Habits give particular threads another node or timeout, which would not fit the new numbers.
  const { habits, ...withoutHabits } = scenario;
  const { nodes, operationTimeoutMs } = scenario;
  const needsPatientClient = (call: RecordedCall): boolean =>
    habits?.patienceMs !== undefined && getEndMs(call) - call.operation.at >= operationTimeoutMs;
  const canMove = (call: RecordedCall): boolean =>
    nodes.includes(call.node ?? '') && !needsPatientClient(call);
  // With the habit `crowd`, most threads have begun at one node, so the history cannot show the usual assignment.
  const isRoundRobin = habits?.crowd !== undefined || beginsRoundRobin(allCalls, nodes);
  const canRenumber = isRoundRobin && habits?.impatience === undefined && calls.every(canMove);
  if (!canRenumber)
    return { ...scenario, operations: calls.map(({ operation, at }) => ({ ...operation, at })) };

  const nextThreadByNodeIndex = [...nodes.keys()];
  return assignThreads(withoutHabits, calls, ({ node = '' }) => {
    const nodeIndex = nodes.indexOf(node);
    const thread = nextThreadByNodeIndex[nodeIndex];
    nextThreadByNodeIndex[nodeIndex] += nodes.length;
    return thread;
  });
}

/** Whether the first call of each thread went to node `thread % nodes.length`. A target's client may pick otherwise. */
function beginsRoundRobin(allCalls: readonly RecordedCall[], nodes: readonly string[]): boolean {
  const callsByThread = Map.groupBy(allCalls, ({ operation }) => operation.thread);
  return [...callsByThread].every(
    ([thread, [firstCall]]) =>
      firstCall.node === undefined || firstCall.node === nodes[thread % nodes.length],
  );
}

/** For an application. A thread always stays with its instance, so each client gets the lowest free thread there. */
function routeToInstances(
  scenario: Scenario,
  calls: readonly RecordedCall[],
  allCalls: readonly RecordedCall[],
): Scenario {
  const instanceByThread = new Map(allCalls.map(({ operation, node }) => [operation.thread, node]));
  const freeThreads = [...instanceByThread.keys()].sort((a, b) => a - b);
  return assignThreads({ ...scenario, progressLimitMs: 0 }, calls, ({ operation, node }) => {
    const instance = node ?? instanceByThread.get(operation.thread);
    const index = freeThreads.findIndex((thread) => instanceByThread.get(thread) === instance);
    // If the instance has no free thread, the index is -1, and the call gets the last free thread of any instance.
    return freeThreads.splice(index, 1).at(0) ?? operation.thread;
  });
}

/** Lists the calls in the scenario. All calls of one client at one node share the thread that `takeThread` returns. */
function assignThreads(
  scenario: Scenario,
  calls: readonly RecordedCall[],
  takeThread: (firstCall: RecordedCall) => number,
): Scenario {
  const threadByClientAndNode = new Map<string, number>();
  const operations = calls.map((call) => {
    const thread = getOrInsert(threadByClientAndNode, `${call.invoke.process} ${call.node}`, () =>
      takeThread(call),
    );
    return { ...call.operation, at: call.at, thread };
  });
  return { ...scenario, operations, concurrency: Math.max(...threadByClientAndNode.values()) + 1 };
}
