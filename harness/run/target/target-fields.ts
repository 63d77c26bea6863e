/**
 * Looks for misspelt fields in a user's target and in its workloads, checkers, claims and variants. Users' files run
 * without a type check, so a claim with `neds` in place of `needs` would otherwise be accepted, and test too little.
 *
 * load-target.ts calls this before it validates the target, so any part may be missing or have the wrong type.
 */
import { didYouMean } from '../../base/errors.ts';
import { checkFields, listFields, warnOnce } from '../../base/loading/unknown-fields.ts';
import type { Signature } from '../../client/signature.ts';
import type { Membership } from '../../cluster/membership.ts';
import type { Checker } from '../../history/checker.ts';
import { getSignatures } from './define-workload.ts';
import type { Claim, Need } from './claim.ts';
import type { DefinedTarget, Target, Variant } from './target.ts';
import type { Workload } from './workload.ts';

// `listFields` makes the compiler check that each list has exactly the fields of its type.
// prettier-ignore
const TARGET_FIELDS = listFields<DefinedTarget>()(
  'name', 'summary', 'nodeModule', 'system', 'nodes', 'nodesMin', 'mayMiss', 'needsTimelyMessages', 'hasNoElections',
  'nemesis', 'options', 'upOptions', 'searchOptions', 'invariants', 'unrecorded', 'client', 'workloads', 'claims',
  'checkers', 'variants', 'membership', 'allowedErrors', 'requests', 'ignore',
);
// `with` and `ignoring` are methods of the built-in workloads and checkers.
// prettier-ignore
const WORKLOAD_FIELDS = listFields<Workload & Record<'with', unknown>>()(
  'name', 'summary', 'operations', 'rate', 'generator', 'finalGenerator', 'finalLimitMs', 'progressGenerator',
  'mayFail', 'repeatable', 'background', 'searchOptions', 'checkers', 'client', 'with',
);
const SIGNATURE_FIELDS = listFields<Signature>()('does', 'value', 'returns');
// prettier-ignore
const CHECKER_FIELDS = listFields<Checker & Record<'with' | 'ignoring', unknown>>()(
  'name', 'applies', 'check', 'prefixClosed', 'needsNoFinal', 'online', 'with', 'ignoring',
);
const CLAIM_FIELDS = listFields<Claim>()('property', 'checker', 'under', 'needs', 'violatedBy');
const NEED_FIELDS = listFields<Need>()('unmet', 'remedy', 'isMet');
const VARIANT_FIELDS = listFields<Variant>()('nodeModule', 'system', 'client', 'mistake', 'caughtBy');
const MEMBERSHIP_FIELDS = listFields<Membership>()('permanent', 'view', 'request');

export function checkTargetFields(target: Partial<Target | DefinedTarget>, file: string): void {
  // Workloads often share their checkers, and each object should be reported only once.
  const checkedObjects = new Set<unknown>();
  const checkEach = (collection: unknown, knownFields: readonly string[], path: string): void => {
    for (const [key, object] of listObjectEntries(collection)) {
      if (!checkedObjects.has(object)) checkFields(object, knownFields, `${file}: ${path}.${key}`);
      checkedObjects.add(object);
    }
  };
  // For an external system, the schema (target-schema.ts) rejects every unknown field in these three places.
  if (target.system === undefined) {
    checkFields(target, TARGET_FIELDS, file);
    checkFields(target.membership, MEMBERSHIP_FIELDS, `${file}: membership`);
    checkEach(target.variants, VARIANT_FIELDS, 'variants');
  }
  checkEach(target.checkers, CHECKER_FIELDS, 'checkers');
  checkEach(target.claims, CLAIM_FIELDS, 'claims');
  for (const [index, { needs }] of listObjectEntries<Claim>(target.claims))
    checkEach(needs, NEED_FIELDS, `claims.${index}.needs`);
  checkEach(target.workloads, WORKLOAD_FIELDS, 'workloads');
  warnOfMisspeltOptions(target, target.options, `${file}: searchOptions`);
  for (const [index, workload] of listObjectEntries<Workload>(target.workloads)) {
    checkEach(workload.checkers, CHECKER_FIELDS, `workloads.${index}.checkers`);
    checkEach(getSignatures(workload), SIGNATURE_FIELDS, `workloads.${index}.operations`);
    warnOfMisspeltOptions(workload, target.options, `${file}: workloads.${index}.searchOptions`);
  }
}

/** Returns the entries of an array or a record whose values are objects. Empty for anything else, such as undefined. */
function listObjectEntries<Value>(collection: unknown): [key: string, value: Value][] {
  return Object.entries<Value>({ ...(collection as Record<string, Value>) }).filter(
    ([, value]) => typeof value === 'object' && value !== null,
  );
}

/**
 * Warns of a name in `searchOptions` that is not among the target's `options`, but resembles one. This is not an error,
 * because a node may read options that `options` does not list, such as `minBatch` beside `maxBatch`.
 *
 * @param location the file and the field, for the warning
 */
function warnOfMisspeltOptions(
  { searchOptions }: Pick<Target, 'searchOptions'>,
  options: unknown,
  location: string,
): void {
  const searchedNames = Object.keys({ ...searchOptions });
  const optionNames = listOptionPaths(options);
  const unsearchedNames = optionNames.filter((name) => !searchedNames.includes(name));
  for (const name of searchedNames) {
    const suggestion = optionNames.includes(name) ? '' : didYouMean(name, unsearchedNames);
    if (suggestion !== '') warnOnce(`${location}: "${name}" is not among the target's options${suggestion}`);
  }
}

/** Returns the names of the options at any depth: `raft` and `raft.maxBatch` for `{ raft: { maxBatch: 8 } }`. */
function listOptionPaths(options: unknown): string[] {
  const nestedPaths = listObjectEntries(options).flatMap(([name, nested]) =>
    listOptionPaths(nested).map((path) => `${name}.${path}`),
  );
  return [...Object.keys(options ?? {}), ...nestedPaths];
}
