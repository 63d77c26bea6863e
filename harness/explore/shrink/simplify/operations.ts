/** Shrinking passes for the clients' operations: fewer keys, fewer clients, fewer operations, smaller numbers. */
import { canonical, type Json } from '../../../base/json.ts';
import type { ScheduledOperation } from '../../../run/operations.ts';
import { leavesOf } from '../size.ts';
import { mapNumbers, withoutParts, type Pass } from './pass.ts';

/** How many keys are tried alone. The run ends soon after the failure, so its key is among the last ones in use. */
const LAST_KEYS = 6;

/** Lowers the rate of operations that the workload generates. */
export const lowerRate: Pass = function* (scenario) {
  const { operations, rate } = scenario;
  if (operations !== undefined || rate === undefined) return;
  for (const part of [0.1, 0.5]) yield { scenario: { ...scenario, rate: Math.ceil(rate * part) } };
};

/** Removes all operations, or keeps those of one key, latest key first. Most checkers judge each key alone. */
export const oneKey: Pass = function* (scenario) {
  const { operations } = scenario;
  if (operations === undefined) return;
  yield { scenario: { ...scenario, operations: [] } };
  const keys = keysOf(operations);
  if (keys.length < 2) return;
  for (const key of keys.slice(-LAST_KEYS).reverse())
    yield { scenario: { ...scenario, operations: operations.filter(on([key])) } };
};

export const fewerKeys: Pass = function* (scenario, from, { partsMax }) {
  const { operations = [] } = scenario;
  const keys = keysOf(operations);
  if (keys.length < 2) return;
  for (const { kept, cursor } of withoutParts(keys, from, partsMax))
    yield { scenario: { ...scenario, operations: operations.filter(on(kept)) }, cursor };
};

/** Removes clients with their operations. */
export const fewerThreads: Pass = function* (scenario, from, { partsMax }) {
  const { operations = [] } = scenario;
  const threads = threadsOf(operations);
  if (threads.length < 2) return;
  for (const { kept, cursor } of withoutParts(threads, from, partsMax)) {
    const left = operations.filter(({ thread }) => kept.includes(thread));
    yield { scenario: { ...scenario, operations: left }, cursor };
  }
};

/** Removes all operations of one function, such as `read`. */
export const fewerFunctions: Pass = function* (scenario) {
  const { operations = [] } = scenario;
  for (const gone of new Set(operations.map(({ f }) => f)))
    yield { scenario: { ...scenario, operations: operations.filter(({ f }) => f !== gone) } };
};

export const fewerOperations: Pass = function* (scenario, from, { partsMax }) {
  for (const { kept, cursor } of withoutParts(scenario.operations ?? [], from, partsMax))
    yield { scenario: { ...scenario, operations: kept }, cursor };
};

/** The same operations on fewer clients, or on clients numbered from 0. */
export const sharedThreads: Pass = function* (scenario) {
  const { operations } = scenario;
  const threads = threadsOf(operations ?? []);
  // Clients without operations of their own may still be needed for the final ones.
  for (let concurrency = Math.max(0, ...threads) + 1; concurrency < scenario.concurrency; concurrency *= 2)
    yield { scenario: { ...scenario, concurrency } };
  if (operations === undefined) return;
  for (const count of threads.map((_, index) => index + 1)) {
    const shared = operations.map((operation) => ({
      ...operation,
      thread: threads.indexOf(operation.thread) % count,
    }));
    yield { scenario: { ...scenario, concurrency: count, operations: shared } };
  }
};

/** If there are as many final operations as clients, each client may make its own, and fewer clients make fewer. */
export const fewerFinalClients: Pass = function* (scenario, _from, { finalOperations = 0 }) {
  const { operations = [], nodes, concurrency } = scenario;
  if (finalOperations < concurrency) return;
  // In the order of their first operations, so that clients that race stay apart.
  const threads = [...new Set(operations.map(({ thread }) => thread))];
  // Threads take the nodes in turn, so this numbering keeps each client at its node.
  const atNodes = threads.map((thread, place) => {
    const earlier = threads.slice(0, place).filter((other) => (thread - other) % nodes.length === 0);
    return (thread % nodes.length) + earlier.length * nodes.length;
  });
  const packed = [1, 2, threads.length].map((count) => threads.map((_, place) => place % count));
  for (const numbers of [...packed, atNodes]) {
    const moved = operations.map((one) => ({ ...one, thread: numbers[threads.indexOf(one.thread)] }));
    yield { scenario: { ...scenario, concurrency: Math.max(0, ...numbers) + 1, operations: moved } };
  }
};

/** Devices that lack an edit are polled until their time is up, which makes dozens of equal reads. */
export const fewerPolls: Pass = function* (scenario, _from, { pollingWorkloads = [] }) {
  if (pollingWorkloads.includes(scenario.workload)) yield { scenario: { ...scenario, pollsOnce: true } };
};

/**
 * Makes the numbers in keys and values small. Different numbers stay different and in order, because checkers tell
 * writes apart by their values.
 */
export const smallNumbers: Pass = function* (scenario) {
  const { operations } = scenario;
  if (operations === undefined) return;
  const smallValue = renumbered(
    operations.map(({ value }) => value),
    1,
  );
  const smallKey = renumbered(
    operations.map(({ key }) => key ?? null),
    0,
  );
  const values = operations.map((operation) => ({ ...operation, value: smallValue(operation.value) }));
  const both = values.map(withKey(smallKey));
  for (const simpler of [both, values, operations.map(withKey(smallKey))])
    yield { scenario: { ...scenario, operations: simpler } };
};

/**
 * The operations that prepare a system for the others, such as Maelstrom's `topology`. They have no arguments, and
 * their function occurs only at the beginning. Without them a correct system could fail too.
 */
export function preparing(operations: readonly ScheduledOperation[] = []): ScheduledOperation[] {
  const first = operations.at(0)?.f;
  const own = operations.filter(({ f }) => f === first);
  const isBare = own.every(({ key, value }) => key === undefined && value === null);
  return isBare && operations.findIndex(({ f }) => f !== first) === own.length ? own : [];
}

/** The keys in use as canonical text, in the order of their last use. Operations without a key count as one key. */
function keysOf(operations: readonly ScheduledOperation[]): string[] {
  const last = new Map<string, number>();
  for (const operation of operations)
    last.set(textOf(operation), Math.max(operation.at, last.get(textOf(operation)) ?? 0));
  return [...last.keys()].sort((a, b) => (last.get(a) ?? 0) - (last.get(b) ?? 0));
}

function textOf({ key }: ScheduledOperation): string {
  return key === undefined ? '' : canonical(key);
}

function on(keys: readonly string[]): (operation: ScheduledOperation) => boolean {
  const wanted = new Set(keys);
  return (operation) => wanted.has(textOf(operation));
}

function threadsOf(operations: readonly ScheduledOperation[]): number[] {
  return [...new Set(operations.map(({ thread }) => thread))].sort((a, b) => a - b);
}

function withKey(small: (key: Json) => Json): (operation: ScheduledOperation) => ScheduledOperation {
  return (operation) =>
    operation.key === undefined ? operation : { ...operation, key: small(operation.key) };
}

/** Maps whole numbers of these values to their rank, counted from `least`, or from 0 if 0 is among them. */
function renumbered(values: readonly Json[], least: number): (value: Json) => Json {
  const whole = leavesOf(values).filter((leaf) => Number.isInteger(leaf)) as number[];
  const numbers = [...new Set(whole)].filter((number) => number >= 0).sort((a, b) => a - b);
  const first = numbers[0] === 0 ? 0 : least;
  const ranks = new Map(numbers.map((number, index) => [number, first + index]));
  return (value) => mapNumbers(value, (number) => ranks.get(number) ?? number);
}
