/**
 * A scenario holds everything that a run depends on, as plain data. In the simulator, the same scenario gives the same
 * run, byte for byte. A search generates scenarios, shrinking simplifies one, and `repro.json` stores one. This file
 * defines and validates scenarios, converts between them and stored plans, and derives them from recorded runs.
 *
 * Operations and faults are not always fixed in advance:
 *
 * - Without `operations`, the workload's generator produces the operations.
 * - With `steps`, the run injects a fault, waits until some node serves, sends a few operations, and repeats that. It
 *   chooses the times and nodes of its faults as it goes.
 * - A run may pause its faults to wait for a failover or for the system's recovery, which moves all later faults.
 *
 * `withRecordedOperations` replaces all these choices with what a run has really done.
 */
import { z } from 'zod';
import { UsageError } from '../../base/errors.ts';
import { LIMITS, atMost } from '../../base/limits.ts';
import type { History } from '../../history/operation.ts';
import { findAudit, waitsIn } from '../../history/recovery.ts';
import { faultSpans, listRequestedFaults } from '../../history/faults.ts';
import { findFailedStart } from '../../history/external/startup.ts';
import { type JsonObject, defined } from '../../base/json.ts';
import { findRunTraits } from '../../history/external/run-traits.ts';
import { parseSettings, type SimSettings } from '../../simulator/options.ts';
import type { FieldShapes } from '../../store/field-shapes.ts';
import type { RunFields, TestPlan } from '../../store/results.ts';
import { runFieldShapes } from '../../store/shapes.ts';
import { type ScheduledFault, groupSteps } from '../faults/schedule.ts';
import { listRecordedOperations, type ScheduledOperation } from '../operations.ts';
import { untilShape } from '../faults/pace.ts';
import { triggerShape } from '../faults/triggers.ts';
import { NANOS_PER_MS } from '../../base/time.ts';
import { runnableRulesShape } from '../../cluster/rules.ts';

/** A complete description of a run, from which the simulator can repeat it. */
export interface Scenario extends RunFields {
  /** The behaviour of the simulated network, disks and clocks while no fault is active. */
  readonly settings: SimSettings;
  /** The faults to inject, with their times or triggers. */
  readonly faults: readonly ScheduledFault[];
  /** An explicit list of client operations, used instead of `rate`. If omitted, the workload generates them. */
  readonly operations?: readonly ScheduledOperation[];
  /** Whether the workload's final operations run after the faults are healed. */
  readonly final: boolean;
  /** The time within which a healthy majority must make progress after the faults. 0 disables this check. */
  readonly progressLimitMs: number;
}

/** The fields that the user's options fix for all runs of a command. The other fields may differ from run to run. */
export type FixedFields = Omit<
  Scenario,
  'workload' | 'seed' | 'nodes' | 'concurrency' | 'settings' | 'faults'
>;

/** The faults as the user asked for them. A scenario lists only the faults that its seed has picked. */
export type RequestedFaults = Pick<TestPlan, 'nemesis' | 'intervalMs' | 'scheduleFile' | 'requires'>;

const milliseconds = z.number().min(0);
const json = z.json();

const scenarioShape = z.strictObject({
  ...runFieldShapes,
  nodes: runFieldShapes.nodes
    .min(1)
    .max(...atMost(LIMITS.nodes))
    .refine((nodes) => new Set(nodes).size === nodes.length, 'each node must be listed only once'),
  spares: z
    .array(z.string())
    .max(...atMost(LIMITS.nodes))
    .exactOptional(),
  concurrency: runFieldShapes.concurrency.max(...atMost(LIMITS.clients)),
  rate: z.number().positive().exactOptional(),
  rules: runnableRulesShape.exactOptional(),
  timeLimitMs: milliseconds.max(...atMost(LIMITS.duration)),
  operationTimeoutMs: milliseconds,
  settings: z.custom<JsonObject>(
    (value) => typeof value === 'object' && value !== null,
    'expected an object',
  ),
  faults: z.array(
    z.strictObject({
      id: z.int(),
      start: milliseconds,
      end: milliseconds,
      trigger: triggerShape.exactOptional(),
      until: untilShape.exactOptional(),
      standIn: z.int().min(0).exactOptional(),
      keepsLength: z.boolean().exactOptional(),
      keepsNodes: z.boolean().exactOptional(),
      plan: z.strictObject({ family: z.string(), kind: z.string(), parameters: json }),
    }),
  ),
  operations: z
    .array(
      z.strictObject({
        at: milliseconds,
        thread: z.int().min(0),
        f: z.string(),
        value: json,
        key: json.exactOptional(),
        node: z.string().exactOptional(),
      }),
    )
    .exactOptional(),
  final: z.boolean(),
  progressLimitMs: milliseconds,
} satisfies FieldShapes<Omit<Scenario, 'settings'> & { settings: JsonObject }>);

/**
 * Validates a value that was read from `file`. Throws a UsageError that names the file and the field.
 *
 * @param namesInFile what the file calls a field of the scenario, where that differs: `{ faults: 'schedule' }`
 */
export function parseScenario(
  value: unknown,
  file: string,
  namesInFile: Readonly<Record<string, string>> = {},
): Scenario {
  const result = scenarioShape.safeParse(value);
  if (!result.success) {
    const [issue] = result.error.issues;
    const [field = '', ...nestedPath] = issue.path.map(String);
    const path = [namesInFile[field] ?? field, ...nestedPath].join('.');
    const where = path === '' ? file : `${file}: ${path}`;
    throw new UsageError(`${where}: ${issue.message}`);
  }
  return { ...result.data, settings: parseSettings(result.data.settings, `${file}: settings`) };
}

export function isScenario(value: unknown): boolean {
  return scenarioShape.safeParse(value).success;
}

/** Converts a scenario to a test plan, which reports and runtimes read. `identity` has what a scenario lacks. */
export function toTestPlan(
  scenario: Scenario,
  identity: Pick<TestPlan, 'runId' | 'targetName' | 'runtime' | 'started' | 'command' | 'versions'> &
    Partial<Pick<TestPlan, 'mistake' | 'invocation'>>,
): TestPlan {
  const { faults, settings, operations: _operations, final: _final, ...sharedFields } = scenario;
  const families = [...new Set(faults.map(({ plan }) => plan.family))];
  return {
    ...sharedFields,
    ...identity,
    nemesis: families.length === 0 ? 'none' : families.join(','),
    // The faults are given one by one, so there is no mean interval.
    intervalMs: 0,
    settings,
  };
}

/** The content of `test.json`. */
type StoredPlan = Omit<TestPlan, 'runId' | 'started' | 'command'> &
  Partial<Pick<Scenario, 'operations' | 'final'> & { schedule: Scenario['faults'] }>;

/**
 * Converts a stored plan to the scenario that repeats its run. A simulated run generates the same operations again.
 * A real run does not, so its operations are taken from `history`, if that is given. Throws like `parseScenario`.
 */
export function toScenario(plan: StoredPlan, file: string, history?: History): Scenario {
  const isSimulated = plan.runtime === 'sim';
  const { schedule, final = true, progressLimitMs = 0, operations } = plan;
  if (schedule === undefined)
    throw new UsageError(
      `${file}: schedule: is missing, so the run's faults cannot be repeated; run the test again`,
    );
  const scenarioFields = Object.entries<unknown>({
    ...plan,
    rate: operations === undefined ? plan.rate : undefined,
    settings: isSimulated ? (plan.settings ?? {}) : {},
    faults: schedule,
    final,
    progressLimitMs,
  }).filter(([field, value]) => Object.hasOwn(scenarioShape.shape, field) && value !== undefined);
  const scenario = parseScenario(Object.fromEntries(scenarioFields), file, { faults: 'schedule' });
  return isSimulated || history === undefined ? scenario : toRealReplay(scenario, history);
}

/** Returns the scenario that best repeats a run on real nodes, given the history of that run. */
export function toRealReplay(scenario: Scenario, history: History): Scenario {
  if (!findRunTraits(scenario).hasClients) return scenario;
  // Listed operations and faults would name the leaders of this run, but steps follow any leader.
  if (scenario.steps !== undefined) return withoutFaultsAfter(Infinity, scenario, history);
  // A run that never recovered keeps its generator, because a list would end before the wait for recovery does.
  const hasNeverRecovered = waitsIn(history).some(({ value }) => value.stuck !== undefined);
  return hasNeverRecovered ? scenario : withRecordedOperations(scenario, history);
}

/**
 * Returns the scenario with only the faults that had begun by `timeNs` in the history. With `Infinity`, it drops only
 * the faults that never began. A scenario in steps is made to take every step that remains.
 */
export function withoutFaultsAfter(timeNs: number, scenario: Scenario, history: History): Scenario {
  const begunIds = new Set(faultSpans(history).flatMap(({ id, start }) => (start <= timeNs ? id : [])));
  const faults = scenario.faults.filter(({ id }) => begunIds.has(id));
  const { steps } = scenario;
  return { ...scenario, faults, ...(steps && { steps: { ...steps, stepsMin: groupSteps(faults).length } }) };
}

/**
 * Returns the scenario without the fields that only shape generated operations. Of the clients' `habits` (unusual
 * behaviours), those that affect how a request is sent remain, because they also apply to listed operations.
 */
export function withoutGenerator({ rate: _rate, habits, ...scenario }: Scenario): Scenario {
  if (habits === undefined) return scenario;
  const {
    contention: _contention,
    keyLife: _keyLife,
    mixMs: _mixMs,
    bursts: _bursts,
    ...requestHabits
  } = habits;
  const { crowd, impatience, patienceMs } = requestHabits;
  const hasRequestHabits = [crowd, impatience, patienceMs].some((habit) => habit !== undefined);
  return hasRequestHabits ? { ...scenario, habits: requestHabits } : scenario;
}

/** Whether the scenario's operations say which node they go to. That is so if it was recorded from a run in steps. */
export function hasOperationsWithNodes({ operations = [] }: Scenario): boolean {
  return operations.some(({ node }) => node !== undefined);
}

/** Removes the recovery audit, which tests at the end of a run that all that worked before the faults works again. */
export function withoutAudit({ audit: _audit, ...scenario }: Scenario): Scenario {
  return scenario;
}

/**
 * The seed decides whether the audit takes a minority of the nodes away. Returns a scenario in which the audit does
 * what it did in the history, under any seed.
 */
function withRecordedAudit(scenario: Scenario, history: History): Scenario {
  const { audit } = scenario;
  const auditResult = findAudit(history)?.value;
  if (audit === undefined || auditResult === undefined) return withoutAudit(scenario);
  return { ...scenario, audit: { ...audit, removalShare: auditResult.hadRemoval ? 1 : 0 } };
}

/**
 * Returns the scenario with the recorded operations of its run in place of the workload's generator. If waits have
 * moved the faults and the time limit, both get their actual times, so that the operations meet the same faults again.
 */
export function withRecordedOperations(scenario: Scenario, history: History): Scenario {
  // These fields let a run wait or choose, and the recorded times replace them.
  const {
    stallMs: _stallMs,
    toleratedMs: _toleratedMs,
    overtimes: _overtimes,
    recoveryLimitMs: _recoveryLimitMs,
    awaitsInjections: _awaitsInjections,
    steps: _steps,
    ...fixed
  } = withoutGenerator(withRecordedAudit(scenario, history));
  // No fault and no operation has had a part in a failed start.
  if (findFailedStart(history) !== undefined)
    return { ...fixed, faults: [], operations: [], timeLimitMs: 1, progressLimitMs: 0 };

  const { endNs, hasMoved } = findEndOfWorkload(scenario, history);
  // Listed operations may end before the time limit. The final operations that follow must not join the list: shrinking
  // would move them into a fault, or ahead of the time that the system gets to settle.
  const operations = listRecordedOperations(history, scenario.concurrency, endNs).slice(
    0,
    scenario.operations?.length,
  );
  if (!hasMoved) return { ...fixed, operations };
  const timeLimitMs = Math.ceil(endNs / NANOS_PER_MS);
  return { ...fixed, timeLimitMs, faults: listRecordedFaults(scenario, history, timeLimitMs), operations };
}

/**
 * Finds the time at which the workload's ordinary operations ended in the history. `hasMoved` is true if a wait may
 * have moved that time, and the faults, away from what the scenario says.
 */
function findEndOfWorkload(scenario: Scenario, history: History): { endNs: number; hasMoved: boolean } {
  const lastRecoveryWait = waitsIn(history).at(-1);
  if (lastRecoveryWait !== undefined)
    return { endNs: Math.max(lastRecoveryWait.time, lastRecoveryWait.value.limit), hasMoved: true };

  const delayNs = findFirstFaultDelayNs(scenario, history);
  // A run in steps has no planned end.
  const plannedEndNs = scenario.steps === undefined ? scenario.timeLimitMs * NANOS_PER_MS + delayNs : 0;
  if (!hasFaultsThatWait(scenario)) return { endNs: plannedEndNs, hasMoved: delayNs !== 0 };

  // A run with a recovery limit but no wait for recovery was stopped early, so it has no final operations. In any other
  // run, the final operations follow the last healing of a fault.
  const wasStoppedEarly = (scenario.recoveryLimitMs ?? 0) > 0;
  const lastEntry = wasStoppedEarly ? history.at(-1) : history.findLast(({ f }) => f.startsWith('stop-'));
  const justAfterNs = (lastEntry?.time ?? 0) + 1;
  return { endNs: Math.max(plannedEndNs, justAfterNs), hasMoved: true };
}

/** Whether the times of the faults depend on events in the run, such as a failover or the end of an injection. */
function hasFaultsThatWait({ steps, awaitsInjections, faults }: Scenario): boolean {
  return steps !== undefined || awaitsInjections === true || faults.some(({ until }) => until !== undefined);
}

/** On real nodes, a fault can begin this late without having waited for anything. */
const FAULT_JITTER_NS = 100 * NANOS_PER_MS;

/**
 * With `stallMs`, the faults wait until the system has responded for the first time. Returns how long they waited. In a
 * run that stopped early, the only trace of that wait is that the first fault began late.
 */
function findFirstFaultDelayNs({ faults, stallMs }: Scenario, history: History): number {
  const recorded = listRequestedFaults(history).at(0);
  if (stallMs === undefined || recorded === undefined) return 0;
  const planned = faults.find(({ id, trigger }) => id === recorded.id && trigger === undefined);
  if (planned === undefined) return 0;
  const delayNs = recorded.start - planned.start * NANOS_PER_MS;
  return delayNs > FAULT_JITTER_NS ? delayNs : 0;
}

/** Returns the scenario's faults that began in the history, with their actual times. None ends after `timeLimitMs`. */
function listRecordedFaults(scenario: Scenario, history: History, timeLimitMs: number): ScheduledFault[] {
  const spansById = new Map(faultSpans(history).map((span) => [span.id, span]));
  return scenario.faults.flatMap(({ id, plan, standIn }) => {
    const { start: startNs, stop: stopNs = Infinity, parameters = null } = spansById.get(id) ?? {};
    if (startNs === undefined) return [];
    const end = Math.min(stopNs / NANOS_PER_MS, timeLimitMs);
    // A run in steps has chosen the fault's nodes itself, and the history has that choice.
    const recordedPlan = scenario.steps === undefined ? plan : { ...plan, parameters };
    return [{ id, start: startNs / NANOS_PER_MS, end, ...defined({ standIn }), plan: recordedPlan }];
  });
}
