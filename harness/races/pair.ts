/**
 * Tries one pair. Its serial orders run before and after its schedules. If they do not repeat, the schedules have been
 * compared with nothing, so the pair is tried again with more care.
 */
import { getOrInsert } from '../base/collections.ts';
import { type Case, type Findings, isHold, listOrders } from './findings.ts';
import { planBetween, runOtherOrders } from './jobs/orders.ts';
import { findMaskedContest } from './judge/masked.ts';
import type { Plan } from './sending.ts';
import type { Care, Stage, Trial } from './stage.ts';
import { type SurveyContext, repeat } from './survey.ts';
import type { Tally } from './tally.ts';

/** The second is cheap, and enough if one stray write of a timer has spoilt the first. */
const ATTEMPTS: readonly Care[] = [
  {},
  { isCareful: true },
  { restarts: true },
  { restarts: true, isPatient: true },
];
const OBSTACLES = {
  queued: 'share one connection or a mutex, so one cannot be held while the other runs. Use two instances',
  missed:
    'could not be held before a write that comes only sometimes. A cache is the usual cause; turn it off',
};

export interface PairContext extends SurveyContext {
  readonly findings: Findings;
  readonly tally: Tally;
}

export interface Pair {
  readonly names: readonly [string, string];
  readonly alone: readonly Trial[];
  /** The positions of the requests that need not succeed. If one of them never does, the pair is left out. */
  readonly optional: readonly number[];
}

/** Returns the serial runs, or none if the pair could not be tested. */
export async function tryPair(pair: Pair, context: PairContext): Promise<readonly Trial[]> {
  let difference = '';
  for (const care of ATTEMPTS.filter(({ restarts }) => !(restarts && context.stage.isInTests))) {
    const result = await attempt(pair, care, context);
    if (typeof result !== 'string') return result;
    difference = result;
  }
  const lead = `${pair.names.join(' and ')} do not repeat one after the other`;
  context.tally.doubt(pair.names, context.stage.explainUnrepeated(lead, difference));
  return [];
}

/** Returns how the serial runs differ, if they do. */
async function attempt(
  { names, alone, optional }: Pair,
  care: Care,
  context: PairContext,
): Promise<string | Trial[]> {
  const { stage, noise, bookkeeping, tally } = context;
  const serial = listOrders(names).map((order): Plan => ({ order }));
  const orders: Trial[] = [];
  for (const plan of serial) orders.push(await stage.run(names, plan, care));
  for (const [first, { outcomes }] of orders.entries())
    if (outcomes[first].type !== alone[first].outcomes[0].type)
      return `${names[first]} did not end as at first (${outcomes[first].message ?? 'it succeeded'})`;
  if (optional.some((at) => orders.every(({ outcomes }) => outcomes[at].type !== 'ok'))) {
    tally.drop(names);
    return [];
  }

  const between = await planBetween(orders, care, stage, context.points);
  const { plans, trials } = await runSchedules(orders, between.plans, care, context);
  const later: Trial[] = [];
  const repetition = {
    stage,
    noise,
    isCacheRuledOut: care.isPatient,
    onRepeated: (run: Trial) => later.push(run),
  };
  for (const [at, plan] of plans.length > 0 ? serial.entries() : []) {
    const difference = await repeat(orders[at], plan, care, repetition);
    if (difference !== undefined) return difference;
    bookkeeping.learnRefusal(orders[at], alone);
  }
  const masked = plans.length > 0 ? findMaskedContest({ orders, alone }, noise) : undefined;
  if (masked !== undefined)
    tally.doubt(
      names,
      `${names.join(' and ')} both write \`${masked}\`, which differs between equal runs, so a race over it would ` +
        `not show. Make it repeat in tests, or add ignore: ['${masked}'] to the target`,
    );

  for (const [at, trial] of orders.entries())
    context.findings.add({ plan: serial[at], care, trial, orders, alone });
  for (const [at, trial] of trials.entries())
    await judge({ plan: plans[at], care, trial, orders, alone }, context);
  tally.finish(names, trials.filter(({ hold }) => hold === 'reached').length);
  // Not every miss leaves a gap. A cleanup may come only now and then, and a statement that may write need not.
  const lasting = planSchedules(later, context).flatMap((plan) =>
    plan.point?.isInside ? [] : identify(plan),
  );
  for (const [at, { hold }] of trials.entries())
    if (
      plans[at].point?.isRead !== true &&
      (hold === 'queued' || (hold === 'missed' && lasting.includes(identify(plans[at]))))
    )
      tally.doubt(names, `${names.join(' and ')} ${OBSTACLES[hold]}`);
  return [...orders, ...between.runs];
}

/**
 * Tests have no second instance for requests that share a connection. There, the first is also held before its earlier
 * statements. The second queues behind it, and from then on the two take turns on that connection.
 */
async function runSchedules(
  orders: readonly Trial[],
  further: readonly Plan[],
  care: Care,
  context: PairContext,
): Promise<{ plans: Plan[]; trials: Trial[] }> {
  const { stage, points, tally } = context;
  const names = orders[0].requests;
  const plans = [...planSchedules(orders, context), ...further];
  const trials: Trial[] = [];
  for (const [at, plan] of plans.entries()) {
    const trial = await runToPoint(names, plan, care, stage);
    const { order, point } = plan;
    if (!stage.isInTests || trial.hold !== 'queued' || point === undefined) {
      trials.push(trial);
      continue;
    }
    tally.note(
      'Some requests share one connection or a mutex, so they were raced only in the orders that this allows.',
    );
    trials.push({ ...trial, hold: 'reached' });
    plans[at] = { ...plan, mayQueue: true };
    const earlier = points
      .listEarlier(orders[order[0]], order[0], point)
      .map((one) => ({ ...plans[at], point: one }));
    plans.push(...earlier.filter((one) => !plans.map(identify).includes(identify(one))));
  }
  return { plans, trials };
}

const identify = ({ order, point }: Plan): string => JSON.stringify([order, point]);

function planSchedules(orders: readonly Trial[], { points }: PairContext): Plan[] {
  return orders.flatMap((_, first) =>
    points
      .listHolds(first === 0 ? orders : orders.toReversed(), first)
      .map((point) => ({ order: [first, 1 - first], point, usual: orders })),
  );
}

/** An earlier fault may have left a pool with a broken connection, or an instance that only a restart repairs. */
export async function runToPoint(
  names: readonly string[],
  plan: Plan,
  care: Care,
  stage: Stage,
): Promise<Trial> {
  const first = await stage.run(names, plan, care);
  if (first.hold !== 'missed' || plan.point?.isRead === true) return first;
  const second = await stage.run(names, plan, { ...care, isCareful: true });
  const isDown = second.hold === 'missed' && plan.fault !== undefined && second.outcomes[0].type === 'failed';
  return isDown ? stage.run(names, plan, { isCareful: true, restarts: true }) : second;
}

/**
 * Work that came too late for its trial looks like a race, and so does a minute or a day that has ended since the
 * survey. So a trial that shows something new is made again, and so are its requests alone.
 */
export async function judge(plain: Case, context: PairContext): Promise<void> {
  const { stage, habits, noise, findings, tally } = context;
  const { plan, care, trial, alone } = plain;
  if (trial.hold !== 'reached') return;
  const careful = { ...care, isCareful: true };
  let found = await addOtherOrders(plain, context);
  if (findings.isNew(found))
    for (const run of new Set(alone))
      noise.compare([run, await stage.run(run.requests, { order: [0] }, careful)]);
  if (habits.lags.size > 0 && findings.isNew(found)) {
    const again = await stage.run(trial.requests, plan, careful);
    if (again.hold === 'reached') found = { ...found, trial: again };
  }
  if (isHold(plan) && found.trial.awaitsRedelivery && findings.isWrong(found))
    tally.doubt(
      trial.requests,
      `A job of ${[...new Set(trial.requests)].join(' or ')} failed in a race, and its retry did not come in time. ` +
        'Shorten its backoff, or raise --operation-timeout',
    );
  else findings.add(found);
}

/** By the first plain run. */
const otherOrders = new WeakMap<Trial, Promise<Trial[]>>();

async function addOtherOrders(found: Case, { stage, noise, findings }: PairContext): Promise<Case> {
  const { plan, care, trial, orders, alone } = found;
  if (!isHold(plan) || !trial.requests.some((name) => stage.jobs.find(name)) || !findings.isWrong(found))
    return found;
  const runs = getOrInsert(otherOrders, orders.at(0) ?? alone[0], () =>
    runOtherOrders(found, care, stage, noise),
  );
  return { ...found, otherOrders: await runs };
}
