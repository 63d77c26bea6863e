/**
 * What a test shows in the terminal: a status line while it runs, then a summary with the broken claim, the story
 * that the page tells, and where to look next. The summary is the first and often the only thing that people read, so
 * it fits on one screen (24 lines) whatever happened.
 */
import { ASSERTIONS } from '../harness/history/assertions.ts';
import type { Problem, Validity } from '../harness/history/checker.ts';
import { placeLines } from '../harness/history/code-place.ts';
import { judgedWords } from '../harness/history/examined.ts';
import { problemSentence } from '../harness/history/problem-kind.ts';
import type { RunRecord } from '../harness/store/reporter.ts';
import type { RunResults } from '../harness/store/results.ts';
import { isJsonObject } from '../harness/base/json.ts';
import { formatDuration } from '../harness/base/time.ts';
import { fromHere, quoted } from '../harness/base/shell.ts';
import { describeStatusChange } from './certain.ts';
import { describeExamined, frequentErrors, listOpenClaims, describeService } from './evidence.ts';
import {
  describeBrokenClaim,
  describeDecidingEvent,
  buildGroupStory,
  isDebuggable,
  findProblemWithCode,
  groupProblems,
  buildStory,
} from './story.ts';
import { formatCount, plural, printable, printableLines } from '../harness/base/words.ts';
import {
  claimsInOrder,
  claimWords,
  cut,
  faultsByFamily,
  outcomeWords,
  setupWords,
  stoppedWords,
  targetWords,
  totalsOf,
  verdictWords,
} from './words.ts';
import { formatProofTable } from './proof-table.ts';
import { toShownRecord } from './shown-record.ts';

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
  readonly colour: boolean;
  /** Columns of the terminal. The summary uses at least 40 and at most 100. */
  readonly width: number;
  /** The run's directory. If absent, the summary does not name the report's path. */
  readonly directory?: string;
  /** Omits the details that `--verbose` adds. */
  readonly brief?: boolean;
}

/** A part of the summary that can be shortened. */
interface Part {
  readonly label: string;
  readonly lines: (most: number) => string[];
  /** Its number of lines when there is room, and when the screen is full. */
  readonly size: readonly [most: number, least: number];
}

const SCREEN_LINES = 24;
/** With the progress lines, a log has at most 18 lines for a pass and 25 for a failure. */
const BRIEF_LINES = { pass: 16, other: 23 };
const SIGNS = { true: '✓', false: '✗', unknown: '?' } as const;
const BUG_NOT_FOUND = "This run did not trigger the variant's bug. Try more seeds with --runs 10.";
const CLAIMS_MAX = 4;
const NOTE_LINES_MAX = 3;
const COMMAND_LINES_MAX = 7;
/** The order in which parts are shortened when the screen is full. */
const SHORTENED_FIRST = [
  'Operations',
  'Errors',
  'Claims',
  'Faults',
  'Checked',
  'Problem',
  'Run',
  'Stopped',
  'Latency',
  'Note',
  'Crash',
  'Code',
  'Evidence',
  'At the time',
  'Event',
  'Cause',
  '',
  'NOT CLAIMED',
  'NOT TESTED',
];
/** The evidence for tested claims matters more than the reasons why others were not tested. */
const BRIEF_SHORTENED_FIRST = ['NOT CLAIMED', 'NOT TESTED', 'Run', 'Event', ...SHORTENED_FIRST];
/** Where lines may break: at spaces, but not between a number and its unit of time. */
const BETWEEN_WORDS = /(?!(?<=\d) [mµ]?s\b)\s+/;
const LABEL_WIDTH = 12;
/** Columns for a claim's verdict. */
const CLAIM_WIDTH = 11;

/** The status line, at most `columns` characters long and without a line break. */
export function liveLine(state: LiveState, columns: number): string {
  const left = state.remainingMs > 0 ? `${formatDuration(state.remainingMs)} left` : 'time is up';
  const line = [
    state.phase ?? left,
    plural(state.operations, 'operation'),
    `${formatCount(Math.round(state.operationsPerSecond))}/s`,
    `${formatCount(Math.round(state.errorsPerSecond))} errors/s`,
    state.faults.length === 0 ? 'no active fault' : `active faults: ${state.faults.join('; ')}`,
  ].join(' · ');
  return cut(plain(line).replaceAll(/\s+/g, ' '), columns);
}

/** The terminal summary of a test, without a line break at its end. */
export function terminalSummary(stored: RunRecord, options: TerminalOptions): string {
  const summarize = options.brief === true ? summarizeBriefly : summarizeInDetail;
  return summarize(toShownRecord(stored), options).join('\n');
}

/** A failure shows one violation and its proof. Other runs show the evidence for each claim. */
function summarizeBriefly(record: RunRecord, options: TerminalOptions): string[] {
  const { plan, results } = record;
  const { valid, summary } = results;
  const room = roomIn(options);
  const text = textParts(room);
  const failure = valid === false ? buildStory(record) : undefined;
  const run = `${targetWords(plan)}: ${setupWords(plan, results)}`;
  const head = headLines(valid, wrap(failure ? describeBrokenClaim(record) : run, room, 3), options.colour);
  const parts: Part[] = failure
    ? [
        text('', `${failure.sentence} ${failure.mismatch ?? ''}`, 4, 2),
        { label: 'Evidence', lines: (most) => formatProofTable(failure.scene, room, most), size: [6, 4] },
        codePart(findProblemWithCode(failure), failure.problem, room),
        text(failure.isProved ? 'Cause' : 'At the time', failure.cause.join(' '), 6, 2),
        text('Event', describeDecidingEvent(failure).at(0) ?? '', 3, 0),
        text('Crash', failure.group.foundBy === 'log-patterns' ? '' : crashWords(record), 3, 1),
        text('Run', run, 2, 0),
        text('NOT TESTED', listOpenClaims(results, 'NOT TESTED').brief, 3, 3),
      ]
    : [
        // The summary of an ordinary pass would only repeat the claims.
        text('', valid !== true ? summary : plan.variant === undefined ? '' : BUG_NOT_FOUND, 6, 2),
        {
          label: 'Problem',
          lines: (most) => (valid === true ? [] : problemLines(record, '', room, most)),
          size: [4, 2],
        },
        {
          label: 'Claims',
          lines: (most) => evidenceLines(results, room, most, options.colour),
          size: [12, 2],
        },
        openClaimsPart(results, 'NOT TESTED', room),
        openClaimsPart(results, 'NOT CLAIMED', room),
        text('Errors', valid === true ? '' : frequentErrors(results), 2, 1),
        text('Latency', latencyWords(results), 2, 1),
        text('Faults', summarizeFaults(results), 3, 2),
      ];
  parts.push(notesPart(results, room));
  const foot = [...reportLines(options), ...(valid === true ? [] : commandLines(record, options))];
  const linesMax = valid === true ? BRIEF_LINES.pass : BRIEF_LINES.other;
  return [...head, ...fitted(parts, linesMax - head.length - foot.length, BRIEF_SHORTENED_FIRST), ...foot];
}

/** At most 24 lines, unless violated claims need more. */
function summarizeInDetail(record: RunRecord, options: TerminalOptions): string[] {
  const { plan, results } = record;
  const { stopped } = results;
  const room = roomIn(options);
  const text = textParts(room);
  const hasFailed = results.valid === false;
  const story = buildStory(record);
  const failure = hasFailed ? story : undefined;
  // The sentence about a broken invariant has its name and its time already.
  const isStopTold = stopped?.checker === ASSERTIONS && failure?.group.foundBy === ASSERTIONS;
  const lead = failure?.diagnosis === undefined ? '' : 'In the whole run: ';
  const certain = failure?.diagnosis?.certain;
  const run = `${targetWords(plan)}: ${setupWords(plan, results)}`;
  const head = headLines(
    results.valid,
    wrap(failure === undefined ? run : describeBrokenClaim(record), room, 2),
    options.colour,
  );
  const parts: Part[] = [
    text('', failure === undefined ? results.summary : `${failure.sentence} ${failure.mismatch ?? ''}`, 4, 1),
    codePart(failure && findProblemWithCode(failure), failure?.problem, room),
    text('Cause', failure?.isProved === true ? failure.cause.join(' ') : '', 6, 1),
    text('At the time', failure?.isProved === false ? failure.cause.join(' ') : '', 6, 1),
    text(
      'Event',
      [...describeDecidingEvent(failure), certain && describeStatusChange(certain)].join(' '),
      4,
      2,
    ),
    text('Crash', hasFailed && failure?.group.foundBy !== 'log-patterns' ? crashWords(record) : '', 3, 1),
    { label: 'Problem', lines: (most) => problemLines(record, lead, room, most), size: [6, 1] },
    text('Run', failure === undefined ? '' : run, 2, 0),
    {
      label: 'Claims',
      lines: (most) => claimLines(results, room, most, options.colour),
      size: [CLAIMS_MAX, 2],
    },
    // After a failure, the story needs the space.
    ...(hasFailed
      ? []
      : [openClaimsPart(results, 'NOT TESTED', room), openClaimsPart(results, 'NOT CLAIMED', room)]),
    text('Checked', results.valid === true ? describeExamined(results) : '', 3, 1),
    text('Available', hasFailed ? '' : describeService(results), 2, 2),
    { label: 'Operations', lines: (most) => operationLines(results, room, most), size: [5, 1] },
    text('Errors', hasFailed ? '' : frequentErrors(results), 2, 1),
    text('Stopped', stopped === undefined || isStopTold ? '' : stoppedWords(stopped), 2, 1),
    text('Latency', latencyWords(results), 2, 1),
    notesPart(results, room),
    text('Faults', faultWords(results), 2, 1),
  ];
  const foot = [...reportLines(options), ...commandLines(record, options)];
  return [...head, ...fitted(parts, SCREEN_LINES - head.length - foot.length), ...foot];
}

function textParts(room: number): (label: string, words: string, ...size: Part['size']) => Part {
  return (label, words, ...size) => ({ label, lines: (most) => wrap(words, room, most), size });
}

/** If space is short, the reasons are dropped before the names. */
function openClaimsPart(results: RunResults, label: 'NOT TESTED' | 'NOT CLAIMED', room: number): Part {
  const { whole, brief } = listOpenClaims(results, label);
  const lines = (most: number): string[] =>
    wrap(wrap(whole, room, Infinity).length > most ? brief : whole, room, most);
  return { label, lines, size: [8, wrap(brief, room, 4).length] };
}

/** Each note begins a line. If space is short, they share it equally, and the last line counts those that are left. */
export function noteLines(notes: readonly string[], room: number, linesMax: number): string[] {
  if (notes.length > linesMax) {
    const told = notes.slice(0, Math.max(1, linesMax - 1));
    const more = `… and ${plural(notes.length - told.length, 'more note')}; --json has them all`;
    return [...told.flatMap((note) => wrap(note, room, 1)), more].slice(0, linesMax);
  }
  let eachMax = NOTE_LINES_MAX;
  while (notes.flatMap((note) => wrap(note, room, eachMax)).length > linesMax) eachMax--;
  return notes.flatMap((note) => wrap(note, room, eachMax));
}

/** After a failure, the story needs the space. */
function notesPart({ notes = [], valid }: RunResults, room: number): Part {
  const size = valid === false ? ([2, 1] as const) : ([8, Math.min(7, 2 * notes.length)] as const);
  return { label: 'Note', lines: (most) => noteLines(notes, room, most), size };
}

function reportLines({ directory }: TerminalOptions): string[] {
  return labelled('Report', directory === undefined ? [] : [`${printable(directory)}/report.html`]);
}

function commandLines(record: RunRecord, options: TerminalOptions): string[] {
  const { directory } = options;
  return [
    ...(directory !== undefined && isDebuggable(record) ? debugLines(fromHere(directory)) : []),
    ...labelled('Repeat', wrapCommand(record.plan.command, roomIn(options))),
  ];
}

/** A line for each tested claim, with what its checker examined. A target without claims gets one for each check. */
function evidenceLines(results: RunResults, room: number, linesMax: number, colour: boolean): string[] {
  const claims =
    results.claims.length === 0
      ? results.checks.map(({ checker, valid }) => ({ property: checker, checker, valid }))
      : claimsInOrder(results).filter((claim) => claimWords(claim).decides);
  if (claims.length === 0) return ['none tested'];
  const rows = claims.map(({ property, checker, valid }) => {
    const examined = results.checks.find((check) => check.checker === checker)?.examined;
    const evidence = valid === 'unknown' ? ': unknown' : examined ? `: checked ${judgedWords(examined)}` : '';
    const sign = paint(SIGNS[`${valid}`], valid, colour);
    return wrap(property + evidence, room - 2, 2).map((line, place) => `${place === 0 ? sign : ' '} ${line}`);
  });
  if (rows.flat().length <= linesMax) return rows.flat();
  // If space is short, the evidence is dropped before the names.
  return wrap(
    claims.map(({ property, valid }) => `${SIGNS[`${valid}`]} ${property}`).join('; '),
    room,
    linesMax,
  );
}

/** The command that stops a debugger in the run at this path. */
export function debugLines(path: string): string[] {
  return labelled('Debug', [`npx splitbrain replay ${printable(quoted(path))} --debug  # or --trace`]);
}

/** The code frame. If it belongs to another problem than the one that is told, that problem's sentence comes first. */
function codePart(placed: Problem | undefined, told: Problem | undefined, room: number): Part {
  const lead = placed === undefined || placed === told ? [] : wrap(problemSentence(placed), room, 2);
  const lines = (most: number): string[] => [...lead, ...placeLines(placed?.place, room, most - lead.length)];
  return { label: 'Code', lines, size: [6, lead.length + 2] };
}

function fitted(parts: readonly Part[], linesMax: number, order = SHORTENED_FIRST): string[] {
  const told = parts.map(({ lines, size: [most] }) => lines(most));
  for (const place of order.map((name) => parts.findIndex(({ label }) => label === name))) {
    if (place === -1) continue;
    const over = told.flat().length - linesMax;
    const { lines, size } = parts[place];
    if (over > 0) told[place] = lines(Math.max(size[1], told[place].length - over));
  }
  return parts.flatMap(({ label }, place) => labelled(label, told[place]));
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

/** One line for every broken claim, even if other parts must shrink. Other deciding claims follow if there is room. */
function claimLines(results: RunResults, room: number, linesMax: number, colour: boolean): string[] {
  // A run that was never checked lists no claims, even if its target has some.
  if (results.claims.length === 0 && results.checks.length > 0)
    return [cut('none stated, so every checker decides', room)];
  const claims = claimsInOrder(results).filter((claim) => claimWords(claim).decides);
  const broken = claims.filter(({ valid }) => valid === false).length;
  const lines = claims.map((claim) => {
    const { word } = claimWords(claim);
    const gap = ' '.repeat(CLAIM_WIDTH - word.length);
    return `${paint(word, claim.valid, colour)}${gap}${cut(plain(claim.property), room - CLAIM_WIDTH)}`;
  });
  if (lines.length === 0) return ['none tested'];
  return capped(lines, Math.max(linesMax, broken + (lines.length > broken ? 1 : 0)));
}

function operationLines(results: RunResults, room: number, linesMax: number): string[] {
  const totals = totalsOf(results.counts);
  const seconds = results.durationNs / 1e9;
  const pace = seconds > 0 ? ` (${formatCount(Math.round(totals.all / seconds))}/s)` : '';
  const functions = Object.entries(results.counts);
  const name = Math.max(0, ...functions.map(([f]) => f.length));
  const rows = functions.map(([f, counts]) => {
    const cells = outcomeWords(counts).map((cell) => cell.padStart(12));
    return cut(`${plain(f).padEnd(name)} ${cells.join('')}`, room);
  });
  const duration = formatDuration(results.durationNs / 1e6);
  const total = `${formatCount(totals.all)} in ${duration}${pace}: ${outcomeWords(totals).join(', ')}`;
  return capped([cut(total, room), ...(rows.length > 1 && linesMax > 2 ? rows : [])], linesMax);
}

/** The nodes whose programs exited on their own. That often explains why a claim broke. */
function crashWords({ logs }: RunRecord): string {
  const crashes = Object.entries(logs).flatMap(([node, log]) => {
    const ended = log.find(({ event, level }) => event === 'ended' && level === 'error');
    return typeof ended?.['message'] === 'string'
      ? [{ node, time: ended.time, message: ended['message'] }]
      : [];
  });
  const first = crashes.sort((a, b) => a.time - b.time).at(0);
  if (first === undefined) return '';
  const others = crashes.length === 1 ? '' : ` (the first of ${crashes.length} nodes)`;
  return `${first.node}${others} exited with ${first.message}`;
}

/** The stable latency, or why a checker has not measured it. */
function latencyWords({ checks }: RunResults): string {
  const latency = checks.map(({ details }) => details?.['stableLatency']).find(isJsonObject);
  const whyNot = checks
    .map(({ details }) => details?.['noStableLatency'])
    .find((why) => typeof why === 'string');
  if (latency === undefined) return whyNot ?? '';
  return `stable after ${Number(latency['medianMs'])} ms (median), ${Number(latency['maxMs'])} ms (maximum)`;
}

function faultWords(results: RunResults): string {
  const families = faultsByFamily(results.faults);
  if (families.size === 0) return 'none injected';
  const counts = [...families].map(([family, { injected, confirmed, masked }]) => {
    const hidden = masked === 0 ? '' : `, ${masked} masked`;
    return `${family} ${injected}, ${confirmed} confirmed${hidden}`;
  });
  return [...counts, ...describeMissingFaults(results)].join('; ');
}

function summarizeFaults(results: RunResults): string {
  const { faults, counts } = results;
  const types = [...faultsByFamily(faults).keys()].join(', ');
  const confirmed = faults.filter((fault) => fault.confirmed).length;
  const { ok, all } = totalsOf(counts);
  return [
    faults.length === 0 ? 'none injected' : `${faults.length} injected (${types}), ${confirmed} confirmed`,
    ...describeMissingFaults(results),
    `${formatCount(ok)} of ${plural(all, 'operation')} succeeded`,
  ].join('; ');
}

/** A pass does not need every default fault, so it names the planned kinds that it lacks. */
function describeMissingFaults(results: RunResults): string[] {
  const missed = results.valid === true ? Object.keys(results.shown?.obstacles ?? {}) : [];
  const absent = missed.flatMap((requirement) => /^fault (.+:[^@]+)$/.exec(requirement)?.[1] ?? []);
  return absent.length === 0 ? [] : [`never occurred: ${absent.join(', ')}`];
}

/** The first problem, even if it does not count for the verdict. */
function problemLines(record: RunRecord, lead: string, room: number, linesMax: number): string[] {
  const group = groupProblems(record.results).at(0);
  if (group === undefined) return [];
  const { problem, also } = buildGroupStory(group, record);
  const unpromised = record.results.valid === true && group.valid === false ? 'Violates no claim: ' : '';
  const head = wrap(
    `${lead}${unpromised}${problem.title}, found by ${group.foundBy}.${also === undefined ? '' : ` ${also}.`}`,
    room,
    linesMax > 2 ? 2 : 1,
  );
  return [...head, ...wrap(problem.explanation, room, linesMax - head.length)];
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
  return lines.map((line, place) => (place === lines.length - 1 ? line : `${line} \\`));
}

/** Breaks a text into lines. An ellipsis marks text that is left out. */
export function wrap(text: string, room: number, linesMax: number): string[] {
  const lines: string[] = [];
  for (const word of plain(text)
    .split(BETWEEN_WORDS)
    .filter((piece) => piece !== '')) {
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
function plain(text: string): string {
  return printable(text.replaceAll(/\p{Cc}/gu, ' '));
}

function capped(lines: readonly string[], linesMax: number): string[] {
  if (lines.length <= linesMax) return [...lines];
  return [...lines.slice(0, linesMax - 1), `… and ${lines.length - linesMax + 1} more`];
}
