/**
 * Finds misspelt faults in the name of a known failure. A name may also contain the user's own words: the invariant
 * "updates happen under lock" does not misspell the fault `clock`. So only some typos are certain.
 */
import { didYouMean } from '../../base/errors.ts';
import type { FaultFamily } from '../../cluster/fault.ts';
import { formatFailure, parseName } from '../key.ts';

interface Typo {
  readonly message: string;
  readonly isCertain: boolean;
}

/** Matches "under" or "without" after the brackets of a name, if `parseName` could not read that as faults. */
const MALFORMED_FAULTS = / \[.*\] (?:under|without)\b[^\]]*$/;

export function findFaultTypo(name: string, families: readonly FaultFamily[]): Typo | undefined {
  const key = parseName(name, 'user');
  if (MALFORMED_FAULTS.test(formatFailure(key))) {
    const forms = '"without faults", or faults as in "under kill and pause or statements:reply"';
    return { message: `after the brackets of "${name}", expected ${forms}`, isCertain: true };
  }
  const names = families.flatMap((family) => [
    family.name,
    ...Object.keys(family.kinds).map((kind) => `${family.name}:${kind}`),
  ]);
  // A family with `explicit` also takes free text as its kind, such as a list of nodes.
  const isExplicit = (fault: string): boolean =>
    families.some((family) => family.explicit !== undefined && fault.startsWith(`${family.name}:`));
  const unknown = key.triggers?.flat().find((fault) => !names.includes(fault) && !isExplicit(fault));
  if (unknown === undefined) return undefined;
  const hint = didYouMean(unknown, names);
  // After brackets, or with a colon, the words can only be meant as a fault.
  const isCertain = key.origin !== undefined || unknown.includes(':');
  if (hint === '' && !isCertain) return undefined;
  return { message: `there is no fault "${unknown}"${hint}; splitbrain list shows all faults`, isCertain };
}
