/** The passes that remove clients' operations: by key, by function, or by their place in the list. */
import { canonical } from '../../../base/json.ts';
import type { ScheduledOperation } from '../../../run/operations.ts';
import { type Pass, withoutParts } from './pass.ts';

/** How many keys are tried alone. A run ends soon after its failure, so the failing key is among the last in use. */
const SINGLE_KEYS_MAX = 6;
const RATE_SHARES = [0.1, 0.5];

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

export const fewerKeys: Pass = function* (scenario, startCursor, { partsMax }) {
  const { operations = [] } = scenario;
  const keys = listKeysByLastUse(operations);
  if (keys.length <= 1) return;
  for (const { kept, cursor } of withoutParts(keys, startCursor, partsMax))
    yield { scenario: { ...scenario, operations: filterByKeys(operations, kept) }, cursor };
};

export const fewerFunctions: Pass = function* (scenario) {
  const { operations = [] } = scenario;
  for (const removed of new Set(operations.map(({ f }) => f)))
    yield { scenario: { ...scenario, operations: operations.filter(({ f }) => f !== removed) } };
};

export const fewerOperations: Pass = function* (scenario, startCursor, { partsMax }) {
  for (const { kept, cursor } of withoutParts(scenario.operations ?? [], startCursor, partsMax))
    yield { scenario: { ...scenario, operations: kept }, cursor };
};

/**
 * In some applications each instance is a user's *device*, with its own copy of the data. Their workload ends by
 * reading each device until all agree. If an edit was lost, they never agree, and the run has dozens of equal reads.
 * With `pollsOnce`, the run waits instead, and then reads only once more.
 */
export const fewerPolls: Pass = function* (scenario, _startCursor, { pollingWorkloads = [] }) {
  if (pollingWorkloads.includes(scenario.workload)) yield { scenario: { ...scenario, pollsOnce: true } };
};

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

function listKeysByLastUse(operations: readonly ScheduledOperation[]): string[] {
  const lastUseMsByKey = new Map<string, number>();
  for (const operation of operations) {
    const key = formatKey(operation);
    lastUseMsByKey.set(key, Math.max(operation.at, lastUseMsByKey.get(key) ?? 0));
  }
  return [...lastUseMsByKey].sort(([, aMs], [, bMs]) => aMs - bMs).map(([key]) => key);
}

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
