/**
 * Files of faults, which `--schedule` reads. Everything in them is checked here, and an error names the field. Each run
 * writes such a file of the faults that really happened in it.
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
import {
  findFamily,
  requireAble,
  requireKind,
  type FaultEnvironment,
  type NemesisPart,
} from './nemesis-spec.ts';
import { untilEventShape } from './pace.ts';
import { findDefaults, mergeParameters, type GivenFault } from './schedule.ts';
import { triggerShape } from './triggers.ts';

const ms = z
  .union(
    [z.number().min(0), z.string().transform((text) => parseDuration(text) ?? NaN)],
    'expected milliseconds, or a duration such as "1.5s"',
  )
  .refine((value) => !Number.isNaN(value), 'expected milliseconds, or a duration such as "1.5s"');

const fault = z
  .strictObject({
    family: z.string(),
    kind: z.string(),
    aim: z.string().exactOptional(),
    parameters: z.json().exactOptional(),
    start: ms.exactOptional(),
    trigger: triggerShape.exactOptional(),
    until: untilEventShape.exactOptional(),
    end: ms.exactOptional(),
    lastsMs: ms.exactOptional(),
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

const shape = z.array(
  fault,
  'expected a list of faults: [{ "family": "kill", "kind": "leader", "start": 1000, "end": 3000 }]',
);

export interface ScheduleEnvironment extends FaultEnvironment {
  readonly timeLimitMs: number;
}

/** The faults in this file. Throws a UsageError that names the file, the field and what was expected. */
export function readSchedule(file: string, environment: ScheduleEnvironment): GivenFault[] {
  const result = shape.safeParse(readJson(file, `--schedule: ${file}`));
  if (!result.success) {
    const [issue] = result.error.issues;
    throw new UsageError(`--schedule: ${file}: ${fieldOf(issue.path)}${issue.message}`);
  }
  const faults = result.data;
  for (const [index, given] of faults.entries())
    requireFault(`--schedule: ${file}: [${index}]`, given, environment);
  return faults;
}

function fieldOf(path: readonly PropertyKey[]): string {
  if (path.length === 0) return '';
  const [index, ...within] = path.map(String);
  return `${[`[${index}]`, ...within].join('.')}: `;
}

function requireFault(where: string, given: GivenFault, environment: ScheduleEnvironment): void {
  const family = findFamily(`${where}.family`, given.family, environment);
  requireKind(`${where}.kind`, family, textOf(given), environment);
  requireAble(where, family, given.kind, environment);
  if ((given.start ?? 0) >= environment.timeLimitMs)
    throw new UsageError(
      `${where}.start: must be before the end of the test at ${environment.timeLimitMs} ms (--time-limit)`,
    );
  if (given.trigger !== undefined && 'point' in given.trigger) {
    const { node = 'leader' } = given.trigger;
    if (node !== 'leader' && !environment.nodes.includes(node))
      throw new UsageError(
        `${where}.trigger.node: expected "leader" or one of ${environment.nodes.join(', ')}, got "${node}"`,
      );
  }
  requireParameters(`${where}.parameters`, given, family, environment.nodes);
}

const textOf = ({ kind, aim }: GivenFault): string => (aim === undefined ? kind : `${kind}@${aim}`);

/** Requires that the parameters have the same form as drawn ones. Families have no other schema for them. */
function requireParameters(
  where: string,
  { parameters, kind, aim }: GivenFault,
  family: FaultFamily,
  nodes: readonly NodeId[],
): void {
  if (parameters === undefined) return;
  const plan = family.plan(kind, nodes, createRandom('form'), aim);
  const drawn = findDefaults(family, plan.parameters, parameters);
  const form = `example parameters for this fault type: ${JSON.stringify(plan.parameters)}`;
  if (kindOf(parameters) !== kindOf(drawn))
    throw new UsageError(`${where}: expected ${kindOf(drawn)}, got ${kindOf(parameters)}; ${form}`);
  for (const [name, value] of isJsonObject(parameters) ? Object.entries(parameters) : []) {
    const usual = (drawn as Partial<JsonObject>)[name];
    if (usual === undefined) throw new UsageError(`${where}.${name}: there is no such parameter; ${form}`);
    if (kindOf(value) !== kindOf(usual))
      throw new UsageError(`${where}.${name}: expected ${kindOf(usual)}, got ${kindOf(value)}; ${form}`);
  }
  const problem = family.parametersProblem?.(kind, mergeParameters(drawn, parameters));
  if (problem !== undefined) throw new UsageError(`${where}${problem}; ${form}`);
}

function kindOf(value: Json): string {
  if (value === null) return 'null';
  return Array.isArray(value) ? 'a list' : typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}

/** The families of these faults, each with the kinds that occur. */
export function partsOf(faults: readonly GivenFault[], families: readonly FaultFamily[]): NemesisPart[] {
  return families.flatMap((family) => {
    const kinds = faults.filter((given) => given.family === family.name).map(textOf);
    return kinds.length === 0 ? [] : [{ family, kinds: [...new Set(kinds)] }];
  });
}

/** The text of a schedule file, one fault per line. */
export function formatSchedule(faults: readonly GivenFault[]): string {
  return faults.length === 0
    ? '[]\n'
    : `[\n${faults.map((given) => `  ${JSON.stringify(given)}`).join(',\n')}\n]\n`;
}
