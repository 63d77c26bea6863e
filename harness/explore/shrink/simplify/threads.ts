/** The passes for the number of clients. */
import type { ScheduledOperation } from '../../../run/operations.ts';
import type { Scenario } from '../../../repro/run/scenario.ts';
import { type Pass, withoutParts } from './pass.ts';

export const fewerThreads: Pass = function* (scenario, startCursor, { partsMax }) {
  const { operations = [] } = scenario;
  const threads = listSortedThreads(operations);
  if (threads.length <= 1) return;
  for (const { kept: keptThreads, cursor } of withoutParts(threads, startCursor, partsMax)) {
    const keptOperations = operations.filter(({ thread }) => keptThreads.includes(thread));
    yield { scenario: { ...scenario, operations: keptOperations }, cursor };
  }
};

/** Removes idle clients, and then spreads the same operations over 1, 2, 3, … clients that are numbered from 0. */
export const sharedThreads: Pass = function* (scenario) {
  const { operations } = scenario;
  const threads = listSortedThreads(operations ?? []);
  // Idle clients may still be needed for the final operations, so their number doubles until it is the original number.
  for (let concurrency = countClientsNeeded(threads); concurrency < scenario.concurrency; concurrency *= 2)
    yield { scenario: { ...scenario, concurrency } };
  for (let count = 1; count <= threads.length; count++)
    yield { scenario: renumberThreads(scenario, threads, spreadOver(count, threads)) };
};

/** In some workloads each client makes its own final operation, so fewer clients make fewer operations. */
export const fewerFinalClients: Pass = function* (scenario, _startCursor, { run }) {
  const { operations = [], nodes, concurrency } = scenario;
  if (run === undefined || scenario.operations === undefined) return;
  const finalOperationCount = run.operations - operations.length;
  if (finalOperationCount < concurrency) return;
  // The threads are in the order of their first operations, so two clients that race get different new numbers.
  const threads = [...new Set(operations.map(({ thread }) => thread))];
  // Try one client, two clients for a race, and as many clients as before without the idle clients between them.
  for (const count of [1, 2, threads.length])
    yield { scenario: renumberThreads(scenario, threads, spreadOver(count, threads)) };
  yield { scenario: renumberThreads(scenario, threads, packAtSameNodes(threads, nodes.length)) };
};

function spreadOver(count: number, threads: readonly number[]): number[] {
  return threads.map((_, index) => index % count);
}

/** Thread `t` begins at node `t % nodeCount`. This gives each thread the lowest free number at the same node. */
function packAtSameNodes(threads: readonly number[], nodeCount: number): number[] {
  return threads.map((thread, index) => {
    const nodeIndex = thread % nodeCount;
    const earlierAtNode = threads.slice(0, index).filter((earlier) => earlier % nodeCount === nodeIndex);
    return nodeIndex + earlierAtNode.length * nodeCount;
  });
}

function renumberThreads(
  scenario: Scenario,
  oldThreads: readonly number[],
  newThreads: readonly number[],
): Scenario {
  const operations = (scenario.operations ?? []).map((operation) => ({
    ...operation,
    thread: newThreads[oldThreads.indexOf(operation.thread)],
  }));
  return { ...scenario, concurrency: countClientsNeeded(newThreads), operations };
}

function countClientsNeeded(threads: readonly number[]): number {
  return Math.max(0, ...threads) + 1;
}

function listSortedThreads(operations: readonly ScheduledOperation[]): number[] {
  return [...new Set(operations.map(({ thread }) => thread))].sort((a, b) => a - b);
}
