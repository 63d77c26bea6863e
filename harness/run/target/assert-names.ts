/**
 * Checks that the names in a target refer to operations, checkers and fault types that exist. Users' files run without
 * a type check, so a claim that names the checker `linearisable` would otherwise just never be tested. The checks are
 * separate functions, because each can run only when a command has loaded its list of names.
 */
import { fileURLToPath } from 'node:url';
import { UsageError, didYouMean } from '../../base/errors.ts';
import type { Checker } from '../../history/checker.ts';
import { findFunctions } from '../../external/clients/client.ts';
import { SEARCH_NAMES } from '../../history/external/run-traits.ts';
import type { Target } from './target.ts';
import type { Workload } from './workload.ts';

function listOperationNames(workloads: readonly Workload[]): string[] {
  return workloads.flatMap(({ operations }) => Object.keys({ ...operations }));
}

/** Returns the end of a message about an unknown name: the most similar known name, if any, and all known names. */
function suggestNames(unknownName: string, knownNames: readonly string[]): string {
  return `${didYouMean(unknownName, knownNames)}; there are ${[...new Set(knownNames)].join(', ')}`;
}

/** Throws a UsageError if `allowedErrors` gives a share for an operation that no workload has. */
export function assertAllowedErrorsNameOperations({ allowedErrors, workloads }: Target, url: string): void {
  if (typeof allowedErrors !== 'object') return;
  const operationNames = listOperationNames(workloads);
  const unknownName = Object.keys(allowedErrors).find((name) => !operationNames.includes(name));
  if (unknownName === undefined) return;
  throw new UsageError(
    `${fileURLToPath(url)}: allowedErrors: there is no operation "${unknownName}"` +
      suggestNames(unknownName, operationNames),
  );
}

/**
 * Throws a UsageError if an external system's client has no function for an operation of the workload, or if the
 * variant's client has a function that would never be called. A client that is not made of named functions passes.
 */
export function assertClientHasOperations(
  target: Target,
  workload: Pick<Workload, 'name' | 'operations'>,
  variant = '',
): void {
  const functions = findFunctions(target.variants?.[variant]?.client ?? target.client);
  if (functions === undefined) return;
  const functionNames = Object.keys(functions);
  const validNames = [
    ...Object.keys(findFunctions(target.client) ?? {}),
    ...listOperationNames(target.workloads),
  ];
  // The target's own functions are all valid, so an unknown name can only come from the variant.
  const unknownName = functionNames.find((name) => !validNames.includes(name));
  if (unknownName !== undefined)
    throw new UsageError(
      `${target.name}: variants.${variant}.client: there is no operation "${unknownName}"` +
        suggestNames(unknownName, validNames),
    );
  for (const [operation, description] of Object.entries({ ...workload.operations })) {
    if (functionNames.includes(operation)) continue;
    throw new UsageError(
      `${target.name}: client: the workload ${workload.name} needs a function "${operation}" (${description}); ` +
        `there are ${functionNames.join(', ') || 'none'}`,
    );
  }
}

/**
 * Throws a UsageError if the target names a checker that never runs. A claim with such a checker would never be tested,
 * and the bug of an external system's variant with such a `caughtBy` would never be caught.
 */
export function assertCheckersExist(target: Target, standardCheckers: readonly Checker[]): void {
  const { workloads, checkers = [], claims } = target;
  const allCheckers = [
    ...workloads.flatMap((workload) => workload.checkers),
    ...checkers,
    ...standardCheckers,
  ];
  const checkerNames = [...new Set([...allCheckers.map(({ name }) => name), ...SEARCH_NAMES])];
  const externalVariants = target.system === undefined ? {} : (target.variants ?? {});
  for (const [variant, { caughtBy }] of Object.entries(externalVariants)) {
    if (caughtBy === undefined || checkerNames.includes(caughtBy)) continue;
    throw new UsageError(
      `${target.name}: variants.${variant}.caughtBy: none of its workloads has the checker "${caughtBy}"` +
        suggestNames(caughtBy, checkerNames),
    );
  }
  for (const { property, checker } of claims) {
    if (checkerNames.includes(checker)) continue;
    throw new UsageError(
      `${target.name} claims "${property}" by the checker "${checker}", which none of its workloads has` +
        suggestNames(checker, checkerNames),
    );
  }
}

/** Throws a UsageError if a claim names a fault type that is not among `families`, and so could never be tested. */
export function assertClaimedFaultsExist(
  { name, claims }: Target,
  families: readonly { readonly name: string }[],
): void {
  const familyNames = families.map((family) => family.name);
  for (const [index, { property, under }] of claims.entries()) {
    if (under === 'any') continue;
    const field = 'except' in under ? 'under.except' : 'under';
    const listedNames = 'except' in under ? under.except : under;
    const unknownName = listedNames.find((family) => !familyNames.includes(family));
    if (unknownName === undefined) continue;
    throw new UsageError(
      `${name}: claims.${index}.${field}: the claim "${property}" names the faults "${unknownName}", ` +
        `which do not exist${didYouMean(unknownName, familyNames)}; there are ${familyNames.join(', ')}`,
    );
  }
}
