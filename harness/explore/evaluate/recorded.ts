/**
 * Rewrites the scenario of a finished simulated run so that it lists what the run actually did. A scenario can leave
 * the operations to the workload's generator, and the time of a fault to a trigger such as "when a node becomes
 * leader". Shrinking can remove or move only what is listed explicitly.
 */
import { defined } from '../../base/json.ts';
import { pairCalls } from '../../history/operation.ts';
import { listRecordedOperations } from '../../run/operations.ts';
import { hasOperationsWithNodes, type Scenario } from '../../repro/run/scenario.ts';
import { withRecordedOperations } from '../../repro/run/recorded-scenario.ts';
import type { SimulatedRun } from './simulate.ts';

type FinishedRun = Pick<SimulatedRun, 'scenario' | 'history'>;

/** Whether the scenario leaves its operations, or the time of a fault, to the run. */
export function isImplicit({ operations, faults }: Scenario): boolean {
  return operations === undefined || faults.some(({ trigger }) => trigger !== undefined);
}

/** The scenario with the operations of its run in place of the generator, and times in place of triggers. */
export function withListedOperations({ scenario, history }: FinishedRun): Scenario {
  return isImplicit(scenario) ? withRecordedOperations(scenario, history) : scenario;
}

/** Also lists the final operations. The time limit grows to fit them, but faults still end at the old limit. */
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
