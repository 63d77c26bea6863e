/** The passes for faults: fewer faults, portable and simpler kinds, rounder numbers and shorter durations. */
import { canonical, isJsonObject } from '../../../base/json.ts';
import { createRandom } from '../../../base/random.ts';
import {
  type FaultFamily,
  type FaultPlan,
  requiredAbilities,
  supportedKinds,
} from '../../../cluster/fault.ts';
import type { NodeId } from '../../../node/program.ts';
import type { ScheduledFault } from '../../../run/script/schedule.ts';
import type { Scenario } from '../../../repro/run/scenario.ts';
import { simRuntime } from '../../../simulator/runtime.ts';
import { measureFaultPlan } from '../size.ts';
import { type Pass, type ProcessSupport, mapNumbers, withoutParts } from './pass.ts';

/** A kind picks its nodes at random. So `simplerKinds` samples each kind this often, to get different nodes. */
const SAMPLES_PER_KIND = 8;
/** Each replacement costs a run, so `simplerKinds` offers at most this many for one fault. */
const REPLACEMENTS_MAX = 6;
const PORTABLE_ATTEMPTS = 3;
/** A portable replacement keeps these parameters of the original fault, so that it hits the same nodes. */
const AIM_PARAMETERS = ['aim', 'nodes'];
const DURATION_SHARES = [0.1, 0.25, 0.5, 0.75];

export function withFaults(scenario: Scenario, faults: readonly ScheduledFault[]): Scenario {
  return { ...scenario, faults: faults.map((fault, id) => ({ ...fault, id })) };
}

/** Removes whole families. A failure needs few families, and the faults of each are spread over the whole run. */
export const fewerFamilies: Pass = function* (scenario, startCursor) {
  const families = [...new Set(scenario.faults.map(({ plan }) => plan.family))].sort();
  for (const { kept: keptFamilies, cursor } of withoutParts(families, startCursor, Infinity)) {
    const keptFaults = scenario.faults.filter(({ plan }) => keptFamilies.includes(plan.family));
    yield { scenario: withFaults(scenario, keptFaults), cursor };
  }
};

export const fewerFaults: Pass = function* (scenario, startCursor, { partsMax }) {
  for (const { kept, cursor } of withoutParts(scenario.faults, startCursor, partsMax))
    yield { scenario: withFaults(scenario, kept), cursor };
};

/** A replacement stays in its fault's family, because the target may not tolerate another family. */
export const portableFaults: Pass = function* (scenario, _startCursor, { processes }) {
  const unportable = listUnportable(scenario, processes);
  if (processes === undefined || unportable.length === 0) return;
  const portable = scenario.faults.filter((fault) => !unportable.includes(fault));
  yield { scenario: withFaults(scenario, portable) };
  for (let attempt = 0; attempt < PORTABLE_ATTEMPTS; attempt++) {
    const replaced = scenario.faults.flatMap((fault) => {
      if (!unportable.includes(fault)) return [fault];
      const plan = pickPortablePlan(fault.plan, scenario.nodes, processes, attempt);
      return plan === undefined ? [] : [{ ...fault, plan }];
    });
    yield { scenario: withFaults(scenario, replaced) };
  }
};

/** How many fewer unportable faults the candidate has than the scenario. Negative if it has more. */
export function countPortabilityGain(
  candidate: Scenario,
  scenario: Scenario,
  processes: ProcessSupport | undefined,
): number {
  return listUnportable(scenario, processes).length - listUnportable(candidate, processes).length;
}

/** Empty if the target cannot run as processes at all, because portability then gains nothing. */
function listUnportable({ faults }: Scenario, processes: ProcessSupport | undefined): ScheduledFault[] {
  if (processes === undefined) return [];
  return faults.filter(({ plan }) => {
    const family = processes.families.find(({ name }) => name === plan.family);
    return family && requiredAbilities(family, plan.kind).some((needed) => !processes.abilities.has(needed));
  });
}

function pickPortablePlan(
  original: FaultPlan,
  nodes: readonly NodeId[],
  { families, abilities }: ProcessSupport,
  attempt: number,
): FaultPlan | undefined {
  const family = families.find(({ name }) => name === original.family);
  if (family === undefined) return undefined;
  const kinds = supportedKinds(family, abilities);
  if (kinds.length === 0) return undefined;
  const plan = family.plan(kinds[attempt % kinds.length], nodes, createRandom(`portable/${attempt}`));
  if (!isJsonObject(original.parameters) || !isJsonObject(plan.parameters)) return plan;
  const originalAim = Object.entries(original.parameters).filter(([name]) => AIM_PARAMETERS.includes(name));
  return { ...plan, parameters: { ...plan.parameters, ...Object.fromEntries(originalAim) } };
}

/** Replaces each fault by a simpler fault of its family, such as one isolated node in place of a ring. */
export const simplerKinds: Pass = function* (scenario, [firstIndex = 0], { families }) {
  for (const [index, fault] of scenario.faults.entries().drop(firstIndex)) {
    const family = families.find(({ name }) => name === fault.plan.family);
    if (family === undefined) continue;
    for (const plan of listSimplerPlans(fault.plan, family, scenario.nodes))
      yield { scenario: replaceFault(scenario, index, { ...fault, plan }), cursor: [index + 1] };
  }
};

export const rounderFaults: Pass = function* (scenario, [firstIndex = 0]) {
  for (const [index, fault] of scenario.faults.entries().drop(firstIndex)) {
    const plan = { ...fault.plan, parameters: mapNumbers(fault.plan.parameters, truncateToOneDigit) };
    yield { scenario: replaceFault(scenario, index, { ...fault, plan }), cursor: [index + 1] };
  }
};

/** Ends each fault sooner. After a success, the pass stays at the same fault, which may become shorter still. */
export const shorterFaults: Pass = function* (scenario, [firstIndex = 0]) {
  for (const [index, fault] of scenario.faults.entries().drop(firstIndex)) {
    for (const share of DURATION_SHARES) {
      const end = fault.start + Math.ceil((fault.end - fault.start) * share);
      yield { scenario: replaceFault(scenario, index, { ...fault, end }), cursor: [index] };
    }
  }
};

function replaceFault(scenario: Scenario, index: number, fault: ScheduledFault): Scenario {
  return { ...scenario, faults: scenario.faults.with(index, fault) };
}

function listSimplerPlans(original: FaultPlan, family: FaultFamily, nodes: readonly NodeId[]): FaultPlan[] {
  const random = createRandom('simpler');
  const samples = supportedKinds(family, simRuntime.abilities).flatMap((kind) =>
    Array.from({ length: SAMPLES_PER_KIND }, (_, index) =>
      family.plan(kind, nodes, random.fork(`${kind}/${index}`)),
    ),
  );
  const distinct = new Map(samples.map((plan) => [canonical({ ...plan }), plan]));
  return [...distinct.values()]
    .filter((plan) => measureFaultPlan(plan) < measureFaultPlan(original))
    .sort((a, b) => measureFaultPlan(a) - measureFaultPlan(b))
    .slice(0, REPLACEMENTS_MAX);
}

/** 0.37 becomes 0.3, and -1900 becomes -1000. Rounding up would not do, because a larger number is not simpler. */
function truncateToOneDigit(number: number): number {
  if (number === 0) return 0;
  const unit = 10 ** Math.floor(Math.log10(Math.abs(number)));
  // `toPrecision` removes the error of the multiplication, as in 0.30000000000000004.
  return Number((Math.trunc(number / unit) * unit).toPrecision(1));
}
