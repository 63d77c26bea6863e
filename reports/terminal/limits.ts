/**
 * What a pass does not cover, as one line for tests, searches and suites. Nearly every pass has such limits, so they
 * must not look like warnings, and must not be hidden either. `--verbose` prints each of them with its reason.
 */
import { formatList, plural } from '../../harness/base/words.ts';
import { NO_INNER_RACES } from '../../harness/history/external/background.ts';
import { wrap } from './layout.ts';

export const NOT_COVERED = 'Not covered';

interface Limits {
  /** The claims whose verdict is missing, or does not count. */
  readonly claims: readonly string[];
  readonly faults?: readonly string[] | undefined;
  /** The faults that lose data and that a search has left out, in words. */
  readonly leftOutFaults?: readonly string[] | undefined;
  /** Pairs of workload and fault. */
  readonly pairs?: number;
  readonly assertions?: number;
  readonly unknownRuns?: number;
  readonly notes?: readonly string[] | undefined;
}

/** The notes that need a line of their own, because `limitLines` does not cover them. */
export function listUnusualNotes(notes: readonly string[] = []): string[] {
  return notes.filter((note) => note !== NO_INNER_RACES);
}

/** Empty if the pass has no limits. Claims and faults are named if the line has room, and otherwise counted. */
export function limitLines(limits: Limits, room: number): string[] {
  const { claims, faults = [], pairs = 0, assertions = 0, unknownRuns = 0, notes = [] } = limits;
  const count = (number: number, noun: string, nouns?: string): string[] =>
    number === 0 ? [] : [plural(number, noun, nouns)];
  const name = (noun: string, names: readonly string[]): string[] =>
    names.length === 0 ? [] : [`the ${noun}${names.length === 1 ? '' : 's'} ${formatList(names)}`];
  const quotedClaims = claims.map((claim) => `"${claim}"`);
  const namedClaims = name('claim', quotedClaims);
  const countedFaults = count(faults.length, 'fault type');
  const others = [
    ...(limits.leftOutFaults ?? []),
    ...count(pairs, 'pair of workload and fault', 'pairs of workload and fault'),
    ...count(assertions, 'assertion'),
    ...count(unknownRuns, 'unknown run'),
    ...(notes.includes(NO_INNER_RACES) ? ['races inside a statement'] : []),
  ];
  if (claims.length + faults.length + others.length === 0) return [];
  const toLine = (...items: string[]): string => `${[...items, ...others].join('; ')} (see --verbose)`;
  const named = toLine(...namedClaims, ...name('fault', faults));
  const partlyNamed = toLine(...namedClaims, ...countedFaults);
  const counted = toLine(...count(claims.length, 'claim'), ...countedFaults);
  const words = [named, partlyNamed].find(({ length }) => length <= room) ?? counted;
  return wrap(words, room, Infinity);
}
