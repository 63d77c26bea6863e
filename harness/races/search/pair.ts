/**
 * Races one pair of requests, for state-search.ts. The pair first runs in its *serial orders*: one request after the
 * other, both ways round. Their statements show where a request is worth holding. Each such place gives one
 * *interleaving*: the request is paused before that statement while the other request runs.
 *
 * The serial orders are the baseline for judging the interleavings, so they run again afterwards. If they then give
 * different results, the baseline is worthless, and the whole pair is tried again with more precautions.
 */
import type { Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-plan.ts';
import { otherPosition } from '../judge/evidence.ts';
import { findMaskedConflict } from '../judge/repetition.ts';
import { isOk, listSerialSchedules } from '../observation/observation.ts';
import { listEarlierBreakpoints } from '../planning/breakpoints.ts';
import type { HoldPlanner } from '../planning/holds.ts';
import { type Pair, toRequestsKey } from '../planning/starting-state.ts';
import { planRacesWithDeferredJobs } from './job-orders.ts';
import { hasOnlyQueued } from './queueing.ts';
import { repeatSerialRun, runToBreakpoint } from './repeat.ts';
import { type StateContext, submitExperiment } from './submit.ts';

/**
 * The precautions of each attempt, from the cheapest to the slowest. The second attempt is enough if a stray write of a
 * timer has disturbed the first attempt. The restarts of the later attempts empty the application's caches.
 */
const ATTEMPTS: readonly Precautions[] = [
  {},
  { isCareful: true },
  { restarts: true },
  { restarts: true, isPatient: true },
];
/** In a quick search, each request is held in at most so many places. More would leave less time for other pairs. */
const QUICK_HOLDS_PER_REQUEST = 4;
/** The limit for a whole pair in a quick search, including the holds that are added for a shared connection. */
const QUICK_HOLDS_PER_PAIR = 12;

interface PairContext extends StateContext {
  readonly planner: HoldPlanner;
  readonly pair: Pair;
  /** For each position in the pair: a run of that request alone. */
  readonly alone: readonly Trial[];
  /** The positions of the requests that need not succeed. If such a request never succeeds, the pair is left out. */
  readonly optionalPositions: readonly number[];
  /** Whether to try only the likeliest interleavings. */
  readonly isQuick: boolean;
}

interface Interleaving {
  readonly schedule: TrialPlan;
  readonly trial: Trial;
}

/** Either the serial runs, or a phrase that says how two equal serial runs have differed. */
type SerialResult = { readonly runs: readonly Trial[] } | { readonly difference: string };

/**
 * Adds the results to the findings and the tally. Returns the pair's serial runs, or none if it could not be tested.
 */
export async function tryPair(context: PairContext): Promise<readonly Trial[]> {
  const { session, tally, pair } = context;
  // An application that runs inside the user's tests cannot be restarted.
  const attempts = session.isInTests ? ATTEMPTS.filter(({ restarts }) => !restarts) : ATTEMPTS;
  let lastDifference = '';
  for (const precautions of attempts) {
    const result = await attemptPair(precautions, context);
    if ('runs' in result) return result.runs;
    lastDifference = result.difference;
  }
  tally.markUnknown(
    pair,
    session.explainUnrepeated(`${pair.join(' and ')} do not repeat one after the other`, lastDifference),
  );
  return [];
}

async function attemptPair(precautions: Precautions, context: PairContext): Promise<SerialResult> {
  const { session, findings, tally, planner, pair, alone, optionalPositions } = context;
  const serialSchedules = listSerialSchedules(pair);
  const orders: Trial[] = [];
  for (const schedule of serialSchedules) orders.push(await session.run(pair, schedule, precautions));
  const difference = describeChangedOutcome(orders, context);
  if (difference !== undefined) return { difference };
  const neverSucceeds = (position: number): boolean =>
    !orders.some(({ outcomes }) => isOk(outcomes[position]));
  if (optionalPositions.some(neverSucceeds)) {
    tally.dropPair(pair);
    return { runs: [] };
  }

  const deferred = await planRacesWithDeferredJobs(session, orders, precautions, planner);
  const plans = [...planHolds(orders, planner), ...deferred.plans];
  const chosenPlans = context.isQuick ? pickLikeliest(plans) : plans;
  if (chosenPlans.length < plans.length) tally.shortenedPairs.add(toRequestsKey(pair));
  const interleavings = await runInterleavings(chosenPlans, orders, precautions, context);
  const repeated = interleavings.length > 0 ? await repeatOrders(orders, precautions, context) : { runs: [] };
  if ('difference' in repeated) return repeated;
  if (interleavings.length > 0) noteMaskedConflict(orders, context);

  for (const [index, trial] of orders.entries())
    findings.add({ schedule: serialSchedules[index], precautions, trial, orders, alone });
  for (const interleaving of interleavings)
    await submitExperiment({ ...interleaving, precautions, orders, alone }, context);
  const reached = interleavings.filter(({ trial }) => trial.hold === 'reached');
  const isQueued = reached.every(({ schedule, trial }) => hasOnlyQueued(schedule, trial, session.profile));
  tally.finishPair(pair, reached.length, isQueued);
  noteFailedHolds(interleavings, planHolds(repeated.runs, planner), context);
  return { runs: [...orders, ...deferred.runs] };
}

/** The first request of a serial order must end as it does alone. Returns undefined if that holds for each order. */
function describeChangedOutcome(orders: readonly Trial[], { pair, alone }: PairContext): string | undefined {
  for (const [first, { outcomes }] of orders.entries())
    if (outcomes[first].type !== alone[first].outcomes[0].type)
      return `${pair[first]} did not end as at first (${outcomes[first].message ?? 'it succeeded'})`;
  return undefined;
}

/** @param orders the serial runs. The index of a run is the position of the request that comes first in it. */
function planHolds(orders: readonly Trial[], planner: HoldPlanner): TrialPlan[] {
  return orders.flatMap((_, held) => {
    // The planner expects the run that begins with the held request first.
    const breakpoints = planner.listHolds(held === 0 ? orders : orders.toReversed(), held);
    return breakpoints.map((breakpoint) => ({
      order: [held, otherPosition(held)],
      breakpoint,
      serialRuns: orders,
    }));
  });
}

/** Most races show when a request is held before its first conflicting write, halfway, or before its last write. */
function pickLikeliest(plans: readonly TrialPlan[]): TrialPlan[] {
  const plansByHeldRequest = Map.groupBy(plans, ({ order }) => order[0]);
  return [...plansByHeldRequest.values()].flatMap((requestPlans) => {
    const atWrites = requestPlans.filter(({ breakpoint }) => breakpoint?.isRead === false);
    const atFirstWrite = atWrites.at(0);
    const halfway = atWrites.at(Math.floor(atWrites.length / 2));
    // In a transaction, the very last hold is before the COMMIT.
    const atLastWrite = atWrites.at(-2);
    const preferred = [atFirstWrite, halfway, atLastWrite].filter((plan) => plan !== undefined);
    return [...new Set([...preferred, ...requestPlans])].slice(0, QUICK_HOLDS_PER_REQUEST);
  });
}

/**
 * Runs each plan. Inside the user's tests, both requests go to one process, and may share one database connection. The
 * second request then queues behind the held statement, and afterwards the requests take turns on the connection. Such
 * a run counts as an interleaving, and the first request is also held before its earlier statements to vary the turns.
 */
async function runInterleavings(
  initialPlans: readonly TrialPlan[],
  orders: readonly Trial[],
  precautions: Precautions,
  { session, tally, pair, isQuick }: PairContext,
): Promise<Interleaving[]> {
  const interleavings: Interleaving[] = [];
  // The loop also visits the plans that it appends.
  const plans = [...initialPlans];
  for (const plan of plans) {
    const trial = await runToBreakpoint(session, pair, plan, precautions);
    const sharesConnection = session.isInTests && trial.hold === 'queued';
    if (!sharesConnection || plan.breakpoint === undefined) {
      interleavings.push({ schedule: plan, trial });
      continue;
    }
    tally.note(
      'Some requests share one connection or a mutex, so they were raced only in the orders that this allows.',
    );
    const schedule = { ...plan, mayQueue: true };
    interleavings.push({ schedule, trial: { ...trial, hold: 'reached' } });
    const [held] = plan.order;
    const plannedHolds = new Set(plans.map(identifyHold));
    const earlierPlans = listEarlierBreakpoints(orders[held], held, plan.breakpoint, session.profile)
      .map((breakpoint) => ({ ...schedule, breakpoint }))
      .filter((earlierPlan) => !plannedHolds.has(identifyHold(earlierPlan)));
    const freeSlots = isQuick ? Math.max(0, QUICK_HOLDS_PER_PAIR - plans.length) : Infinity;
    if (earlierPlans.length > freeSlots) tally.shortenedPairs.add(toRequestsKey(pair));
    plans.push(...earlierPlans.slice(0, freeSlots));
  }
  return interleavings;
}

/** Runs the serial orders again. That also teaches the profile which values vary, and what a refused request writes. */
async function repeatOrders(
  orders: readonly Trial[],
  precautions: Precautions,
  { session, pair, alone }: PairContext,
): Promise<SerialResult> {
  // Only the last attempt is patient. It also restarts the instances, so no cache can explain a difference there.
  const options = { isCacheRuledOut: precautions.isPatient === true };
  const runs: Trial[] = [];
  for (const [index, schedule] of listSerialSchedules(pair).entries()) {
    const { difference, run } = await repeatSerialRun(session, orders[index], schedule, precautions, options);
    if (difference !== undefined) return { difference };
    runs.push(run);
    session.profile.bookkeeping.learnRefusal(orders[index], alone);
  }
  return { runs };
}

/** Makes the verdict unknown if both requests write a value that is left out of comparisons, such as a random PIN. */
function noteMaskedConflict(orders: readonly Trial[], { session, tally, pair, alone }: PairContext): void {
  const masked = findMaskedConflict({ orders, alone }, session.profile);
  if (masked === undefined) return;
  tally.markUnknown(
    pair,
    `${pair.join(' and ')} both write \`${masked}\`, which differs between equal runs, so a race over it would ` +
      `not show. Make it repeat in tests, or add ignore: ['${masked}'] to the target`,
  );
}

/**
 * Makes the verdict unknown if a request could not be held before one of its regular writes. Other missed holds are
 * harmless: a cache may spare a read, a cleanup runs only now and then, and a conditional write need not write.
 *
 * @param replanned the plans that follow from the repeated serial runs. A write is regular if it is planned there too.
 */
function noteFailedHolds(
  interleavings: readonly Interleaving[],
  replanned: readonly TrialPlan[],
  { tally, pair }: PairContext,
): void {
  const regularHolds = replanned.filter(({ breakpoint }) => !breakpoint?.isInside).map(identifyHold);
  const names = pair.join(' and ');
  for (const { schedule, trial } of interleavings) {
    if (schedule.breakpoint?.isRead) continue;
    if (trial.hold === 'queued')
      tally.markUnknown(
        pair,
        `${names} share one connection or a mutex, so one cannot be held while the other runs. Use two instances`,
      );
    else if (trial.hold === 'missed' && regularHolds.includes(identifyHold(schedule)))
      tally.markUnknown(
        pair,
        `${names} could not be held before a write that comes only sometimes. A cache is the usual cause; turn it off`,
      );
  }
}

/** Returns a key that is equal for plans that hold the same request at the same statement. */
function identifyHold({ order, breakpoint }: TrialPlan): string {
  return JSON.stringify([order, breakpoint]);
}
