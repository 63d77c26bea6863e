/**
 * Loads a target from the module that exports it, and validates it. Users' files run without a type check, so every
 * check throws a UsageError that names the wrong field and the remedy. A target is always loaded by URL, because
 * checkers and searches load it again in other processes.
 */
import { basename, dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { watchNativeDrivers } from '../../project/barrier/native-drivers.ts';
import { importUserModule, requireUserModule, whyNotLoaded } from '../../base/loading/loader.ts';
import { isSplitbrainFile } from '../../base/loading/entry-points.ts';
import {
  loadWithParameters,
  parseParam,
  readParam,
  realPath,
  withParam,
} from '../../base/loading/parameters.ts';
import { UsageError, didYouMean, ParamError } from '../../base/errors.ts';
import { asPromise } from '../../base/settle.ts';
import { isOfPackage, pathOf } from '../../base/stack.ts';
import { learnEnvFiles, learnVariables } from '../../base/secrets/variables.ts';
import { placeRoles } from '../../external/roles.ts';
import type { System } from '../../external/system.ts';
import { isSearchName } from '../../history/external/run-traits.ts';
import { checkTargetFields } from './target-fields.ts';
import { externalFieldsShape, programTargetShape } from './target-schema.ts';
import { completeExternal } from './external-target.ts';
import type { DefinedTarget, ProgramTarget, Target, Variant } from './target.ts';
import type { Workload } from './workload.ts';
import { assertAllowedErrorsNameOperations } from './assert-names.ts';

/**
 * Returns the target that the module exports as its default. The URL's query may hold values for the target's
 * parameters (`--param`). Throws a UsageError if the target is not valid, or if those values do not fit.
 */
export async function loadTarget(url: string): Promise<Target> {
  try {
    return await importTarget(url);
  } finally {
    // The secrets are learned after the import, because the target's modules may set variables, as dotenv does.
    learnVariables(process.env);
    for (const directory of new Set([process.cwd(), dirname(pathOf(url))])) learnEnvFiles(directory);
  }
}

async function importTarget(url: string): Promise<Target> {
  learnVariables(Object.fromEntries(parseParam(readParam(url))), 'param');
  // A project's package.json stands for a target with the databases that the project's files name.
  if (basename(pathOf(url)) === 'package.json') {
    const { describeProject } = await import('../../project/project.ts');
    // Such a target has no workloads, so only `splitbrain races` can test it.
    return loadWithParameters(url, () =>
      asPromise(() => completeExternal({ ...describeProject(dirname(pathOf(url))), workloads: [] })),
    );
  }
  watchNativeDrivers();
  const module = await loadWithParameters(url, () =>
    importUserModule(url).catch((error: unknown) => {
      // A wrong value is the fault of `--param`, so its error must not blame the file.
      throw error instanceof ParamError ? error : createLoadError(url, error);
    }),
  );
  return passParamToPrograms(readDefaultExport(module, url), url);
}

/**
 * A node program may be the target's file, or import that file. The file then also runs in each node, and needs the
 * values of `--param` there. So they are added to the URL of each `nodeModule` that is the user's own code.
 */
function passParamToPrograms(target: Target, url: string): Target {
  const param = readParam(url);
  if (param === undefined || target.system !== undefined) return target;
  const addParam = <Owner extends Pick<Variant, 'nodeModule'>>(owner: Owner): Owner => {
    if (URL.parse(owner.nodeModule)?.protocol !== 'file:') return owner;
    const file = realPath(owner.nodeModule);
    // The target's own file needs the values even if it is part of splitbrain or of a package.
    const isLibrary = file !== realPath(url) && (isSplitbrainFile(file) || isOfPackage({ file }));
    return isLibrary ? owner : { ...owner, nodeModule: withParam(owner.nodeModule, param) };
  };
  const variants = Object.entries(target.variants ?? {}).map(
    ([name, variant]) => [name, addParam(variant)] as const,
  );
  return { ...addParam(target), variants: Object.fromEntries(variants) };
}

/** Like `loadTarget`, but synchronous and without parameters. The module must have no top-level `await`. */
export function loadTargetSync(url: string): Target {
  let module: Readonly<Record<string, unknown>>;
  try {
    module = requireUserModule(url);
  } catch (error) {
    throw createLoadError(url, error);
  }
  return readDefaultExport(module, url);
}

function createLoadError(url: string, cause: unknown): UsageError {
  return new UsageError(`cannot load the target ${fileURLToPath(url)}: ${whyNotLoaded(cause)}`, { cause });
}

function readDefaultExport(module: Readonly<Record<string, unknown>>, url: string): Target {
  const target = module['default'];
  const resemblesTarget = typeof target === 'object' && target !== null && 'name' in target;
  // Misspelt fields are reported first, because a misspelling explains why a field is missing.
  if (resemblesTarget) checkTargetFields(target as Partial<DefinedTarget>, pathOf(url));
  assertTarget(target, url);
  assertAllowedErrorsNameOperations(target, url);
  return target;
}

/** Whether the system has a database whose protocol splitbrain understands, such as `postgres()`. */
export function hasDatabase(system: System): boolean {
  if (system.kind === 'compose') return Object.keys({ ...system.protocols }).length > 0;
  if (system.kind !== 'service' && system.kind !== 'roles') return false;
  return placeRoles(system).some(({ spec }) => spec.protocol !== undefined);
}

/** The invariants of an external system are queries, so they need a database. */
const externalTargetShape = externalFieldsShape.refine(
  ({ system, invariants }) => invariants === undefined || hasDatabase(system as System),
  {
    path: ['invariants'],
    error:
      'only a target with a nodeModule or a database, such as postgres(), can have this field; remove it',
  },
);

/** Throws a UsageError that names the first wrong field, unless the value is a valid target. */
export function assertTarget(value: unknown, url: string): asserts value is Target {
  const isExternal = (value as Partial<Target> | null | undefined)?.system !== undefined;
  const issue = (isExternal ? externalTargetShape : programTargetShape).safeParse(value).error?.issues[0];
  if (issue === undefined) return;
  const field = issue.path.join('.');
  if (isExternal) throw new UsageError([pathOf(url), field, issue.message].filter(Boolean).join(': '));
  const problem =
    issue.path.length === 0 ? 'the default export is not a target' : `${field}: ${issue.message}`;
  throw new UsageError(
    `${pathOf(url)}: ${problem}. A target's module exports ` +
      'defineTarget({ name, summary, nodeModule, nodes, workloads, claims }) as its default',
  );
}

/** Throws a UsageError for an external system. `feature` is the command or function that needs a node program. */
export function assertNodeProgram(
  target: Target | DefinedTarget,
  feature: string,
): asserts target is ProgramTarget {
  const { name, system } = target;
  if (system === undefined) return;
  const isOnlyForRaces = target.workloads.length === 0 && hasDatabase(system);
  const remedy = isOnlyForRaces
    ? '`splitbrain races`'
    : '`splitbrain explore`, or `splitbrain test` with --runs';
  throw new UsageError(
    `${feature} needs a program that is written for splitbrain (\`nodeModule\`), and ${name} is an external system, ` +
      `which cannot be simulated that way; use ${remedy}`,
  );
}

/** Throws a UsageError if the target has no workloads. Only `splitbrain races` can test such a target. */
export function assertHasWorkloads(target: Target): void {
  if (target.workloads.length > 0) return;
  const flag = target.requests === undefined ? ' with --record' : '';
  const advice = target.system && hasDatabase(target.system) ? `, or run splitbrain races${flag}` : '';
  throw new UsageError(
    `${target.name} has no workloads; add workloads: […] and a client for their operations to the target${advice}`,
  );
}

/** Returns the workload of this name, or the target's first workload. Throws a UsageError that lists the names. */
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
