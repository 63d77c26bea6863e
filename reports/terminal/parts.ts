/** The parts of a test's summary. Each can do with fewer lines, and then leaves out what matters least. */
import { isJsonObject } from '../../harness/base/json.ts';
import { formatDuration } from '../../harness/base/time.ts';
import { formatCount, plural } from '../../harness/base/words.ts';
import type { Problem } from '../../harness/history/checker.ts';
import { placeLines } from '../../harness/history/code-place.ts';
import { judgedWords } from '../../harness/history/examined.ts';
import { problemSentence } from '../../harness/history/problem-kind.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import type { RunResults } from '../../harness/store/results.ts';
import { listOpenClaims } from '../evidence.ts';
import { buildGroupStory, groupProblems } from '../story.ts';
import { claimsInOrder, claimWords, cut, faultsByFamily, outcomeWords, totalsOf } from '../words.ts';
import { noteLines, paint, plain, wrap } from './layout.ts';

/** A part of the summary that can be shortened. */
export interface Part {
  readonly label: string;
  readonly lines: (most: number) => string[];
  /** Its number of lines when there is room, and when the screen is full. */
  readonly size: readonly [most: number, least: number];
}

const SIGNS = { true: '✓', false: '✗', unknown: '?' } as const;
/** Columns for a claim's verdict. */
const CLAIM_WIDTH = 11;

export function textParts(room: number): (label: string, words: string, ...size: Part['size']) => Part {
  return (label, words, ...size) => ({ label, lines: (most) => wrap(words, room, most), size });
}

/** If space is short, the reasons are dropped before the names. */
export function openClaimsPart(results: RunResults, label: 'NOT TESTED' | 'NOT CLAIMED', room: number): Part {
  const { whole, brief } = listOpenClaims(results, label);
  const lines = (most: number): string[] =>
    wrap(wrap(whole, room, Infinity).length > most ? brief : whole, room, most);
  return { label, lines, size: [8, wrap(brief, room, 4).length] };
}

/** After a failure, the story needs the space. */
export function notesPart({ notes = [], valid }: RunResults, room: number): Part {
  const size = valid === false ? ([2, 1] as const) : ([8, Math.min(7, 2 * notes.length)] as const);
  return { label: 'Note', lines: (most) => noteLines(notes, room, most), size };
}

/** A line for each tested claim, with what its checker examined. A target without claims gets one for each check. */
export function evidenceLines(
  results: RunResults,
  room: number,
  linesMax: number,
  colour: boolean,
): string[] {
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

/** The code frame. If it belongs to another problem than the one that is told, that problem's sentence comes first. */
export function codePart(placed: Problem | undefined, told: Problem | undefined, room: number): Part {
  const lead = placed === undefined || placed === told ? [] : wrap(problemSentence(placed), room, 2);
  const lines = (most: number): string[] => [...lead, ...placeLines(placed?.place, room, most - lead.length)];
  return { label: 'Code', lines, size: [6, lead.length + 2] };
}

/** One line for every broken claim, even if other parts must shrink. Other deciding claims follow if there is room. */
export function claimLines(results: RunResults, room: number, linesMax: number, colour: boolean): string[] {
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

export function operationLines(results: RunResults, room: number, linesMax: number): string[] {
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
export function crashWords({ logs }: RunRecord): string {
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
export function latencyWords({ checks }: RunResults): string {
  const latency = checks.map(({ details }) => details?.['stableLatency']).find(isJsonObject);
  const whyNot = checks
    .map(({ details }) => details?.['noStableLatency'])
    .find((why) => typeof why === 'string');
  if (latency === undefined) return whyNot ?? '';
  return `stable after ${Number(latency['medianMs'])} ms (median), ${Number(latency['maxMs'])} ms (maximum)`;
}

export function faultWords(results: RunResults): string {
  const families = faultsByFamily(results.faults);
  if (families.size === 0) return 'none injected';
  const counts = [...families].map(([family, { injected, confirmed, masked }]) => {
    const hidden = masked === 0 ? '' : `, ${masked} masked`;
    return `${family} ${injected}, ${confirmed} confirmed${hidden}`;
  });
  return [...counts, ...describeMissingFaults(results)].join('; ');
}

export function summarizeFaults(results: RunResults): string {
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
export function problemLines(record: RunRecord, lead: string, room: number, linesMax: number): string[] {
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

function capped(lines: readonly string[], linesMax: number): string[] {
  if (lines.length <= linesMax) return [...lines];
  return [...lines.slice(0, linesMax - 1), `… and ${lines.length - linesMax + 1} more`];
}
