/**
 * Finds the *deciding event* of a simulated failure: the event, such as the arrival of a message, after which the
 * failure is nearly certain. Reports and `replay --debug` point to the event.
 *
 * A future (evaluate/future.ts) *escapes* if it does not show the failure. Before the deciding event several futures
 * escape, and after it at most one does. A binary search over the events of the code under test finds that point.
 *
 * Two cases are special:
 * - If the failure shows in the logs, no client has to see it, so events may be lost until the end of the run. The
 *   search then needs only one future, which loses every event. If even that future fails, the damage is done.
 * - The futures of an external system lose nothing, and only stall its connections for a while (`hasOnlyStalls`). That
 *   is weaker evidence, so the event must pass two further tests (`isConfirmedUnderStalls`).
 */
import { UsageError, ignoreErrors } from '../../base/errors.ts';
import { INVARIANTS } from '../../history/external/background.ts';
import { problemKind } from '../../history/problem-kind.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { DecidingEvent } from '../../store/diagnosis.ts';
import type { Evaluator } from '../evaluate/evaluate.ts';
import { FUTURE_COUNT, WORST_FUTURE, type FuturePlan } from '../evaluate/future.ts';
import type { Witnessed } from '../evaluate/witness.ts';
import { ESCAPES_MAX, Futures } from './futures.ts';

/** If futures only stall connections, the deciding event must make at least this many more of them fail. */
const ADDED_FAILURES_MIN = 2;

interface FailureCounts {
  readonly before: number;
  readonly after: number;
}

/**
 * Returns the deciding event, with the number of futures that fail before and after it. Returns undefined if no single
 * event decides, or if the time is over. Rejects with the errors of the evaluator.
 *
 * @param failingRun the description of the scenario's run. Its `turns` are the events in which the code under test ran.
 */
export async function findDecidingEvent(
  scenario: Scenario,
  failingRun: Witnessed,
  evaluator: Evaluator,
  isTimeOver: () => boolean,
): Promise<DecidingEvent | undefined> {
  const { turns, wrongRead, hasOnlyStalls } = failingRun;
  const isEndless = isProblemInLogs(failingRun) && !hasOnlyStalls;
  const createFutures = ({ isSlow }: { isSlow: boolean }): Futures =>
    new Futures(evaluator.width, (kept, number) =>
      showsSameFailure(scenario, { kept, number, isEndless, isSlow, wrongRead }, failingRun, evaluator),
    );
  const futures = createFutures({ isSlow: false });
  const isCertainAfter = (keptEvents: number): Promise<boolean> =>
    isEndless ? futures.fails(keptEvents, WORST_FUTURE) : futures.isCertainAfter(keptEvents);

  const candidates = turns.map(({ number }) => number);
  const eventNumber = await findFirstCertainEvent(candidates, isCertainAfter, isTimeOver);
  if (eventNumber === undefined) return undefined;
  // Events that are not candidates, such as faults and timeouts, may have decided just before this event.
  if (await isCertainAfter(eventNumber - 1)) return undefined;

  const [{ sighting: eventDescription }, before, after] = await Promise.all([
    // This rerun describes the event and the code that handled it.
    evaluator.evaluate(scenario, { witness: eventNumber }),
    futures.countFailures(eventNumber - 1),
    futures.countFailures(eventNumber),
  ]);
  // With `isEndless`, the binary search has run only the worst future, so the other futures may still escape.
  if (FUTURE_COUNT - after > ESCAPES_MAX) return undefined;
  if (hasOnlyStalls) {
    const slowFutures = createFutures({ isSlow: true });
    if (!(await isConfirmedUnderStalls(eventNumber, { before, after }, slowFutures))) return undefined;
  }
  return eventDescription && { ...eventDescription, futures: { drawn: FUTURE_COUNT, before, after } };
}

async function findFirstCertainEvent(
  eventNumbers: readonly number[],
  isCertainAfter: (eventNumber: number) => Promise<boolean>,
  isTimeOver: () => boolean,
): Promise<number | undefined> {
  // The events before `low` are known to be uncertain, and the events after `high` to be certain.
  let low = 0;
  let high = eventNumbers.length - 1;
  while (low <= high) {
    if (isTimeOver()) return undefined;
    const middle = Math.floor((low + high) / 2);
    if (await isCertainAfter(eventNumbers[middle])) high = middle - 1;
    else low = middle + 1;
  }
  return eventNumbers.at(low);
}

/**
 * Rules out two ways in which an unrelated event can seem to decide if futures only stall connections:
 *
 * - Any statement uses up the stall of its connection, and so may turn a single future into a failure.
 * - From some event on, the stalls are simply too short to outlast a fault. Longer stalls then still escape.
 *
 * @param slowFutures the same futures with longer stalls
 */
async function isConfirmedUnderStalls(
  eventNumber: number,
  { before, after }: FailureCounts,
  slowFutures: Futures,
): Promise<boolean> {
  return after - before >= ADDED_FAILURES_MIN && slowFutures.isCertainAfter(eventNumber);
}

/** A problem that a client saw names an operation. A problem from the logs names a place in the code, or nothing. */
function isProblemInLogs({ small: { problem } }: Witnessed): boolean {
  const namesOperation = (problem.culprit ?? problem.operations?.at(0)) !== undefined;
  return problem.place !== undefined || !namesOperation;
}

async function showsSameFailure(
  scenario: Scenario,
  future: FuturePlan,
  { small: { checker, problem } }: Witnessed,
  evaluator: Evaluator,
): Promise<boolean> {
  // One checker judges all the invariants of an application, so there the same invariant must be violated.
  const isSameKind = (kind: string): boolean =>
    checker === INVARIANTS ? kind === `${checker}: ${problemKind(problem)}` : kind.startsWith(`${checker}: `);
  // If a future keeps the nodes from serving anything, the harness may report a UsageError. Such a future escapes.
  const outcome = await evaluator.evaluate(scenario, { future }).catch(ignoreErrors(UsageError));
  return outcome?.symptoms?.kinds.some(isSameKind) === true;
}
