/**
 * Reads and writes schedule files: the lists of faults that `--schedule` injects, and that each run stores as
 * faults.json. Users edit them by hand, so everything is validated before a cluster starts, with its file and field.
 */
import { z } from 'zod';
import type { FaultFamily } from '../../cluster/fault.ts';
import { UsageError } from '../../base/errors.ts';
import { readJson } from '../../base/files/json-file.ts';
import { isJsonObject, type Json, type JsonObject } from '../../base/json.ts';
import type { NodeId } from '../../node/program.ts';
import { createRandom } from '../../base/random.ts';
import { parseDuration } from '../../base/time.ts';
import type { FieldShapes } from '../../store/field-shapes.ts';
import { migrateFault } from '../../store/migrations.ts';
import {
  findFamily,
  requireSupported,
  requireKind,
  type FaultEnvironment,
  type NemesisPart,
} from './nemesis-spec.ts';
import { findDefaults, listScheduledFamilies, mergeParameters, type GivenFault } from './schedule.ts';
import { triggerShape, untilShape } from './triggers.ts';

const DURATION_ERROR = 'expected milliseconds, or a duration such as "1.5s"';

const durationShape = z
  .union([z.number().min(0), z.string().transform((text) => parseDuration(text) ?? NaN)], DURATION_ERROR)
  .refine((value) => !Number.isNaN(value), DURATION_ERROR);

const faultShape = z
  .strictObject({
    family: z.string(),
    kind: z.string(),
    aim: z.string().exactOptional(),
    parameters: z.json().exactOptional(),
    start: durationShape.exactOptional(),
    trigger: triggerShape.exactOptional(),
    until: untilShape.shape.event.exactOptional(),
    end: durationShape.exactOptional(),
    lastsMs: durationShape.exactOptional(),
  } satisfies FieldShapes<GivenFault>)
  .refine(({ start, trigger }) => start !== undefined || trigger !== undefined, {
    error: 'a fault needs either a start time (start) or a condition to wait for (trigger)',
  })
  .refine(({ end, lastsMs }) => end === undefined || lastsMs === undefined, {
    path: ['end'],
    error: 'cannot be combined with lastsMs; remove one of them',
  })
  .refine(({ end, trigger }) => end === undefined || trigger === undefined, {
    path: ['end'],
    error: 'a fault with a trigger has no fixed times; use lastsMs instead',
  })
  .refine(({ until, trigger }) => until === undefined || trigger === undefined, {
    path: ['until'],
    error: 'cannot be combined with a trigger; give the fault a start time',
  })
  .refine(({ until, end }) => until === undefined || end === undefined, {
    path: ['end'],
    error: 'a fault with until has no fixed end; use lastsMs for the time after its event',
  })
  .refine(({ start = 0, end = Infinity }) => end > start, {
    path: ['end'],
    error: 'must be later than start',
  });

const scheduleShape = z.array(
  faultShape,
  'expected a list of faults: [{ "family": "kill", "kind": "leader", "start": 1000, "end": 3000 }]',
);

export interface ScheduleEnvironment extends FaultEnvironment {
  readonly timeLimitMs: number;
}

/** Reads the faults in this file. Throws a UsageError that names the file, the field and what was expected. */
export function readSchedule(file: string, environment: ScheduleEnvironment): GivenFault[] {
  const content = readJson(file, `--schedule: ${file}`);
  const result = scheduleShape.safeParse(Array.isArray(content) ? content.map(migrateFault) : content);
  if (!result.success) {
    const [issue] = result.error.issues;
    throw new UsageError(`--schedule: ${file}: ${formatFieldPrefix(issue.path)}${issue.message}`);
  }
  const faults = result.data;
  for (const [index, given] of faults.entries())
    validateFault(`--schedule: ${file}: [${index}]`, given, environment);
  return faults;
}

/** Turns the path of an invalid field into the start of a message, as in `[2].trigger.nth: `. */
function formatFieldPrefix(path: readonly PropertyKey[]): string {
  if (path.length === 0) return '';
  const [index, ...within] = path.map(String);
  return `${[`[${index}]`, ...within].join('.')}: `;
}

/** Checks what the shape cannot: that the fault exists, and suits this runtime, cluster and time limit. */
function validateFault(where: string, given: GivenFault, environment: ScheduleEnvironment): void {
  const family = findFamily(`${where}.family`, given.family, environment);
  requireKind(`${where}.kind`, family, formatKind(given), environment);
  requireSupported(where, family, given.kind, environment);
  const { nodes, timeLimitMs: endMs } = environment;
  if ((given.start ?? 0) >= endMs)
    throw new UsageError(`${where}.start: must be before the end of the test at ${endMs} ms (--time-limit)`);
  if (given.trigger !== undefined && 'point' in given.trigger) {
    const { node = 'leader' } = given.trigger;
    const expected = `"leader" or one of ${nodes.join(', ')}`;
    if (node !== 'leader' && !nodes.includes(node))
      throw new UsageError(`${where}.trigger.node: expected ${expected}, got "${node}"`);
  }
  validateParameters(`${where}.parameters`, given, family, nodes);
}

const formatKind = ({ kind, aim }: GivenFault): string => (aim === undefined ? kind : `${kind}@${aim}`);

/**
 * Families have no schema for their parameters. So this function generates an example fault, and requires that each
 * given parameter exists in the example with the same JSON type.
 */
function validateParameters(
  where: string,
  { parameters, kind, aim }: GivenFault,
  family: FaultFamily,
  nodes: readonly NodeId[],
): void {
  if (parameters === undefined) return;
  const plan = family.plan(kind, nodes, createRandom('form'), aim);
  const defaults = findDefaults(family, plan.parameters, parameters);
  const example = `example parameters for this fault type: ${JSON.stringify(plan.parameters)}`;
  const assertSameType = (field: string, value: Json, defaultValue: Json): void => {
    const expected = describeJsonType(defaultValue);
    const got = describeJsonType(value);
    if (got !== expected) throw new UsageError(`${field}: expected ${expected}, got ${got}; ${example}`);
  };
  assertSameType(where, parameters, defaults);
  for (const [name, value] of isJsonObject(parameters) ? Object.entries(parameters) : []) {
    const defaultValue = (defaults as Partial<JsonObject>)[name];
    if (defaultValue === undefined)
      throw new UsageError(`${where}.${name}: there is no such parameter; ${example}`);
    assertSameType(`${where}.${name}`, value, defaultValue);
  }
  const problem = family.parametersProblem?.(kind, mergeParameters(defaults, parameters));
  if (problem !== undefined) throw new UsageError(`${where}${problem}; ${example}`);
}

function describeJsonType(value: Json): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'a list';
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}

export function groupByFamily(
  faults: readonly GivenFault[],
  families: readonly FaultFamily[],
): NemesisPart[] {
  const plans = faults.map((given) => ({ plan: { family: given.family, kind: formatKind(given) } }));
  return listScheduledFamilies(plans, families);
}

export function formatSchedule(faults: readonly GivenFault[]): string {
  if (faults.length === 0) return '[]\n';
  const lines = faults.map((given) => `  ${JSON.stringify(given)}`);
  return `[\n${lines.join(',\n')}\n]\n`;
}
