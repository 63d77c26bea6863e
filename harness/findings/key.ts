/**
 * What tells one finding from another: its check, its kind, and its message or place if the kind alone would fit
 * unrelated bugs. A key has no values, times or line numbers, so it stays the same across runs and edits.
 *
 * Its name is the key as text, which users copy into `knownFailures` and files keep:
 * `log-patterns: an error in a log: crashed [queue is empty]`. The name goes on with the faults that the finding needs,
 * if they are known: `… under statements:reply`, `… under kill and pause or partition`, `… without faults`. As a known
 * failure, it then excuses only runs that had those faults. Only this file knows that syntax.
 */

import { defined } from '../base/json.ts';
import { matchesHidden } from '../base/passwords.ts';

/** Sets of faults, where each set is enough to cause a failure. A fault is `family:kind`, or a whole family. */
export type Triggers = readonly (readonly string[])[];

export interface FindingKey {
  readonly check: string;
  /** Absent if the failure has ended its process, so that no checker has described it. */
  readonly kind?: string | undefined;
  /** A message, a place in the code, or the data of a race. */
  readonly origin?: string | undefined;
  /** For an uncaught error: `sell of shop.ts`. */
  readonly thrownIn?: string | undefined;
  readonly triggers?: Triggers | undefined;
}

export const THROWN_IN = ', thrown in ';
/** The database's error at the end of the origin of a race, as in `entry, SQLSTATE 40001`. */
const ERROR_CODE = /, (?:SQLSTATE \w+|error \d+)$/;
const WITHOUT_FAULTS = ' without faults';
const FAULTS = /^(.+)(?: without faults| under ([^\s\]]+(?: (?:and|or) [^\s\]]+)*))$/;
/** A kind that a user has named may have brackets too, so the origin is in the last ones. */
const FAILURE = /^(.*?)(?:: (.*?))?(?: \[(?!.*\] \[)(.*?)(?:, thrown in (.*))?\])?$/s;

export function formatName(key: FindingKey): string {
  const { triggers } = key;
  if (triggers === undefined) return formatFailure(key);
  if (triggers.some(({ length }) => length === 0)) return formatFailure(key) + WITHOUT_FAULTS;
  return `${formatFailure(key)} under ${triggers.map((faults) => faults.join(' and ')).join(' or ')}`;
}

/** The name without the faults. */
export function formatFailure(key: FindingKey): string {
  const origin = formatOrigin(key);
  return toOneLine(`${key.check}${key.kind === undefined ? '' : `: ${key.kind}`}${origin && ` [${origin}]`}`);
}

/** A name may quote the system under test, and users must be able to copy it from one line of a terminal. */
function toOneLine(name: string): string {
  return name.replaceAll(/[\p{Cc}\p{Bidi_Control}]+/gu, ' ');
}

function formatOrigin({ origin = '', thrownIn }: FindingKey): string {
  return thrownIn === undefined ? origin : origin + THROWN_IN + thrownIn;
}

/**
 * The reverse of `formatName`.
 *
 * @param source A run's failure has no faults in its name, though it may look so: `invariants: fast under load`.
 */
export function parseName(given: string, source: 'run' | 'user' = 'run'): FindingKey {
  const name = toOneLine(given);
  const faults = source === 'user' ? FAULTS.exec(name) : null;
  const [, check, kind, origin, thrownIn] = FAILURE.exec(faults?.[1] ?? name) ?? ['', name];
  const triggers = faults?.at(2)?.split(' or ');
  return {
    check,
    ...defined({ kind, origin, thrownIn }),
    ...(faults && { triggers: triggers?.map((set) => set.split(' and ')) ?? [[]] }),
  };
}

/** Whether each needed fault is among these, or is the family of one. */
export function hasFaults(faults: readonly string[], needs: readonly string[]): boolean {
  return needs.every((need) => faults.some((fault) => fault === need || fault.startsWith(`${need}:`)));
}

/**
 * Whether a user's key means this failure. It may end its origin with `*`, or leave out the place, the code of an
 * error, or the whole origin.
 *
 * @param faults the run's confirmed faults, as `family:kind`
 */
export function covers(given: FindingKey, key: FindingKey, faults: readonly string[] = []): boolean {
  const { check, kind } = key;
  // The name of an invariant may itself end like an origin or a list of faults.
  if ([key, { check, kind }].some((own) => formatFailure(own) === formatName(given))) return true;
  const hasItsFaults = given.triggers?.some((needs) => hasFaults(faults, needs)) ?? true;
  return given.check === check && given.kind === kind && hasItsFaults && coversOrigin(given, key);
}

function coversOrigin(given: FindingKey, key: FindingKey): boolean {
  const wanted = formatOrigin(given);
  const own = formatOrigin(key);
  if (given.origin === undefined || wanted === own || wanted === key.origin) return true;
  if (wanted === own.replace(ERROR_CODE, '')) return true;
  // A user copies the name from a report, which has its secrets hidden.
  if (matchesHidden(wanted, own)) return true;
  // The star of a pattern of keys is a part of its name, so `user:*` does not mean `user:*:balance`.
  return wanted.endsWith('*') && own !== '' && own.startsWith(wanted.slice(0, -1)) && !own.startsWith(wanted);
}

/** A change may move or rename the code that throws, and the failure is still the same. */
export function withoutPlace({ check, kind, origin }: FindingKey): FindingKey {
  return { check, kind, origin };
}
