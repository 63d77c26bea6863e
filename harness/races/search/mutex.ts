/**
 * Recognises a pair whose races have tested nothing, because one process kept the two requests apart. If both go to
 * the same process, a mutex there makes the second request wait until the held request is done. A second process would
 * not wait, so pair.ts does not let such a pair pass. A pool with one connection has that effect on a transaction.
 * Without a transaction, the requests take turns on that connection, and so do overlap.
 */
import { type Observation, listStatements } from '../observation/observation.ts';
import type { ObservedStatement } from '../observation/statement.ts';
import type { Interleaving } from './interleavings.ts';

/** @param orders the pair's serial runs. `orders[i]` begins with request `i`. */
export function isHiddenByMutex(
  interleavings: readonly Interleaving[],
  orders: readonly Observation[],
): boolean {
  const waits = interleavings
    .filter(({ trial }) => trial.hasWaitedInProcess)
    .flatMap((interleaving) => inspectWait(interleaving, orders) ?? []);
  return waits.some(({ mayHideRace }) => mayHideRace) && !waits.some(({ hasTakenTurns }) => hasTakenTurns);
}

interface Wait {
  /** Whether the hold was at a write, and the request also sends a different statement, so that turns would show. */
  readonly mayHideRace: boolean;
  /** Whether, after the hold, a statement of the second request came before the held request's last statement. */
  readonly hasTakenTurns: boolean;
}

function inspectWait({ schedule, trial }: Interleaving, orders: readonly Observation[]): Wait | undefined {
  const { breakpoint, order } = schedule;
  if (breakpoint === undefined || breakpoint.isJob) return undefined;
  const [held, second] = order;
  const isAtService = ({ service, isJob }: ObservedStatement): boolean =>
    service === breakpoint.service && !isJob;
  const serial = listStatements(orders.at(held) ?? orders[0], held).filter(isAtService);
  const heldStatement = serial.filter(({ name }) => name === breakpoint.name).at(breakpoint.occurrence - 1);
  if (heldStatement === undefined) return undefined;
  // Statements on a shared connection cannot be attributed to a request. So their names from the hold on are compared
  // with those that the held request sends serially. Any difference is a statement of the second request.
  const fromHold = trial.sent
    .slice(trial.sent.findIndex(({ isAtBreakpoint }) => isAtBreakpoint))
    .filter((statement) => isAtService(statement) && (statement.isAtBreakpoint || statement.turn !== second));
  return {
    mayHideRace: !breakpoint.isRead && new Set(serial.map(({ name }) => name)).size > 1,
    hasTakenTurns: serial
      .slice(serial.indexOf(heldStatement))
      .some(({ name }, index) => name !== fromHold.at(index)?.name),
  };
}
