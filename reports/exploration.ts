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
    return [...head, ...passLines(report, room)].join('\n');
  const { findings = [], findingsPage, keepGoing } = report;
  const hasFailed = report.found.length > 0 || findings.length > 0;
  const linesWith = (failures: readonly string[]): string[] => [
    ...head,
    ...(report.valid === true
      ? [...claimLines(report, room), ...familyLines(report, room), ...pairLines(report, room)]
      : []),
    ...labelled('Known', wrap(knownWords(report), room, hasFailed ? 1 : LINES_MAX.reason)),
    ...labelled('Note', hasFailed ? [] : noteLines(report.notes ?? [], room, LINES_MAX.notes)),
    ...(hasFailed ? [] : assertionLines(report.assertions ?? [], room)),
    ...(report.coverage === undefined ? [] : coverageLines(report.coverage, room, hasFailed)),
    ...labelled('Not counted', unknownRunLines(report, hasFailed, room)),
    ...failures,
    ...labelled('Findings', findingsPage && plain(findingsPage)),
    ...labelled('Find more', keepGoing && plain(keepGoing)),
    ...(hasFailed ? [] : nextStepLines(report, room)),
  ];
  // The failures get the lines that the rest of the summary leaves free.
  const linesMax = LINES_MAX.screen - linesWith([]).length;
  const failures =
    findings.length > 0
      ? listFindings(findings, report.runs, linesMax, room)
      : listFailures(report.found, linesMax, room);
  return linesWith(failures).join('\n');
}

/** The lines of a pass without `--verbose`. */
function passLines(report: ExplorationReport, room: number): string[] {
  const { claims = [], assertions = [], notJudged, notes, pairs, real, coverage } = report;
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
    ...labelled('Tested', testedLines(report, room)),
    ...labelled('Faults', wrap(real?.confirmed.join(', ') ?? '', room, LINES_MAX.summary)),
    ...labelled('Known', wrap(knownWords(report), room, LINES_MAX.reason)),
    ...labelled('Note', noteLines(listUnusualNotes(notes), room, LINES_MAX.notes)),
    ...(coverage === undefined ? [] : coverageLines(coverage, room, false)),
    ...labelled(NOT_COVERED, limitLines(limits, room)),
  ];
}

/** The tested claims with their faults. `countsRuns` adds the number of runs, and puts the least tested first. */
function testedLines({ claims = [] }: ExplorationReport, room: number, countsRuns = false): string[] {
  const tested = claims.filter(({ runs }) => runs > 0);
  if (countsRuns) tested.sort((a, b) => a.runs - b.runs);
  const groups = Map.groupBy(tested, ({ runs, under }) => {
    const isLong = under !== undefined && under.length > FAULTS_NAMED_MAX;
    const faults = isLong ? `under ${plural(under.length, 'fault type')}` : describeUnder(under);
    return `${countsRuns ? ` in ${plural(runs, 'run')}` : ''} ${faults}`.trimEnd();
  });
  const clauses = [...groups].map(
    ([evidence, alike]) => quoteClaims(alike.map(({ property }) => property)) + evidence,
  );
  return wrap(clauses.join('; '), room, countsRuns ? LINES_MAX.summary : LINES_MAX.tested);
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

function claimLines(report: ExplorationReport, room: number): string[] {
  const untested = report.claims?.filter(({ runs }) => runs === 0).map(({ property }) => property) ?? [];
  return [
    ...labelled('Tested', testedLines(report, room, true)),
    ...labelled('NOT TESTED', wrap(quoteClaims(untested), room, LINES_MAX.summary)),
  ];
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
  return labelled(
    'Not reached',
    wrap(words, room, real === undefined ? LINES_MAX.reason : LINES_MAX.reasons),
  );
}

function knownWords({ known = {} }: ExplorationReport): string {
  return Object.entries(known)
    .map(([name, runs]) => `"${name}" in ${plural(runs, 'run')}`)
    .join('; ');
}

/** Lists why runs have no verdict, with their first seeds. If there are failures, only the first reason fits. */
function unknownRunLines(
  { notJudged, clientBug }: ExplorationReport,
  hasFailed: boolean,
  room: number,
): string[] {
  // The line "Unknown" already describes the client's bug.
  if (clientBug !== undefined && !hasFailed) return [];
  const reasonsMax = hasFailed ? 1 : LINES_MAX.reasons;
  const linesEach = hasFailed ? 1 : LINES_MAX.reason;
  const others = sum(notJudged.slice(reasonsMax).map(({ runs }) => runs));
  return [
    ...notJudged
      .slice(0, reasonsMax)
      .flatMap((group) => wrap(`${runsWords(group)}: ${group.reason}`, room, linesEach)),
    ...(others === 0 || hasFailed ? [] : [`… and ${plural(others, 'run')} for other reasons`]),
  ];
}

/** `7 runs, seeds 4, 9, 12, 13, 20 and 2 more`. */
function runsWords({ runs, seeds }: RunGroup): string {
  const more = runs > seeds.length ? ` and ${formatCount(runs - seeds.length)} more` : '';
  return `${plural(runs, 'run')}, ${seeds.length === 1 ? 'seed' : 'seeds'} ${seeds.join(', ')}${more}`;
}

function unknownWords(report: ExplorationReport): string {
  const { runs, planned, interrupted, harnessFailures, neverJudged, thin, unknown } = report;
  if (report.clientBug !== undefined) return report.clientBug;
  if (report.doubt !== undefined) return report.doubt;
  if (interrupted) {
    const left =
      planned === undefined ? '' : `, with ${formatCount(planned - runs)} of ${plural(planned, 'run')} to go`;
    return `The search was interrupted${left}.`;
  }
  if (runs === 0) return 'No run began within --budget. Give it more time.';
  const logs = report.real === undefined ? ". Repeat one alone to get its nodes' logs" : '';
  if (2 * harnessFailures > runs) return `The harness failed${runs === 1 ? '' : ` in most runs${logs}`}.`;
  const notJudged = thin + unknown;
  const hasEnoughVerdicts = neverJudged.length === 0 && 2 * notJudged <= runs;
  if (hasEnoughVerdicts && report.missing !== undefined) return `Too little was tested: ${report.missing}.`;
  if (hasEnoughVerdicts && report.unmet !== undefined)
    return (
      'Search longer, or with the workload and faults that reach these required states: ' +
      `${report.unmet.map(formatAssertionName).join(', ')}.`
    );
  const subject = runs === 1 ? 'The run was' : `${formatCount(notJudged)} of ${formatCount(runs)} runs were`;
  const gaps = neverJudged.map(
    (group) => `No run with ${group.part} passed or failed (${runsWords(group)}).`,
  );
  const which = gaps.length === 0 ? `${subject} unknown.` : gaps.join(' ');
  const remedy =
    2 * thin >= notJudged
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
