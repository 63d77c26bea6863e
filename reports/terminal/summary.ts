/**
 * The summary of a test in the terminal: the broken claim, the story that the page tells, and where to look next. It is
 * the first and often the only thing that people read, so it fits on one screen (24 lines) whatever happened.
 */
import { fromHere } from '../../harness/base/shell.ts';
import { printable } from '../../harness/base/words.ts';
import { ASSERTIONS } from '../../harness/history/assertions.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { describeStatusChange } from '../certain.ts';
import { describeExamined, frequentErrors, listOpenClaims, describeService } from '../evidence.ts';
import { formatProofTable } from '../proof-table.ts';
import { toShownRecord } from '../shown-record.ts';
import {
  buildStory,
  describeBrokenClaim,
  describeDecidingEvent,
  findProblemWithCode,
  isDebuggable,
} from '../story.ts';
import { setupWords, stoppedWords, targetWords } from '../words.ts';
import {
  type TerminalOptions,
  debugLines,
  headLines,
  labelled,
  roomIn,
  wrap,
  wrapCommand,
} from './layout.ts';
import {
  type Part,
  claimLines,
  codePart,
  crashWords,
  evidenceLines,
  faultWords,
  latencyWords,
  notesPart,
  openClaimsPart,
  operationLines,
  problemLines,
  summarizeFaults,
  textParts,
} from './parts.ts';

const SCREEN_LINES = 24;
/** With the progress lines, a log has at most 18 lines for a pass and 25 for a failure. */
const BRIEF_LINES = { pass: 16, other: 23 };
const BUG_NOT_FOUND = "This run did not trigger the variant's bug. Try more seeds with --test-count 10.";
const CLAIMS_MAX = 4;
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
