/** The parts of a test's summary. Each can do with fewer lines, and then leaves out what matters least. */
import { isJsonObject } from '../../harness/base/json.ts';
import { formatDuration, NANOS_PER_SECOND, NANOS_PER_MS } from '../../harness/base/time.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import { placeLines } from '../../harness/history/code-place.ts';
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
import { capLines, noteLines, plain, wrap } from './layout.ts';
import { claimLines, evidenceLines } from './claim-lines.ts';

export interface Part {
  readonly label: string;
  /** Formats the part in at most `most` lines of `room` columns. A part without lines is left out, with its label. */
  readonly lines: (most: number, room: number) => string[];
  /** Its number of lines when there is room, and when the screen is full. */
  readonly size: { readonly most: number; readonly least: number };
}

interface Subject {
  readonly record: RunRecord;
  readonly model: RunModel;
  /** Undefined unless the run has failed, and a problem explains why. */
  readonly failure: Story | undefined;
  /** The target and its setup, in words. */
  readonly run: string;
  readonly room: number;
  readonly colour: boolean;
}

/** The label of the sentence about a failure, if that is about the shrunk run. */
export const SHRUNK_RUN = 'Shrunk run';
const BUG_NOT_FOUND = "This run did not trigger the variant's bug. Try more seeds with --runs 10.";

/** A pass says what held under which faults, and has one line for its limits. */
function listPassParts({ record: { plan, results }, model, room, colour }: Subject): Part[] {
  const { claims, notes } = results;
  const limits = {
    claims: claims.filter((claim) => !claimWords(claim).decides).map(({ property }) => property),
    faults: listMissingFaults(results),
    notes,
  };
  return [
    part('', plan.mistake === undefined ? '' : BUG_NOT_FOUND, { most: 2, least: 2 }),
    part('Claims', (most) => evidenceLines(results, room, most, colour), { most: 7, least: 2 }),
    part('Latency', latencyWords(results), { most: 2, least: 1 }),
    part('Faults', summarizeFaults(model, results), { most: 3, least: 2 }),
    notesPart({ ...results, notes: listUnusualNotes(notes) }),
    part(NOT_COVERED, () => limitLines(limits, room), { most: 2, least: 2 }),
  ];
}

export function listBriefParts(subject: Subject): Part[] {
  if (subject.record.results.valid === true) return listPassParts(subject);
  if (subject.failure === undefined) return listUnknownParts(subject);
  return listFailureParts(subject.failure, subject);
}

/** A failure shows one violation and its proof. */
function listFailureParts(failure: Story, { record, model, run, room }: Subject): Part[] {
  return [
    part(labelStory(model), describeFailure(failure), { most: 4, least: 2 }),
    part('Client', failure.problem.clientHint, { most: 4, least: 3 }),
    part('Evidence', (most) => formatProofTable(failure.scene, room, most), { most: 6, least: 4 }),
    requestPart(failure),
    codePart(failure, room),
    part(labelCause(failure), failure.cause.join(' '), { most: 6, least: 2 }),
    part('Event', describeDecidingEvent(failure).at(0), { most: 3, least: 0 }),
    part('Crash', describeCrash(record, failure), { most: 3, least: 1 }),
    part('Also', describeOtherViolations(failure), { most: 2, least: 1 }),
    part('Run', `${nameRun(failure, run)}; ${describeCounts(model)}`, { most: 3, least: 0 }),
    namePart(model),
    notesPart(record.results),
  ];
}

/** An unknown run shows why, and the evidence for each claim. So does a failed run whose check names no problem. */
function listUnknownParts({ record, model, room, colour }: Subject): Part[] {
  const { results } = record;
  return [
    part('', results.summary, { most: 6, least: 2 }),
    namePart(model),
    part('Problem', (most) => problemLines(record, '', room, most), { most: 7, least: 2 }),
    part('Claims', (most) => evidenceLines(results, room, most, colour), { most: 12, least: 2 }),
    ...openClaimsParts(results, room),
    part('Errors', frequentErrors(results), { most: 2, least: 1 }),
    part('Latency', latencyWords(results), { most: 2, least: 1 }),
    part('Faults', summarizeFaults(model, results), { most: 3, least: 2 }),
    notesPart(results),
  ];
}

/** The parts for `--verbose`, whatever the verdict. */
export function listDetailedParts({ record, model, failure, run, room, colour }: Subject): Part[] {
  const { results } = record;
  const { stopped } = results;
  const hasFailed = results.valid === false;
  // The sentence about a broken invariant has its name and its time already.
  const isStopInSentence = stopped?.checker === ASSERTIONS && failure?.group.foundBy === ASSERTIONS;
  const stop = stopped === undefined || isStopInSentence ? '' : stoppedWords(stopped);
  const lead = failure?.run.original === undefined ? '' : 'In the original run: ';
  const certain = failure?.diagnosis?.certain;
  const eventSentences = [...describeDecidingEvent(failure), certain && describeStatusChange(certain)];
  return [
    failure === undefined
      ? part('', results.summary, { most: 4, least: 1 })
      : part(labelStory(model), describeFailure(failure), { most: 4, least: 1 }),
    part('Client', failure?.problem.clientHint, { most: 4, least: 2 }),
    requestPart(failure),
    codePart(failure, room),
    part(labelCause(failure), failure?.cause.join(' '), { most: 6, least: 1 }),
    part('Event', eventSentences.join(' '), { most: 4, least: 2 }),
    part('Crash', hasFailed ? describeCrash(record, failure) : '', { most: 3, least: 1 }),
    part('Problem', (most) => problemLines(record, lead, room, most), { most: 6, least: 1 }),
    part('Also', failure && describeOtherViolations(failure), { most: 2, least: 1 }),
    part('Run', failure && nameRun(failure, run), { most: 2, least: 0 }),
    namePart(model),
    part('Claims', (most) => claimLines(results, room, most, colour), { most: 4, least: 2 }),
    // After a failure, the story needs the space.
    ...(hasFailed ? [] : openClaimsParts(results, room)),
    part('Checked', results.valid === true ? describeExamined(results) : '', { most: 3, least: 1 }),
    part('Available', hasFailed ? '' : describeService(record), { most: 2, least: 2 }),
    part('Operations', (most) => operationLines(model, results, room, most), { most: 5, least: 1 }),
    part('Errors', hasFailed ? '' : frequentErrors(results), { most: 2, least: 1 }),
    part('Stopped', stop, { most: 2, least: 1 }),
    part('Latency', latencyWords(results), { most: 2, least: 1 }),
    notesPart(results),
    part('Faults', detailFaults(model, results), { most: 2, least: 1 }),
  ];
}

const labelStory = ({ isSentenceShrunk }: RunModel): string => (isSentenceShrunk ? SHRUNK_RUN : '');
const labelCause = (story: Story | undefined): string => (story?.isProved ? 'Cause' : 'At the time');
const describeFailure = ({ sentence, mismatch = '' }: Story): string => `${sentence} ${mismatch}`;

/** Users copy the name, so it stays on one line. */
function namePart({ failure }: RunModel): Part {
  return part('Name', (most) => compact([failure]).map(plain).slice(0, most), { most: 1, least: 0 });
}

/** The counts are those of the original run, even if the story is about the shrunk one. */
const prefixIfShrunk = ({ isSentenceShrunk }: RunModel): string =>
  isSentenceShrunk ? 'before shrinking: ' : '';

/** The story of a shrunk failure has other nodes and times than the run that the user started. */
function nameRun(story: Story, run: string): string {
  return story.run.original === undefined ? run : `before shrinking: ${run}`;
}

/** `content` is a text that the part wraps, or a function that formats the lines itself. */
function part(label: string, content: string | undefined | Part['lines'], size: Part['size']): Part {
  if (typeof content === 'function') return { label, lines: content, size };
  return { label, lines: (most, room) => wrap(content ?? '', room, most), size };
}

/** If space is short, the reasons are dropped before the names. */
function openClaimsParts(results: RunResults, room: number): Part[] {
  return (['NOT TESTED', 'NOT CLAIMED'] as const).map((label) => {
    const { whole, brief } = listOpenClaims(results, label);
    const lines = (most: number): string[] =>
      wrap(wrap(whole, room, Infinity).length > most ? brief : whole, room, most);
    return { label, lines, size: { most: 8, least: wrap(brief, room, 4).length } };
  });
}

/** After a failure, the story needs the space. */
function notesPart({ notes = [], valid }: RunResults): Part {
  const size = valid === false ? { most: 2, least: 1 } : { most: 8, least: Math.min(7, 2 * notes.length) };
  return part('Note', (most, room) => noteLines(notes, room, most), size);
}

/** What the culprit has really sent and received. */
function requestPart(story: Story | undefined): Part {
  const lines: Part['lines'] = (most, room) => formatExchanges(story?.scene.exchanges, room, most);
  return part('Request', lines, { most: 3, least: 1 });
}

/** The code frame. If it belongs to another problem than the story's, that problem's sentence comes first. */
function codePart(story: Story | undefined, room: number): Part {
  const code = story && findCode(story);
  const lead = wrap(code?.lead ?? '', room, 2);
  const lines = (most: number): string[] => [...lead, ...placeLines(code?.place, room, most - lead.length)];
  return { label: 'Code', lines, size: { most: 6, least: lead.length + 2 } };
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
  return capLines([cut(prefixIfShrunk(model) + total, room), ...(showsRows ? rows : [])], linesMax);
}

/** The nodes whose programs exited on their own. That often explains why a claim broke. */
function describeCrash(record: RunRecord, story: Story | undefined): string {
  // This checker's own sentence already quotes the log.
  if (story?.group.foundBy === 'log-patterns') return '';
  const { logs } = story?.run ?? record;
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
  if (byFamily.size === 0) return prefixIfShrunk(model) + describeNoFaults(model.faults);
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
  return [prefixIfShrunk(model) + counts + describeFaultSettings(settings), ...rest].join('; ');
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
  // A requirement for a kind of fault reads `fault family:kind`. Those for a particular victim, after `@`, are skipped.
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
