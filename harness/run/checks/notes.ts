/**
 * Lists the notes of a run: what it has excused, what its runtime cannot test, and what may explain its failure. Notes
 * change no verdict, so whatever makes a pass wrong or empty belongs in verdicts.ts. No file is read here, so that a
 * simulation in memory has the same notes. Each `describe…` function returns one note or none.
 */
import { formatDuration } from '../../base/time.ts';
import { formatCount, plural } from '../../base/words.ts';
import { isTimeout } from '../../history/errors.ts';
import {
  RESTARTED,
  MILD_FAULTS,
  NO_INNER_RACES,
  SERVICES,
  backgroundEntries,
} from '../../history/external/background.ts';
import type { CheckContext, Validity } from '../../history/checker.ts';
import { type Operation, pairCalls } from '../../history/operation.ts';
import type { Evidence } from './recorded-run.ts';

/** Fewer timeouts of one operation may come from a system that is still warming up. */
const TIMEOUTS_MIN = 3;

export function listNotes(run: Evidence, valid: Validity): string[] {
  const { target, history, logs, checks } = run;
  const isExternal = target.system !== undefined;
  // Only an application's history has this entry.
  const isApplication = backgroundEntries(history, SERVICES).length > 0;
  return [
    // A node program's timeouts say nothing, because the simulator loses its messages even without a fault.
    ...(isExternal && valid !== true ? describeTimeouts(run) : []),
    ...(isApplication ? describeSimulatedDatabase(run, valid) : []),
    ...(isExternal ? describeUnobservedFailover(run) : []),
    ...describeRestarts(logs),
    ...checks.flatMap(({ notes = [] }) => notes),
  ];
}

/** Warns that a pass in the simulator has not tested races inside a single database statement. */
function describeSimulatedDatabase({ plan, target: { system } }: Evidence, valid: Validity): string[] {
  // Only the role of a database has `findServer`.
  const lacksDatabase =
    system?.kind === 'roles' && !Object.values(system.roles).some((role) => role.findServer);
  if (plan.runtime !== 'sim' || lacksDatabase) return [];
  // In a suite, a run with a known failure may count as a pass too.
  const mayPass = valid === true || plan.known !== undefined;
  return mayPass ? [NO_INNER_RACES] : [];
}

/**
 * Returns the completions of the calls that no fault can have slowed down. Those are the calls that ended before the
 * first fault. If an operation has never succeeded in the whole run, it is enough that its call began before the fault,
 * because the fault may come sooner than that operation's first timeout.
 */
function listCompletionsBeforeFaults(
  { history, faults }: Evidence,
  namesWithSuccess: ReadonlySet<string>,
): Operation[] {
  // Mild faults only slow an instance down. They begin at once, and would leave no calls to look at.
  const firstFault = faults.find(({ family, kind }) => !MILD_FAULTS.includes(`${family}:${kind}`));
  const firstFaultNs = firstFault?.start ?? Infinity;
  return pairCalls(history).flatMap(({ invoke, completion }) => {
    if (completion === undefined) return [];
    const timeNs = namesWithSuccess.has(invoke.f) ? completion.time : invoke.time;
    return timeNs < firstFaultNs ? completion : [];
  });
}

/**
 * Advises a longer timeout if most calls of some operations have timed out before the first fault. Later timeouts do
 * not count, because a system that hangs after a fault has a bug, which a longer timeout would not fix.
 */
function describeTimeouts(run: Evidence): string[] {
  const { plan, history } = run;
  if (!history.some(isTimeout)) return [];
  const namesWithSuccess = new Set(history.filter(({ type }) => type === 'ok').map(({ f }) => f));
  const completionsBeforeFault = listCompletionsBeforeFaults(run, namesWithSuccess);
  const mostlyTimesOut = (completions: readonly Operation[]): boolean => {
    const timeouts = completions.filter(isTimeout).length;
    const hasEnoughEvidence = timeouts >= TIMEOUTS_MIN || namesWithSuccess.size === 0;
    return timeouts > completions.length / 2 && hasEnoughEvidence;
  };
  const completionsByName = Map.groupBy(completionsBeforeFault, ({ f }) => f);
  const slowOperations = [...completionsByName].filter(([, completions]) => mostlyTimesOut(completions));
  if (slowOperations.length === 0) return [];
  const names = slowOperations.map(([name]) => `"${name}"`).sort();
  const calls = slowOperations.flatMap(([, completions]) => completions);
  return [
    `Most operations ${names.join(', ')} timed out without a fault: raise --operation-timeout, or operationTimeout ` +
      `in a suite. ${formatCount(calls.filter(isTimeout).length)} of ${formatCount(calls.length)} took more than ` +
      `${formatDuration(plan.operationTimeoutMs)}.`,
  ];
}

/**
 * If the leader of real nodes is unknown, faults hit single nodes in turn, and wait for other nodes to take over their
 * keys. Returns a note if the others have served each time without that, as the nodes of a leaderless system do.
 */
function describeUnobservedFailover({ faults }: Evidence): string[] {
  const holds = faults.flatMap(({ hold }) => hold ?? []);
  const sawNothing = holds.every(
    ({ leader, isObserved, isReached }) => leader === undefined && isObserved === false && isReached,
  );
  if (holds.length === 0 || !sawNothing) return [];
  return [
    `No failover was observed: in ${plural(holds.length, 'attack')} on single nodes, no key stopped working and was ` +
      'then served by other nodes. Add `leads` to the system, or set `hasNoElections` if it has no leaders.',
  ];
}

/** Returns one note for all crashes that were excused, because the target declares their nodes as `supervised`. */
function describeRestarts(logs: CheckContext['logs']): string[] {
  const restarts = Object.entries(logs).flatMap(([node, log]) =>
    log.flatMap(({ event, message }) =>
      event === RESTARTED && typeof message === 'string' ? { node, message } : [],
    ),
  );
  if (restarts.length === 0) return [];
  const restartsByNode = Map.groupBy(restarts, ({ node }) => node);
  const counts = [...restartsByNode].map(([node, { length }]) => `${node} ${plural(length, 'time')}`);
  return [`The supervisor restarted ${counts.join(', ')}. The first crash: ${restarts[0].message}`];
}
