/**
 * What a test shows in the terminal: a status line while it runs, then a summary with the verdict, the reason, and
 * where to look next. The summary is the first and often the only thing that people read, so it fits on one screen (24
 * lines) whatever happened.
 */
import type { Validity } from '../harness/history/checker.ts';
import type { RunRecord } from '../harness/run/reporter.ts';
import type { RunResults } from '../harness/run/results.ts';
import { formatDuration } from '../harness/time.ts';
import {
  claimsInOrder,
  claimWords,
  cut,
  faultsByFamily,
  formatCount,
  outcomeWords,
  plural,
  problemsOf,
  setupWords,
  stoppedWords,
  targetWords,
  totalsOf,
  verdictWords,
} from './words.ts';

export interface LiveState {
  /** The current phase, unless it is the main one: `starting 5 nodes`, `healing`, `checking`. */
  readonly phase?: string;
  /** Milliseconds until the clients stop; negative counts as 0. */
  readonly remainingMs: number;
  /** Client operations invoked so far. */
  readonly operations: number;
  /** Client operations that completed per second, recently. */
  readonly operationsPerSecond: number;
  /** The part of those operations that ended in `fail` or `info`. */
  readonly errorsPerSecond: number;
  /** Descriptions of the active faults. */
  readonly faults: readonly string[];
}

export interface TerminalOptions {
  /** Whether to use ANSI colours. */
  readonly colour: boolean;
  /** Columns of the terminal. The summary uses at least 40 and at most 100. */
  readonly width: number;
  /** The run's directory. If absent, the summary does not name the report's path. */
  readonly directory?: string;
}

/** Most lines of each part. Together they stay within 24. */
const LINES_MAX = {
  summary: 2,
  claims: 4,
  operations: 5,
  beside: 1,
  faults: 1,
  explanation: 4,
  command: 4,
} as const;
const LABEL_WIDTH = 12;
/** Columns for a claim's verdict. */
const CLAIM_WIDTH = 'NOT TESTED '.length;

/** The status line, at most `columns` characters long and without a line break. */
export function liveLine(state: LiveState, columns: number): string {
  const left = state.remainingMs > 0 ? `${formatDuration(state.remainingMs)} left` : 'time is up';
  const line = [
    state.phase ?? left,
    plural(state.operations, 'operation'),
    `${formatCount(Math.round(state.operationsPerSecond))}/s`,
    `${formatCount(Math.round(state.errorsPerSecond))} errors/s`,
    state.faults.length === 0 ? 'no fault in force' : `in force: ${state.faults.join('; ')}`,
  ].join(' · ');
  return cut(line.replaceAll(/\s+/g, ' '), columns);
}

/** At most 24 lines, unless more than ten claims are broken. Has no line break at its end. */
export function terminalSummary(record: RunRecord, options: TerminalOptions): string {
  const { plan, results } = record;
  const room = roomIn(options);
  // These lines are rare. When they are there, the counts of operations get fewer lines.
  const beside = besideLines(results, room);
  const claims = claimLines(results, room, options.colour);
  // Broken claims that need more lines take them from the operations first, then from the explanation.
  const over = Math.max(0, claims.length - LINES_MAX.claims);
  const operations = Math.max(1, LINES_MAX.operations - beside.length - over);
  const stillOver = over - (LINES_MAX.operations - beside.length - operations);
  const explanation = Math.max(1, LINES_MAX.explanation - stillOver);
  return [
    ...headLines(results.valid, wrap(`${targetWords(plan)}: ${setupWords(plan)}`, room, 2), options.colour),
    ...labelled('', wrap(results.summary, room, LINES_MAX.summary)),
    ...labelled('Claims', claims),
    ...labelled('Operations', operationLines(results, room, operations)),
    ...beside,
    ...labelled('Faults', wrap(faultWords(results), room, LINES_MAX.faults)),
    ...labelled('Problem', problemLines(results, room, explanation)),
    ...labelled('Report', options.directory === undefined ? [] : [`${options.directory}/report.html`]),
    ...labelled('Repeat', wrapCommand(plan.command, room)),
  ].join('\n');
}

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

function paint(word: string, valid: Validity, colour: boolean): string {
  const [green, red, yellow] = [32, 31, 33];
  return colour
    ? `\u001b[1;${valid === true ? green : valid === false ? red : yellow}m${word}\u001b[0m`
    : word;
}

/** Puts the label before the first line and indents the others. */
export function labelled(label: string, lines: readonly string[]): string[] {
  return lines.map((line, place) => (place === 0 ? label : '').padEnd(LABEL_WIDTH) + line);
}

/** One line for every broken claim, even if other parts must shrink; other claims as far as there is room. */
function claimLines(results: RunResults, room: number, colour: boolean): string[] {
  const claims = claimsInOrder(results);
  const broken = claims.filter((claim) => claimWords(claim).decides && claim.valid === false).length;
  const lines = claims.map((claim) => {
    const { word, note } = claimWords(claim);
    const text = note === '' ? claim.property : `${claim.property} (${note})`;
    const gap = ' '.repeat(CLAIM_WIDTH - word.length);
    return `${paint(word, claim.valid, colour)}${gap}${cut(text, room - CLAIM_WIDTH)}`;
  });
  if (lines.length === 0) return ['none tested'];
  return capped(lines, Math.max(LINES_MAX.claims, broken + (lines.length > broken ? 1 : 0)));
}

function besideLines({ stopped, notes = [] }: RunResults, room: number): string[] {
  const more = notes.length > 1 ? ` (1 of ${notes.length})` : '';
  return [
    ...labelled('Stopped', stopped === undefined ? [] : wrap(stoppedWords(stopped), room, LINES_MAX.beside)),
    ...labelled('Note', wrap(`${notes.at(0) ?? ''}${more}`, room, LINES_MAX.beside)),
  ];
}

function operationLines(results: RunResults, room: number, linesMax: number): string[] {
  const totals = totalsOf(results.counts);
  const seconds = results.durationNs / 1e9;
  const pace = seconds > 0 ? ` (${formatCount(Math.round(totals.all / seconds))}/s)` : '';
  const functions = Object.entries(results.counts);
  const name = Math.max(0, ...functions.map(([f]) => f.length));
  const rows = functions.map(([f, counts]) => {
    const cells = outcomeWords(counts).map((cell) => cell.padStart(12));
    return cut(`${f.padEnd(name)} ${cells.join('')}`, room);
  });
  const duration = formatDuration(results.durationNs / 1e6);
  const total = `${formatCount(totals.all)} in ${duration}${pace}: ${outcomeWords(totals).join(', ')}`;
  return capped([cut(total, room), ...(rows.length > 1 ? rows : [])], linesMax);
}

function faultWords(results: RunResults): string {
  const families = [...faultsByFamily(results.faults)];
  if (families.length === 0) return 'none injected';
  return families
    .map(([family, { injected, confirmed, masked }]) => {
      const hidden = masked === 0 ? '' : `, ${masked} masked`;
      return `${family} ${injected}, ${confirmed} confirmed${hidden}`;
    })
    .join('; ');
}

function problemLines(results: RunResults, room: number, linesMax: number): string[] {
  const problems = problemsOf(results);
  const first = problems.at(0);
  if (first === undefined) return [];
  const more = problems.length > 1 ? ` (1 of ${problems.length})` : '';
  return [
    ...wrap(`${first.problem.title}${more}, found by ${first.foundBy}`, room, 1),
    ...wrap(first.problem.explanation, room, linesMax),
  ];
}

/** Breaks a command only before its options, and with a backslash, so that it can still be pasted into a shell. */
export function wrapCommand(command: string, room: number): string[] {
  const lines: string[] = [];
  for (const part of command.split(/ (?=--)/)) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + part.length + 3 <= room)
      lines[lines.length - 1] = `${last} ${part}`;
    else lines.push(part);
  }
  // A command that needs too many lines stays on one: a long line is better than half a command.
  if (lines.length > LINES_MAX.command) return [command];
  return lines.map((line, place) => (place === lines.length - 1 ? line : `${line} \\`));
}

/** Breaks a text into lines. An ellipsis marks text that is left out. */
export function wrap(text: string, room: number, linesMax: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(/\s+/).filter((piece) => piece !== '')) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= room)
      lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(cut(word, room));
  }
  if (lines.length <= linesMax) return lines;
  const kept = lines.slice(0, linesMax);
  kept[linesMax - 1] = cut(`${kept[linesMax - 1]} …`, room);
  return kept;
}

function capped(lines: readonly string[], linesMax: number): string[] {
  if (lines.length <= linesMax) return [...lines];
  return [...lines.slice(0, linesMax - 1), `… and ${lines.length - linesMax + 1} more`];
}

export { cut };
