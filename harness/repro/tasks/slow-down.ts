/**
 * Adapts a shrunk run of a simulated application so that it can also fail on real processes. In a shrunk run, two
 * requests meet within a millisecond, and real timing varies far more than that. So the faults get margins, and the
 * database statements are delayed, which makes the requests overlap again.
 */
import type { Runtime } from '../../cluster/cluster.ts';
import type { ScheduledFault } from '../../run/script/schedule.ts';
import type { Scenario } from '../run/scenario.ts';
import type { StoredRun } from '../run/stored-run.ts';
import { withFaults } from '../../explore/shrink/simplify/faults.ts';
import { measureLengthMs, withShortGaps } from '../../explore/shrink/simplify/timeline.ts';

/** The fault type that delays database statements (its kind `delay`), or breaks their connections (its other kinds). */
const STATEMENTS_FAMILY = 'statements';
/** The longest delay of a statement. Longer delays make requests overlap more surely, but slow each request down. */
const STATEMENT_DELAY_MS = 150;
/** The time that a new process may take for its first request on a busy machine. */
const SLOW_REQUEST_MS = 2000;

/** The scenario to run instead. Undefined unless the run is of a simulated application, with listed operations. */
export function slowDownForRealNodes(
  stored: Pick<StoredRun, 'scenario' | 'runtime'>,
  runtime: Pick<Runtime, 'abilities'>,
): Scenario | undefined {
  // Only the runtimes of applications are able to disturb statements.
  const wasSimulatedApplication = stored.runtime === 'sim' && runtime.abilities.has('statements');
  if (!wasSimulatedApplication || stored.scenario.operations === undefined) return undefined;
  // This adds margins around the faults. `Infinity` keeps it from shortening the idle time between two actions.
  const scenario = withShortGaps(stored.scenario, Infinity);
  const lastResponseMs = Math.min(scenario.timeLimitMs, measureLengthMs(scenario) + SLOW_REQUEST_MS);
  // Faults of one type must not overlap, so a run that breaks connections cannot also get a delay of all statements.
  const breaksConnections = scenario.faults.some(
    (fault) => isStatementFault(fault) && fault.plan.kind !== 'delay',
  );
  return breaksConnections
    ? extendLastStatementFault(scenario, lastResponseMs)
    : delayAllStatements(scenario, lastResponseMs);
}

function isStatementFault({ plan }: ScheduledFault): boolean {
  return plan.family === STATEMENTS_FAMILY;
}

/** Keeps the last fault of statements active until `endMs`, unless that would hit an operation which came after it. */
function extendLastStatementFault(scenario: Scenario, endMs: number): Scenario {
  const { faults, operations = [] } = scenario;
  const lastFault = faults.findLast(isStatementFault);
  const shouldExtend = (fault: ScheduledFault): boolean =>
    fault === lastFault && operations.every(({ at }) => at <= fault.end);
  const extended = faults.map((fault) => (shouldExtend(fault) ? { ...fault, end: endMs } : fault));
  return withFaults(scenario, extended);
}

/** Replaces the scenario's delays of statements by one fault that delays every statement until `endMs`. */
function delayAllStatements(scenario: Scenario, endMs: number): Scenario {
  const parameters = { aim: 'all', nodes: scenario.nodes, share: 1, delayMs: STATEMENT_DELAY_MS };
  const delay = {
    id: 0,
    start: 0,
    end: endMs,
    plan: { family: STATEMENTS_FAMILY, kind: 'delay', parameters },
  };
  const otherFaults = scenario.faults.filter((fault) => !isStatementFault(fault));
  return withFaults(scenario, [delay, ...otherFaults]);
}
