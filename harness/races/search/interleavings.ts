/**
 * Plans and runs the interleavings of a pair. A quick search runs only a few of them, so that a slow application does
 * not use up the budget on its first pairs. The tally records which pairs were shortened, for a later run.
 */
import assert from 'node:assert/strict';
import type { Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-plan.ts';
import { otherPosition } from '../judge/evidence.ts';
import { listEarlierBreakpoints } from '../planning/breakpoints.ts';
import type { HoldPlanner } from '../planning/holds.ts';
import { type Pair, toRequestsKey } from '../planning/starting-state.ts';
import type { AppProfile } from '../profile/profile.ts';
import { runToBreakpoint } from './reach-breakpoint.ts';
import type { StateContext } from './submit.ts';

/** In a quick search, each request is held in at most so many places. More would leave less time for other pairs. */
const QUICK_HOLDS_PER_REQUEST = 4;
/** The limit for a whole pair in a quick search, including the holds that are added for a shared connection. */
const QUICK_HOLDS_PER_PAIR = 12;

export interface InterleavingContext extends StateContext {
  readonly planner: HoldPlanner;
  readonly pair: Pair;
  readonly isQuick: boolean;
}

export interface Interleaving {
  readonly schedule: TrialPlan;
  readonly trial: Trial;
}

export function planHolds(orders: readonly Trial[], planner: HoldPlanner): TrialPlan[] {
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

/** Returns a key that is equal for plans that hold the same request at the same statement. */
export function identifyHold({ order, breakpoint }: TrialPlan): string {
  return JSON.stringify([order, breakpoint]);
}

/**
 * Runs the plans, or in a quick search a selection of them.
 *
 * Inside the user's tests, both requests go to one process, and may share one database connection. The second request
 * then queues behind the held statement, and after the hold the requests alternate on the connection. Such a run still
 * counts as an interleaving. To vary how they alternate, the request is then also held before its earlier statements.
 */
export async function runInterleavings(
  plans: readonly TrialPlan[],
  orders: readonly Trial[],
  precautions: Precautions,
  { session, tally, pair, isQuick }: InterleavingContext,
): Promise<Interleaving[]> {
  const worklist = isQuick ? pickLikeliest(plans) : [...plans];
  if (worklist.length < plans.length) tally.shortenedPairs.add(toRequestsKey(pair));

  const interleavings: Interleaving[] = [];
  // The loop also visits the plans that it appends.
  for (const plan of worklist) {
    const trial = await runToBreakpoint(session, pair, plan, precautions);
    const sharesConnection = session.isInTests && trial.breakpointResult === 'queued';
    if (!sharesConnection) {
      interleavings.push({ schedule: plan, trial });
      continue;
    }
    // With `mayQueue`, a rerun of this schedule counts as reached too.
    const schedule = { ...plan, mayQueue: true };
    interleavings.push({ schedule, trial: { ...trial, breakpointResult: 'reached' } });

    const earlierHolds = planEarlierHolds(schedule, orders, worklist, session.profile);
    const freeSlots = Math.max(0, QUICK_HOLDS_PER_PAIR - worklist.length);
    const addedHolds = isQuick ? earlierHolds.slice(0, freeSlots) : earlierHolds;
    if (addedHolds.length < earlierHolds.length) tally.shortenedPairs.add(toRequestsKey(pair));
    worklist.push(...addedHolds);
  }
  return interleavings;
}

/**
 * Picks holds that are spread over the writes of each request: near the start, halfway, and near the end. The request's
 * other holds fill the remaining slots in their given order.
 */
function pickLikeliest(plans: readonly TrialPlan[]): TrialPlan[] {
  const plansByHeldRequest = Map.groupBy(plans, ({ order }) => order[0]);
  return [...plansByHeldRequest.values()].flatMap((requestPlans) => {
    const atWrites = requestPlans.filter(({ breakpoint }) => breakpoint?.isRead === false);
    const first = atWrites.at(0);
    const halfway = atWrites.at(Math.floor(atWrites.length / 2));
    // In a transaction, the last hold is before the COMMIT, so this hold is before the last real write. Without a
    // transaction, it is one write earlier, which is still near the end.
    const secondToLast = atWrites.at(-2);
    const preferred = [first, halfway, secondToLast].filter((plan) => plan !== undefined);
    return [...new Set([...preferred, ...requestPlans])].slice(0, QUICK_HOLDS_PER_REQUEST);
  });
}

/** Returns copies of the plan that hold the same request at an earlier statement, and are not in `knownPlans` yet. */
function planEarlierHolds(
  plan: TrialPlan,
  orders: readonly Trial[],
  knownPlans: readonly TrialPlan[],
  profile: AppProfile,
): TrialPlan[] {
  assert(plan.breakpoint !== undefined, 'an interleaving has a breakpoint');
  const [held] = plan.order;
  const knownHolds = new Set(knownPlans.map(identifyHold));
  // A request that is paired with itself has only one serial order.
  const order = orders.at(held) ?? orders[0];
  return listEarlierBreakpoints(order, held, plan.breakpoint, profile)
    .map((breakpoint) => ({ ...plan, breakpoint }))
    .filter((earlierPlan) => !knownHolds.has(identifyHold(earlierPlan)));
}
