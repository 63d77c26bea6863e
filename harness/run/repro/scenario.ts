/**
 * A scenario holds everything that a simulated run depends on, as plain data. The same scenario gives the same run,
 * byte for byte. A search draws scenarios, shrinking simplifies one, and `repro.json` stores one.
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
import { operationsOf, type ScheduledOperation } from '../operations.ts';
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

/** The fields that the options fix for all runs of a plan. */
export type FixedFields = Omit<
  Scenario,
  'workload' | 'seed' | 'nodes' | 'concurrency' | 'settings' | 'faults'
>;

/** The faults as the user asked for them. A scenario only lists the ones that its seed has picked. */
export type RequestedFaults = Pick<TestPlan, 'nemesis' | 'intervalMs' | 'scheduleFile' | 'requires'>;

const ms = z.number().min(0);
const json = z.json();

const shape = z.strictObject({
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
  timeLimitMs: ms.max(...atMost(LIMITS.duration)),
  operationTimeoutMs: ms,
  settings: z.custom<JsonObject>(
    (value) => typeof value === 'object' && value !== null,
    'expected an object',
  ),
  faults: z.array(
    z.strictObject({
      id: z.int(),
      start: ms,
      end: ms,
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
        at: ms,
        thread: z.int().min(0),
        f: z.string(),
        value: json,
        key: json.exactOptional(),
        node: z.string().exactOptional(),
      }),
    )
    .exactOptional(),
  final: z.boolean(),
  progressLimitMs: ms,
} satisfies FieldShapes<Omit<Scenario, 'settings'> & { settings: JsonObject }>);

/**
 * Parses a value that was read from this file. Throws a UsageError that names the file and the field.
 *
 * @param called names that the file uses for fields, where they differ from those here
 */
export function parseScenario(
  value: unknown,
  file: string,
  called: Readonly<Record<string, string>> = {},
): Scenario {
  const result = shape.safeParse(value);
  if (!result.success) {
    const [issue] = result.error.issues;
    const [field = '', ...within] = issue.path.map(String);
    const path = [called[field] ?? field, ...within].join('.');
    const where = path === '' ? file : `${file}: ${path}`;
    throw new UsageError(`${where}: ${issue.message}`);
  }
  return { ...result.data, settings: parseSettings(result.data.settings, `${file}: settings`) };
}

export function isScenario(value: unknown): boolean {
  return shape.safeParse(value).success;
}

/** The test plan of a scenario, for reports and for other runtimes than the simulator. */
export function toTestPlan(
  scenario: Scenario,
  about: Pick<TestPlan, 'runId' | 'targetName' | 'runtime' | 'started' | 'command' | 'versions'> &
    Partial<Pick<TestPlan, 'mistake' | 'invocation'>>,
): TestPlan {
  const { faults, settings, operations: _operations, final: _final, ...same } = scenario;
  const families = [...new Set(faults.map(({ plan }) => plan.family))];
  return {
    ...same,
    ...about,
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
 * A stored plan as a scenario. A simulated run generates the same operations again; other runs take them from their
 * history, if it is given. Throws like `parseScenario`.
 */
export function toScenario(plan: StoredPlan, file: string, history?: History): Scenario {
  const simulated = plan.runtime === 'sim';
  const { schedule, final = true, progressLimitMs = 0, operations } = plan;
  if (schedule === undefined)
    throw new UsageError(
      `${file}: schedule: is missing, so the run's faults cannot be repeated; run the test again`,
    );
  const fields = Object.entries<unknown>({
    ...plan,
    rate: operations === undefined ? plan.rate : undefined,
    settings: simulated ? (plan.settings ?? {}) : {},
    faults: schedule,
    final,
    progressLimitMs,
  }).filter(([field, value]) => Object.hasOwn(shape.shape, field) && value !== undefined);
  const scenario = parseScenario(Object.fromEntries(fields), file, { faults: 'schedule' });
  return simulated || history === undefined ? scenario : asItRan(scenario, history);
}

/** The scenario that repeats a run on real nodes. */
export function asItRan(scenario: Scenario, history: History): Scenario {
  if (!findRunTraits(scenario).hasClients) return scenario;
  // Listed operations and faults would name the leaders of this run, but steps follow any leader.
  if (scenario.steps !== undefined) return withoutFaultsAfter(Infinity, scenario, history);
  // A run that never recovered keeps its generator: recorded operations cannot go on until the system recovers.
  const isStuck = waitsIn(history).some(({ value }) => value.stuck !== undefined);
  return isStuck ? scenario : asRecorded(scenario, history);
}

/**
 * The scenario with only the faults that had begun at that time of its run. A run in steps then takes all its steps.
 */
export function withoutFaultsAfter(timeNs: number, scenario: Scenario, history: History): Scenario {
  const begun = new Set(faultSpans(history).flatMap(({ id, start }) => (start <= timeNs ? id : [])));
  const faults = scenario.faults.filter(({ id }) => begun.has(id));
  const { steps } = scenario;
  return { ...scenario, faults, ...(steps && { steps: { ...steps, stepsMin: groupSteps(faults).length } }) };
}

/** The scenario without the fields that only shape generated operations. The habits that concern requests stay. */
export function withoutGenerator({ rate: _rate, habits, ...rest }: Scenario): Scenario {
  if (habits === undefined) return rest;
  const { contention: _contention, keyLife: _life, mixMs: _mix, bursts: _bursts, ...kept } = habits;
  return (kept.crowd ?? kept.impatience ?? kept.patienceMs) === undefined ? rest : { ...rest, habits: kept };
}

/** Whether the scenario lists operations with their nodes, as that of a recorded run in steps does. */
export function namesNodes({ operations = [] }: Scenario): boolean {
  return operations.some(({ node }) => node !== undefined);
}

export function withoutAudit({ audit: _audit, ...rest }: Scenario): Scenario {
  return rest;
}

/** With any seed, the audit then does what it did in this run. */
function withAuditAsItRan(scenario: Scenario, history: History): Scenario {
  const { audit } = scenario;
  const result = findAudit(history)?.value;
  if (audit === undefined || result === undefined) return withoutAudit(scenario);
  return { ...scenario, audit: { ...audit, removalShare: Number(result.hadRemoval) } };
}

/** A real nemesis can be this late without any wait. */
const JITTER_NS = 100 * NANOS_PER_MS;

/** How long the first fault has waited for the first response. A run that stops early has no other trace of that. */
function findFirstDelayNs({ faults, stallMs }: Scenario, history: History): number {
  const first = listRequestedFaults(history).at(0);
  const planned = faults.find(({ id, trigger }) => id === first?.id && trigger === undefined);
  if (stallMs === undefined || first === undefined || planned === undefined) return 0;
  const delayNs = first.start - planned.start * NANOS_PER_MS;
  return delayNs > JITTER_NS ? delayNs : 0;
}

/** The end of the clients' work in a run whose faults waited for events, if no wait for recovery marks it. */
function findPacedEndNs({ recoveryLimitMs = 0 }: Scenario, history: History): number {
  // A run that should have had such a wait was stopped early, so it has no final operations.
  const last = history.findLast(({ f }) => recoveryLimitMs > 0 || f.startsWith('stop-'));
  return (last?.time ?? 0) + 1;
}

/**
 * The scenario with its run's recorded operations in place of the workload's generator. If waits moved the faults and
 * the time limit, they get their actual times, so that the operations meet the same faults again.
 */
export function asRecorded(scenario: Scenario, history: History): Scenario {
  const {
    stallMs: _stall,
    toleratedMs: _tolerated,
    overtimes: _overtimes,
    recoveryLimitMs: _limit,
    awaitsInjections: _awaits,
    steps,
    ...rest
  } = withoutGenerator(withAuditAsItRan(scenario, history));
  // No fault and no operation has had a part in a failed start.
  if (findFailedStart(history) !== undefined)
    return { ...rest, faults: [], operations: [], timeLimitMs: 1, progressLimitMs: 0 };
  const last = waitsIn(history).at(-1);
  const delayNs = findFirstDelayNs(scenario, history);
  const isPaced =
    steps !== undefined ||
    scenario.awaitsInjections === true ||
    scenario.faults.some(({ until }) => until !== undefined);
  const plannedNs = steps === undefined ? scenario.timeLimitMs * NANOS_PER_MS + delayNs : 0;
  const unmarkedNs = isPaced ? Math.max(plannedNs, findPacedEndNs(scenario, history)) : plannedNs;
  const endNs = last === undefined ? unmarkedNs : Math.max(last.time, last.value.limit);
  // Listed operations may end before the time limit. The final ones that follow must not join the list: shrinking would
  // move them into a fault, or ahead of the time that the system gets to settle.
  const operations = operationsOf(history, scenario.concurrency, endNs).slice(0, scenario.operations?.length);
  if (last === undefined && delayNs === 0 && !isPaced) return { ...rest, operations };
  const timeLimitMs = Math.ceil(endNs / NANOS_PER_MS);
  const spans = new Map(faultSpans(history).map((span) => [span.id, span]));
  const faults = scenario.faults.flatMap(({ id, plan, standIn }) => {
    const { start, stop = Infinity, parameters = null } = spans.get(id) ?? {};
    if (start === undefined) return [];
    const end = Math.min(stop / NANOS_PER_MS, timeLimitMs);
    const aimed = steps === undefined ? plan : { ...plan, parameters };
    return [{ id, start: start / NANOS_PER_MS, end, ...defined({ standIn }), plan: aimed }];
  });
  return { ...rest, timeLimitMs, faults, operations };
}
