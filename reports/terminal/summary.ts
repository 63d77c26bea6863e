/**
 * The summary of a test in the terminal: the broken claim, the story that the page tells, and where to look next. It is
 * the first and often the only thing that people read, so it fits on one screen (24 lines) whatever happened.
 */
import { withVariables } from '../../harness/base/environment.ts';
import { fromHere, quoted } from '../../harness/base/shell.ts';
import { printable } from '../../harness/base/words.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { buildRunModel } from '../../harness/store/run-model.ts';
import { type RunDescription, describeRun } from '../run-kinds.ts';
import { toShownRecord } from '../shown-record.ts';
import { buildStory, describeBrokenClaim, isDebuggable } from '../story.ts';
import { setupWords, targetWords } from '../words.ts';
import {
  type TerminalOptions,
  debugLines,
  headLines,
  labelled,
  roomIn,
  wrap,
  wrapCommand,
} from './layout.ts';
import { type Part, SHRUNK_RUN, listBriefParts, listDetailedParts } from './parts.ts';

const SCREEN_LINES = 24;
/** With the progress lines, a log has at most 18 lines for a pass, even with many notes, and 25 for a failure. */
const BRIEF_LINES = { pass: 16, other: 23 };
/** The order in which parts are shortened when the screen is full. */
const SHORTENED_FIRST = [
  'Name',
  'Operations',
  'Errors',
  'Claims',
  'Faults',
  'Checked',
  'Problem',
  'Also',
  'Run',
  'Stopped',
  'Latency',
  'Note',
  'Crash',
  'Request',
  'Code',
  'Evidence',
  'At the time',
  'Event',
  'Cause',
  'Client',
  '',
  SHRUNK_RUN,
  'NOT CLAIMED',
  'NOT TESTED',
];
/** The evidence for tested claims matters more than the reasons why others were not tested. */
const BRIEF_SHORTENED_FIRST = ['NOT CLAIMED', 'NOT TESTED', 'Run', 'Also', 'Event', ...SHORTENED_FIRST];

/** Formats the terminal summary of a run. It has no final line break. Only violated claims can exceed its lines. */
export function terminalSummary(stored: RunRecord, options: TerminalOptions): string {
  const record = toShownRecord(stored);
  const search = describeRun(record);
  if (search !== undefined) return summarizeSearch(record, search, options);
  const { valid } = record.results;
  const { brief = false, colour, directory } = options;
  const room = roomIn(options);
  const failure = valid === false ? buildStory(record) : undefined;
  const run = `${targetWords(record.plan)}: ${setupWords(record.plan, record.results)}`;
  const headline = failure ? describeBrokenClaim(record) : run;
  const head = headLines(valid, wrap(headline, room, brief ? 3 : 2), colour);
  const foot = [
    ...reportLines(directory),
    ...(directory !== undefined && isDebuggable(record)
      ? debugLines(withVariables(record.plan, `npx splitbrain replay ${quoted(fromHere(directory))}`))
      : []),
    ...(brief && valid === true ? [] : labelled('Repeat', wrapCommand(record.plan.command, room))),
  ];
  const briefLines = valid === true ? BRIEF_LINES.pass : BRIEF_LINES.other;
  const linesMax = (brief ? briefLines : SCREEN_LINES) - head.length - foot.length;
  const subject = { record, model: buildRunModel(record), failure, run, room, colour };
  const body = brief
    ? fitParts(listBriefParts(subject), room, linesMax, BRIEF_SHORTENED_FIRST)
    : fitParts(listDetailedParts(subject), room, linesMax, SHORTENED_FIRST);
  return [...head, ...body, ...foot].join('\n');
}

function summarizeSearch(
  { plan, results }: RunRecord,
  search: RunDescription,
  options: TerminalOptions,
): string {
  const { colour, directory } = options;
  const room = roomIn(options);
  const head = headLines(results.valid, wrap(`${targetWords(plan)}: ${search.found}`, room, 2), colour);
  const run =
    directory !== undefined && results.valid === false ? printable(quoted(fromHere(directory))) : undefined;
  const foot = [
    ...reportLines(directory),
    ...(run === undefined
      ? labelled('Repeat', results.valid === true ? [] : wrapCommand(plan.command, room))
      : [
          ...labelled('Replay', [`${printable(withVariables(plan, 'npx splitbrain'))} replay ${run}`]),
          ...labelled('Keep', [`npx splitbrain keep ${run}`]),
        ]),
  ];
  const linesMax = SCREEN_LINES - head.length - foot.length;
  const body = fitParts(search.listTerminalParts(room), room, linesMax, search.shortenedFirst);
  return [...head, ...body, ...foot].join('\n');
}

function reportLines(directory: string | undefined): string[] {
  return labelled('Report', directory === undefined ? [] : [`${printable(directory)}/report.html`]);
}

/** Shortens the parts in the given order, each down to its least size, until all fit into `linesMax`. */
function fitParts(
  parts: readonly Part[],
  room: number,
  linesMax: number,
  order: readonly string[],
): string[] {
  const texts = parts.map(({ lines, size }) => lines(size.most, room));
  for (const index of order.map((name) => parts.findIndex(({ label }) => label === name))) {
    if (index === -1) continue;
    const excess = texts.flat().length - linesMax;
    const { lines, size } = parts[index];
    if (excess > 0) texts[index] = lines(Math.max(size.least, texts[index].length - excess), room);
  }
  return parts.flatMap(({ label }, index) => labelled(label, texts[index]));
}
