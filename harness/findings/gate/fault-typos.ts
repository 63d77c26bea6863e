/**
 * Checks the faults in the name of a known failure. Users also name their own invariants and problems, and "updates
 * happen under lock" is such a name, not a typo of the fault `clock`. So only some typos are certain.
 */
import { didYouMean } from '../../base/errors.ts';
import type { FaultFamily } from '../../cluster/fault.ts';
import { formatFailure, parseName } from '../key.ts';

interface Typo {
  readonly message: string;
  readonly isCertain: boolean;
}

const MALFORMED = / \[.*\] (?:under|without)\b[^\]]*$/;

export function findFaultTypo(name: string, families: readonly FaultFamily[]): Typo | undefined {
  const key = parseName(name, 'user');
  if (MALFORMED.test(formatFailure(key))) {
    const forms = '"without faults", or faults as in "under kill and pause or statements:reply"';
    return { message: `after the brackets of "${name}", expected ${forms}`, isCertain: true };
  }
  const names = families.flatMap((family) => [
    family.name,
    ...Object.keys(family.kinds).map((kind) => `${family.name}:${kind}`),
  ]);
  const isExplicit = (fault: string): boolean =>
    families.some((family) => family.explicit !== undefined && fault.startsWith(`${family.name}:`));
  const unknown = key.triggers?.flat().find((fault) => !names.includes(fault) && !isExplicit(fault));
  if (unknown === undefined) return undefined;
  const hint = didYouMean(unknown, names);
  const isCertain = key.origin !== undefined || unknown.includes(':');
  if (hint === '' && !isCertain) return undefined;
  return { message: `there is no fault "${unknown}"${hint}; splitbrain list shows all faults`, isCertain };
}
