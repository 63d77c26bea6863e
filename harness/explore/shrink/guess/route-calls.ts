/**
 * Lists some calls of a failed run in a new scenario, such that each call reaches the same node as it did in that run.
 * A bug often depends on that, as when a write goes to the node that is killed next.
 *
 * An operation's thread decides its node, so routing means renumbering the threads. A scenario's habits make some
 * threads wait longer for a response (`patienceMs`), give up early (`impatience`), or start at one node (`crowd`).
 */
import type { Scenario } from '../../../repro/run/scenario.ts';
import { type RecordedCall, getEndMs } from './clues.ts';

/**
 * For a cluster. Thread `t` begins at node `t % nodes.length`, and moves to the next node after an error. Without its
 * earlier errors, a client would ask other nodes than it did. So a client gets a new thread for each node that it has
 * used, which begins at that node. If that is not possible, the calls keep their threads.
 */
export function routeToNodes(
  scenario: Scenario,
  calls: readonly RecordedCall[],
  allCalls: readonly RecordedCall[],
): Scenario {
  if (!canRenumber(scenario, calls, allCalls))
    return { ...scenario, operations: calls.map(({ operation, at }) => ({ ...operation, at })) };

  // Habits belong to particular threads, and would not fit the new numbers.
  const { habits: _habits, ...withoutHabits } = scenario;
  const { nodes } = scenario;
  const nextThreadByNodeIndex = [...nodes.keys()];
  return assignThreads(withoutHabits, calls, ({ node = '' }) => {
    const nodeIndex = nodes.indexOf(node);
    const thread = nextThreadByNodeIndex[nodeIndex];
    nextThreadByNodeIndex[nodeIndex] += nodes.length;
    return thread;
  });
}

/** Whether new threads without habits would send each of these calls to its node, and wait as long for it. */
function canRenumber(
  { habits, nodes, operationTimeoutMs }: Scenario,
  calls: readonly RecordedCall[],
  allCalls: readonly RecordedCall[],
): boolean {
  if (habits?.impatience !== undefined) return false;
  // With `crowd`, most threads have begun at one node, so the history cannot show the usual assignment.
  if (habits?.crowd === undefined && !beginsRoundRobin(allCalls, nodes)) return false;
  const hasKnownNode = ({ node }: RecordedCall): boolean => node !== undefined && nodes.includes(node);
  const needsPatience = (call: RecordedCall): boolean =>
    habits?.patienceMs !== undefined && getEndMs(call) - call.operation.at >= operationTimeoutMs;
  return calls.every((call) => hasKnownNode(call) && !needsPatience(call));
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
export function routeToInstances(
  scenario: Scenario,
  calls: readonly RecordedCall[],
  allCalls: readonly RecordedCall[],
): Scenario {
  const instanceByThread = new Map(allCalls.map(({ operation, node }) => [operation.thread, node]));
  const freeThreads = [...instanceByThread.keys()].sort((a, b) => a - b);
  return assignThreads({ ...scenario, progressLimitMs: 0 }, calls, ({ operation, node }) => {
    const instance = node ?? instanceByThread.get(operation.thread);
    const index = freeThreads.findIndex((thread) => instanceByThread.get(thread) === instance);
    if (index >= 0) return freeThreads.splice(index, 1)[0];
    // The instance has no free thread left, so a thread of another instance has to do.
    return freeThreads.pop() ?? operation.thread;
  });
}

function assignThreads(
  scenario: Scenario,
  calls: readonly RecordedCall[],
  takeThread: (firstCall: RecordedCall) => number,
): Scenario {
  const threadByClientAndNode = new Map<string, number>();
  const operations = calls.map((call) => {
    const clientAndNode = `${call.invoke.process} ${call.node}`;
    const thread = threadByClientAndNode.getOrInsertComputed(clientAndNode, () => takeThread(call));
    return { ...call.operation, at: call.at, thread };
  });
  return { ...scenario, operations, concurrency: Math.max(...threadByClientAndNode.values()) + 1 };
}
