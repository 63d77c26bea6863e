/**
 * The name by which a gate tells one failure from another: its check, its kind, and its message or place if the kind
 * alone would fit unrelated bugs. For example `log-patterns: an error in a log: crashed [queue is empty]`. A name has
 * no values, times or line numbers, so it stays the same across runs and edits. Users copy it into `knownFailures`.
 */
import { problemKind, type Titled } from './problem-kind.ts';

const ORIGIN_MAX = 120;
/** Quoted values, lists, and words with a digit, such as numbers, ids and addresses. */
const VARYING = /"(?:[^"\\]|\\.)*"|\[[^\]]*\]|\{.*\}|[\w.:/-]*\d[\w.:/-]*/g;

export function failureName(checker: string, problem: Titled): string {
  const when = problem.afterCrash === true ? ' after a crash' : '';
  return withOrigin(`${checker}: ${problemKind(problem)}${when}`, problem.origin);
}

/** The name of a failure that ended its process, and so has only a summary. */
export function fatalName(kind: string, summary: string): string {
  const place = /, in ([^(]*)\((?:.*\/)?(.+):\d+\)\. /.exec(summary);
  const message = /^.*error.*$/im.exec(summary)?.[0] ?? '';
  return withOrigin(kind, place === null ? messageTemplate(message) : `${place[1]}in ${place[2]}`);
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
