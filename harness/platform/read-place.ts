/** Makes a place in code from a frame of a stack. It includes the source, so that reports need no checkout. */
import { readFileSync, statSync } from 'node:fs';
import { attempt } from '../base/attempt.ts';
import { hideInCode } from '../base/passwords.ts';
import { fromHere } from '../base/shell.ts';
import type { StackFrame } from '../base/stack.ts';
import type { CodePlace } from '../history/code-place.ts';

/** Lines of source to show. The condition that led to a place stands before it. */
const AROUND = { before: 3, after: 2 };
/** Characters of a line of source. A minified file is one line. */
const LINE_MAX = 200;

/**
 * The place of a frame, with its lines of source. This reads the file, so a frame from a log must be checked first,
 * as run/checks/places.ts does.
 *
 * @param startedMs when the run began. A file that has changed since then may have other code at that line.
 */
export function placeAt(
  { file, line, column = 0, function: name = '' }: Omit<StackFrame, 'function'> & Partial<StackFrame>,
  startedMs = Infinity,
  around = AROUND,
): CodePlace {
  const firstLine = Math.max(1, line - around.before);
  const lines = readLines(file, startedMs)
    .slice(firstLine - 1, line + around.after)
    .map((text) => (text.length > LINE_MAX ? `${text.slice(0, LINE_MAX)}…` : text));
  const hasReadableName = name !== '' && !name.includes('<');
  const hasLine = firstLine + lines.length > line;
  return {
    file: fromHere(file),
    line,
    ...(column > 0 && { column }),
    ...(hasReadableName && { function: name.replace(/^Object\./, '').slice(0, LINE_MAX) }),
    ...(hasLine && { source: { firstLine, lines } }),
  };
}

/** Empty if the file has changed or cannot be read. File and line help without the source too. */
function readLines(file: string, startedMs: number): string[] {
  const isUnchanged = (): boolean => Math.floor(statSync(file).mtimeMs) <= startedMs;
  const text = attempt(() => (isUnchanged() ? readFileSync(file, 'utf8') : undefined));
  return text?.trimEnd().split(/\r\n|[\n\r\u2028\u2029]/) ?? [];
}

/** For the code of an external system, which may hold its passwords. */
export function withoutPasswords({ source, ...place }: CodePlace): CodePlace {
  return { ...place, ...(source && { source: { ...source, lines: source.lines.map(hideInCode) } }) };
}
