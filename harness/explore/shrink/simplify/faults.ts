/** Shrinking passes for faults: fewer faults, simpler kinds, rounder numbers, shorter durations. */
import { supportedKinds, type FaultFamily, type FaultPlan } from '../../../cluster/fault.ts';
import { canonical, type Json } from '../../../base/json.ts';
import type { NodeId } from '../../../node/program.ts';
import { createRandom } from '../../../base/random.ts';
import { simRuntime } from '../../../simulator/runtime.ts';
import type { ScheduledFault } from '../../../run/faults/schedule.ts';
import type { Scenario } from '../../../run/repro/scenario.ts';
import { sizeOfPlan } from '../size.ts';
import { mapNumbers, withoutParts, type Pass } from './pass.ts';

/** How many faults of each kind to draw as replacements, and the most replacements to try for one fault. */
const DRAWS = 8;
const INSTEAD_MAX = 6;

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
