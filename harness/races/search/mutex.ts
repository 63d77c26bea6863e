/**
 * Recognises a pair whose interleavings have tested nothing. If both requests go to the same process, a mutex or a pool
 * there can make the second request wait until the held request is done. A second process would not wait, so such a
 * pair must not pass. Requests that take turns on one pooled connection wait too, but they do overlap after the hold.
 */
import { type Observation, listStatements } from '../observation/observation.ts';
import type { ObservedStatement } from '../observation/statement.ts';
import type { Interleaving } from './interleavings.ts';

/**
 * An interleaving in which the second request has waited inside the process. Each list has the names of statements to
 * the service of the breakpoint, without those of jobs.
 */
interface Wait {
  readonly isHeldAtRead: boolean;
  /** What the held request sends in a serial run. */
  readonly serialNames: readonly string[];
  /** The index of the held statement in `serialNames`. */
  readonly heldIndex: number;
  /** The held statement, and what either request has sent after its release. */
  readonly namesFromHold: readonly string[];
}

/** @param orders the pair's serial runs. `orders[i]` begins with request `i`. */
export function isHiddenByMutex(
  interleavings: readonly Interleaving[],
  orders: readonly Observation[],
): boolean {
  const waits = interleavings.flatMap((interleaving) => findWait(interleaving, orders) ?? []);
  return waits.some(mayHideRace) && !waits.some(haveRequestsOverlapped);
}

/** If all of a request's statements have one name, an overlap would look like a serial run, so nothing can be told. */
function mayHideRace({ isHeldAtRead, serialNames }: Wait): boolean {
  return !isHeldAtRead && new Set(serialNames).size > 1;
}

/**
 * Statements on a shared connection cannot be attributed to a request. But unless the second request has come between,
 * the statements from the hold on are those that the held request sends in a serial run.
 */
function haveRequestsOverlapped({ serialNames, heldIndex, namesFromHold }: Wait): boolean {
  return serialNames.slice(heldIndex).some((name, index) => name !== namesFromHold.at(index));
}

function findWait({ schedule, trial }: Interleaving, orders: readonly Observation[]): Wait | undefined {
  const { breakpoint, order } = schedule;
  if (!trial.hasWaitedInProcess || breakpoint === undefined || breakpoint.isJob) return undefined;
  const [heldPosition, secondPosition] = order;
  const isCompared = ({ service, isJob }: ObservedStatement): boolean =>
    service === breakpoint.service && !isJob;
  // A request that is paired with itself has only one serial run.
  const serial = listStatements(orders.at(heldPosition) ?? orders[0], heldPosition).filter(isCompared);
  const heldStatement = serial.filter(({ name }) => name === breakpoint.name).at(breakpoint.occurrence - 1);
  if (heldStatement === undefined) return undefined;

  const cameDuringHold = ({ turn, isAtBreakpoint }: ObservedStatement): boolean =>
    turn === secondPosition && !isAtBreakpoint;
  const fromHold = trial.sent
    .slice(trial.sent.findIndex(({ isAtBreakpoint }) => isAtBreakpoint))
    .filter((statement) => isCompared(statement) && !cameDuringHold(statement));
  return {
    isHeldAtRead: breakpoint.isRead,
    serialNames: serial.map(({ name }) => name),
    heldIndex: serial.indexOf(heldStatement),
    namesFromHold: fromHold.map(({ name }) => name),
  };
}
