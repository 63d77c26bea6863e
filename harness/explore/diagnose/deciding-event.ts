/**
 * Finds the *deciding event* of a simulated failure: the event, such as the arrival of a message, after which the
 * failure is nearly certain. diagnose.ts calls this with a shrunk run. Reports and `replay --debug` point to the event.
 *
 * The simulator can repeat a run up to any event, and then continue in one of several *futures*, in which other
 * messages, timers and disk operations are lost or delayed (evaluate/future.ts). A future *escapes* if it does not show
 * the failure. Before the deciding event several futures escape, and after it at most one does. A binary search over
 * the *turns*, which are the events in which the code under test ran, finds that point.
 *
 * The futures of an application lose nothing, and only stall its connections for a while (`hasOnlyStalls`).
 */
import { getOrInsert } from '../../base/collections.ts';
import { UsageError, ignoreErrors } from '../../base/errors.ts';
import { INVARIANTS } from '../../history/external/background.ts';
import { problemKind } from '../../history/problem-kind.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import type { Certain } from '../../store/diagnosis.ts';
import type { Evaluator } from '../evaluate/evaluate.ts';
import { FUTURE_COUNT, WORST_FUTURE, type FuturePlan } from '../evaluate/future.ts';
import type { Witnessed } from '../evaluate/witness.ts';

/** The failure counts as certain after an event if no more than this many futures escape it. */
const ESCAPES_MAX = 1;
/**
 * In an application, the event must make at least this many more futures fail. Any statement uses up the stall of its
 * connection, and so may change a single future without having anything to do with the bug.
 */
const ADDED_FAILURES_MIN = 2;

/**
 * Returns the deciding event, with the number of futures that fail before and after it. Returns undefined if no single
 * event decides, or if the time is over. Rejects with the errors of the evaluator.
 *
 * @param failingRun the description of the scenario's run, with its problem and its turns
 */
export async function findDecidingEvent(
  scenario: Scenario,
  failingRun: Witnessed,
  evaluator: Evaluator,
  isTimeOver: () => boolean,
): Promise<Certain | undefined> {
  const { turns, wrongRead, hasOnlyStalls } = failingRun;
  // The disturbances of a future normally end in time for a client to see the damage. A problem in the logs needs no
  // client, so they can be endless. The future that disturbs everything then tells alone whether the damage is done.
  const isEndless = isProblemInLogs(failingRun) && !hasOnlyStalls;
  const createFutures = ({ isSlow }: { isSlow: boolean }): Futures =>
    new Futures(evaluator.width, (kept, number) =>
      showsSameFailure(scenario, { kept, number, isEndless, isSlow, wrongRead }, failingRun, evaluator),
    );
  const futures = createFutures({ isSlow: false });
  const isCertainAfter = (keptEvents: number): Promise<boolean> =>
    isEndless ? futures.fails(keptEvents, WORST_FUTURE) : futures.isCertainAfter(keptEvents);

  let lastUncertainIndex = -1;
  let firstCertainIndex = turns.length;
  while (firstCertainIndex - lastUncertainIndex > 1) {
    if (isTimeOver()) return undefined;
    const middle = Math.floor((lastUncertainIndex + firstCertainIndex) / 2);
    if (await isCertainAfter(turns[middle].number)) firstCertainIndex = middle;
    else lastUncertainIndex = middle;
  }
  const eventNumber = turns.at(firstCertainIndex)?.number;
  // Other events lie between two turns, such as faults and timeouts. One of them may have decided just before the turn.
  if (eventNumber === undefined || (await isCertainAfter(eventNumber - 1))) return undefined;

  const [{ sighting }, failuresBefore, failuresAfter] = await Promise.all([
    // This rerun describes the event and the code that handled it.
    evaluator.evaluate(scenario, { witness: eventNumber }),
    futures.countFailures(eventNumber - 1),
    futures.countFailures(eventNumber),
  ]);
  if (FUTURE_COUNT - failuresAfter > ESCAPES_MAX) return undefined;
  if (hasOnlyStalls) {
    if (failuresAfter - failuresBefore < ADDED_FAILURES_MIN) return undefined;
    // From some unrelated event on, the remaining stalls are too short to outlast a fault. Longer stalls still escape.
    if (!(await createFutures({ isSlow: true }).isCertainAfter(eventNumber))) return undefined;
  }
  return (
    sighting && {
      ...sighting,
      futures: { drawn: FUTURE_COUNT, before: failuresBefore, after: failuresAfter },
    }
  );
}

/** Whether the problem points to a place in the code or to no operation, so that it was not a client that saw it. */
function isProblemInLogs({ small: { problem } }: Witnessed): boolean {
  const namesOperation = (problem.culprit ?? problem.operations?.at(0)) !== undefined;
  return problem.place !== undefined || !namesOperation;
}

/** Runs the scenario with this future, and tells whether the check that failed originally fails again. */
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

/** Repeats the first `keptEvents` events of the run, continues with this future, and tells whether the run fails. */
type RunFuture = (keptEvents: number, futureNumber: number) => Promise<boolean>;

/** Runs futures on demand: each at most once from each event, and no more of them than an answer needs. */
class Futures {
  readonly #concurrency: number;
  readonly #runFuture: RunFuture;
  /** The results of `#runFuture`, by its two arguments. */
  readonly #results = new Map<string, Promise<boolean>>();
  /** The numbers of the futures. A future that has escaped comes first, because it is likely to escape again. */
  #order = [...Array(FUTURE_COUNT).keys()];

  constructor(concurrency: number, runFuture: RunFuture) {
    this.#concurrency = concurrency;
    this.#runFuture = runFuture;
  }

  /** Whether nearly all futures fail. Stops as soon as too many have escaped. */
  async isCertainAfter(keptEvents: number): Promise<boolean> {
    const untried = [...this.#order];
    const escaped: number[] = [];
    const work = async (): Promise<void> => {
      while (escaped.length <= ESCAPES_MAX) {
        const futureNumber = untried.shift();
        if (futureNumber === undefined) return;
        if (!(await this.fails(keptEvents, futureNumber))) escaped.push(futureNumber);
      }
    };
    await Promise.all(Array.from({ length: this.#concurrency }, work));
    this.#order = [...new Set([...escaped, ...this.#order])];
    return escaped.length <= ESCAPES_MAX;
  }

  async countFailures(keptEvents: number): Promise<number> {
    const results = await Promise.all(
      this.#order.map((futureNumber) => this.fails(keptEvents, futureNumber)),
    );
    return results.filter(Boolean).length;
  }

  fails(keptEvents: number, futureNumber: number): Promise<boolean> {
    const key = `${keptEvents} ${futureNumber}`;
    return getOrInsert(this.#results, key, () => this.#runFuture(keptEvents, futureNumber));
  }
}
