/**
 * The measures by which shrinking compares scenarios, without running them:
 *
 * - `isSimpler` orders scenarios by what they plan. Each accepted candidate must be simpler, so shrinking always ends.
 * - `estimateCost` predicts the effort of simulating a scenario, so that cheap candidates can get more tries.
 *
 * performed.ts counts what a run has actually done.
 */
import { sum } from '../../base/collections.ts';
import { type Json, type JsonObject, isJsonObject } from '../../base/json.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import type { FaultPlan } from '../../cluster/fault.ts';
import { plansRemoval } from '../../run/drive/closing/plan.ts';
import type { Repro } from '../../repro/run/repro.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import type { LateRule, SimSettings } from '../../simulator/options.ts';

/** A repro with this many faults is easy to read. In a guest, where tries are slow, shrinking then ends early. */
export const GUEST_FEW_FAULTS_MAX = 6;
/** A candidate that keeps more than this share of the operations, and of the time, has gained little. */
const SMALL_GAIN_KEPT_SHARE = 0.9;
const SHORT_LISTED_MAX = 12;
/** Costs are counted in operations. These are the costs of a run's start and end, and of each simulated second. */
const COST = { perRun: 30, perSecond: 10 };
/** Sizes are whole numbers. Numbers in a scenario are counted in thousandths, so that a share such as 0.25 counts. */
const THOUSANDTHS = 1000;
const SETTING_SIZE = { off: 0, constant: 1, distribution: 2 };

/** Whether the candidate keeps all faults, and removes only a little of the operations or of the time. */
export function isSmallGain(candidate: Scenario, scenario: Scenario): boolean {
  if (candidate.faults.length !== scenario.faults.length) return false;
  const keptShare = Math.min(
    candidate.timeLimitMs / scenario.timeLimitMs,
    // Adding 1 avoids a division by 0.
    (countListed(candidate) + 1) / (countListed(scenario) + 1),
  );
  return keptShare > SMALL_GAIN_KEPT_SHARE && keptShare < 1;
}

export function isSimpler(a: Scenario, b: Scenario): boolean {
  const sizeA = measureSize(a);
  const sizeB = measureSize(b);
  for (const [dimension, size] of sizeA.entries())
    if (size !== sizeB[dimension]) return size < sizeB[dimension];
  return false;
}

/**
 * The size of a scenario in each dimension, the most important first. Removing something counts for more than making it
 * smaller. All sizes are whole numbers of at least 0, so they cannot fall for ever. The seed does not count.
 *
 * Sizes are compared only within one dimension. A `1 +` makes a thing count even if its numbers are all 0.
 */
function measureSize(scenario: Scenario): number[] {
  const { operations = [], faults, rarePaths, settings } = scenario;
  const optionalObjects = listOptionalObjects(scenario).map(({ value }) => value);
  // The keys only label the dimensions.
  return Object.values({
    nodes: scenario.nodes.length + (scenario.spares?.length ?? 0),
    faults: faults.length,
    // Any list of operations is simpler than operations that the workload generates.
    operations: scenario.operations === undefined ? Number.MAX_SAFE_INTEGER : operations.length,
    phases: countPhases(scenario),
    repeatedPolls: Number(scenario.pollsOnce !== true),
    rate: Math.ceil(scenario.rate ?? 0),
    // Lower numbers of clients (threads) count as simpler too.
    clients: scenario.concurrency + sum(operations.map(({ thread }) => thread)),
    optionalFields: sum(optionalObjects.map((object) => 1 + Object.keys(object).length)),
    optionalNumbers: sumNumbers(optionalObjects) + (rarePaths === undefined ? 0 : 1 + sumNumbers(rarePaths)),
    settings: measureSettings(settings),
    faultComplexity: sum(
      faults.map(({ plan, trigger }) => measureFaultPlan(plan) + (trigger === undefined ? 0 : 1)),
    ),
    times: sum(listTimes(scenario).map((ms) => Math.round(ms * NANOS_PER_MS))),
    faultNumbers: sum(faults.map(({ plan }) => sumNumbers(plan.parameters))),
    operationNumbers: sum(operations.map(({ key, value }) => sumNumbers([key ?? null, value]))),
    // 6 is easier to read than 5.7959.
    settingDigits: sum(listLeaves(settings).map((leaf) => String(leaf).length)),
  });
}

export function countPhases(scenario: Scenario): number {
  const phases = [scenario.progressLimitMs > 0, scenario.audit !== undefined, plansRemoval(scenario)];
  return phases.filter(Boolean).length;
}

/**
 * The rough cost of simulating the scenario, in operations. It is computed and not measured, so that shrinking takes
 * the same path on any machine.
 *
 * @param operationCount by default the length of the list, or an estimate from the rate if there is no list
 */
export function estimateCost(
  { operations, rate = 0, timeLimitMs }: Scenario,
  operationCount = operations?.length,
): number {
  const seconds = timeLimitMs / 1000;
  return COST.perRun + COST.perSecond * seconds + (operationCount ?? rate * seconds);
}

export function countListed({ operations = [], faults }: Scenario): number {
  return operations.length + faults.length;
}

export function isLong(scenario: Scenario): boolean {
  return scenario.operations === undefined || countListed(scenario) > SHORT_LISTED_MAX;
}

/**
 * Whether a repro should be shrunk further. The few seconds that `test` takes for shrinking are often too few to
 * finish. A guest needs minutes for more tries, so it gets them only if many faults are left, or with a given budget.
 */
export function needsMoreShrinking(
  { shrunk, setup }: Pick<Repro, 'shrunk' | 'setup'>,
  hasBudget: boolean,
): boolean {
  if (shrunk === undefined) return true;
  // Only the repro of a run in a guest stores a `setup`.
  const isInGuest = setup !== undefined;
  return !shrunk.finished && (!isInGuest || hasBudget || shrunk.faults.length > GUEST_FEW_FAULTS_MAX);
}

/** Fields such as `options` and `habits`. They are found by their shape, so that a new field needs no code here. */
export function listOptionalObjects(scenario: Scenario): { field: string; value: JsonObject }[] {
  return Object.entries<unknown>({ ...scenario }).flatMap(([field, value]) =>
    field !== 'settings' && field !== 'environment' && isJsonObject(value) ? [{ field, value }] : [],
  );
}

/** How hard a fault is to understand, by its number of parameter values. A kill of "the leader" has the minimum, 1. */
export function measureFaultPlan({ parameters }: FaultPlan): number {
  return 1 + listLeaves(parameters).length;
}

export function listTimes({ timeLimitMs, operations = [], faults }: Scenario): number[] {
  const faultTimes = faults.flatMap(({ start, end }) => [start, end]);
  return [timeLimitMs, ...operations.map(({ at }) => at), ...faultTimes];
}

function measureSettings({ delays, late = [], ...simpleSettings }: SimSettings): number {
  return (
    sum(Object.values<Json>(simpleSettings).map(measureSetting)) +
    sum(delays.map(({ ms }) => 1 + Math.round(ms))) +
    sum(late.map(measureLateRule))
  );
}

/** Goes by the shape of the value, so that a new setting needs no code here. */
function measureSetting(setting: Json): number {
  if (typeof setting === 'number') return setting > 0 ? SETTING_SIZE.constant : SETTING_SIZE.off;
  return isJsonObject(setting) && 'constant' in setting ? SETTING_SIZE.constant : SETTING_SIZE.distribution;
}

function measureLateRule({ types, mostMs }: LateRule): number {
  return 1 + Math.round(mostMs) + (Array.isArray(types) ? types.length : sumNumbers(types.share));
}

export function listLeaves(value: Json): (string | number | boolean | null)[] {
  if (typeof value !== 'object' || value === null) return [value];
  return Object.values(value).flatMap(listLeaves);
}

function sumNumbers(value: Json): number {
  const numbers = listLeaves(value).filter((leaf) => typeof leaf === 'number');
  return sum(numbers.map((number) => Math.round(THOUSANDTHS * Math.abs(number))));
}
