/**
 * The name by which a gate tells one failure from another: its check, its kind, and its message or place if the kind
 * alone would fit unrelated bugs. For example `log-patterns: an error in a log: crashed [queue is empty]`. A name has
 * no values, times or line numbers, so it stays the same across runs and edits. Users copy it into `knownFailures`.
 *
 * The name of a finding goes on with the faults that it needs: `… under statements:reply`, `… under kill and pause or
 * partition`, `… without faults`. As a known failure, it then excuses only runs that had those faults.
 */
import { problemKind, type Titled } from './problem-kind.ts';

const ORIGIN_MAX = 120;
/** Quoted values, lists, and words with a digit, such as numbers, ids and addresses. */
const VARYING = /"(?:[^"\\]|\\.)*"|\[[^\]]*\]|\{.*\}|[\w.:/-]*\d[\w.:/-]*/g;
/** The frame, function and file in the summary of an endless loop, which simulator/guard/run-away.ts writes. */
const LOOP_FRAME = /, in (([^(]*)\((?:.*\/)?(.+):\d+\))\. /;
/** The end of an origin from external/throw-site.ts. */
const THROWN_IN = /, thrown in .*\]$/;
const WITHOUT_FAULTS = ' without faults';
const UNDER_FAULTS = /^(.+) under ([^\s\]]+(?: (?:and|or) [^\s\]]+)*)$/;

/** Sets of faults, each of which is enough for a failure. A fault is `family:kind`, or a whole family. */
export type Triggers = readonly (readonly string[])[];

export function failureName(checker: string, problem: Titled): string {
  const when = problem.afterCrash === true ? ' after a crash' : '';
  return withOrigin(`${checker}: ${problemKind(problem)}${when}`, problem.origin);
}

/** The name of a failure that ended its process, and so has only a summary. */
export function fatalName(kind: string, summary: string): string {
  const place = LOOP_FRAME.exec(summary);
  const message = /^.*error.*$/im.exec(summary)?.[0] ?? '';
  return withOrigin(kind, place === null ? messageTemplate(message) : `${place[2]}in ${place[3]}`);
}

/** The summary of such a failure as a stack. That of a crash has one, and that of an endless loop names its frame. */
export function fatalStack(summary: string): string {
  return summary.replace(LOOP_FRAME, '\n    at $1\n');
}

function withOrigin(name: string, origin = ''): string {
  return origin === '' ? name : `${name} [${origin}]`;
}

/** The first line of a message, without the parts that change from run to run. */
export function messageTemplate(message: string): string {
  const line = message.slice(0, 4 * ORIGIN_MAX).split('\n', 1)[0];
  return line
    .replaceAll(VARYING, '…')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/…(?:,? ?…)+/g, '…')
    .slice(0, ORIGIN_MAX)
    .trim();
}

/** The name as releases wrote it that did not tell uncaught errors apart by their places. */
export function withoutPlace(name: string): string {
  return name.replace(THROWN_IN, ']');
}

export function withFaultsInName(failure: string, triggers: Triggers): string {
  if (triggers.some(({ length }) => length === 0)) return failure + WITHOUT_FAULTS;
  return `${failure} under ${triggers.map((faults) => faults.join(' and ')).join(' or ')}`;
}

/** The reverse of `withFaultsInName`. A name without faults needs none. */
export function parseFindingName(name: string): { readonly failure: string; readonly triggers: Triggers } {
  if (name.endsWith(WITHOUT_FAULTS))
    return { failure: name.slice(0, -WITHOUT_FAULTS.length), triggers: [[]] };
  const under = UNDER_FAULTS.exec(name);
  if (under === null) return { failure: name, triggers: [[]] };
  return { failure: under[1], triggers: under[2].split(' or ').map((faults) => faults.split(' and ')) };
}

/** Whether each needed fault is among these, or is the family of one. */
export function hasFaults(faults: readonly string[], needs: readonly string[]): boolean {
  return needs.every((need) => faults.some((fault) => fault === need || fault.startsWith(`${need}:`)));
}

/**
 * Whether a known failure means this one. It may end its message with `*`, or leave out the place or the whole message.
 *
 * @param faults the run's confirmed faults, as `family:kind`
 */
export function matchesFailure(known: string, name: string, faults: readonly string[] = []): boolean {
  // The name of an invariant may itself end like a list of faults.
  if (matchesName(known, name)) return true;
  const { failure, triggers } = parseFindingName(known);
  return matchesName(failure, name) && triggers.some((needs) => hasFaults(faults, needs));
}

function matchesName(known: string, name: string): boolean {
  if (known.includes(' [') && known.endsWith('*]')) return name.startsWith(known.slice(0, -2));
  return name === known || withoutPlace(name) === known || omitsOrigin(known, name);
}

export function omitsOrigin(known: string, name: string): boolean {
  return name.startsWith(`${known} [`);
}

export function isKnownFailure(known: readonly string[], name: string, faults?: readonly string[]): boolean {
  return known.some((one) => matchesFailure(one, name, faults));
}

export function checkerInName(name: string): string {
  return name.split(/: | \[/, 1)[0];
}
