/** Shrinking passes for faults: fewer faults, portable and simpler kinds, rounder numbers, shorter durations. */
import {
  requiredAbilities,
  supportedKinds,
  type FaultFamily,
  type FaultPlan,
} from '../../../cluster/fault.ts';
import { canonical, isJsonObject, type Json } from '../../../base/json.ts';
import type { NodeId } from '../../../node/program.ts';
import { createRandom } from '../../../base/random.ts';
import { simRuntime } from '../../../simulator/runtime.ts';
import type { ScheduledFault } from '../../../run/faults/schedule.ts';
import type { Scenario } from '../../../run/repro/scenario.ts';
import { sizeOfPlan } from '../size.ts';
import { mapNumbers, withoutParts, type Pass, type Processes } from './pass.ts';

/** How many faults of each kind to draw as replacements, and the most replacements to try for one fault. */
const DRAWS = 8;
const INSTEAD_MAX = 6;
/** How many sets of replacements are tried for the faults that processes lack. */
const PORTABLE_TRIES = 3;

/** Removes whole families. A failure needs few of them, and their faults are spread over the whole run. */
export const fewerFamilies: Pass = function* (scenario, from) {
  const families = [...new Set(scenario.faults.map(({ plan }) => plan.family))].sort();
  for (const { kept, cursor } of withoutParts(families, from, Infinity)) {
    const left = scenario.faults.filter(({ plan }) => kept.includes(plan.family));
    yield { scenario: withFaults(scenario, left), cursor };
  }
};

export const fewerFaults: Pass = function* (scenario, from, { partsMax }) {
  for (const { kept, cursor } of withoutParts(scenario.faults, from, partsMax))
    yield { scenario: withFaults(scenario, kept), cursor };
};

/** The scenario with only these faults, numbered anew. */
export function withFaults(scenario: Scenario, kept: readonly ScheduledFault[]): Scenario {
  return { ...scenario, faults: kept.map((fault, id) => ({ ...fault, id })) };
}

/** The faults for which `replay --runtime process` would refuse the scenario. */
function listUnportable({ faults }: Scenario, processes: Processes | undefined): ScheduledFault[] {
  if (processes === undefined) return [];
  return faults.filter(({ plan }) => {
    const family = processes.families.find(({ name }) => name === plan.family);
    return family && requiredAbilities(family, plan.kind).some((needed) => !processes.abilities.has(needed));
  });
}

/** How many fewer of those faults the candidate has. */
export function countPorted(
  candidate: Scenario,
  scenario: Scenario,
  processes: Processes | undefined,
): number {
  return listUnportable(scenario, processes).length - listUnportable(candidate, processes).length;
}

/**
 * Removes the faults that processes lack, or replaces them by other kinds at the same nodes and times. They stay in
 * their family, because the target may not tolerate another one.
 */
export const portableFaults: Pass = function* (scenario, _from, { processes }) {
  const unportable = listUnportable(scenario, processes);
  if (processes === undefined || unportable.length === 0) return;
  const replaceAll = (replace: (fault: ScheduledFault) => ScheduledFault[]): Scenario =>
    withFaults(
      scenario,
      scenario.faults.flatMap((fault) => (unportable.includes(fault) ? replace(fault) : fault)),
    );
  yield { scenario: replaceAll(() => []) };
  for (let turn = 0; turn < PORTABLE_TRIES; turn++)
    yield { scenario: replaceAll((fault) => pickPortable(fault, scenario.nodes, processes, turn)) };
};

/** Empty if processes have no kind of the fault's family. */
function pickPortable(
  fault: ScheduledFault,
  nodes: readonly NodeId[],
  { families, abilities }: Processes,
  turn: number,
): ScheduledFault[] {
  const family = families.find(({ name }) => name === fault.plan.family);
  const kinds = family === undefined ? [] : supportedKinds(family, abilities);
  if (family === undefined || kinds.length === 0) return [];
  const plan = family.plan(kinds[turn % kinds.length], nodes, createRandom(`portable/${turn}`));
  const old = fault.plan.parameters;
  if (!isJsonObject(old) || !isJsonObject(plan.parameters)) return [{ ...fault, plan }];
  const aim = Object.entries(old).filter(([field]) => field === 'aim' || field === 'nodes');
  return [{ ...fault, plan: { ...plan, parameters: { ...plan.parameters, ...Object.fromEntries(aim) } } }];
}

/** Replaces a fault by a simpler one of its family: one isolated node in place of a ring. */
export const simplerKinds: Pass = function* (scenario, [first = 0], { families }) {
  for (const [index, fault] of [...scenario.faults.entries()].slice(first)) {
    const family = families.find(({ name }) => name === fault.plan.family);
    if (family === undefined) continue;
    for (const plan of instead(fault.plan, family, scenario.nodes))
      yield { scenario: replaced(scenario, index, { ...fault, plan }), cursor: [index + 1] };
  }
};

/** Rounds the numbers in the faults' parameters to one significant digit. */
export const rounderFaults: Pass = function* (scenario, [first = 0]) {
  for (const [index, fault] of [...scenario.faults.entries()].slice(first)) {
    const plan = { ...fault.plan, parameters: mapNumbers(fault.plan.parameters, toOneDigit) };
    yield { scenario: replaced(scenario, index, { ...fault, plan }), cursor: [index + 1] };
  }
};

export const shorterFaults: Pass = function* (scenario, [first = 0]) {
  for (const [index, fault] of [...scenario.faults.entries()].slice(first)) {
    for (const part of [0.1, 0.25, 0.5, 0.75]) {
      const end = fault.start + Math.ceil((fault.end - fault.start) * part);
      yield { scenario: replaced(scenario, index, { ...fault, end }), cursor: [index] };
    }
  }
};

function replaced(scenario: Scenario, index: number, fault: ScheduledFault): Scenario {
  return { ...scenario, faults: scenario.faults.with(index, fault) };
}

/** Simpler faults that the family draws, the simplest first. */
function instead(plan: FaultPlan, family: FaultFamily, nodes: readonly NodeId[]): FaultPlan[] {
  const random = createRandom('simpler');
  const drawn = supportedKinds(family, simRuntime.abilities).flatMap((kind) =>
    Array.from({ length: DRAWS }, (_, draw) => family.plan(kind, nodes, random.fork(`${kind}/${draw}`))),
  );
  const different = [...new Map(drawn.map((other) => [canonical(other as unknown as Json), other])).values()];
  return different
    .filter((other) => sizeOfPlan(other) < sizeOfPlan(plan))
    .sort((a, b) => sizeOfPlan(a) - sizeOfPlan(b))
    .slice(0, INSTEAD_MAX);
}

/** Rounds towards 0. */
function toOneDigit(number: number): number {
  const unit = 10 ** Math.floor(Math.log10(Math.abs(number)));
  return number === 0 ? 0 : Number((Math.trunc(number / unit) * unit).toPrecision(1));
}
