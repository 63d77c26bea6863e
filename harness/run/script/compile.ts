/**
 * Compiles a schedule to a script (script.ts). `compileSchedule` keeps the planned times. In `compileSteps`, the faults
 * with the same `start` form one step (harness/steps/README.md), and the times give only their order.
 */
import { type Random, createRandom, logBetween } from '../../base/random.ts';
import type { StepSettings } from '../../steps/settings.ts';
import { type ScheduledFault, groupSteps } from './schedule.ts';
import type { Pacing } from './pacing.ts';
import type { Condition, Rejoin, Script, ScriptedFault, Series, Work } from './script.ts';

const injected = ({ id }: ScheduledFault): Condition => ({ for: 'injected', id });
const healed = ({ id }: ScheduledFault): Condition => ({ for: 'healed', id });
const at = (atMs: number): Condition => ({ for: 'time', atMs });
const delay = (ms: number, failovers: number): Condition => ({ for: 'delay', ms, failovers });
const SERVING: Condition = { for: 'service' };

/** @param probesAside whether the nemesis goes on with other faults while it confirms one */
export function compileSchedule(schedule: readonly ScheduledFault[], probesAside: boolean): Script {
  const timed = schedule.filter(({ trigger }) => !trigger).toSorted((a, b) => a.start - b.start);
  const lastByStart = new Map(timed.map((fault) => [fault.start, fault]));
  const latestByFamily = new Map<string, ScheduledFault>();
  const faults = timed.map((fault, index): ScriptedFault => {
    const { id, plan, until, standIn, keepsLength } = fault;
    const start = index === 0 ? [at(fault.start)] : [injected(timed[index - 1]), at(fault.start)];
    // A slow injection or probe delays a healing, and two minorities that then overlap may add up to a majority.
    const previous = probesAside ? latestByFamily.get(plan.family) : timed[index - 1];
    const isPlannedAfter = previous !== undefined && previous.end < fault.start && !previous.until;
    if (isPlannedAfter) start.push(healed(previous));
    latestByFamily.set(plan.family, fault);
    const end = [at(fault.end)];
    // A fault that begins just when this one ends comes first, so that no gap lies between the two.
    const successor = lastByStart.get(fault.end);
    if (successor !== undefined && successor.until === undefined) end.push(injected(successor));
    if (until !== undefined) {
      start.push({ for: 'leader', isRequired: plan.kind === 'leader' && standIn === undefined });
      end.unshift({ for: 'takeover', event: until.event, id });
    }
    const aim = standIn === undefined ? undefined : ({ at: 'leader', standIn } as const);
    return { id, plan, aim, start, end, stopsClock: keepsLength === true || until !== undefined };
  });
  return { faults: [...faults, ...schedule.flatMap(compileTriggered)], end: [{ for: 'time-limit' }] };
}

function compileTriggered({ id, plan, start, end, trigger }: ScheduledFault): ScriptedFault[] {
  if (trigger === undefined) return [];
  const event: Condition[] = [
    { for: 'trigger', trigger },
    { for: 'delay', ms: trigger.afterMs ?? 0 },
  ];
  // Operations count from the start of the test, and other events only from the fault's `start`.
  const conditions = 'operations' in trigger ? [...event, at(start)] : [at(start), ...event];
  return [{ id, plan, trigger, start: conditions, end: [{ for: 'delay', ms: end - start }] }];
}

/** The share of the steps in which the clients send updates just before the fault. */
const UPDATE_SHARE = 0.6;
/** The share of those updates that get a head start, and its length. The fault then hits during the replication. */
const HEAD_START = { share: 0.5, ms: { low: 0.1, high: 16 } };
/** An overlap of two steps' faults may end early in the failover, or outlast the failover. */
const OVERLAP_FAILOVERS = { low: 0.1, high: 1.5 };
/** A step that ends early does so at one of this many first syncs. */
const EARLY_SYNCS_MAX = 5;
/** A step's pause, as a share of the longest pause that the run's settings allow. */
const DWELL_SHARE = { low: 0.1, high: 1 };
/** A short pause hits the node in the middle of its new work. After a long pause, the other nodes have followed. */
const AFTER_NEW_ACTIVITY_MS = { low: 1, high: 500 };
/** Systems keep from a few dozen to thousands of entries behind a snapshot. More writes would take too long. */
const LAG_WRITES = { low: 100, high: 260 };
const REJOIN = { changesMax: 6, ms: { low: 20, high: 1000 }, victimChance: 0.25 };
/** A leader without its majority mostly steps down within this share of the time that a failover takes. */
const STEP_DOWN_FAILOVERS = 0.5;

/**
 * A *timed* fault, which has `keepsLength`, lasts `end - start` milliseconds. Any other fault is an *attack*. An attack
 * is healed by the first step whose `start` is at or after its `end`, once that step's faults are injected, so that the
 * cluster has no moment to recover.
 */
interface Step {
  readonly faults: readonly ScheduledFault[];
  readonly timed: readonly ScheduledFault[];
  /** The attacks of earlier steps that this step heals. */
  readonly expired: readonly ScheduledFault[];
  /** The attacks, of this step or an earlier one, that a later step heals. The other nodes must take over from them. */
  readonly lasting: readonly ScheduledFault[];
  readonly needsAllNodes: boolean;
}

/** The order of the random draws, here and in the functions that get `random`, decides what a seed gives. */
export function compileSteps(
  schedule: readonly ScheduledFault[],
  given: StepSettings,
  pacing: Pacing,
): Script {
  const settings = { ...given, ...pacing.steps };
  const hasAttacks = schedule.some(isAttack);
  const endConditions = new Map<ScheduledFault, Condition[]>();
  const startConditions = new Map<ScheduledFault, Condition[]>();
  let sincePreviousStep: Condition[] = [SERVING, { for: 'exercise' }];
  for (const [index, step] of listSteps(schedule).entries()) {
    const { faults, timed, expired, lasting, needsAllNodes } = step;
    const [first] = faults;
    const seed = `${settings.seed}/${first.start % (settings.periodMs ?? Infinity)}`;
    const random = createRandom(seed);
    const leadMs = random.chance(HEAD_START.share) ? logBetween(random, HEAD_START.ms) : 0;
    const updateLeadMs = random.chance(UPDATE_SHARE) ? leadMs : undefined;
    const isRequired = index < (settings.stepsMin ?? 0);
    const rejoin = drawRejoin(expired, settings, random.fork('rejoin'));
    const turn: Condition = { for: 'turn', seed, isRequired, needsAllNodes, updateLeadMs, rejoin };
    startConditions.set(first, [...sincePreviousStep, turn]);
    for (let i = 1; i < faults.length; i++) startConditions.set(faults[i], [injected(faults[i - 1])]);

    const overlapFailovers = random.chance(settings.overlapShare) ? logBetween(random, OVERLAP_FAILOVERS) : 0;
    for (const fault of expired) endConditions.set(fault, [allInjected(step), delay(0, overlapFailovers)]);
    for (const fault of timed) endConditions.set(fault, [allInjected(step), timedDelay(fault, step)]);

    const allowsBulk = lasting.length > 0 || !hasAttacks;
    const leavesVictimBehind = first.start === settings.longStep;
    const work: Work = { ...drawWork(settings, pacing, allowsBulk, random), leavesVictimBehind };
    if (lasting.length === 0) {
      sincePreviousStep = listWaitsAfterTimedStep(step, work);
      continue;
    }
    const survival: Condition = {
      for: 'survival',
      seed,
      mainId: faults.find(isAttack)?.id,
      ids: lasting.map(({ id }) => id),
      limitFailovers: logBetween(random, pacing.limitFailovers),
      syncsMax: random.chance(settings.earlyShare) ? 1 + random.int(EARLY_SYNCS_MAX) : Infinity,
    };
    const instant = timed.filter(({ start, end }) => end === start);
    const restarts = (overlapFailovers > 0 ? instant : [...expired, ...instant]).map(healed);
    // The first poll for an update is best sent when restarted nodes listen. A failover is timed from its fault.
    const waits = pacing.takeover === 'update' ? [...restarts, survival] : [survival, ...restarts];
    sincePreviousStep = [allInjected(step), ...waits, work];
  }
  const faults = [...startConditions].map(([fault, start]): ScriptedFault => {
    const { id, plan, keepsNodes, keepsLength } = fault;
    const aim = keepsNodes === true ? undefined : ({ at: 'victim' } as const);
    // An attack that no step heals lasts until the script ends.
    return { id, plan, aim, start, end: endConditions.get(fault) ?? [at(Infinity)], stopsClock: keepsLength };
  });
  return { faults, end: sincePreviousStep };
}

const isAttack = ({ keepsLength }: ScheduledFault): boolean => keepsLength !== true;
const allInjected = ({ faults }: Step): Condition => injected(faults[faults.length - 1]);

function listSteps(schedule: readonly ScheduledFault[]): Step[] {
  const steps: Step[] = [];
  for (const faults of groupSteps(schedule)) {
    const earlier = steps.at(-1)?.lasting ?? [];
    const expired = earlier.filter(({ end }) => end <= faults[0].start);
    const lasting = [...faults.filter(isAttack), ...earlier.filter((fault) => !expired.includes(fault))];
    // A timed step waits for the previous victim, whose absence would hide the step's effect. The exception is an
    // instant restart of all nodes, which does most damage while that victim is behind.
    const isInstantRestart = faults.every(
      ({ start, end, keepsNodes }) => keepsNodes !== true && end <= start,
    );
    const needsAllNodes = lasting.length === 0 && !isInstantRestart;
    steps.push({
      faults,
      timed: faults.filter((fault) => !isAttack(fault)),
      expired,
      lasting,
      needsAllNodes,
    });
  }
  return steps;
}

/** A timed fault that takes nodes from a whole cluster lasts at least until a leader without a majority steps down. */
function timedDelay({ start, end, keepsNodes }: ScheduledFault, { needsAllNodes }: Step): Condition {
  const isOutage = needsAllNodes && keepsNodes !== true && end > start;
  return delay(end - start, isOutage ? STEP_DOWN_FAILOVERS : 0);
}

function listWaitsAfterTimedStep({ faults, timed }: Step, work: Work): Condition[] {
  const ready: Condition = { for: 'all-nodes-ready' };
  if (faults[0].keepsNodes === true) return [...timed.map(healed), ready, SERVING, work];
  // This step may have stopped the service, and the clients should be at work as soon as it returns.
  return [...timed.map(healed), SERVING, work, ready];
}

function drawRejoin(
  expired: readonly ScheduledFault[],
  { rejoinShare = 0 }: StepSettings,
  random: Random,
): Rejoin | undefined {
  if (expired.length === 0 || !random.chance(rejoinShare)) return undefined;
  return {
    ids: expired.map(({ id }) => id),
    changes: 1 + random.int(REJOIN.changesMax),
    ms: logBetween(random, REJOIN.ms),
    isVictim: random.chance(REJOIN.victimChance),
  };
}

/** *Bulk* work is a long series of writes. With a *lag*, the series is so long that the victim needs a snapshot. */
function drawWork(settings: StepSettings, pacing: Pacing, allowsBulk: boolean, random: Random): Work {
  const lag = random.fork('lag');
  const isLag = lag.chance(settings.lagShare ?? 0);
  const isBulk = (random.chance(settings.bulkShare) || isLag) && allowsBulk;
  const burstMs = pacing.burstMs?.[isBulk ? 'long' : 'brief'];
  const drawSeries = (): Series => ({
    writesMin: isLag ? Math.round(logBetween(lag, LAG_WRITES)) : 0,
    tailMs: lag.pick(pacing.series.tailsMs),
    restMs: logBetween(random, AFTER_NEW_ACTIVITY_MS),
  });
  return {
    for: 'work',
    ms: burstMs === undefined ? 0 : logBetween(random, burstMs),
    failovers: settings.dwell * logBetween(random, DWELL_SHARE),
    series: isBulk ? drawSeries() : undefined,
  };
}
