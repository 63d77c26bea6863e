/** The layout of every summary in the terminal: labels on the left, and wrapped text beside them. */
import { plural, printable, printableLines } from '../../harness/base/words.ts';
import type { Validity } from '../../harness/history/checker.ts';
import { cut, verdictWords } from '../words.ts';

export interface TerminalOptions {
  /** Whether the text contains ANSI colour codes. */
  readonly colour: boolean;
  /** The terminal's width in columns. The summary uses at least 40 and at most 100 columns. */
  readonly width: number;
  /** The run's directory. If absent, the summary does not name the report's path. */
  readonly directory?: string;
  /** Omits the details that `--verbose` adds. */
  readonly brief?: boolean;
}

const NOTE_LINES_MAX = 3;
const COMMAND_LINES_MAX = 7;
/** Where lines may break: at spaces, but not between a number and its unit of time. */
const BETWEEN_WORDS = /(?!(?<=\d) [mµ]?s\b)\s+/;
const LABEL_WIDTH = 12;
/** Green, red and yellow. */
const ANSI_COLOURS = { true: 32, false: 31, unknown: 33 } as const;

/** Columns for text beside the labels. */
export function roomIn({ width }: Pick<TerminalOptions, 'width'>): number {
  return Math.max(40, Math.min(100, width)) - LABEL_WIDTH;
}

/** The first lines of a summary, with the verdict as their label. */
export function headLines(valid: Validity, lines: readonly string[], colour: boolean): string[] {
  const { word } = verdictWords(valid);
  const [first, ...others] = labelled(word, lines);
  return [paint(word, valid, colour) + first.slice(word.length), ...others];
}

export function paint(word: string, valid: Validity, colour: boolean): string {
  return colour ? `\u001b[1;${ANSI_COLOURS[`${valid}`]}m${word}\u001b[0m` : word;
}

/** Puts the label before the first line and indents the others. Without text, there is no label either. */
export function labelled(label: string, text: string | readonly string[] | undefined): string[] {
  const lines = typeof text === 'string' ? [text] : (text ?? []);
  return lines.map((line, index) => (index === 0 ? label : '').padEnd(LABEL_WIDTH) + line);
}

/** Each note begins a line. If space is short, they share it equally, and the last line counts those that are left. */
export function noteLines(notes: readonly string[], room: number, linesMax: number): string[] {
  if (notes.length > linesMax) {
    const shown = notes.slice(0, Math.max(1, linesMax - 1));
    const more = `… and ${plural(notes.length - shown.length, 'more note')}; --json has them all`;
    return [...shown.flatMap((note) => wrap(note, room, 1)), more].slice(0, linesMax);
  }
  let eachMax = NOTE_LINES_MAX;
  while (notes.flatMap((note) => wrap(note, room, eachMax)).length > linesMax) eachMax--;
  return notes.flatMap((note) => wrap(note, room, eachMax));
}

export function debugLines(replayCommand: string): string[] {
  return labelled('Debug', [`${printable(replayCommand)} --debug  # or --trace`]);
}

/** The words of a command up to its next option. Quoted text may look like an option, and stays whole. */
const UP_TO_OPTION = /(?:'[^']*'|\\.|(?! --).)+/gs;

/** Breaks a command only before its options, and with a backslash, so that it can still be pasted into a shell. */
export function wrapCommand(command: string, room: number): string[] {
  const lines: string[] = [];
  for (const part of printableLines(command).match(UP_TO_OPTION) ?? []) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + part.length + 3 <= room)
      lines[lines.length - 1] = `${last} ${part}`;
    else lines.push(part);
  }
  // A command that needs too many lines stays on one: a long line is better than half a command.
  if (lines.length > COMMAND_LINES_MAX) return [printableLines(command)];
  return lines.map((line, index) => (index === lines.length - 1 ? line : `${line} \\`));
}

/** Breaks a text into lines. An ellipsis marks text that is left out. */
export function wrap(text: string, room: number, linesMax: number): string[] {
  const lines: string[] = [];
  for (const word of plain(text).split(BETWEEN_WORDS).filter(Boolean)) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= room)
      lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(cut(word, room));
  }
  if (lines.length <= linesMax || linesMax === 0) return lines.slice(0, linesMax);
  const kept = lines.slice(0, linesMax);
  kept[linesMax - 1] = cut(`${kept[linesMax - 1]} …`, room);
  return kept;
}

/** Removes control characters, so that text from a target cannot steer the terminal. */
export function plain(text: string): string {
  return printable(text.replaceAll(/\p{Cc}/gu, ' '));
}

/** If there are too many lines, the last one counts those that are left out. */
export function capLines(lines: readonly string[], linesMax: number): string[] {
  if (lines.length <= linesMax) return [...lines];
  return [...lines.slice(0, linesMax - 1), `… and ${lines.length - linesMax + 1} more`];
}
