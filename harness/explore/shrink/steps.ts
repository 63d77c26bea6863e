/**
 * The first stage of shrinking for a run in steps. A list of its operations and faults repeats it exactly, but names
 * nodes and times that no longer fit once an earlier election has gone. Steps follow whichever node serves. So this
 * stage looks for a few steps that fail on their own, under any seed, and only then lets the passes write them out.
 */
import { NANOS_PER_MS } from '../../base/time.ts';
import { listRequestedFaults } from '../../history/faults.ts';
import { type ScheduledFault, groupSteps } from '../../run/faults/schedule.ts';
import { withoutRemoval } from '../../run/phases/audit/plan.ts';
import { type Scenario, withoutFaultsAfter } from '../../run/repro/scenario.ts';
import type { Evidence } from '../evaluate/evaluate.ts';
import { type Clues, pickTimedProblem, readClues } from './excerpt.ts';
import { withFaults } from './simplify/faults.ts';
import { unscheduledOf } from './troubles.ts';
import { RECOVERY, findAudit } from '../../history/recovery.ts';

/** The numbers of steps that are tried alone. */
const WINDOWS = [1, 2, 3, 4, 6, 9, 14, 22];
/** In a run with more steps, the removal of one fault gains too little for its cost. */
const FEW_STEPS = 6;
/** What the start and the end of a run cost, in steps. */
const RUN_COST = 3;
/** The effort for each candidate, in steps. A candidate of two steps is then tried under a dozen seeds. */
const EFFORT = { least: 40, perFault: 8, most: 400 };

type Steps = readonly (readonly ScheduledFault[])[];

/** Smaller runs in steps, in the order in which to try them. Cheap candidates get more seeds than costly candidates. */
export function listStepTries(scenario: Scenario, evidence: Evidence): Scenario[] {
  const { steps, first } = findSteps(scenario, evidence);
  const faults = steps.flat();
  const base = evidence.checker === RECOVERY ? scenario : withoutRemoval(scenario);
  const lists = [...listWindows(steps, first), ...listRemovals(steps)].filter(
    ({ length }) => length < faults.length,
  );
  const distinct = new Map(lists.map((kept) => [kept.map(({ id }) => id).join(), kept]));
  const candidates = [
    ...[...distinct.values()].sort((a, b) => a.length - b.length).map((kept) => withFaults(base, kept)),
    ...(steps.length <= FEW_STEPS ? listCalmer(withFaults(base, faults)) : []),
  ];
  const effort = Math.min(EFFORT.most, Math.max(EFFORT.least, EFFORT.perFault * faults.length));
  const tries = candidates.flatMap((candidate) => {
    const cost = RUN_COST + groupSteps(candidate.faults).length;
    return Array.from({ length: Math.floor(effort / cost) }, (_, turn) => ({
      due: (turn + 1) * cost,
      scenario: reseed(candidate, turn),
    }));
  });
  return tries.sort((a, b) => a.due - b.due).map((one) => one.scenario);
}

/**
 * For real nodes: the steps that the run has taken, and then fewer steps under the same load, the fewest
 * first. A try takes seconds there, so the list is short.
 */
export function listRealStepTries({ scenario, history, problem, from, to }: Clues): Scenario[] {
  const ran = withoutFaultsAfter(Infinity, scenario, history);
  const listStepsUntil = (ms: number): Steps =>
    groupSteps(withoutFaultsAfter(ms * NANOS_PER_MS, scenario, history).faults);
  const steps = listStepsUntil(problem.culprit === undefined ? Infinity : to);
  const first = Math.max(0, listStepsUntil(from).length - 1);
  const audit = findAudit(history)?.value;
  const needsRemoval =
    audit?.hadRemoval === true && (problem.culprit === undefined || audit.beganNs <= to * NANOS_PER_MS);
  const base =
    ran.audit === undefined ? ran : { ...ran, audit: { ...ran.audit, removalShare: Number(needsRemoval) } };
  const lists = [...listWindows(steps, first), steps.flat(), ...listRemovals(groupSteps(ran.faults))]
    .filter(({ length }) => length < ran.faults.length)
    .sort((a, b) => a.length - b.length);
  const distinct = new Map(lists.map((kept) => [kept.map(({ id }) => id).join(), kept]));
  return [base, ...distinct.values().map((kept) => withFaults(base, kept))];
}

/** Every third try also times its steps anew, because fewer steps may need other operations between them. */
function reseed(scenario: Scenario, turn: number): Scenario {
  const { steps } = scenario;
  if (turn === 0) return scenario;
  return {
    ...scenario,
    seed: String(turn),
    ...(steps && turn % 3 === 0 && { steps: { ...steps, seed: turn } }),
  };
}

/** The steps that began before the violation, and the index of the step in which the evidence begins. */
function findSteps(
  scenario: Scenario,
  { problems, startedMs, kind, ...run }: Evidence,
): { steps: Steps; first: number } {
  const problem = pickTimedProblem(problems, startedMs);
  const clues = problem?.window && readClues({ ...run, scenario, problem, accesses: [] }, kind);
  const begunMs = new Map(
    listRequestedFaults(run.history).map(({ id, start }) => [id, start / NANOS_PER_MS]),
  );
  const listBefore = (ms: number): Steps =>
    groupSteps(scenario.faults).filter(([{ id }]) => (begunMs.get(id) ?? Infinity) < ms);
  const steps = listBefore(clues?.to ?? Infinity);
  return { steps, first: Math.max(0, listBefore(clues?.from ?? 0).length - 1) };
}

/** Damage is mostly done just before it shows, or around the write that it destroys. */
function listWindows(steps: Steps, first: number): ScheduledFault[][] {
  return WINDOWS.flatMap((size) =>
    [steps.length - size, first + 1, first, first + 1 - Math.ceil(size / 2)]
      .map((start) => Math.max(0, Math.min(start, steps.length - size)))
      .map((start) => steps.slice(start, start + size).flat()),
  );
}

/** The faults without each kind. If there are few steps, also without each step, and without each fault. */
function listRemovals(steps: Steps): ScheduledFault[][] {
  const faults = steps.flat();
  const kinds = Map.groupBy(faults, ({ plan, keepsLength }) => `${plan.family} ${keepsLength ?? plan.kind}`);
  const parts = [
    faults,
    ...kinds.values(),
    ...(steps.length <= FEW_STEPS ? [...steps, ...faults.map((one) => [one])] : []),
  ];
  return parts.map((part) => faults.filter((fault) => !part.includes(fault)));
}

/** The same steps without the operations that come in numbers, or on a network with one trouble less. */
function listCalmer(scenario: Scenario): Scenario[] {
  const { steps } = scenario;
  const shares = (['bulkShare', 'burstShare'] as const).flatMap((share) =>
    steps !== undefined && steps[share] > 0 ? { ...scenario, steps: { ...steps, [share]: 0 } } : [],
  );
  const chosen = steps?.isSteady === true ? [{ ...scenario, steps: { ...steps, isSteady: false } }] : [];
  return [...shares, ...chosen, ...unscheduledOf(scenario).map(({ without }) => without)];
}
