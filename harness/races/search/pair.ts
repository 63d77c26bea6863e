/**
 * Races one pair of requests. An attempt has three steps:
 *
 * 1. The pair runs in both serial orders, which are the baseline.
 * 2. The pair runs in its interleavings.
 * 3. The serial orders run again. If they give other results than at first, the attempt is discarded, and a new one
 *    follows with more precautions, such as restarts.
 */
import type { Precautions, Trial } from '../execution/app-session.ts';
import { findMaskedConflict } from '../judge/repetition.ts';
import { isOk, listSerialSchedules } from '../observation/observation.ts';
import { planRacesWithDeferredJobs } from './deferred-jobs.ts';
import {
  type Interleaving,
  type InterleavingContext,
  identifyHold,
  planHolds,
  runInterleavings,
} from './interleavings.ts';
import { isHiddenByMutex } from './mutex.ts';
import { type Repetition, explainUnrepeated, repeatSerialRun } from './repeat.ts';
import { submitExperiment } from './submit.ts';

/** With restarts and the longest waits, neither a cache nor a late job can explain a difference between equal runs. */
const ALL_PRECAUTIONS: Precautions = { restarts: true, awaitsUnknownJobs: true };
/**
 * The precautions of each attempt, from the cheapest to the slowest. The second attempt is enough if a stray write of a
 * timer has disturbed the first attempt. The restarts of the later attempts empty the application's caches.
 */
const PRECAUTIONS_BY_ATTEMPT: readonly Precautions[] = [
  {},
  { awaitsSlowJobs: true },
  { restarts: true },
  ALL_PRECAUTIONS,
];

interface PairContext extends InterleavingContext {
  /** For each position: a run of that request alone. */
  readonly alone: readonly Trial[];
  /** The positions of the requests that need not succeed, because they were recorded on other starting data. */
  readonly optionalPositions: readonly number[];
}

/** The runs of an attempt with a sound baseline. */
interface PairRuns {
  readonly precautions: Precautions;
  /** The serial orders. The index of a run is the position of the request that comes first in it. */
  readonly orders: readonly Trial[];
  /** The serial orders when they ran again. Without an interleaving, they do not run again, and the list is empty. */
  readonly repeatedOrders: readonly Trial[];
  /** Further serial runs, in which background jobs waited for both requests (deferred-jobs.ts). */
  readonly deferredRuns: readonly Trial[];
  readonly interleavings: readonly Interleaving[];
}

type Attempt =
  | { readonly outcome: 'raced'; readonly runs: PairRuns }
  /** An optional request succeeds in neither serial order, so the pair does not fit the starting data. */
  | { readonly outcome: 'inapplicable' }
  /** `difference` is a phrase that says how two equal serial runs have differed. */
  | { readonly outcome: 'unrepeatable'; readonly difference: string };

/** Adds the results to the findings and the tally. Returns the pair's serial runs, or undefined if it was not raced. */
export async function tryPair(context: PairContext): Promise<readonly Trial[] | undefined> {
  const { session, tally, pair } = context;
  const attempt = await attemptUntilRepeatable(context);
  if (attempt.outcome === 'inapplicable') {
    tally.dropPair(pair);
    return undefined;
  }
  if (attempt.outcome === 'unrepeatable') {
    const subject = `${pair.join(' and ')} do not repeat one after the other`;
    tally.markUnknown(pair, explainUnrepeated(session, subject, attempt.difference));
    return undefined;
  }
  await submitRuns(attempt.runs, context);
  const reached = attempt.runs.interleavings.filter(({ trial }) => trial.breakpointResult === 'reached');
  tally.finishPair(pair, reached.length);
  checkFailedHolds(attempt.runs, context);
  if (isHiddenByMutex(reached, attempt.runs.orders)) reportMutex(context);
  return [...attempt.runs.orders, ...attempt.runs.deferredRuns];
}

async function attemptUntilRepeatable(context: PairContext): Promise<Attempt> {
  // An application that runs inside the user's tests cannot be restarted.
  const isPossible = ({ restarts }: Precautions): boolean => !(restarts && context.session.isInTests);
  const [cheapest, ...slower] = PRECAUTIONS_BY_ATTEMPT.filter(isPossible);
  let attempt = await attemptPair(cheapest, context);
  for (const precautions of slower) {
    if (attempt.outcome !== 'unrepeatable') break;
    attempt = await attemptPair(precautions, context);
  }
  return attempt;
}

async function attemptPair(precautions: Precautions, context: PairContext): Promise<Attempt> {
  const { session, planner, pair } = context;
  const orders: Trial[] = [];
  for (const schedule of listSerialSchedules(pair))
    orders.push(await session.run(pair, schedule, precautions));
  const changedOutcome = describeChangedOutcome(orders, context);
  if (changedOutcome !== undefined) return { outcome: 'unrepeatable', difference: changedOutcome };
  const neverSucceeds = (position: number): boolean =>
    !orders.some(({ outcomes }) => isOk(outcomes[position]));
  if (context.optionalPositions.some(neverSucceeds)) return { outcome: 'inapplicable' };

  const deferred = await planRacesWithDeferredJobs(session, orders, precautions, planner);
  const plans = [...planHolds(orders, planner), ...deferred.plans];
  const interleavings = await runInterleavings(plans, orders, precautions, context);

  const repeatedOrders: Trial[] = [];
  if (interleavings.length > 0)
    for (const first of orders.keys()) {
      const { difference, run } = await repeatOrder(orders, first, precautions, context);
      if (difference !== undefined) return { outcome: 'unrepeatable', difference };
      repeatedOrders.push(run);
    }
  const runs = { precautions, orders, repeatedOrders, deferredRuns: deferred.runs, interleavings };
  return { outcome: 'raced', runs };
}

/** The first request of a serial order must end as it does alone. Returns undefined if that is so in each order. */
function describeChangedOutcome(orders: readonly Trial[], { pair, alone }: PairContext): string | undefined {
  for (const [first, { outcomes }] of orders.entries())
    if (outcomes[first].type !== alone[first].outcomes[0].type)
      return `${pair[first]} did not end as at first (${outcomes[first].message ?? 'it succeeded'})`;
  return undefined;
}

/** Runs `orders[first]` again. That also teaches the profile which values vary, and what a refused request writes. */
async function repeatOrder(
  orders: readonly Trial[],
  first: number,
  precautions: Precautions,
  { session, pair, alone }: PairContext,
): Promise<Repetition> {
  const schedule = listSerialSchedules(pair)[first];
  const options = { isCacheRuledOut: precautions === ALL_PRECAUTIONS };
  const repetition = await repeatSerialRun(session, orders[first], schedule, precautions, options);
  if (repetition.difference === undefined) session.profile.bookkeeping.learnRefusal(orders[first], alone);
  return repetition;
}

/** Passes the runs to the judge. That includes the serial orders, which can violate an invariant too. */
async function submitRuns(
  { precautions, orders, interleavings }: PairRuns,
  context: PairContext,
): Promise<void> {
  const { findings, pair, alone } = context;
  if (interleavings.length > 0) checkMaskedConflict(orders, context);
  for (const [first, schedule] of listSerialSchedules(pair).entries())
    findings.suspicions.add({ schedule, precautions, trial: orders[first], orders, alone });
  for (const interleaving of interleavings)
    await submitExperiment({ ...interleaving, precautions, orders, alone }, context);
}

/** Makes the verdict unknown if both requests write a value that is left out of comparisons, such as a random PIN. */
function checkMaskedConflict(orders: readonly Trial[], { session, tally, pair, alone }: PairContext): void {
  const masked = findMaskedConflict({ orders, alone }, session.profile);
  if (masked === undefined) return;
  tally.markUnknown(
    pair,
    `${pair.join(' and ')} both write \`${masked}\`, which differs between equal runs, so a race over it would ` +
      `not show. Make it repeat in tests, or add ignore: ['${masked}'] to the target`,
  );
}

function reportMutex({ session, tally, pair }: PairContext): void {
  const remedy = session.isInTests
    ? "Turn it off in tests, give the pool a second connection, or add the route to the target's ignore"
    : 'Use two instances, and send each request to the instance that it is given';
  tally.markUnknown(
    pair,
    `${pair.join(' and ')} never overlapped, because a mutex or a pool inside one process kept them apart. ${remedy}`,
  );
}

/** Makes the verdict unknown if a hold before a write has not worked, because a race at that write is then untested. */
function checkFailedHolds(
  { interleavings, repeatedOrders }: PairRuns,
  { planner, tally, pair }: PairContext,
): void {
  // A write that came in the serial orders, and again in their repetition, is expected in a race too. If it is missing
  // there, the request sends it "only sometimes". Other misses are harmless: a rare cleanup is not in the repetition,
  // and a hold inside a conditional write is missed whenever the condition is false.
  const expectedHolds = planHolds(repeatedOrders, planner)
    .filter(({ breakpoint }) => !breakpoint?.isInside)
    .map(identifyHold);
  const names = pair.join(' and ');
  for (const { schedule, trial } of interleavings) {
    // A cache may spare a request any read.
    if (schedule.breakpoint?.isRead) continue;
    if (trial.breakpointResult === 'queued')
      tally.markUnknown(
        pair,
        `${names} share one connection or a mutex, so one cannot be held while the other runs. Use two instances`,
      );
    else if (trial.breakpointResult === 'missed' && expectedHolds.includes(identifyHold(schedule)))
      tally.markUnknown(
        pair,
        `${names} could not be held before a write that comes only sometimes. A cache is the usual cause; turn it off`,
      );
  }
}
