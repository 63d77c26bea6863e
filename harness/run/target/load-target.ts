/**
 * Loads a target by name or path. If the module's default export is not a valid target, the error names the wrong
 * field, because most mistakes are in users' files.
 *
 * Targets are always loaded by URL, because the checkers' thread loads its target again: a module can be named in a
 * message to a thread, a function cannot be sent.
 */
import { existsSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { z } from 'zod';
import { importUserModule, requireUserModule, whyNotLoaded } from '../../base/loading/loader.ts';
import { isSplitbrainFile } from '../../base/loading/entry-points.ts';
import { loadWithParameters, readParam, realPath, withParam } from '../../base/loading/parameters.ts';
import { LIMITS, atMost } from '../../base/limits.ts';
import { UsageError, didYouMean, ParamError } from '../../base/errors.ts';
import { asPromise } from '../../base/settle.ts';
import { isOfPackage, pathOf } from '../../base/stack.ts';
import type { Checker } from '../../history/checker.ts';
import { findFunctions } from '../../external/clients/client.ts';
import { placeRoles } from '../../external/roles.ts';
import { only } from '../../base/strict-object.ts';
import { FUNCTION, SYSTEM } from '../../external/shape.ts';
import type { System } from '../../external/system.ts';
import { SEARCH_NAMES, isSearchName } from '../../history/external/run-traits.ts';
import { optionRangesShape } from './search-options.ts';
import { checkTargetFields } from './target-fields.ts';
import { completeExternal } from './define-target.ts';
import type { DefinedTarget, ProgramTarget, Target, Variant } from './target.ts';
import type { Workload } from './workload.ts';

/** Whether a reference to a target or model is the path of a module rather than a registered name. */
export function isPath(name: string): boolean {
  return /[/\\]|\.[cm]?[jt]s$|^package\.json$/.test(name);
}

/** Commands and stored runs of earlier releases name the examples of real servers by their old folder. */
export function followMove(path: string): string {
  const moved = path.replace(/\btargets([/\\])outside(?=[/\\])/, 'targets$1external');
  return existsSync(path) || !existsSync(moved) ? path : moved;
}

/** The URL of the target's module, by its registered name or its path. */
export function targetModuleOf(reference: string, registered: Readonly<Record<string, string>>): string {
  const known = Object.hasOwn(registered, reference) ? registered[reference] : undefined;
  if (known !== undefined) return known;
  if (!isPath(reference)) {
    const names = Object.keys(registered);
    throw new UsageError(
      `there is no target "${reference}"${didYouMean(reference, names)}; there are ${names.join(', ')}, ` +
        'or give the path of your own target, such as ./my-target.ts',
    );
  }
  const path = followMove(resolve(reference));
  if (!existsSync(path))
    throw new UsageError(`there is no file ${path}; a target is a registered name or the path of a module`);
  return pathToFileURL(path).href;
}

/**
 * The target that this module exports as its default, with the parameters in the URL's query. Throws a UsageError when
 * it exports none, or when the values do not fit.
 */
export async function loadTarget(url: string): Promise<Target> {
  if (basename(pathOf(url)) === 'package.json') {
    const { describeProject } = await import('../../project/project.ts');
    return loadWithParameters(url, () =>
      asPromise(() => completeExternal({ ...describeProject(dirname(pathOf(url))), workloads: [] })),
    );
  }
  const module = await loadWithParameters(url, () =>
    importUserModule(url).catch((error: unknown) => {
      // A wrong value is the fault of the option, and not of the file.
      throw error instanceof ParamError ? error : unloadable(url, error);
    }),
  );
  return passParamToPrograms(targetIn(module, url), url);
}

/** A node program may be the target's file, or import it. That file then runs in each node, and needs the values. */
function passParamToPrograms(target: Target, url: string): Target {
  const param = readParam(url);
  if (param === undefined || target.system !== undefined) return target;
  const pass = <Owner extends Pick<Variant, 'nodeModule'>>(owner: Owner): Owner => {
    if (URL.parse(owner.nodeModule)?.protocol !== 'file:') return owner;
    const file = realPath(owner.nodeModule);
    const isLibrary = file !== realPath(url) && (isSplitbrainFile(file) || isOfPackage({ file }));
    return isLibrary ? owner : { ...owner, nodeModule: withParam(owner.nodeModule, param) };
  };
  const variants = Object.entries(target.variants ?? {}).map(
    ([name, variant]) => [name, pass(variant)] as const,
  );
  return { ...pass(target), variants: Object.fromEntries(variants) };
}

/** Like `loadTarget`, but synchronous. The module must have no top-level `await`. */
export function loadTargetNow(url: string): Target {
  let module: Readonly<Record<string, unknown>>;
  try {
    module = requireUserModule(url);
  } catch (error) {
    throw unloadable(url, error);
  }
  return targetIn(module, url);
}

function unloadable(url: string, error: unknown): UsageError {
  return new UsageError(`cannot load the target ${fileURLToPath(url)}: ${whyNotLoaded(error)}`, {
    cause: error,
  });
}

function targetIn(module: Readonly<Record<string, unknown>>, url: string): Target {
  const target = module['default'];
  // This comes first, because a misspelt name explains why a field is missing.
  if (typeof target === 'object' && target !== null && 'name' in target)
    checkTargetFields(target as Partial<DefinedTarget>, pathOf(url));
  requireTarget(target, url);
  requireAllowedErrors(target, url);
  return target;
}

function requireAllowedErrors({ allowedErrors, workloads }: Target, url: string): void {
  if (typeof allowedErrors !== 'object') return;
  const known = workloads.flatMap(({ operations }) => Object.keys({ ...operations }));
  const unknown = Object.keys(allowedErrors).find((f) => !known.includes(f));
  if (unknown === undefined) return;
  throw new UsageError(
    `${fileURLToPath(url)}: allowedErrors: there is no operation "${unknown}"${didYouMean(unknown, known)}; ` +
      `there are ${[...new Set(known)].join(', ')}`,
  );
}

const NO_SHARE = 'expected a share from 0 to 1, or one for each operation, such as { buy: 0.25 }';
const SHARE = z.number().min(0, NO_SHARE).max(1, NO_SHARE);

/** The fields whose mistakes would otherwise show only in the middle of a run. */
const shape = z.object({
  name: z
    .string()
    .regex(
      /^\w[\w.-]*$/,
      'expected letters, digits, ".", "_" and "-", because the name is used for directories',
    ),
  summary: z.string(),
  nodeModule: z.string(),
  nodes: z
    .int()
    .min(1)
    .max(...atMost(LIMITS.nodes)),
  nemesis: z.string("expected a string in the format of --nemesis, such as 'partition,kill'").optional(),
  workloads: z
    .array(
      z.object({
        name: z.string(),
        generator: FUNCTION,
        finalLimitMs: z.number().positive().optional(),
        mayFail: z.array(z.string()).optional(),
        repeatable: z.array(z.string()).optional(),
        searchOptions: optionRangesShape.optional(),
        checkers: z.array(z.object({ name: z.string() })),
      }),
    )
    .min(1),
  searchOptions: optionRangesShape.optional(),
  invariants: z.record(z.string(), FUNCTION).optional(),
  allowedErrors: z.union([SHARE, z.record(z.string(), SHARE)], NO_SHARE).optional(),
  unrecorded: z.array(z.string()).optional(),
  membership: z
    .object({
      view: FUNCTION,
      request: FUNCTION,
    })
    .optional(),
  claims: z.array(
    z.object({
      property: z.string(),
      checker: z.string(),
      under: z.union(
        [z.literal('any'), z.array(z.string()), z.strictObject({ except: z.array(z.string()) })],
        "expected 'any', a list of fault types, or { except: [...] }",
      ),
      needs: z.array(z.object({ unmet: z.string(), isMet: FUNCTION })).optional(),
      violatedBy: z.array(z.string()).optional(),
    }),
  ),
});

const DRIVER = z
  .object({
    client: FUNCTION,
    connect: FUNCTION,
    disconnect: FUNCTION,
    connections: z.enum(['replaced', 'kept', 'shared']),
  })
  .partial().shape;

const CHECK = z.union([z.string().min(1), FUNCTION]);
const DATA_INVARIANT = z.union(
  [CHECK, z.strictObject({ eventually: CHECK })],
  'expected an SQL query, a function, or one of them inside { eventually }',
);

const NO_IGNORE =
  'expected a list of tables, columns, Redis keys or calls, ' +
  "such as ['access_log', 'users.last_seen', 'rate:*', 'POST /tax/quote']";
const IGNORE = z.array(
  z.string(NO_IGNORE).regex(/[^\s*.]/, 'expected a name; wildcards alone would hide every race'),
  NO_IGNORE,
);

const VARIANT = only({
  ...DRIVER,
  system: SYSTEM,
  nodeModule: z.string(),
  mistake: z.string(),
  caughtBy: z.string(),
}).partial();

const outsideShape = only({
  ...shape.shape,
  ...DRIVER,
  workloads: z.array(shape.shape.workloads.element),
  requests: FUNCTION.optional(),
  ignore: IGNORE.optional(),
  mayMiss: FUNCTION.optional(),
  hasNoElections: z.boolean().optional(),
  nodesMin: z.int().optional(),
  checkers: z.array(z.unknown()).optional(),
  // Released programs may have spelt out the empty one.
  nodeModule: z
    .literal('', 'expected either a nodeModule or a system, inside defineTarget({ … })')
    .optional(),
  system: SYSTEM,
  variants: z.record(z.string(), VARIANT).optional(),
  searchOptions: z.undefined('only a target with a nodeModule can have this field; remove it').optional(),
  invariants: z.record(z.string(), DATA_INVARIANT).optional(),
  unrecorded: z.undefined('only a target with a nodeModule can have this field; remove it').optional(),
  membership: z.undefined('membership changes are not supported for an external system').optional(),
}).refine(({ system, invariants }) => invariants === undefined || hasDatabase(system as System), {
  path: ['invariants'],
  error: 'only a target with a nodeModule or a database, such as postgres(), can have this field; remove it',
});

export function hasDatabase(system: System): boolean {
  if (system.kind === 'compose') return Object.keys({ ...system.protocols }).length > 0;
  if (system.kind !== 'service' && system.kind !== 'roles') return false;
  return placeRoles(system).some(({ spec }) => spec.protocol !== undefined);
}

export function requireTarget(value: unknown, url: string): asserts value is Target {
  if ((value as Partial<Target> | null | undefined)?.system !== undefined) {
    const issue = outsideShape.safeParse(value).error?.issues[0];
    if (issue === undefined) return;
    throw new UsageError([pathOf(url), issue.path.join('.'), issue.message].filter(Boolean).join(': '));
  }
  const issue = shape.safeParse(value).error?.issues[0];
  if (issue === undefined) return;
  const what =
    issue.path.length === 0
      ? 'the default export is not a target'
      : `${issue.path.join('.')}: ${issue.message}`;
  throw new UsageError(
    `${pathOf(url)}: ${what}. A target's module exports ` +
      'defineTarget({ name, summary, nodeModule, nodes, workloads, claims }) as its default',
  );
}

/** Throws a UsageError for an external system. `what` is the command or function that cannot work with one. */
export function requireNodeProgram(
  target: Target | DefinedTarget,
  what: string,
): asserts target is ProgramTarget {
  const { name, system } = target;
  if (system === undefined) return;
  const canBeRaced = target.workloads.length === 0 && hasDatabase(system);
  const remedy = canBeRaced ? '`splitbrain races`' : '`splitbrain explore`, or `splitbrain test` with --runs';
  throw new UsageError(
    `${what} needs a program that is written for splitbrain (\`nodeModule\`), and ${name} is an external system, ` +
      `which cannot be simulated that way; use ${remedy}`,
  );
}

/**
 * Throws a UsageError if the client of an outside system has no function for an operation of the workload, or if a
 * function of the variant would never be called.
 */
export function requireOperations(
  target: Target,
  workload: Pick<Workload, 'name' | 'operations'>,
  variant = '',
): void {
  const functions = findFunctions(target.variants?.[variant]?.client ?? target.client);
  const known = functions && Object.keys(functions);
  if (known === undefined) return;
  const used = [
    ...Object.keys(findFunctions(target.client) ?? {}),
    ...target.workloads.flatMap(({ operations }) => Object.keys({ ...operations })),
  ];
  const idle = known.find((f) => !used.includes(f));
  if (idle !== undefined)
    throw new UsageError(
      `${target.name}: variants.${variant}.client: there is no operation "${idle}"${didYouMean(idle, used)}; ` +
        `there are ${[...new Set(used)].join(', ')}`,
    );
  const missing = Object.entries({ ...workload.operations }).find(([f]) => !known.includes(f));
  if (missing === undefined) return;
  throw new UsageError(
    `${target.name}: client: the workload ${workload.name} needs a function "${missing[0]}" (${missing[1]}); ` +
      `there are ${known.join(', ') || 'none'}`,
  );
}

/**
 * Throws a UsageError when no workload runs the checker of a claim, which would never be tested, or that of an outside
 * system's variant, which would never be caught.
 */
export function requireClaims(target: Target, standardCheckers: readonly Checker[]): void {
  const { workloads, checkers = [], claims } = target;
  const all = [...workloads.flatMap((workload) => workload.checkers), ...checkers, ...standardCheckers];
  const names = [...new Set([...all.map(({ name }) => name), ...SEARCH_NAMES])];
  for (const [variant, { caughtBy }] of Object.entries<Partial<Pick<Variant, 'caughtBy'>>>(
    target.variants ?? {},
  ))
    if (target.system !== undefined && caughtBy !== undefined && !names.includes(caughtBy))
      throw new UsageError(
        `${target.name}: variants.${variant}.caughtBy: none of its workloads has the checker "${caughtBy}"` +
          `${didYouMean(caughtBy, names)}; there are ${names.join(', ')}`,
      );
  const untested = claims.find(({ checker }) => !names.includes(checker));
  if (untested === undefined) return;
  const { property, checker } = untested;
  throw new UsageError(
    `${target.name} claims "${property}" by the checker "${checker}", which none of its workloads has` +
      `${didYouMean(checker, names)}; there are ${names.join(', ')}`,
  );
}

/** Throws a UsageError when a claim names an unknown family of faults: the claim would never be judged. */
export function requireFamilies({ name, claims }: Target, known: readonly { readonly name: string }[]): void {
  const names = known.map((family) => family.name);
  for (const [place, { property, under }] of claims.entries()) {
    if (under === 'any') continue;
    const [path, listed] = 'except' in under ? ['under.except', under.except] : ['under', under];
    const unknown = listed.find((family) => !names.includes(family));
    if (unknown === undefined) continue;
    throw new UsageError(
      `${name}: claims.${place}.${path}: the claim "${property}" names the faults "${unknown}", which do not exist` +
        `${didYouMean(unknown, names)}; there are ${names.join(', ')}`,
    );
  }
}

/** Throws a UsageError if clients have nothing to do with this target. */
export function requireWorkloads(target: Target): void {
  if (target.workloads.length > 0) return;
  const flag = target.requests === undefined ? ' with --record' : '';
  const advice = target.system && hasDatabase(target.system) ? `, or run splitbrain races${flag}` : '';
  throw new UsageError(
    `${target.name} has no workloads; add workloads: […] and a client for their operations to the target${advice}`,
  );
}

/** The workload of this name, or the target's first. Throws a UsageError that lists the names. */
export function findWorkload(target: Target, name: string | undefined): Workload {
  const found =
    name === undefined ? target.workloads[0] : target.workloads.find((workload) => workload.name === name);
  if (found !== undefined) return found;
  const names = target.workloads.map((workload) => workload.name);
  const advice = isSearchName(name)
    ? `; run splitbrain ${name}`
    : `${didYouMean(name ?? '', names)}; it has ${names.join(', ')}`;
  throw new UsageError(`--workload: ${target.name} has no workload "${name ?? ''}"${advice}`);
}
