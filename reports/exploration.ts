/** The result of `splitbrain explore`, its status line, and its summary, which fits on a screen of 24 lines. */
import type { Validity } from '../harness/history/checker.ts';
import { formatDuration } from '../harness/base/time.ts';
import {
  headLines,
  labelled,
  noteLines,
  plain,
  roomIn,
  wrap,
  wrapCommand,
  type TerminalOptions,
} from './terminal/layout.ts';
import { NOT_COVERED, limitLines, listUnusualNotes } from './terminal/limits.ts';
import { formatCount, plural } from '../harness/base/words.ts';
import { type AssertionCount, formatAssertionName } from '../harness/explore/coverage/tally.ts';
import type { PairCoverage } from '../harness/explore/pairs.ts';
import { type CoverageReport, assertionLines, coverageLines } from './coverage.ts';
import type { FoundFailure, SearchFinding } from './findings/finding.ts';
import { listFailures } from './findings/failure-lines.ts';
import { listFindings } from './findings/list-lines.ts';
import { cut, describeLeaderChanges, describeUnder, targetWords, quoteClaims } from './words.ts';
import { sum } from '../harness/base/collections.ts';
import { compact } from './compact.ts';

export interface ExplorationState {
  /** The number of runs that the search has finished. */
  readonly runs: number;
  /** The simulated time of all runs together. */
  readonly simulatedMs: number;
  /** The real time since the search began. */
  readonly elapsedMs: number;
  /** The number of distinct behaviours that the search has observed. It grows while runs reach new situations. */
  readonly behaviours: number;
  /** Number of failed runs by kind of failure. */
  readonly failures: Readonly<Record<string, number>>;
  /** The number of runs in which a checker could not decide. */
  readonly unknown: number;
}

interface RunGroup {
  /** The number of runs in this group. */
  readonly runs: number;
  /** Seeds of the first few runs. */
  readonly seeds: readonly string[];
}

/** The result of `splitbrain explore`. */
export interface ExplorationReport extends ExplorationState {
  /** The verdict of the whole search. It is `unknown` if too little was tested. */
  readonly valid: Validity;
  /** The `name` of the target that was searched. */
  readonly targetName: string;
  /** The variant that `--variant` selected. */
  readonly variant?: string;
  /** The description of the variant's deliberate bug, if the variant has a `mistake`. */
  readonly mistake?: string;
  /** The values of `--param`, such as `a=1,b=2`. */
  readonly param?: string;
  /** The number of processes that made runs in parallel. */
  readonly jobs: number;
  /** The range of seeds that the runs used. */
  readonly seeds: { readonly first: number; readonly last: number };
  /** Number of runs requested, if there was a limit. */
  readonly planned?: number;
  /** The number of client operations in all runs together. */
  readonly operations: number;
  /** The number of leader changes in all runs together. Absent if no node was seen to lead. */
  readonly leaderChanges?: number | undefined;
  /** Each claim of the target, with the number of runs that tested it, and the fault types that they confirmed. */
  readonly claims?: readonly {
    readonly property: string;
    readonly runs: number;
    readonly under?: readonly string[];
  }[];
  /** Each `sometimes` and `always`, rarest first, with the number of passing or failing runs that reached it. */
  readonly assertions?: readonly AssertionCount[];
  /** The required `sometimes` assertions that were never true. */
  readonly unmet?: readonly AssertionCount[];
  /** Present if the search cannot pass because it left something untested. It names the gap and the remedy. */
  readonly missing?: string;
  /** Describes a violation in a short run that tested whether a cluster can be reused. It prevents a pass. */
  readonly doubt?: string;
  /** Describes a bug in the target's client, which has ended the search. It prevents a pass. */
  readonly clientBug?: string;
  /** Remarks from the runs that did not change a verdict. */
  readonly notes?: readonly string[];
  /** The code of the node program that the runs reached. Present only if coverage was measured. */
  readonly coverage?: CoverageReport;
  /** The pairs of workload and fault type that passing runs have tested. */
  readonly pairs?: PairCoverage;
  /** For each failure that `--known-failure` names, the number of runs that had it. */
  readonly known?: Readonly<Record<string, number>>;
  /** The reasons why a simulated search of a server could not inject power losses or damage disks. */
  readonly leftOut?: readonly string[];
  /** The faults that lose data and that the search of a server has left out: `power loss`, `damaged disks`. */
  readonly leftOutFaults?: readonly string[];
  /** Present if the runs used real clusters. It lists the fault types that were confirmed and unconfirmed. */
  readonly real?: {
    readonly runtime: string;
    /** The families of which a valid run had a confirmed fault, and the others. */
    readonly confirmed: readonly string[];
    readonly unconfirmed: readonly string[];
    /** Why the search had no power loss, or no damaged disks. */
    readonly leftOut?: readonly string[];
    /** What a pass needs and no valid run had: `the workload lock under a confirmed fault`. */
    readonly missing: readonly string[];
  };
  /** The number of runs that are unknown because too little happened, or because a fault was not confirmed. */
  readonly thin: number;
  /** The number of runs that the harness could not carry out. */
  readonly harnessFailures: number;
  /** Whether the search was stopped before its end, for example by Ctrl-C. */
  readonly interrupted: boolean;
  /** Why runs are unknown, most frequent reason first. */
  readonly unknownReasons: readonly string[];
  /** The unknown runs, grouped by reason. The most frequent reason comes first. */
  readonly notJudged: readonly (RunGroup & { readonly reason: string })[];
  /** The workloads and fault types whose runs were all unknown, although the search tried them many times. */
  readonly untested: readonly string[];
  /** The items of `untested`, each with the number and the first seeds of its runs. */
  readonly neverJudged: readonly (RunGroup & { readonly part: string })[];
  /** The command that repeats an unknown run. */
  readonly repeat?: string;
  /**
   * The command to run next. After an interruption, it continues the search. If the search made no runs, it gives the
   * search more time. Otherwise it replays the run in `kept`.
   */
  readonly goOn?: string;
  /** The report or directory of an unknown run. A simulated run is stored only if it was the search's only run. */
  readonly kept?: string;
  /** The failures that the search found, each with the command that replays it. */
  readonly found: readonly FoundFailure[];
  /** With `--keep-going`: the distinct failures, in the order in which they were found. */
  readonly findings?: readonly SearchFinding[];
  /** The path of the page that lists `findings`. */
  readonly findingsPage?: string;
  /** The command that searches for more failures. Present if the search stopped at a failure. */
  readonly keepGoing?: string;
}

type Claim = NonNullable<ExplorationReport['claims']>[number];

const FAULTS_NAMED_MAX = 6;
const LINES_MAX = {
  screen: 24,
  summary: 3,
  tested: 6,
  reason: 2,
  reasons: 4,
  unknown: 6,
  notes: 9,
} as const;

/** Formats the status line of a search to fit `columns`. `leftMs` is undefined if the search has no time limit. */
export function explorationLine(
  state: ExplorationState,
  leftMs: number | undefined,
  columns: number,
): string {
  const line = compact([
    plural(state.runs, 'run'),
    speedWords(state),
    plural(state.behaviours, 'behaviour'),
    failureWords(state.failures),
    state.unknown > 0 && `${formatCount(state.unknown)} unknown`,
    leftMs !== undefined && `${formatDuration(Math.max(0, leftMs))} left`,
  ]).join(' · ');
  return cut(line, columns);
}

/** Formats the terminal summary of a search. Has no line break at its end. */
export function explorationSummary(
  report: ExplorationReport,
  options: Pick<TerminalOptions, 'colour' | 'width' | 'brief'>,
): string {
  const room = roomIn(options);
  const head = [
    ...headLines(report.valid, wrap(headWords(report), room, LINES_MAX.summary), options.colour),
    ...labelled('Searched', wrap(searchedWords(report), room, LINES_MAX.summary)),
  ];
  if (options.brief === true && report.valid === true)
    return [...head, ...briefPassLines(report, room)].join('\n');
  const { findings = [], findingsPage, keepGoing } = report;
  const hasFailed = report.found.length > 0 || findings.length > 0;
  const above = [
    ...head,
    ...(report.valid === true ? verbosePassLines(report, room) : []),
    ...(hasFailed ? shortRemarkLines(report, room) : remarkLines(report, room)),
  ];
  const below = [
    ...labelled('Findings', findingsPage && plain(findingsPage)),
    ...labelled('Find more', keepGoing && plain(keepGoing)),
    ...(hasFailed ? [] : nextStepLines(report, room)),
  ];
  const freeLines = LINES_MAX.screen - above.length - below.length;
  const failures =
    findings.length > 0
      ? listFindings(findings, report.runs, freeLines, room)
      : listFailures(report.found, freeLines, room);
  return [...above, ...failures, ...below].join('\n');
}

function remarkLines(report: ExplorationReport, room: number): string[] {
  const { notes = [], assertions = [], coverage, clientBug } = report;
  return [
    ...labelled('Known', wrap(knownWords(report), room, LINES_MAX.reason)),
    ...labelled('Note', noteLines(notes, room, LINES_MAX.notes)),
    ...assertionLines(assertions, room),
    ...coverageLines(coverage, room),
    // The line "Unknown" already describes a bug in the client.
    ...labelled('Not counted', clientBug === undefined ? unknownRunLines(report, room) : []),
  ];
}

/** The remarks beside failures, which need most of the screen. */
function shortRemarkLines(report: ExplorationReport, room: number): string[] {
  const { coverage, notJudged } = report;
  const coverageTotals = coverage && { ...coverage, files: [] };
  const mostFrequent = notJudged.at(0);
  return [
    ...labelled('Known', wrap(knownWords(report), room, 1)),
    ...coverageLines(coverageTotals, room),
    ...labelled('Not counted', mostFrequent && wrap(reasonWords(mostFrequent), room, 1)),
  ];
}

function briefPassLines(report: ExplorationReport, room: number): string[] {
  const { claims = [], assertions = [], notJudged, notes, pairs, real, coverage } = report;
  const tested = claims.filter(({ runs }) => runs > 0);
  const limits = {
    claims: claims.filter(({ runs }) => runs === 0).map(({ property }) => property),
    faults: real?.unconfirmed,
    leftOutFaults: report.leftOutFaults,
    pairs: pairs === undefined ? 0 : pairs.all - pairs.tested,
    assertions: assertions.filter(({ runs }) => runs === 0).length,
    unknownRuns: sum(notJudged.map(({ runs }) => runs)),
    notes,
  };
  return [
    ...labelled('Tested', wrap(describeClaims(tested, faultsWords), room, LINES_MAX.tested)),
    ...labelled('Faults', wrap(real?.confirmed.join(', ') ?? '', room, LINES_MAX.summary)),
    ...labelled('Known', wrap(knownWords(report), room, LINES_MAX.reason)),
    ...labelled('Note', noteLines(listUnusualNotes(notes), room, LINES_MAX.notes)),
    ...coverageLines(coverage, room),
    ...labelled(NOT_COVERED, limitLines(limits, room)),
  ];
}

function verbosePassLines(report: ExplorationReport, room: number): string[] {
  const { claims = [] } = report;
  const leastTestedFirst = claims.filter(({ runs }) => runs > 0).sort((a, b) => a.runs - b.runs);
  const withRuns = (claim: Claim): string => `in ${plural(claim.runs, 'run')} ${faultsWords(claim)}`;
  const untested = claims.filter(({ runs }) => runs === 0).map(({ property }) => property);
  return [
    ...labelled('Tested', wrap(describeClaims(leastTestedFirst, withRuns), room, LINES_MAX.summary)),
    ...labelled('NOT TESTED', wrap(quoteClaims(untested), room, LINES_MAX.summary)),
    ...familyLines(report, room),
    ...pairLines(report, room),
  ];
}

/** Claims with the same evidence share a clause: `"a", "b" under kill; "c" without faults`. */
function describeClaims(claims: readonly Claim[], describeEvidence: (claim: Claim) => string): string {
  return [...Map.groupBy(claims, describeEvidence)]
    .map(([evidence, alike]) => `${quoteClaims(alike.map(({ property }) => property))} ${evidence}`.trimEnd())
    .join('; ');
}

function faultsWords({ under }: Claim): string {
  const isLong = under !== undefined && under.length > FAULTS_NAMED_MAX;
  return isLong ? `under ${plural(under.length, 'fault type')}` : describeUnder(under);
}

function headWords(report: ExplorationReport): string {
  const { runs, jobs, seeds, elapsedMs, interrupted } = report;
  const searched = `${targetWords(report)}: ${plural(runs, 'run')}`;
  const range = runs === 0 ? '' : `, seeds ${seeds.first} to ${seeds.last}`;
  const processes = jobs === 1 ? 'one process' : `${jobs} processes`;
  const where = report.real === undefined ? `in ${processes}` : `on ${report.real.runtime}`;
  return `${searched}${range}, ${formatDuration(elapsedMs)} ${where}${interrupted ? ', interrupted' : ''}`;
}

function searchedWords(report: ExplorationReport): string {
  const { operations, behaviours, failures, real, findings = [] } = report;
  const found = findings.length > 0 ? plural(findings.length, 'finding') : failureWords(failures);
  const work = plural(operations, 'operation');
  const done = real === undefined ? [speedWords(report), work, plural(behaviours, 'behaviour')] : [work];
  return [[...done, found].join(', '), ...describeLeaderChanges(report.leaderChanges)].join('; ');
}

function familyLines({ real, leftOut = real?.leftOut }: ExplorationReport, room: number): string[] {
  const reasons = labelled('Left out', wrap(leftOut?.join('; ') ?? '', room, LINES_MAX.reason));
  if (real === undefined) return reasons;
  const others = real.unconfirmed.length === 0 ? '' : `; NOT under ${real.unconfirmed.join(', ')}`;
  return [
    ...labelled('Faults', wrap(`${real.confirmed.join(', ') || 'none'}${others}`, room, LINES_MAX.summary)),
    ...reasons,
  ];
}

/** Leaves out the fault types that no run has confirmed, because `familyLines` names them. */
function pairLines({ pairs, real }: ExplorationReport, room: number): string[] {
  const missed = Object.entries(pairs?.missed ?? {}).flatMap(([workload, families]) => {
    const unreported = families.filter((family) => real?.unconfirmed.includes(family) !== true);
    return unreported.length === 0 ? [] : `${workload} under ${unreported.join(', ')}`;
  });
  if (pairs === undefined || missed.length === 0) return [];
  const words = `${pairs.all - pairs.tested} of ${pairs.all} pairs of workload and fault: ${missed.join('; ')}`;
  const linesMax = real === undefined ? LINES_MAX.reason : LINES_MAX.reasons;
  return labelled('Not reached', wrap(words, room, linesMax));
}

function knownWords({ known = {} }: ExplorationReport): string {
  return Object.entries(known)
    .map(([name, runs]) => `"${name}" in ${plural(runs, 'run')}`)
    .join('; ');
}

function unknownRunLines({ notJudged }: ExplorationReport, room: number): string[] {
  const listed = notJudged.slice(0, LINES_MAX.reasons);
  const lines = listed.flatMap((group) => wrap(reasonWords(group), room, LINES_MAX.reason));
  const others = sum(notJudged.slice(listed.length).map(({ runs }) => runs));
  return others === 0 ? lines : [...lines, `… and ${plural(others, 'run')} for other reasons`];
}

function reasonWords(group: ExplorationReport['notJudged'][number]): string {
  return `${runsWords(group)}: ${group.reason}`;
}

/** `7 runs, seeds 4, 9, 12, 13, 20 and 2 more`. */
function runsWords({ runs, seeds }: RunGroup): string {
  const more = runs > seeds.length ? ` and ${formatCount(runs - seeds.length)} more` : '';
  return `${plural(runs, 'run')}, ${seeds.length === 1 ? 'seed' : 'seeds'} ${seeds.join(', ')}${more}`;
}

/** Why the search is unknown. The first reason that applies is the one that the user must remove first. */
function unknownWords(report: ExplorationReport): string {
  const { runs, planned, interrupted, harnessFailures } = report;
  if (report.clientBug !== undefined) return report.clientBug;
  if (report.doubt !== undefined) return report.doubt;
  if (interrupted && planned !== undefined)
    return `The search was interrupted, with ${formatCount(planned - runs)} of ${plural(planned, 'run')} to go.`;
  if (interrupted) return 'The search was interrupted.';
  if (runs === 0) return 'No run began within --budget. Give it more time.';
  if (harnessFailures <= runs / 2) return describeTooLittleTested(report);
  if (runs === 1) return 'The harness failed.';
  const isSimulated = report.real === undefined;
  return `The harness failed in most runs.${isSimulated ? " Repeat one alone to get its nodes' logs." : ''}`;
}

function describeTooLittleTested(report: ExplorationReport): string {
  const { runs, neverJudged, thin, unknown } = report;
  const notJudged = thin + unknown;
  const hasEnoughVerdicts = neverJudged.length === 0 && notJudged <= runs / 2;
  if (hasEnoughVerdicts && report.missing !== undefined) return `Too little was tested: ${report.missing}.`;
  const unmet = report.unmet?.map(formatAssertionName).join(', ');
  if (hasEnoughVerdicts && unmet !== undefined)
    return `Search longer, or with the workload and faults that reach these required states: ${unmet}.`;
  const subject = runs === 1 ? 'The run was' : `${formatCount(notJudged)} of ${formatCount(runs)} runs were`;
  const gaps = neverJudged.map(
    (group) => `No run with ${group.part} passed or failed (${runsWords(group)}).`,
  );
  const which = gaps.length === 0 ? `${subject} unknown.` : gaps.join(' ');
  // In a thin run too little happened. In the other unknown runs, a checker had too much to check.
  const remedy =
    thin >= unknown
      ? 'Fewer faults (--nemesis) or a longer --time-limit let more operations succeed.'
      : 'A lower --rate or a shorter --time-limit leaves less to check.';
  return `${which} ${remedy}`;
}

/** For a search without failures: why it is unknown, and the command to continue with. */
function nextStepLines(report: ExplorationReport, room: number): string[] {
  const { valid, repeat, goOn, kept } = report;
  return [
    ...labelled('Unknown', valid === 'unknown' ? wrap(unknownWords(report), room, LINES_MAX.unknown) : []),
    ...labelled('Kept', kept),
    ...(goOn === undefined
      ? labelled('Repeat', repeat === undefined ? [] : wrapCommand(repeat, room))
      : labelled('Continue', wrapCommand(goOn, room))),
  ];
}

function speedWords({ simulatedMs, elapsedMs }: ExplorationState): string {
  const times = Math.round(simulatedMs / Math.max(1, elapsedMs));
  if (times < 2) return `${formatDuration(simulatedMs)} simulated`;
  return `${formatDuration(simulatedMs)} simulated (${formatCount(times)} times real time)`;
}

function failureWords(failures: ExplorationState['failures']): string {
  const kinds = Object.entries(failures).map(([kind, count]) => `${formatCount(count)} ${kind}`);
  return kinds.length === 0 ? 'no failure' : `failures: ${kinds.join(', ')}`;
}
