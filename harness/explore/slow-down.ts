/**
 * Prepares the repro of a simulated application for real nodes. Shrinking leaves no slack: two requests meet within a
 * millisecond, and a fault ends as soon as it has done its harm. Real timing varies far more than that. So faults get
 * margins, and all statements are delayed, which makes the requests overlap again.
 */
import type { Runtime } from '../cluster/cluster.ts';
import type { ScheduledFault } from '../run/faults/schedule.ts';
import type { Scenario } from '../run/repro/scenario.ts';
import type { StoredRun } from './replay.ts';
import { withFaults } from './shrink/simplify/faults.ts';
import { lengthOf, paced } from './shrink/simplify/times.ts';

const STATEMENTS = 'statements';
const DELAY_MS = 150;
/** A new process takes this long for its first request on a busy machine. */
const REQUEST_MS = 2000;

/** Undefined unless the stored run is of a simulated application, and lists its operations. */
export function slowDown(
  stored: Pick<StoredRun, 'scenario' | 'runtime'>,
  runtime: Pick<Runtime, 'abilities'>,
): Scenario | undefined {
  const wasSimulatedApplication = stored.runtime === 'sim' && runtime.abilities.has(STATEMENTS);
  if (!wasSimulatedApplication || stored.scenario.operations === undefined) return undefined;
  const scenario = paced(stored.scenario, Infinity);
  const end = Math.min(scenario.timeLimitMs, lengthOf(scenario) + REQUEST_MS);
  const isOfStatements = ({ plan }: ScheduledFault): boolean => plan.family === STATEMENTS;
  const faults = scenario.faults.filter((fault) => !isOfStatements(fault) || fault.plan.kind !== 'delay');
  const last = scenario.faults.findLast(isOfStatements);
  // Faults of one family must not overlap. One that breaks connections waits for the last request instead.
  if (faults.some(isOfStatements)) {
    const waits = (fault: ScheduledFault): boolean =>
      fault === last && scenario.operations?.some(({ at }) => at > fault.end) !== true;
    return withFaults(
      scenario,
      scenario.faults.map((fault) => (waits(fault) ? { ...fault, end } : fault)),
    );
  }
  const parameters = { aim: 'all', nodes: scenario.nodes, share: 1, delayMs: DELAY_MS };
  const plan = { family: STATEMENTS, kind: 'delay', parameters };
  return withFaults(scenario, [{ id: 0, start: 0, end, plan }, ...faults]);
}
