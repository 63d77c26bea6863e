/**
 * The name by which a gate tells one failure from another: its check, its kind, and its message or place if the kind
 * alone would fit unrelated bugs. For example `log-patterns: an error in a log: crashed [queue is empty]`. A name has
 * no values, times or line numbers, so it stays the same across runs and edits. Users copy it into `knownFailures`.
 */
import { problemKind, type Titled } from './problem-kind.ts';

const ORIGIN_MAX = 120;
/** Quoted values, lists, and words with a digit, such as numbers, ids and addresses. */
const VARYING = /"(?:[^"\\]|\\.)*"|\[[^\]]*\]|\{.*\}|[\w.:/-]*\d[\w.:/-]*/g;
/** The frame, function and file in the summary of an endless loop, which simulator/guard/run-away.ts writes. */
const LOOP_FRAME = /, in (([^(]*)\((?:.*\/)?(.+):\d+\))\. /;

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

/** Whether a known failure means this one. It may end its message with `*`, or leave the message out. */
export function matchesFailure(known: string, name: string): boolean {
  if (known.includes(' [') && known.endsWith('*]')) return name.startsWith(known.slice(0, -2));
  return name === known || omitsOrigin(known, name);
}

export function omitsOrigin(known: string, name: string): boolean {
  return name.startsWith(`${known} [`);
}

export function isKnownFailure(known: readonly string[], name: string): boolean {
  return known.some((one) => matchesFailure(one, name));
}

export function checkerInName(name: string): string {
  return name.split(/: | \[/, 1)[0];
}
