/** Defines and validates scenarios, and removes their optional parts. */
import { z } from 'zod';
import { UsageError } from '../../base/errors.ts';
import { LIMITS, atMost } from '../../base/limits.ts';
import type { JsonObject } from '../../base/json.ts';
import { parseSettings, type SimSettings } from '../../simulator/options.ts';
import type { FieldShapes } from '../../store/field-shapes.ts';
import type { RunFields, TestPlan } from '../../store/results.ts';
import { runFieldShapes } from '../../store/shapes.ts';
import type { ScheduledFault } from '../../run/script/schedule.ts';
import type { ScheduledOperation } from '../../run/operations.ts';
import { triggerShape, untilShape } from '../../run/script/triggers.ts';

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

/** Throws a UsageError that names the file and the field, which `namesInFile` may rename: `{ faults: 'schedule' }`. */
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

export function isScenarioField(name: string): boolean {
  return Object.hasOwn(scenarioShape.shape, name);
}

/** Removes the fields that only shape generated operations. The habits that affect how a request is sent remain. */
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

/** Whether the scenario's operations say which node they go to. Operations recorded from a run in steps do. */
export function hasOperationsWithNodes({ operations = [] }: Scenario): boolean {
  return operations.some(({ node }) => node !== undefined);
}

export function withoutAudit({ audit: _audit, ...scenario }: Scenario): Scenario {
  return scenario;
}
