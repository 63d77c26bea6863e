/**
 * Rewrites the scenario of a finished simulated run so that it lists what the run actually did. A scenario (the
 * description of a run, as data) can leave the operations to the workload's generator, and the time of a fault to a
 * trigger such as "when a node becomes leader". Shrinking can remove or move only what is listed explicitly.
 */
import { type Json, defined, isJsonObject } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { type History, type Operation, pairCalls } from '../../history/operation.ts';
import { listRecordedOperations } from '../../run/operations.ts';
import { hasOperationsWithNodes, type Scenario } from '../../run/repro/scenario.ts';
import { withRecordedOperations } from '../../run/repro/recorded-scenario.ts';
import type { SimulatedRun } from './simulate.ts';

type FinishedRun = Pick<SimulatedRun, 'scenario' | 'history'>;

/** The scenario with the operations of its run in place of the workload's generator. */
export function withListedOperations({ scenario, history }: FinishedRun): Scenario {
  return scenario.operations === undefined
    ? withRecordedOperations(scenario, withRepeatableFaults(history))
    : scenario;
}

/**
 * The scenario with all operations of its run in the list, including the final operations. The time limit grows to
 * make room for the final operations, but the faults still end at the old limit.
 */
export function withListedFinalOperations({ scenario, history }: FinishedRun): Scenario {
  const { concurrency, timeLimitMs } = scenario;
  // An operation that names its node goes straight there, so the refused attempts at other nodes can be removed.
  const calls = hasOperationsWithNodes(scenario) ? pairCalls(history) : [];
  const operations = listRecordedOperations(history, concurrency, Infinity).map((operation, index) => ({
    ...defined({ node: calls.at(index)?.completion?.node }),
    ...operation,
  }));
  const lastOperationMs = operations.at(-1)?.at ?? 0;
  return {
    ...scenario,
    faults: scenario.faults
      .filter(({ start }) => start < timeLimitMs)
      .map((fault) => ({ ...fault, end: Math.min(fault.end, timeLimitMs) })),
    operations,
    timeLimitMs: Math.max(timeLimitMs, Math.floor(lastOperationMs) + 1),
    final: false,
  };
}

/**
 * The scenario with each trigger replaced by the time at which its fault began. A fault whose trigger never fired is
 * left out. Undefined if no fault has a trigger.
 */
export function withActualFaultTimes({ scenario, history }: FinishedRun): Scenario | undefined {
  if (scenario.faults.every(({ trigger }) => trigger === undefined)) return undefined;
  const startMsById = new Map<Json, number>();
  for (const { value, time } of history.filter(isFaultStart))
    if (isJsonObject(value)) startMsById.set(value['id'] ?? null, time / NANOS_PER_MS);
  const faults = scenario.faults.flatMap(({ trigger, ...fault }) => {
    if (trigger === undefined) return [fault];
    const start = startMsById.get(fault.id);
    return start === undefined ? [] : [{ ...fault, start, end: start + fault.end - fault.start }];
  });
  return { ...scenario, faults };
}

/**
 * Adjusts the entries of the nemesis, which injects the faults, so that a schedule made from the history repeats the
 * run. Each start or stop of a fault has two entries: a request, and the nemesis's response.
 *
 * - The responses are dropped. A fault that was skipped then stays in the schedule, as it must: the attempt to confirm
 *   it takes time, and so shifts the rest of the run.
 * - Requests that waited for a busy nemesis all begin in the same nanosecond, so their times do not show their order.
 *   Each moves a few nanoseconds earlier, the first request the most.
 */
function withRepeatableFaults(history: History): History {
  const isFaultEntry = (entry: Operation): boolean => isFaultStart(entry) || isFaultStop(entry);
  const entriesByTime = Map.groupBy(history.filter(isFaultEntry), ({ time }) => time);
  return history.flatMap((entry) => {
    if (!isFaultEntry(entry)) return [entry];
    if (isResponse(entry)) return [];
    const tied = entriesByTime.get(entry.time) ?? [entry];
    if (!haveWaited(tied)) return [entry];
    // Of three tied entries, the first moves by 3 ns, the second by 2 ns, and the third by 1 ns.
    return [{ ...entry, time: entry.time - tied.length + tied.indexOf(entry) }];
  });
}

/** Whether the requests among these entries of one nanosecond were planned earlier, and waited for the nemesis. */
function haveWaited(tied: readonly Operation[]): boolean {
  const [first] = tied;
  // The nemesis has just finished an earlier request.
  if (isResponse(first)) return true;
  // A schedule puts a start before a stop of the same time. So a stop that comes first here was overdue.
  return isFaultStop(first) && tied.some(isFaultStart);
}

function isFaultStart({ process, f }: Operation): boolean {
  return process === 'nemesis' && f.startsWith('start-');
}

function isFaultStop({ process, f }: Operation): boolean {
  return process === 'nemesis' && f.startsWith('stop-');
}

/** The nemesis responds with a description of what it did, whereas a request is an object with the fault's id. */
function isResponse({ value }: Operation): boolean {
  return typeof value === 'string';
}
