/**
 * The size of a scenario, by which shrinking compares candidates. Removing something counts for more than making it
 * smaller. Every step of shrinking must reduce the size, so shrinking always ends.
 */
import { sum } from '../../base/collections.ts';
import { isJsonObject, type Json, type JsonObject } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import type { LateRule, SimSettings } from '../../simulator/options.ts';
import type { ScheduledFault } from '../../run/faults/schedule.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { plansRemoval } from '../../run/phases/audit/plan.ts';

/** A step that leaves more than this share of the operations and of the time is small. */
const SMALL_STEP = 0.9;

/** What a simulated run costs apart from its operations, in operations: its start and end, and each second. */
const COST = { run: 30, second: 10 };

interface Evaluated {
  readonly scenario: Scenario;
  readonly outcome: { readonly operations: number; readonly faults: readonly string[] };
}

/** What a run has done. A run that stops at its failure does less than its scenario plans. */
export interface Performed {
  readonly operations: number;
  readonly faults: number;
}

/** A process that died has counted nothing, so its scenario stands in. */
export function countPerformed({ scenario, outcome }: Evaluated): Performed {
  const { operations, faults } = outcome;
  return operations === 0 && faults.length === 0
    ? { operations: scenario.operations?.length ?? 0, faults: scenario.faults.length }
    : { operations, faults: faults.length };
}

/**
 * Whether a run has done more than the limit. There is one exception: a race that load has caused without any fault may
 * need a delay to show among fewer operations. Leads add that delay (leads.ts).
 */
export function exceeds(run: Evaluated, limit: Performed): boolean {
  const { operations, faults } = countPerformed(run);
  const isDelay = ({ plan }: ScheduledFault): boolean =>
    plan.family === 'slow-link' || (plan.family === 'statements' && plan.kind === 'delay');
  const widensRace = faults === 1 && operations < limit.operations && run.scenario.faults.every(isDelay);
  // Nothing has counted the generated operations of a process that died.
  const hasMoreOperations = limit.operations > 0 && operations > limit.operations;
  return hasMoreOperations || (faults > limit.faults && !widensRace);
}

/** Whether the candidate keeps all faults, and removes only a little of the operations and the time. */
export function isSmallStep(candidate: Scenario, scenario: Scenario): boolean {
  const left = Math.min(
    candidate.timeLimitMs / scenario.timeLimitMs,
    (stepsOf(candidate) + 1) / (stepsOf(scenario) + 1),
  );
  return candidate.faults.length === scenario.faults.length && left > SMALL_STEP && left < 1;
}

/** Whether `a` is simpler than `b`: smaller in the first dimension in which they differ. Seeds do not count. */
export function isSimpler(a: Scenario, b: Scenario): boolean {
  const left = sizeOf(a);
  for (const [index, right] of sizeOf(b).entries()) {
    const own = left[index] ?? 0;
    if (own !== right) return own < right;
  }
  return false;
}

/**
 * Whether a run has done less than the given one, or on fewer nodes. The scenarios cannot tell: to drop what was
 * planned for the time after the failure removes nothing from the run.
 */
export function isSmaller(run: Evaluated, given: Scenario, before: Performed): boolean {
  // A process that died has counted no operations.
  if (before.operations === 0 && run.scenario.timeLimitMs < given.timeLimitMs) return true;
  const { operations, faults } = countPerformed(run);
  return (
    run.scenario.nodes.length < given.nodes.length || operations < before.operations || faults < before.faults
  );
}

/** The optional phases after the schedule. */
export function countPhases(scenario: Scenario): number {
  return [scenario.progressLimitMs > 0, scenario.audit !== undefined, plansRemoval(scenario)].filter(Boolean)
    .length;
}

/** The dimensions, most important first. All are whole numbers of at least 0. */
export function sizeOf(scenario: Scenario): readonly number[] {
  const { operations = [], faults, rarePaths } = scenario;
  const choices = choicesOf(scenario).map(([, entries]) => entries);
  return [
    scenario.nodes.length + (scenario.spares?.length ?? 0),
    faults.length,
    // Generated operations count as infinitely many.
    scenario.operations === undefined ? Number.MAX_SAFE_INTEGER : operations.length,
    countPhases(scenario),
    Number(scenario.pollsOnce !== true),
    Math.ceil(scenario.rate ?? 0),
    scenario.concurrency + sum(operations.map(({ thread }) => thread)),
    sum(choices.map((entries) => 1 + Object.keys(entries).length)),
    numbersIn(choices) + (rarePaths === undefined ? 0 : 1 + numbersIn(rarePaths)),
    sizeOfSettings(scenario.settings),
    sum(faults.map(({ plan, trigger }) => sizeOfPlan(plan) + (trigger === undefined ? 0 : 1))),
    sum(listTimes(scenario).map((ms) => Math.round(ms * NANOS_PER_MS))),
    sum(faults.map(({ plan }) => numbersIn(plan.parameters))),
    sum(operations.map(({ key, value }) => numbersIn([key ?? null, value]))),
    // 6 is easier to read than 5.7959.
    sum(leavesOf(scenario.settings).map((leaf) => String(leaf).length)),
  ];
}

/** A rough cost of simulating the scenario. It is not measured, so shrinking takes the same path on any machine. */
export function estimateCost(
  { operations, rate = 0, timeLimitMs }: Scenario,
  count = operations?.length,
): number {
  const seconds = timeLimitMs / 1000;
  return COST.run + COST.second * seconds + (count ?? rate * seconds);
}

/** The number of operations and faults that a scenario lists. Generated operations are not listed. */
export function stepsOf({ operations = [], faults }: Scenario): number {
  return operations.length + faults.length;
}

/** The optional objects of a scenario, such as `options`. They are found by shape, so new ones need no code here. */
export function choicesOf({ settings: _settings, ...fields }: Scenario): [string, JsonObject][] {
  return Object.entries(fields as unknown as JsonObject).flatMap(([name, value]): [string, JsonObject][] =>
    isJsonObject(value) ? [[name, value]] : [],
  );
}

/** How hard a fault is to understand: 1 for a fault that picks its nodes itself, such as one at the leader. */
export function sizeOfPlan({ parameters }: FaultPlan): number {
  return 1 + leavesOf(parameters).length;
}

/** Every time in the scenario, in milliseconds. */
export function listTimes({ timeLimitMs, operations = [], faults }: Scenario): number[] {
  return [
    timeLimitMs,
    ...operations.map(({ at }) => at),
    ...faults.flatMap(({ start, end }) => [start, end]),
  ];
}

/** Scores settings by shape, so new ones need no code here: 0 if off, 1 if constant, 2 for a distribution. */
function sizeOfSettings({ delays, late = [], ...others }: SimSettings): number {
  const spread = Object.values<Json>(others).map((setting) => {
    if (typeof setting === 'number') return setting > 0 ? 1 : 0;
    return isJsonObject(setting) && 'constant' in setting ? 1 : 2;
  });
  return sum(spread) + sum(delays.map(({ ms }) => 1 + Math.round(ms))) + sum(late.map(sizeOfLate));
}

function sizeOfLate({ types, mostMs }: LateRule): number {
  return 1 + Math.round(mostMs) + (Array.isArray(types) ? types.length : numbersIn(types.share));
}

/** Strings, numbers and booleans at any depth. */
export function leavesOf(value: Json): (string | number | boolean | null)[] {
  if (typeof value !== 'object' || value === null) return [value];
  return Object.values(value).flatMap(leavesOf);
}

function numbersIn(value: Json): number {
  // In thousandths, so that shares between 0 and 1 count as well.
  return sum(
    leavesOf(value).map((leaf) => (typeof leaf === 'number' ? Math.round(1000 * Math.abs(leaf)) : 0)),
  );
}
