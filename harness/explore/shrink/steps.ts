/**
 * The first stage of shrinking for a run in steps. A *step* is a fault (sometimes with a few extra faults), a wait
 * until some node serves, and a few operations at that node. The scenario lists only the faults, and the run chooses
 * the times, the nodes and the operations.
 *
 * A list of the run's operations and faults would repeat it exactly. But that list names nodes and times which no
 * longer fit once an earlier election is removed, whereas steps follow whichever node serves. So this stage looks for a
 * few steps that fail on their own, under any seed. session.ts tries the candidates in the simulator, and
 * real-steps.ts on real clusters.
 *
 * After its steps, a run may have a *recovery audit*, which repeats what worked before. In some runs the audit includes
 * a *removal*: it takes a minority of the nodes away. The candidates leave the removal out unless the failure can need
 * it.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import { listRequestedFaults } from '../../history/faults.ts';
import { RECOVERY, findAudit } from '../../history/recovery.ts';
import { type ScheduledFault, groupSteps } from '../../run/script/schedule.ts';
import { withoutRemoval } from '../../run/drive/closing/plan.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { withoutFaultsAfter } from '../../run/repro/recorded-scenario.ts';
import type { Evidence } from '../evaluate/evaluate.ts';
import { type Clues, readClues } from './clues.ts';
import { pickTimedProblem } from './pick-problem.ts';
import { withFaults } from './simplify/faults.ts';
import { listUnscheduledTroubles } from './troubles.ts';

/** The numbers of consecutive steps that are tried alone. Each is about half as large again, to keep the list short. */
const WINDOW_SIZES = [1, 2, 3, 4, 6, 9, 14, 22];
/** Single steps and faults are removed only from a run with at most this many steps. Otherwise it gains too little. */
const FEW_STEPS_MAX = 6;
/** Costs and efforts are counted in steps. This is the cost of the start and the end of a run. */
const RUN_COST = 3;
/** The effort for each candidate over all its seeds. With an effort of 60, a candidate of two steps gets 12 seeds. */
const EFFORT = { least: 40, perOriginalFault: 8, most: 400 };
/** Every third try also reseeds the steps' own choices, because fewer steps may need other operations between them. */
const RESEED_STEPS_EVERY = 3;

type Faults = readonly ScheduledFault[];

/** The part of a run that can have caused its violation. */
interface SuspectSteps {
  /** The steps that began before the violation, each as the list of its faults. */
  readonly steps: readonly Faults[];
  /** The index of the step during which the checker's evidence begins. */
  readonly evidenceIndex: number;
}

/** For the simulator: smaller runs in steps, each under several seeds, in the order in which to try them. */
export function listStepTries(scenario: Scenario, evidence: Evidence): Scenario[] {
  const suspects = findSuspectSteps(scenario, evidence);
  const { steps } = suspects;
  const faults = steps.flat();
  // Only a failure to recover can need the minority that the recovery audit takes away at the end.
  const base = evidence.checker === RECOVERY ? scenario : withoutRemoval(scenario);
  const faultLists = selectShorterLists([...listWindows(suspects), ...listWithoutSomeFaults(steps)], faults);
  const candidates = [
    ...faultLists.map((kept) => withFaults(base, kept)),
    ...(steps.length <= FEW_STEPS_MAX ? listQuieterRuns(withFaults(base, faults)) : []),
  ];

  const effort = Math.min(EFFORT.most, Math.max(EFFORT.least, EFFORT.perOriginalFault * faults.length));
  return spreadOverSeeds(candidates, effort);
}

/** Each candidate under as many seeds as `effort` pays for. The candidate that has had the least effort goes next. */
function spreadOverSeeds(candidates: readonly Scenario[], effort: number): Scenario[] {
  const tries = candidates.flatMap((candidate) => {
    const cost = RUN_COST + groupSteps(candidate.faults).length;
    return Array.from({ length: Math.floor(effort / cost) }, (_, tryIndex) => ({
      effortSoFar: (tryIndex + 1) * cost,
      reseeded: reseed(candidate, tryIndex),
    }));
  });
  return tries.sort((a, b) => a.effortSoFar - b.effortSoFar).map(({ reseeded }) => reseeded);
}

/**
 * For real clusters: first the scenario with just the steps that the run has taken, and then scenarios with fewer steps
 * under the same load, the smallest first. A try takes seconds there, so the list is short, and has no other seeds.
 */
export function listRealStepTries(clues: Clues): Scenario[] {
  const { scenario, history, problem, fromMs, toMs } = clues;
  const listStepsUntil = (ms: number): Faults[] =>
    groupSteps(withoutFaultsAfter(ms * NANOS_PER_MS, scenario, history).faults);
  // Without a culprit operation, the evidence does not say when the violation occurred.
  const violationMs = problem.culprit === undefined ? Infinity : toMs;
  const steps = listStepsUntil(violationMs);
  const evidenceIndex = Math.max(0, listStepsUntil(fromMs).length - 1);

  // The audit's removal is left to chance. Make it certain if it came before the violation, and impossible otherwise.
  const audit = findAudit(history)?.value;
  const needsRemoval = audit?.hadRemoval === true && audit.beganNs <= violationMs * NANOS_PER_MS;
  // This drops the faults that never began, and makes the scenario take every step that remains.
  const asItRan = withoutFaultsAfter(Infinity, scenario, history);
  const base = withRemovalShare(asItRan, needsRemoval ? 1 : 0);

  const faultLists = selectShorterLists(
    [
      ...listWindows({ steps, evidenceIndex }),
      steps.flat(),
      ...listWithoutSomeFaults(groupSteps(asItRan.faults)),
    ],
    asItRan.faults,
  );
  return [base, ...faultLists.map((kept) => withFaults(base, kept))];
}

function withRemovalShare(scenario: Scenario, removalShare: number): Scenario {
  return scenario.audit === undefined
    ? scenario
    : { ...scenario, audit: { ...scenario.audit, removalShare } };
}

function findSuspectSteps(scenario: Scenario, { problems, startedMs, kind, ...run }: Evidence): SuspectSteps {
  const startMsById = new Map(
    listRequestedFaults(run.history).map(({ id, start }) => [id, start / NANOS_PER_MS]),
  );
  const listStepsBefore = (ms: number): Faults[] =>
    groupSteps(scenario.faults).filter(([firstFault]) => {
      const startMs = startMsById.get(firstFault.id);
      return startMs !== undefined && startMs < ms;
    });

  const problem = pickTimedProblem(problems, startedMs);
  // If the evidence has no time, every step that began is suspect.
  if (problem?.window === undefined) return { steps: listStepsBefore(Infinity), evidenceIndex: 0 };
  const { fromMs, toMs } = readClues({ ...run, scenario, problem, accesses: [] }, kind);
  return { steps: listStepsBefore(toMs), evidenceIndex: Math.max(0, listStepsBefore(fromMs).length - 1) };
}

/** The lists that are shorter than `original`, each once, the shortest first. */
function selectShorterLists(lists: readonly Faults[], original: Faults): Faults[] {
  const shorter = lists.filter(({ length }) => length < original.length);
  const byIds = new Map(shorter.map((list) => [list.map(({ id }) => id).join(), list]));
  return [...byIds.values()].sort((a, b) => a.length - b.length);
}

/**
 * The faults of a few consecutive steps. Damage is mostly done just before it shows, at the end of the run, or around
 * the write that it destroys, where the evidence begins.
 */
function listWindows({ steps, evidenceIndex }: SuspectSteps): Faults[] {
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
function listWithoutSomeFaults(steps: readonly Faults[]): Faults[] {
  const faults = steps.flat();
  // All faults of a family that have a fixed length (`keepsLength`) count as one kind.
  const byKind = Map.groupBy(faults, ({ plan, keepsLength }) => `${plan.family} ${keepsLength ?? plan.kind}`);
  const smallGroups = steps.length <= FEW_STEPS_MAX ? [...steps, ...faults.map((fault) => [fault])] : [];
  const groups = [faults, ...byKind.values(), ...smallGroups];
  return groups.map((removed) => faults.filter((fault) => !removed.includes(fault)));
}

/** The same steps without one source of many operations, or without one disturbance such as lost messages. */
function listQuieterRuns(scenario: Scenario): Scenario[] {
  const { steps } = scenario;
  const quieter: Scenario[] = [];
  if (steps !== undefined) {
    if (steps.bulkShare > 0) quieter.push({ ...scenario, steps: { ...steps, bulkShare: 0 } });
    if (steps.burstShare > 0) quieter.push({ ...scenario, steps: { ...steps, burstShare: 0 } });
    if (steps.isSteady) quieter.push({ ...scenario, steps: { ...steps, isSteady: false } });
  }
  return [...quieter, ...listUnscheduledTroubles(scenario).map(({ without }) => without)];
}

/** The first try keeps the scenario's own seed. */
function reseed(scenario: Scenario, tryIndex: number): Scenario {
  if (tryIndex === 0) return scenario;
  const { steps } = scenario;
  const reseedsSteps = steps !== undefined && tryIndex % RESEED_STEPS_EVERY === 0;
  return {
    ...scenario,
    seed: String(tryIndex),
    ...(reseedsSteps && { steps: { ...steps, seed: tryIndex } }),
  };
}
