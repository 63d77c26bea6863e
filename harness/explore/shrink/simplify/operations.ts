/**
 * The shrinking passes for the clients' operations: fewer keys, fewer clients, fewer operations and smaller numbers. A
 * pass offers simpler versions of a failing scenario, and its cursor says where it continues (pass.ts).
 *
 * A scenario either lists its operations, or leaves them to the workload's generator. Most passes here need the list.
 * Each listed operation names its *thread*: the number of the client that sends it, from 0 to `concurrency - 1`. After
 * the list, the workload makes its *final operations*, such as a read of each key, which no pass removes directly.
 */
import { canonical, type Json } from '../../../base/json.ts';
import type { ScheduledOperation } from '../../../run/operations.ts';
import type { Scenario } from '../../../run/repro/scenario.ts';
import { listLeaves } from '../size.ts';
import { mapNumbers, withoutParts, type Pass } from './pass.ts';

/** How many keys are tried alone. A run ends soon after its failure, so the failing key is among the last in use. */
const SINGLE_KEYS_MAX = 6;
/** The shares to which `lowerRate` cuts the rate. */
const RATE_SHARES = [0.1, 0.5];
/** `smallNumbers` counts values from 1 and keys from 0, unless a value of 0 occurs already. */
const FIRST_NUMBER = { value: 1, key: 0 };

/** Lowers the rate at which the workload generates operations. */
export const lowerRate: Pass = function* (scenario) {
  const { operations, rate } = scenario;
  if (operations !== undefined || rate === undefined) return;
  for (const share of RATE_SHARES) yield { scenario: { ...scenario, rate: Math.ceil(rate * share) } };
};

/** Removes all operations, or all but those on one key, the latest key first. Most checkers judge each key alone. */
export const oneKey: Pass = function* (scenario) {
  const { operations } = scenario;
  if (operations === undefined) return;
  yield { scenario: { ...scenario, operations: [] } };
  const keys = listKeysByLastUse(operations);
  if (keys.length <= 1) return;
  for (const key of keys.slice(-SINGLE_KEYS_MAX).reverse())
    yield { scenario: { ...scenario, operations: filterByKeys(operations, [key]) } };
};

/** Removes keys with their operations. */
export const fewerKeys: Pass = function* (scenario, startCursor, { partsMax }) {
  const { operations = [] } = scenario;
  const keys = listKeysByLastUse(operations);
  if (keys.length <= 1) return;
  for (const { kept, cursor } of withoutParts(keys, startCursor, partsMax))
    yield { scenario: { ...scenario, operations: filterByKeys(operations, kept) }, cursor };
};

/** Removes all operations of some clients. */
export const fewerThreads: Pass = function* (scenario, startCursor, { partsMax }) {
  const { operations = [] } = scenario;
  const threads = listSortedThreads(operations);
  if (threads.length <= 1) return;
  for (const { kept: keptThreads, cursor } of withoutParts(threads, startCursor, partsMax)) {
    const keptOperations = operations.filter(({ thread }) => keptThreads.includes(thread));
    yield { scenario: { ...scenario, operations: keptOperations }, cursor };
  }
};

/** Removes all operations of one function, such as `read`. */
export const fewerFunctions: Pass = function* (scenario) {
  const { operations = [] } = scenario;
  for (const removed of new Set(operations.map(({ f }) => f)))
    yield { scenario: { ...scenario, operations: operations.filter(({ f }) => f !== removed) } };
};

export const fewerOperations: Pass = function* (scenario, startCursor, { partsMax }) {
  for (const { kept, cursor } of withoutParts(scenario.operations ?? [], startCursor, partsMax))
    yield { scenario: { ...scenario, operations: kept }, cursor };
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

/**
 * In some workloads each client makes its own final operation, so fewer clients make fewer operations. This pass packs
 * the listed operations onto fewer clients, but only if there are at least as many final operations as clients.
 */
export const fewerFinalClients: Pass = function* (scenario, _startCursor, { finalOperations = 0 }) {
  const { operations = [], nodes, concurrency } = scenario;
  if (finalOperations < concurrency) return;
  // The threads are in the order of their first operations, so two clients that race get different new numbers.
  const threads = [...new Set(operations.map(({ thread }) => thread))];
  for (const count of [1, 2, threads.length])
    yield { scenario: renumberThreads(scenario, threads, spreadOver(count, threads)) };
  yield { scenario: renumberThreads(scenario, threads, packAtSameNodes(threads, nodes.length)) };
};

/** A new number for each thread: 0, 1, …, `count - 1`, and then 0 again. */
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

/** Moves the operations of `oldThreads[i]` to `newThreads[i]`, and keeps only as many clients as that needs. */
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

/**
 * A workload for devices ends by reading each device until all agree. If an edit was lost, they never agree, and the
 * run has dozens of equal reads. With `pollsOnce`, the run waits instead, and then reads only once more.
 */
export const fewerPolls: Pass = function* (scenario, _startCursor, { pollingWorkloads = [] }) {
  if (pollingWorkloads.includes(scenario.workload)) yield { scenario: { ...scenario, pollsOnce: true } };
};

/**
 * Makes the numbers in values and keys small, so that writes of 731 and 94 become writes of 2 and 1. Different numbers
 * stay different and keep their order, because checkers tell writes apart by their values.
 */
export const smallNumbers: Pass = function* (scenario) {
  const { operations } = scenario;
  if (operations === undefined) return;
  const values = operations.map(({ value }) => value);
  const keys = operations.map(({ key }) => key ?? null);
  const renumberValue = createRenumbering(values, FIRST_NUMBER.value);
  const renumberKey = createRenumbering(keys, FIRST_NUMBER.key);
  const withSmallKey = (operation: ScheduledOperation): ScheduledOperation =>
    operation.key === undefined ? operation : { ...operation, key: renumberKey(operation.key) };
  const withSmallValues = operations.map((operation) => ({
    ...operation,
    value: renumberValue(operation.value),
  }));
  yield { scenario: { ...scenario, operations: withSmallValues.map(withSmallKey) } };
  yield { scenario: { ...scenario, operations: withSmallValues } };
  yield { scenario: { ...scenario, operations: operations.map(withSmallKey) } };
};

/** Returns a function that replaces each non-negative integer of these values by its rank. A 0 stays 0. */
function createRenumbering(values: readonly Json[], firstNumber: number): (value: Json) => Json {
  const numbers = listLeaves(values).filter((leaf) => typeof leaf === 'number');
  const ascending = [...new Set(numbers)]
    .filter((number) => Number.isInteger(number) && number >= 0)
    .sort((a, b) => a - b);
  const firstRank = ascending[0] === 0 ? 0 : firstNumber;
  const ranks = new Map(ascending.map((number, index) => [number, firstRank + index]));
  return (value) => mapNumbers(value, (number) => ranks.get(number) ?? number);
}

/**
 * The operations that set a system up for all others, such as Maelstrom's `topology`. Without them, a correct system
 * could fail too. They are recognised by their form: they have no arguments, and their function occurs only in an
 * unbroken series at the beginning of the list.
 */
export function listSetupOperations(operations: readonly ScheduledOperation[] = []): ScheduledOperation[] {
  const firstFunction = operations.at(0)?.f;
  const sameFunction = operations.filter(({ f }) => f === firstFunction);
  const haveNoArguments = sameFunction.every(({ key, value }) => key === undefined && value === null);
  const precedeAllOthers = operations.findIndex(({ f }) => f !== firstFunction) === sameFunction.length;
  return haveNoArguments && precedeAllOthers ? sameFunction : [];
}

/** The keys, as `formatKey` writes them. The key that was used last comes last. */
function listKeysByLastUse(operations: readonly ScheduledOperation[]): string[] {
  const lastUseMsByKey = new Map<string, number>();
  for (const operation of operations) {
    const key = formatKey(operation);
    lastUseMsByKey.set(key, Math.max(operation.at, lastUseMsByKey.get(key) ?? 0));
  }
  return [...lastUseMsByKey].sort(([, aMs], [, bMs]) => aMs - bMs).map(([key]) => key);
}

/** Equal keys give equal texts. All operations without a key count as having the same key. */
function formatKey({ key }: ScheduledOperation): string {
  return key === undefined ? '' : canonical(key);
}

function filterByKeys(
  operations: readonly ScheduledOperation[],
  keys: readonly string[],
): ScheduledOperation[] {
  const wanted = new Set(keys);
  return operations.filter((operation) => wanted.has(formatKey(operation)));
}

function listSortedThreads(operations: readonly ScheduledOperation[]): number[] {
  return [...new Set(operations.map(({ thread }) => thread))].sort((a, b) => a - b);
}
