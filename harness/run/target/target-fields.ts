/** Looks for misspelt fields in all parts of a target. The target is not validated yet, so any part may be missing. */
import { didYouMean } from '../../base/errors.ts';
import { checkFields, listFields, warnOnce } from '../../base/loading/unknown-fields.ts';
import type { Signature } from '../../client/signature.ts';
import type { Membership } from '../../cluster/membership.ts';
import type { Checker } from '../../history/checker.ts';
import { getSignatures } from './define-workload.ts';
import type { Claim, Need } from './claim.ts';
import type { DefinedTarget, Target, Variant } from './target.ts';
import type { Workload } from './workload.ts';

// prettier-ignore
const TARGET = listFields<DefinedTarget>()(
  'name', 'summary', 'nodeModule', 'system', 'nodes', 'nodesMin', 'mayMiss', 'needsTimelyMessages', 'hasNoElections',
  'nemesis', 'options', 'upOptions', 'searchOptions', 'invariants', 'unrecorded', 'client', 'workloads', 'claims',
  'checkers', 'variants', 'membership', 'allowedErrors', 'requests', 'ignore',
);
// `with` and `ignoring` are methods of stock workloads and checkers.
// prettier-ignore
const WORKLOAD = listFields<Workload & Record<'with', unknown>>()(
  'name', 'summary', 'operations', 'rate', 'generator', 'finalGenerator', 'finalLimitMs', 'progressGenerator',
  'mayFail', 'repeatable', 'background', 'searchOptions', 'checkers', 'client', 'with',
);
const SIGNATURE = listFields<Signature>()('does', 'value', 'returns');
const CHECKER = listFields<Checker & Record<'with' | 'ignoring', unknown>>()(
  'name',
  'applies',
  'check',
  'prefixClosed',
  'needsNoFinal',
  'online',
  'with',
  'ignoring',
);
const CLAIM = listFields<Claim>()('property', 'checker', 'under', 'needs', 'violatedBy');
const NEED = listFields<Need>()('unmet', 'remedy', 'isMet');
const VARIANT = listFields<Variant>()('nodeModule', 'system', 'client', 'mistake', 'caughtBy');
const MEMBERSHIP = listFields<Membership>()('permanent', 'view', 'request');

/** Throws a UsageError for a near miss of a known field, and warns of other unknown fields. */
export function checkTargetFields(target: Partial<Target | DefinedTarget>, file: string): void {
  // Workloads often share their checkers.
  const seen = new Set<unknown>();
  const checkEach = (parts: unknown, known: readonly string[], path: string): void => {
    for (const [key, part] of listParts(parts)) {
      if (!seen.has(part)) checkFields(part, known, `${file}: ${path}.${key}`);
      seen.add(part);
    }
  };
  // The schema of an external system refuses every unknown field in these places.
  if (target.system === undefined) {
    checkFields(target, TARGET, file);
    checkFields(target.membership, MEMBERSHIP, `${file}: membership`);
    checkEach(target.variants, VARIANT, 'variants');
  }
  checkEach(target.checkers, CHECKER, 'checkers');
  checkEach(target.claims, CLAIM, 'claims');
  for (const [at, { needs }] of listParts<Claim>(target.claims)) checkEach(needs, NEED, `claims.${at}.needs`);
  checkEach(target.workloads, WORKLOAD, 'workloads');
  checkOptionNames(target, target.options, `${file}: searchOptions`);
  for (const [at, workload] of listParts<Workload>(target.workloads)) {
    checkEach(workload.checkers, CHECKER, `workloads.${at}.checkers`);
    checkEach(getSignatures(workload), SIGNATURE, `workloads.${at}.operations`);
    checkOptionNames(workload, target.options, `${file}: workloads.${at}.searchOptions`);
  }
}

function listParts<Part>(parts: unknown): [string, Part][] {
  return Object.entries<Part>({ ...(parts as Record<string, Part>) }).filter(
    ([, part]) => typeof part === 'object' && part !== null,
  );
}

/** Only warns, because a node may read options that `options` does not list, such as `minBatch` beside `maxBatch`. */
function checkOptionNames(
  { searchOptions }: Pick<Target, 'searchOptions'>,
  options: unknown,
  place: string,
): void {
  const searched = Object.keys({ ...searchOptions });
  const listed = listPaths(options);
  const unsearched = listed.filter((name) => !searched.includes(name));
  for (const name of searched) {
    const hint = listed.includes(name) ? '' : didYouMean(name, unsearched);
    if (hint !== '') warnOnce(`${place}: "${name}" is not among the target's options${hint}`);
  }
}

/** The names of options at any depth, such as `raft.maxBatch`. */
function listPaths(options: unknown): string[] {
  const nested = listParts(options).flatMap(([name, part]) =>
    listPaths(part).map((path) => `${name}.${path}`),
  );
  return [...Object.keys(options ?? {}), ...nested];
}
