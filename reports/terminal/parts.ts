/** The parts of a test's summary. Each can do with fewer lines, and then leaves out what matters least. */
import { isJsonObject } from '../../harness/base/json.ts';
import { formatDuration, NANOS_PER_SECOND, NANOS_PER_MS } from '../../harness/base/time.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import type { Validity } from '../../harness/history/checker.ts';
import { placeLines } from '../../harness/history/code-place.ts';
import { judgedWords } from '../../harness/history/examined.ts';
import { ASSERTIONS } from '../../harness/history/assertions.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { type RunResults, countLeaderChanges } from '../../harness/store/results.ts';
import {
  type FaultCount,
  type FaultTally,
  describeFaultCount,
  describeFaultSettings,
} from '../../harness/store/fault-count.ts';
import type { RunModel } from '../../harness/store/run-model.ts';
import { listOpenClaims, describeExamined, describeService, frequentErrors } from '../evidence.ts';
import {
  buildGroupStory,
  groupProblems,
  type Story,
  describeDecidingEvent,
  describeOtherViolations,
  findCode,
} from '../story.ts';
import {
  claimsInOrder,
  claimWords,
  cut,
  describeCounts,
  outcomeWords,
  stoppedWords,
  describeLeaderChanges,
} from '../words.ts';
import { describeStatusChange } from '../certain.ts';
import { compact } from '../compact.ts';
import { formatExchanges } from './exchange-lines.ts';
import { formatProofTable } from '../proof-table.ts';
import { NOT_COVERED, limitLines, listUnusualNotes } from './limits.ts';
import { noteLines, paint, plain, wrap } from './layout.ts';

export interface Part {
  readonly label: string;
  readonly lines: (most: number) => string[];
  /** Its number of lines when there is room, and when the screen is full. */
  readonly size: readonly [most: number, least: number];
}

interface Subject {
  readonly record: RunRecord;
  readonly model: RunModel;
  readonly failure: Story | undefined;
  /** The target and its setup, in words. */
  readonly run: string;
  readonly room: number;
  readonly colour: boolean;
}

/** The label of the sentence about a failure, if that is about the shrunk run. */
export const SHRUNK_RUN = 'Shrunk run';
const BUG_NOT_FOUND = "This run did not trigger the variant's bug. Try more seeds with --runs 10.";
const CLAIMS_MAX = 4;
const SIGNS = { true: '✓', false: '✗', unknown: '?' } as const;
const VERDICT_WIDTH = 11;

/** A pass says what held under which faults, and has one line for its limits. */
function listPassParts({ record: { plan, results }, model, room, colour }: Subject): Part[] {
  const text = textPartsFor(room);
  const { claims, notes } = results;
  const limits = {
    claims: claims.filter((claim) => !claimWords(claim).decides).map(({ property }) => property),
    faults: listMissingFaults(results),
    notes,
  };
  return [
    text('', plan.mistake === undefined ? '' : BUG_NOT_FOUND, 2, 2),
    { label: 'Claims', lines: (most) => evidenceLines(results, room, most, colour), size: [7, 2] },
    text('Latency', latencyWords(results), 2, 1),
    text('Faults', summarizeFaults(model, results), 3, 2),
    notesPart({ ...results, notes: listUnusualNotes(notes) }, room),
    { label: NOT_COVERED, lines: () => limitLines(limits, room), size: [2, 2] },
  ];
}

/** A failure shows one violation and its proof. An unknown run shows why, and the evidence for each claim. */
export function listBriefParts(subject: Subject): Part[] {
  const { record, model, failure, run, room, colour } = subject;
  const { results } = record;
  if (results.valid === true) return listPassParts(subject);
  const text = textPartsFor(room);
  if (failure !== undefined)
    return [
      text(labelStory(model), describeFailure(failure), 4, 2),
      text('Client', failure.problem.clientHint ?? '', 4, 3),
      { label: 'Evidence', lines: (most) => formatProofTable(failure.scene, room, most), size: [6, 4] },
      requestPart(failure, room),
      codePart(failure, room),
      text(failure.isProved ? 'Cause' : 'At the time', failure.cause.join(' '), 6, 2),
      text('Event', describeDecidingEvent(failure).at(0) ?? '', 3, 0),
      text('Crash', failure.group.foundBy === 'log-patterns' ? '' : describeCrash(failure.run), 3, 1),
      text('Also', describeOtherViolations(failure), 2, 1),
      text('Run', `${nameRun(failure, run)}; ${describeCounts(model)}`, 3, 0),
      namePart(model),
      notesPart(results, room),
    ];
  return [
    text('', results.summary, 6, 2),
    namePart(model),
    { label: 'Problem', lines: (most) => problemLines(record, '', room, most), size: [7, 2] },
    { label: 'Claims', lines: (most) => evidenceLines(results, room, most, colour), size: [12, 2] },
    ...openClaimsParts(results, room),
    text('Errors', frequentErrors(results), 2, 1),
    text('Latency', latencyWords(results), 2, 1),
    text('Faults', summarizeFaults(model, results), 3, 2),
    notesPart(results, room),
  ];
}

export function listDetailedParts({ record, model, failure, run, room, colour }: Subject): Part[] {
  const { results } = record;
  const { stopped } = results;
  const text = textPartsFor(room);
  const hasFailed = results.valid === false;
  // The sentence about a broken invariant has its name and its time already.
  const isStopInSentence = stopped?.checker === ASSERTIONS && failure?.group.foundBy === ASSERTIONS;
  const showsCrash = hasFailed && failure?.group.foundBy !== 'log-patterns';
  const lead = failure?.run.original === undefined ? '' : 'In the original run: ';
  const certain = failure?.diagnosis?.certain;
  const event = [...describeDecidingEvent(failure), certain && describeStatusChange(certain)];
  return [
    failure === undefined
      ? text('', results.summary, 4, 1)
      : text(labelStory(model), describeFailure(failure), 4, 1),
    text('Client', failure?.problem.clientHint ?? '', 4, 2),
    requestPart(failure, room),
    codePart(failure, room),
    text(failure?.isProved === true ? 'Cause' : 'At the time', failure?.cause.join(' ') ?? '', 6, 1),
    text('Event', event.join(' '), 4, 2),
    text('Crash', showsCrash ? describeCrash(failure?.run ?? record) : '', 3, 1),
    { label: 'Problem', lines: (most) => problemLines(record, lead, room, most), size: [6, 1] },
    text('Also', failure ? describeOtherViolations(failure) : '', 2, 1),
    text('Run', failure === undefined ? '' : nameRun(failure, run), 2, 0),
    namePart(model),
    { label: 'Claims', lines: (most) => claimLines(results, room, most, colour), size: [CLAIMS_MAX, 2] },
    // After a failure, the story needs the space.
    ...(hasFailed ? [] : openClaimsParts(results, room)),
    text('Checked', results.valid === true ? describeExamined(results) : '', 3, 1),
    text('Available', hasFailed ? '' : describeService(record), 2, 2),
    { label: 'Operations', lines: (most) => operationLines(model, results, room, most), size: [5, 1] },
    text('Errors', hasFailed ? '' : frequentErrors(results), 2, 1),
    text('Stopped', stopped === undefined || isStopInSentence ? '' : stoppedWords(stopped), 2, 1),
    text('Latency', latencyWords(results), 2, 1),
    notesPart(results, room),
    text('Faults', detailFaults(model, results), 2, 1),
  ];
}

const labelStory = ({ isSentenceShrunk }: RunModel): string => (isSentenceShrunk ? SHRUNK_RUN : '');
const describeFailure = ({ sentence, mismatch = '' }: Story): string => `${sentence} ${mismatch}`;

/** Users copy the name, so it stays on one line. */
function namePart({ failure }: RunModel): Part {
  return { label: 'Name', lines: (most) => compact([failure]).map(plain).slice(0, most), size: [1, 0] };
}

/** What precedes the counts beside the story of a shrunk run. */
const markOriginal = ({ isSentenceShrunk }: RunModel): string =>
  isSentenceShrunk ? 'before shrinking: ' : '';

/** The story of a shrunk failure has other nodes and times than the run that the user started. */
function nameRun(story: Story, run: string): string {
  return story.run.original === undefined ? run : `before shrinking: ${run}`;
}

/** Returns `text(label, words, most, least)`, which makes a part of wrapped text with these numbers of lines. */
function textPartsFor(room: number): (label: string, words: string, ...size: Part['size']) => Part {
  return (label, words, ...size) => ({ label, lines: (most) => wrap(words, room, most), size });
}

/** If space is short, the reasons are dropped before the names. */
function openClaimsParts(results: RunResults, room: number): Part[] {
  return (['NOT TESTED', 'NOT CLAIMED'] as const).map((label) => {
    const { whole, brief } = listOpenClaims(results, label);
    const lines = (most: number): string[] =>
      wrap(wrap(whole, room, Infinity).length > most ? brief : whole, room, most);
    return { label, lines, size: [8, wrap(brief, room, 4).length] };
  });
}

/** After a failure, the story needs the space. */
function notesPart({ notes = [], valid }: RunResults, room: number): Part {
  const size = valid === false ? ([2, 1] as const) : ([8, Math.min(7, 2 * notes.length)] as const);
  return { label: 'Note', lines: (most) => noteLines(notes, room, most), size };
}

/** A line for each tested claim, with what its checker examined. A target without claims gets one for each check. */
function evidenceLines(results: RunResults, room: number, linesMax: number, colour: boolean): string[] {
  const claims =
    results.claims.length === 0
      ? results.checks.map(({ checker, valid }) => ({ property: checker, checker, valid, note: '' }))
      : claimsInOrder(results)
          .map((claim) => ({ ...claim, ...claimWords(claim) }))
          .filter(({ decides }) => decides);
  if (claims.length === 0) return ['none tested'];
  // If the run is unknown although every claim held, the reason concerns all claims, so none gets a tick.
  const isAllUnknown = results.valid === 'unknown' && claims.every(({ valid }) => valid === true);
  const withSign = (valid: Validity, words: string, most: number): string[] => {
    const shown = isAllUnknown ? 'unknown' : valid;
    const sign = paint(SIGNS[`${shown}`], shown, colour);
    return wrap(words, room - 2, most).map((line, index) => `${index === 0 ? sign : ' '} ${line}`);
  };
  const rows = claims.map(({ property, checker, valid, note }) => {
    if (valid === 'unknown') return withSign(valid, `${property}: ${note || 'unknown'}`, 2);
    const examined = results.checks.find((check) => check.checker === checker)?.examined;
    const evidence = examined ? `: checked ${judgedWords(examined)}` : '';
    return withSign(valid, `${property} ${note}`.trimEnd() + evidence, 2);
  });
  if (rows.flat().length <= linesMax) return rows.flat();
  // If space is short, only the first claim keeps its evidence, and the others share a row for each verdict and
  // its faults. The faults come first there, because the end of the row may be cut.
  const [first] = rows;
  const others = [...Map.groupBy(claims.slice(1), ({ valid, note }) => `${valid} ${note}`).values()];
  const linesEach = Math.max(1, Math.floor((linesMax - first.length) / others.length));
  return [
    ...first,
    ...others.flatMap((group) => {
      const [{ valid, note }] = group;
      const names = group.map(({ property }) => property).join('; ');
      return withSign(valid, note === '' ? names : `${note}: ${names}`, linesEach);
    }),
  ];
}

/** What the operation that is marked in the evidence has really sent and received. */
function requestPart(story: Story | undefined, room: number): Part {
  const lines = (most: number): string[] => formatExchanges(story?.scene.exchanges, room, most);
  return { label: 'Request', lines, size: [3, 1] };
}

/** The code frame. If it belongs to another problem than the story's, that problem's sentence comes first. */
function codePart(story: Story | undefined, room: number): Part {
  const code = story && findCode(story);
  const lead = wrap(code?.lead ?? '', room, 2);
  const lines = (most: number): string[] => [...lead, ...placeLines(code?.place, room, most - lead.length)];
  return { label: 'Code', lines, size: [6, lead.length + 2] };
}

/** One line for every broken claim, even if other parts must shrink. Other deciding claims follow if there is room. */
function claimLines(results: RunResults, room: number, linesMax: number, colour: boolean): string[] {
  // A run that was never checked lists no claims, even if its target has some.
  if (results.claims.length === 0 && results.checks.length > 0)
    return [cut('none stated, so every checker decides', room)];
  const claims = claimsInOrder(results).filter((claim) => claimWords(claim).decides);
  const broken = claims.filter(({ valid }) => valid === false).length;
  const lines = claims.map((claim) => {
    const { word, note } = claimWords(claim);
    const words = plain(note === '' ? claim.property : `${claim.property} (${note})`);
    const gap = ' '.repeat(VERDICT_WIDTH - word.length);
    return `${paint(word, claim.valid, colour)}${gap}${cut(words, room - VERDICT_WIDTH)}`;
  });
  if (lines.length === 0) return ['none tested'];
  return capLines(lines, Math.max(linesMax, broken + (lines.length > broken ? 1 : 0)));
}

function operationLines(model: RunModel, results: RunResults, room: number, linesMax: number): string[] {
  const totals = model.operations;
  const seconds = results.durationNs / NANOS_PER_SECOND;
  const pace = seconds > 0 ? ` (${formatCount(Math.round(totals.all / seconds))}/s)` : '';
  const functions = Object.entries(results.counts);
  const nameWidth = Math.max(0, ...functions.map(([f]) => f.length));
  const rows = functions.map(([f, counts]) => {
    const cells = outcomeWords(counts).map((cell) => cell.padStart(12));
    return cut(`${plain(f).padEnd(nameWidth)} ${cells.join('')}`, room);
  });
  const duration = formatDuration(results.durationNs / NANOS_PER_MS);
  const total = `${formatCount(totals.all)} in ${duration}${pace}: ${outcomeWords(totals).join(', ')}`;
  const showsRows = rows.length > 1 && linesMax > 2;
  return capLines([cut(markOriginal(model) + total, room), ...(showsRows ? rows : [])], linesMax);
}

/** The nodes whose programs exited on their own. That often explains why a claim broke. */
function describeCrash({ logs }: RunRecord): string {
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

const describeNoFaults = (faults: FaultCount): string =>
  faults.settings.length === 0 ? 'none injected' : describeFaultCount(faults);

function detailFaults(model: RunModel, results: RunResults): string {
  const { byFamily, settings } = model.faults;
  if (byFamily.size === 0) return markOriginal(model) + describeNoFaults(model.faults);
  const describeFamily = ([family, { injected, confirmed, masked }]: [string, FaultTally]): string => {
    const hidden = masked === 0 ? '' : `, ${formatCount(masked)} masked`;
    return `${family} ${formatCount(injected)}, ${formatCount(confirmed)} confirmed${hidden}`;
  };
  const counts = [...byFamily].map(describeFamily).join('; ');
  const missing = listMissingFaults(results);
  const rest = [
    ...describeLeaderChanges(countLeaderChanges(results)),
    ...(missing.length === 0 ? [] : [`never occurred: ${missing.join(', ')}`]),
  ];
  return [markOriginal(model) + counts + describeFaultSettings(settings), ...rest].join('; ');
}

function summarizeFaults({ faults, operations }: RunModel, results: RunResults): string {
  const { injected, confirmed, byFamily, settings } = faults;
  const nameFamilies = (count: keyof FaultTally): string =>
    [...byFamily].flatMap(([family, tally]) => (tally[count] > 0 ? family : [])).join(', ');
  // A run cannot pass if a fault lacks a confirmation that it needs, so a pass counts only the confirmed faults.
  const tally =
    results.valid === true && confirmed > 0
      ? `${formatCount(confirmed)} confirmed (${nameFamilies('confirmed')})`
      : `${formatCount(injected)} injected (${nameFamilies('injected')}), ${formatCount(confirmed)} confirmed`;
  return [
    injected === 0 ? describeNoFaults(faults) : tally + describeFaultSettings(settings),
    ...describeLeaderChanges(countLeaderChanges(results)),
    `${formatCount(operations.ok)} of ${plural(operations.all, 'operation')} succeeded`,
  ].join('; ');
}

/** A pass does not need every default fault, so it names the planned kinds that it lacks. */
function listMissingFaults(results: RunResults): string[] {
  const missed = results.valid === true ? Object.keys(results.shown?.obstacles ?? {}) : [];
  return missed.flatMap((requirement) => /^fault (.+:[^@]+)$/.exec(requirement)?.[1] ?? []);
}

/** The first problem, even if it does not count for the verdict. */
function problemLines(record: RunRecord, lead: string, room: number, linesMax: number): string[] {
  const group = groupProblems(record.results).at(0);
  if (group === undefined) return [];
  const { problem, also } = buildGroupStory(group, record);
  const unclaimed = record.results.valid === true && group.valid === false ? 'Violates no claim: ' : '';
  const title = `${lead}${unclaimed}${problem.title}, found by ${group.foundBy}.`;
  const head = wrap(also === undefined ? title : `${title} ${also}.`, room, linesMax > 2 ? 2 : 1);
  return [...head, ...wrap(problem.explanation, room, linesMax - head.length)];
}

function capLines(lines: readonly string[], linesMax: number): string[] {
  if (lines.length <= linesMax) return [...lines];
  return [...lines.slice(0, linesMax - 1), `… and ${lines.length - linesMax + 1} more`];
}
