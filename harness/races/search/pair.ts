/**
 * Tries one pair. Its serial orders run before and after its schedules. If they do not repeat, the schedules have been
 * compared with nothing, so the pair is tried again with more precautions.
 */
import type { Precautions, Trial } from '../execution/app-session.ts';
import type { TrialPlan } from '../execution/trial-runner.ts';
import { findMaskedConflict } from '../judge/repetition.ts';
import { isOk, listOrders } from '../observation/observation.ts';
import { listEarlier } from '../planning/breakpoints.ts';
import type { HoldPlanner } from '../planning/holds.ts';
import { type Pair, namePair } from '../planning/starting-state.ts';
import { planBetween } from './job-orders.ts';
import { hasOnlyQueued } from './queueing.ts';
import { repeat, runToBreakpoint } from './repeat.ts';
import { type StateContext, submit } from './submit.ts';

/** The second is cheap, and enough if a single write of a timer has spoilt the first. */
const ATTEMPTS: readonly Precautions[] = [
  {},
  { isCareful: true },
  { restarts: true },
  { restarts: true, isPatient: true },
];
/** For each request that is held. */
const QUICK_SCHEDULES = 4;
const OBSTACLES = {
  queued: 'share one connection or a mutex, so one cannot be held while the other runs. Use two instances',
  missed:
    'could not be held before a write that comes only sometimes. A cache is the usual cause; turn it off',
};

interface PairContext extends StateContext {
  readonly planner: HoldPlanner;
  readonly pair: Pair;
  readonly alone: readonly Trial[];
  /** The positions of the requests that need not succeed. If such a request never does, the pair is left out. */
  readonly optional: readonly number[];
  /** See `StateTask.isQuick`. */
  readonly isQuick: boolean;
}

interface Held {
  readonly schedule: TrialPlan;
  readonly trial: Trial;
}

const identify = ({ order, breakpoint }: TrialPlan): string => JSON.stringify([order, breakpoint]);

/** Returns the serial runs, or none if the pair could not be tested. */
export async function tryPair(context: PairContext): Promise<readonly Trial[]> {
  const { session, tally, pair } = context;
  let difference = '';
  for (const precautions of session.isInTests ? ATTEMPTS.filter(({ restarts }) => !restarts) : ATTEMPTS) {
    const result = await attempt(precautions, context);
    if (typeof result !== 'string') return result;
    difference = result;
  }
  tally.markUnknown(
    pair,
    session.explainUnrepeated(`${pair.join(' and ')} do not repeat one after the other`, difference),
  );
  return [];
}

/** Returns how the serial runs differ, if they do. */
async function attempt(precautions: Precautions, context: PairContext): Promise<string | Trial[]> {
  const { session, findings, tally, planner, pair, alone, optional } = context;
  const serial = listOrders(pair);
  const orders: Trial[] = [];
  for (const schedule of serial) orders.push(await session.run(pair, schedule, precautions));
  for (const [first, { outcomes }] of orders.entries())
    if (outcomes[first].type !== alone[first].outcomes[0].type)
      return `${pair[first]} did not end as at first (${outcomes[first].message ?? 'it succeeded'})`;
  if (optional.some((position) => !orders.some(({ outcomes }) => isOk(outcomes[position])))) {
    tally.drop(pair);
    return [];
  }

  const between = await planBetween(session, orders, precautions, planner);
  const plans = [...planHolds(orders, planner), ...between.plans];
  const chosen = context.isQuick ? pickLikeliest(plans) : plans;
  if (chosen.length < plans.length) tally.shortened.add(namePair(pair));
  const held = await runSchedules(chosen, orders, precautions, context);
  const repetitions: Trial[] = [];
  for (const [at, schedule] of held.length > 0 ? serial.entries() : []) {
    const { difference, run } = await repeat(
      session,
      orders[at],
      schedule,
      precautions,
      precautions.isPatient,
    );
    if (difference !== undefined) return difference;
    repetitions.push(run);
    session.profile.bookkeeping.learnRefusal(orders[at], alone);
  }
  const masked = held.length > 0 ? findMaskedConflict({ orders, alone }, session.profile) : undefined;
  if (masked !== undefined)
    tally.markUnknown(
      pair,
      `${pair.join(' and ')} both write \`${masked}\`, which differs between equal runs, so a race over it would ` +
        `not show. Make it repeat in tests, or add ignore: ['${masked}'] to the target`,
    );

  for (const [at, trial] of orders.entries())
    findings.add({ schedule: serial[at], precautions, trial, orders, alone });
  for (const run of held) await submit({ ...run, precautions, orders, alone }, context);
  const reached = held.filter(({ trial }) => trial.hold === 'reached');
  const isQueued = reached.every(({ schedule, trial }) => hasOnlyQueued(schedule, trial, session.profile));
  tally.finish(pair, reached.length, isQueued);
  noteGaps(held, planHolds(repetitions, planner), context);
  return [...orders, ...between.runs];
}

/**
 * Not every miss leaves a gap. A cleanup may come only now and then, and a statement that may write need not.
 *
 * @param replanned the schedules that the repetitions of the serial runs give
 */
function noteGaps(
  held: readonly Held[],
  replanned: readonly TrialPlan[],
  { tally, pair }: PairContext,
): void {
  const lasting = replanned.filter(({ breakpoint }) => !breakpoint?.isInside).map(identify);
  for (const {
    schedule,
    trial: { hold },
  } of held.filter((run) => !run.schedule.breakpoint?.isRead)) {
    const isMissed = hold === 'missed' && lasting.includes(identify(schedule));
    if (hold === 'queued' || isMissed) tally.markUnknown(pair, `${pair.join(' and ')} ${OBSTACLES[hold]}`);
  }
}

/**
 * Tests have no second instance for requests that share a connection. There, the first request is also held before its
 * earlier statements. The second queues behind it, and from then on the two take turns on that connection.
 */
async function runSchedules(
  plans: TrialPlan[],
  orders: readonly Trial[],
  precautions: Precautions,
  { session, tally, pair, isQuick }: PairContext,
): Promise<Held[]> {
  const held: Held[] = [];
  for (const plan of plans) {
    const trial = await runToBreakpoint(session, pair, plan, precautions);
    const takesTurns = session.isInTests && trial.hold === 'queued';
    if (!takesTurns || plan.breakpoint === undefined) {
      held.push({ schedule: plan, trial });
      continue;
    }
    tally.note(
      'Some requests share one connection or a mutex, so they were raced only in the orders that this allows.',
    );
    const schedule = { ...plan, mayQueue: true };
    held.push({ schedule, trial: { ...trial, hold: 'reached' } });
    const [first] = plan.order;
    const earlier = listEarlier(orders[first], first, plan.breakpoint, session.profile).map((breakpoint) => ({
      ...schedule,
      breakpoint,
    }));
    const untried = earlier.filter((further) => !plans.map(identify).includes(identify(further)));
    const room = isQuick ? Math.max(0, 3 * QUICK_SCHEDULES - plans.length) : Infinity;
    if (untried.length > room) tally.shortened.add(namePair(pair));
    plans.push(...untried.slice(0, room));
  }
  return held;
}

/** Most races show when a request is held before its first write that conflicts, its last, or halfway. */
function pickLikeliest(plans: readonly TrialPlan[]): TrialPlan[] {
  return [...Map.groupBy(plans, ({ order }) => order[0]).values()].flatMap((ofRequest) => {
    const atWrites = ofRequest.filter(({ breakpoint }) => breakpoint?.isRead === false);
    const spread = [atWrites.at(0), atWrites.at(Math.floor(atWrites.length / 2)), atWrites.at(-2)];
    return [...new Set([...spread, ...ofRequest])].flatMap((plan) => plan ?? []).slice(0, QUICK_SCHEDULES);
  });
}

function planHolds(orders: readonly Trial[], planner: HoldPlanner): TrialPlan[] {
  return orders.flatMap((_, first) =>
    planner
      .listHolds(first === 0 ? orders : orders.toReversed(), first)
      .map((breakpoint) => ({ order: [first, 1 - first], breakpoint, serialRuns: orders })),
  );
}
