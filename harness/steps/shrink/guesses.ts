/**
 * The shrinker's guesses for a run in steps. A list of the run's operations and faults names nodes and times that no
 * longer fit once an earlier election is removed, whereas steps follow whichever node serves. So shrinking first looks
 * for a few steps that fail on their own.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import type { Runtime } from '../../cluster/cluster.ts';
import { RECOVERY, findAudit } from '../../history/recovery.ts';
import { withoutRemoval } from '../../run/drive/closing/plan.ts';
import { withoutFaultsAfter } from '../../repro/run/recorded-scenario.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { type ScheduledFault, groupSteps } from '../../run/script/schedule.ts';
import { withFaults } from '../../explore/shrink/simplify/faults.ts';
import { listUnscheduledTroubles } from '../../explore/shrink/troubles.ts';
import type { Clues } from '../../explore/shrink/guess/clues.ts';
import type { Guess } from '../../explore/shrink/guess/schedule.ts';

/** The numbers of consecutive steps that are tried alone. Each is about half as large again, to keep the list short. */
const WINDOW_SIZES = [1, 2, 3, 4, 6, 9, 14, 22];
/** Single steps and faults are removed only from a run with at most this many steps. Otherwise it gains too little. */
export const FEW_STEPS_MAX = 6;
/** Costs and efforts are counted in steps. This is the cost of the start and the end of a run. */
const RUN_COST = 3;
/** A guess without faults seldom fails, so it is ranked like a guess with this many steps. */
const STEPS_WITHOUT_FAULTS = 4;
/** In the simulator: the effort for each guess. With an effort of 60, a guess of two steps gets 12 tries. */
const EFFORT = { least: 40, perOriginalFault: 8, most: 400 };
const REAL_TRIES = 3;

export type Faults = readonly ScheduledFault[];

export function guessFewerSteps(clues: Clues, { simulates }: Runtime): Guess[] {
  const { scenario, checker, toMs, hasTime, problem } = clues;
  if (scenario.steps === undefined) return [];
  // A simulated run mostly stops at its violation. In a real run, only a culprit operation says when that was.
  const knowsViolationTime = simulates ? hasTime : problem.culprit !== undefined;
  const { steps, evidenceIndex } = readSteps(clues, knowsViolationTime ? toMs : Infinity);
  const faults = steps.flat();

  const asRun = withStepsAsRun(clues);
  // In the simulator, only a failure to recover needs the minority that the audit takes away at the end.
  const base = simulates && checker !== RECOVERY ? withoutRemoval(asRun) : asRun;
  const faultLists = [...listWindows(steps, evidenceIndex), faults, ...listWithoutSomeFaults(steps)];
  const candidates = [
    ...faultLists.filter(({ length }) => length < asRun.faults.length).map((kept) => withFaults(base, kept)),
    ...(simulates && steps.length <= FEW_STEPS_MAX ? listQuieterRuns(withFaults(base, faults)) : []),
  ];

  const effort = Math.min(EFFORT.most, Math.max(EFFORT.least, EFFORT.perOriginalFault * faults.length));
  return candidates.map((candidate) => {
    const rank = RUN_COST + (groupSteps(candidate.faults).length || STEPS_WITHOUT_FAULTS);
    return { scenario: candidate, rank, tries: simulates ? Math.ceil(effort / rank) : REAL_TRIES };
  });
}

/** The steps that began until `endMs`, and the index of the step during which the evidence begins. */
export function readSteps(
  { scenario, history, fromMs }: Clues,
  endMs: number,
): { steps: Faults[]; evidenceIndex: number } {
  const listStepsUntil = (ms: number): Faults[] =>
    groupSteps(withoutFaultsAfter(ms * NANOS_PER_MS, scenario, history).faults);
  return { steps: listStepsUntil(endMs), evidenceIndex: Math.max(0, listStepsUntil(fromMs).length - 1) };
}

/**
 * The scenario with just the steps that its run has taken. The audit takes a minority of the nodes away by chance. In
 * the result, it always does so if that preceded the violation, and otherwise never.
 */
export function withStepsAsRun({ scenario, history, problem, toMs }: Clues): Scenario {
  const asRun = withoutFaultsAfter(Infinity, scenario, history);
  if (asRun.audit === undefined) return asRun;
  const audit = findAudit(history)?.value;
  const violationNs = problem.culprit === undefined ? Infinity : toMs * NANOS_PER_MS;
  const needsRemoval = audit?.hadRemoval === true && audit.beganNs <= violationNs;
  return { ...asRun, audit: { ...asRun.audit, removalShare: needsRemoval ? 1 : 0 } };
}

/**
 * The faults of a few consecutive steps. The steps that matter are usually the last ones of the run, or those around
 * the first operation that the checker cites, which ran during the step with `evidenceIndex`.
 */
export function listWindows(steps: readonly Faults[], evidenceIndex: number): Faults[] {
  return WINDOW_SIZES.flatMap((size) => {
    const atEnd = steps.length - size;
    const afterEvidence = evidenceIndex + 1;
    const aroundEvidence = afterEvidence - Math.ceil(size / 2);
    return [atEnd, afterEvidence, evidenceIndex, aroundEvidence].map((wantedStart) => {
      const start = Math.max(0, Math.min(wantedStart, atEnd));
      return steps.slice(start, start + size).flat();
    });
  });
}

/** Lists of faults that lack all faults, or all of one kind. With few steps, also lists that lack one step or fault. */
export function listWithoutSomeFaults(steps: readonly Faults[]): Faults[] {
  const faults = steps.flat();
  // All faults of a family that have a fixed length (`keepsLength`) count as one kind.
  const byKind = Map.groupBy(faults, ({ plan, keepsLength }) => `${plan.family} ${keepsLength ?? plan.kind}`);
  const smallGroups = steps.length <= FEW_STEPS_MAX ? [...steps, ...faults.map((fault) => [fault])] : [];
  const groups = [faults, ...byKind.values(), ...smallGroups];
  return groups.map((removed) => faults.filter((fault) => !removed.includes(fault)));
}

/** The same steps without one source of many operations, or without one disturbance such as lost messages. */
export function listQuieterRuns(scenario: Scenario): Scenario[] {
  const { steps } = scenario;
  const quieter: Scenario[] = [];
  if (steps !== undefined) {
    if (steps.bulkShare > 0) quieter.push({ ...scenario, steps: { ...steps, bulkShare: 0 } });
    if (steps.burstShare > 0) quieter.push({ ...scenario, steps: { ...steps, burstShare: 0 } });
    if ((steps.lagShare ?? 0) > 0) quieter.push({ ...scenario, steps: { ...steps, lagShare: 0 } });
    if (steps.isSteady) quieter.push({ ...scenario, steps: { ...steps, isSteady: false } });
  }
  return [...quieter, ...listUnscheduledTroubles(scenario).map(({ without }) => without)];
}
