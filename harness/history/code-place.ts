/**
 * A place in a target's code, and its code frame as text. A place carries its own lines of source, so a report needs no
 * checkout, and stays true when the file changes. harness/platform/read-place.ts makes places.
 */
import { printable } from '../base/words.ts';

/** A line of a target's code. Lines and columns count from 1. */
export interface CodePlace {
  /** The file's path, relative to the command's working directory, or absolute if the file is outside it. */
  readonly file: string;
  /** The line number, starting at 1. */
  readonly line: number;
  /** The column number, starting at 1. */
  readonly column?: number;
  /** The name of the enclosing function. */
  readonly function?: string;
  /** The line and a few surrounding lines. Absent if splitbrain could not read the version of the file that ran. */
  readonly source?: { readonly firstLine: number; readonly lines: readonly string[] };
}

/** A line of a code frame, safe to print. */
export interface FrameLine {
  /** `> 12 | ` for the line of the place, `  13 | ` for the others. */
  readonly gutter: string;
  readonly code: string;
  readonly isMarked: boolean;
  /** The index in `code` of the place's column. */
  readonly pointer?: number;
}

/** `src/node.ts:12:5, in vote`. Terminals and editors make a link of this form. */
export function placeWords({ file, line, column, function: name }: CodePlace): string {
  const at = `${file}:${line}${column === undefined ? '' : `:${column}`}`;
  return printable(name === undefined ? at : `${at}, in ${name}`);
}

/** The lines nearest to the place, without their common indentation. */
export function frameLines({ line, column, source }: CodePlace, linesMax = Infinity): FrameLine[] {
  if (source === undefined) return [];
  const shown = (text: string): string => printable(text.replaceAll('\t', '  '));
  const nearest = source.lines
    .map((text, index) => ({ text, number: source.firstLine + index }))
    .sort((a, b) => Math.abs(a.number - line) - Math.abs(b.number - line))
    .slice(0, Math.max(0, linesMax))
    .sort((a, b) => a.number - b.number);
  const indent = Math.min(...nearest.map(({ text }) => shown(text).search(/\S/)).filter((at) => at >= 0));
  const digits = String(nearest.at(-1)?.number).length;
  return nearest.map(({ text, number }) => {
    const isMarked = number === line;
    const gutter = `${isMarked ? '>' : ' '} ${String(number).padStart(digits)} | `;
    const code = shown(text).slice(indent);
    const pointer = isMarked && column !== undefined ? shown(text.slice(0, column - 1)).length - indent : -1;
    return { gutter, code, isMarked, ...(pointer >= 0 && pointer < code.length && { pointer }) };
  });
}

/**
 * The place, and below it as much of its code frame as fits. Only lines of code are cut to `room` columns, because
 * half a path leads nowhere.
 */
export function placeLines(place: CodePlace | undefined, room = Infinity, linesMax = Infinity): string[] {
  if (place === undefined || linesMax < 1) return [];
  const frame = frameLines(place, linesMax - 1).map(({ gutter, code }) => `${gutter}${code}`.trimEnd());
  return [
    placeWords(place),
    ...frame.map((line) => (line.length > room ? `${line.slice(0, room - 1)}…` : line)),
  ];
}
