/**
 * The *key* of a finding tells it from other findings: its check, its kind, and its message or place if the kind alone
 * would fit unrelated bugs. A key has no values, times or line numbers, so it stays the same across runs and edits.
 *
 * A *name* is a key as text, which users copy into `knownFailures`, and which stored files contain:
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
/** Splits a name into the failure and its faults. */
const FAULTS = /^(.+)(?: without faults| under ([^\s\]]+(?: (?:and|or) [^\s\]]+)*))$/;
/**
 * Splits `check: kind [origin, thrown in place]`, of which only the check is required. A kind that a user has named may
 * have brackets too, so the origin is in the last pair.
 */
const FAILURE = /^(.*?)(?:: (.*?))?(?: \[(?!.*\] \[)(.*?)(?:, thrown in (.*))?\])?$/s;

export function formatName(key: FindingKey): string {
  const { triggers } = key;
  if (triggers === undefined) return formatFailure(key);
  if (triggers.some(({ length }) => length === 0)) return formatFailure(key) + WITHOUT_FAULTS;
  return `${formatFailure(key)} under ${triggers.map((faults) => faults.join(' and ')).join(' or ')}`;
}

export function formatFailure(key: FindingKey): string {
  const origin = formatOrigin(key);
  const kind = key.kind === undefined ? '' : `: ${key.kind}`;
  return toOneLine(origin === '' ? key.check + kind : `${key.check}${kind} [${origin}]`);
}

/** A name may quote the system under test, and users must be able to copy it from one line of a terminal. */
function toOneLine(name: string): string {
  return name.replaceAll(/[\p{Cc}\p{Bidi_Control}]+/gu, ' ');
}

function formatOrigin({ origin = '', thrownIn }: FindingKey): string {
  return thrownIn === undefined ? origin : origin + THROWN_IN + thrownIn;
}

/** The reverse of `formatName`. Only a user's name can end in faults: `fast under load` may be a run's invariant. */
export function parseName(given: string, source: 'run' | 'user' = 'run'): FindingKey {
  const name = toOneLine(given);
  const faults = source === 'user' ? FAULTS.exec(name) : null;
  const [, check, kind, origin, thrownIn] = FAILURE.exec(faults?.[1] ?? name) ?? ['', name];
  const key = { check, ...defined({ kind, origin, thrownIn }) };
  if (faults === null) return key;
  // "without faults" has no list of faults, and means one empty trigger.
  const triggerTexts = faults.at(2)?.split(' or ');
  return { ...key, triggers: triggerTexts?.map((trigger) => trigger.split(' and ')) ?? [[]] };
}

export function hasFaults(faults: readonly string[], needs: readonly string[]): boolean {
  return needs.every((need) => faults.some((fault) => fault === need || fault.startsWith(`${need}:`)));
}

/**
 * Whether a user's key matches this failure. It may end its origin with `*`, or leave out the place, the code of an
 * error, or the whole origin.
 *
 * @param faults the run's confirmed faults, as `family:kind`
 */
export function covers(given: FindingKey, key: FindingKey, faults: readonly string[] = []): boolean {
  const { check, kind } = key;
  // The name of an invariant may itself end like an origin or a list of faults.
  if ([key, { check, kind }].some((actual) => formatFailure(actual) === formatName(given))) return true;
  const hasItsFaults = given.triggers?.some((needs) => hasFaults(faults, needs)) ?? true;
  return given.check === check && given.kind === kind && hasItsFaults && coversOrigin(given, key);
}

function coversOrigin(given: FindingKey, key: FindingKey): boolean {
  const wanted = formatOrigin(given);
  const actual = formatOrigin(key);
  if (given.origin === undefined || wanted === actual || wanted === key.origin) return true;
  if (wanted === actual.replace(ERROR_CODE, '')) return true;
  // A user copies the name from a report, which has its secrets hidden.
  if (matchesHidden(wanted, actual)) return true;
  // A star that the actual origin has too is not a wildcard, so the pattern `user:*` does not match `user:*:balance`.
  const hasWildcard = wanted.endsWith('*') && !actual.startsWith(wanted);
  return hasWildcard && actual !== '' && actual.startsWith(wanted.slice(0, -1));
}

/** A change may move or rename the code that throws, and the failure is still the same. */
export function withoutPlace({ check, kind, origin }: FindingKey): FindingKey {
  return { check, kind, origin };
}
