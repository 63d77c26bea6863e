/** Scenarios that repeat a simulated run, and spell out what its own scenario has left to generators and triggers. */
import { type Json, defined, isJsonObject } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { type History, type Operation, pairCalls } from '../../history/operation.ts';
import { operationsOf } from '../../run/operations.ts';
import { asRecorded, namesNodes, type Scenario } from '../../run/repro/scenario.ts';
import type { SimulatedRun } from './simulate.ts';

type Run = Pick<SimulatedRun, 'scenario' | 'history'>;

/** The scenario with the operations of its run in place of the workload's generator. */
export function recordedOf({ scenario, history }: Run): Scenario {
  return scenario.operations === undefined ? asRecorded(scenario, asPlanned(history)) : scenario;
}

/** The scenario with all operations of its run in the list, the final ones too. Its faults still end before those. */
export function unrolledOf({ scenario, history }: Run): Scenario {
  const { concurrency, timeLimitMs } = scenario;
  // With its node, an operation no longer needs the refusals that have led its client there.
  const calls = namesNodes(scenario) ? pairCalls(history) : [];
  const operations = operationsOf(history, concurrency, Infinity).map((operation, index) => ({
    ...defined({ node: calls.at(index)?.completion?.node }),
    ...operation,
  }));
  return {
    ...scenario,
    faults: scenario.faults
      .filter(({ start }) => start < timeLimitMs)
      .map((fault) => ({ ...fault, end: Math.min(fault.end, timeLimitMs) })),
    operations,
    timeLimitMs: Math.max(timeLimitMs, Math.floor(operations.at(-1)?.at ?? 0) + 1),
    final: false,
  };
}

/**
 * The history, changed so that a schedule made from it repeats the run. The nemesis's answers are left out, so skipped
 * faults stay: their probes take time. Operations that waited for a busy nemesis begin in the same nanosecond, and get
 * slightly earlier times that keep their order.
 */
function asPlanned(history: History): History {
  const isStep = ({ process, f }: Operation): boolean => process === 'nemesis' && /^(start|stop)-/.test(f);
  const moments = Map.groupBy(history.filter(isStep), ({ time }) => time);
  return history.flatMap((entry) => {
    if (!isStep(entry)) return [entry];
    if (typeof entry.value === 'string') return [];
    const tied = moments.get(entry.time) ?? [entry];
    // A start goes first on a tie. So a stop that comes before one has waited too, for a probe aside.
    const wasOverdue = tied[0].f.startsWith('stop-') && tied.some(({ f }) => f.startsWith('start-'));
    const hasWaited = typeof tied[0].value === 'string' || wasOverdue;
    return [hasWaited ? { ...entry, time: entry.time - tied.length + tied.indexOf(entry) } : entry];
  });
}

/** The scenario with each fault at the time when it began in its run. Faults that did not begin are left out. */
export function timedOf({ scenario, history }: Run): Scenario | undefined {
  if (scenario.faults.every(({ trigger }) => trigger === undefined)) return undefined;
  const begun = new Map<Json, number>();
  for (const { process, f, time, value } of history) {
    if (process === 'nemesis' && f.startsWith('start-') && isJsonObject(value))
      begun.set(value['id'] ?? null, time / NANOS_PER_MS);
  }
  const faults = scenario.faults.flatMap(({ trigger, ...fault }) => {
    const start = begun.get(fault.id);
    if (trigger === undefined) return [fault];
    return start === undefined ? [] : [{ ...fault, start, end: start + fault.end - fault.start }];
  });
  return { ...scenario, faults };
}
