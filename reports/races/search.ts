/** Prepares a search for races for all reports, so that they agree on its order, its names and its counts. */
import { defined } from '../../harness/base/json.ts';
import { formatList, plural } from '../../harness/base/words.ts';
import type { Problem } from '../../harness/history/checker.ts';
import type { CodePlace } from '../../harness/history/code-place.ts';
import {
  type Race,
  countSchedules,
  findPlace,
  findRaceEntry,
  groupRaces,
  listFurtherFaults,
  RACES,
  type RaceReport,
  formatTest,
} from '../../harness/history/external/races.ts';
import { formatName } from '../../harness/findings/key.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { groupProblems } from '../story.ts';

export interface NamedRace extends Race {
  /** The finding's name, in the form that `knownFailures` accepts. */
  readonly name: string;
}

/** One entry of the reports: a cause, with the findings that follow from it. */
export interface ShownFinding extends NamedRace {
  /** Its position in the reports, from 1. */
  readonly number: number;
  readonly place: CodePlace | undefined;
  readonly followers: readonly NamedRace[];
  /** A line such as `pay threw TypeError: …` for each request that has failed with an exception. */
  readonly exceptions: readonly string[];
}

export interface ShownSearch extends Omit<RaceReport, 'findings'> {
  /** Failures before warnings. */
  readonly findings: readonly ShownFinding[];
  readonly ignored: readonly string[];
  /** A phrase such as "2 failures and 1 warning". */
  readonly found: string;
  /** The pairs, schedules and broken connections, in words. Empty if the run ended before its report. */
  readonly tried: string;
  /** What else keeps the run from passing, such as an application that crashed. */
  readonly problems: readonly Problem[];
  /** The run's own summary, if nothing else explains why it has not passed. */
  readonly reason: string;
}

const NO_REPORT: RaceReport = {
  requests: [],
  pairs: [],
  breaks: 0,
  findings: [],
  doubts: [],
  noise: [],
  notes: [],
};

/** Takes a record from `toShownRecord`. Undefined if the run is not a search for races. */
export function readSearch({ plan, results, history }: RunRecord): ShownSearch | undefined {
  if (plan.races === undefined) return undefined;
  const entry = findRaceEntry(history);
  const report = entry ?? NO_REPORT;
  const findings = groupRaces(report).map((group, index) => toShownFinding(group, index + 1));
  const failing = findings.filter(({ fails }) => fails);
  const problems = groupProblems(results).flatMap((group) =>
    group.decides && group.foundBy !== RACES ? [group.problems[0]] : [],
  );
  const isExplained = results.valid === true || failing.length + report.doubts.length + problems.length > 0;
  // The checker's notes repeat what the report says, so only the run's other notes are added.
  const checkerNotes = results.checks.find(({ checker }) => checker === RACES)?.notes ?? [];
  const notes = (results.notes ?? []).filter((note) => !checkerNotes.includes(note));
  return {
    ...report,
    findings,
    ignored: report.ignored ?? [],
    notes: [...report.notes, ...notes],
    found: describeFindings(failing.length, findings.length - failing.length, results.valid === true),
    tried: entry === undefined ? '' : describeTrials(report),
    problems,
    reason: isExplained ? '' : results.summary,
  };
}

function describeFindings(failureCount: number, warningCount: number, hasPassed: boolean): string {
  const counts = [];
  if (failureCount > 0) counts.push(plural(failureCount, 'failure'));
  if (warningCount > 0) counts.push(plural(warningCount, 'warning'));
  if (counts.length > 0) return formatList(counts);
  return hasPassed ? 'no race found' : 'the search for races has not passed';
}

function toShownFinding(group: readonly Race[], number: number): ShownFinding {
  // `ignore` would hide part of a bug if a request reads any of the group's wrong data.
  const failuresWithData = group.filter(({ severity, rows }) => severity === 'failure' && rows.length > 0);
  const mayIgnore = failuresWithData.every(({ ignore }) => ignore !== undefined);
  const [first, ...followers] = group.map(({ ignore, ...race }): NamedRace => ({
    ...race,
    name: formatName(race.key),
    ...(mayIgnore && defined({ ignore })),
  }));
  const exceptions = group.flatMap(({ requests, outcomes }) =>
    outcomes.flatMap(({ exception }, by) =>
      exception === undefined ? [] : `${requests[by]} threw ${exception}`,
    ),
  );
  const pairs = group.flatMap((race) => race.pairs).filter(({ length }) => length > 0);
  const pairsByMembers = new Map(pairs.map((pair) => [JSON.stringify(pair.toSorted()), pair]));
  return {
    ...first,
    number,
    place: findPlace(first),
    followers,
    exceptions: [...new Set(exceptions)],
    pairs: [...pairsByMembers.values()],
  };
}

export const IF_BOOKKEEPING = 'No request reads this data. If it is only bookkeeping, add to the target:';

/** Returns a line for the target such as `ignore: ['access_log']`, or '' if the finding suggests none. */
export function formatIgnore({ ignore }: ShownFinding): string {
  return ignore === undefined ? '' : `ignore: ['${ignore.replaceAll(/['\\]/g, '\\$&')}']`;
}

/** What the reports in plain text say after a finding's sentence, one line each. `shorten` limits the followers. */
export function listRemarks(
  finding: ShownFinding,
  shorten = (lines: readonly string[]): readonly string[] => lines,
): string[] {
  return [
    ...describeTest(finding),
    ...finding.exceptions,
    ...shorten(finding.followers.map((race) => `${labelFollower(race)} ${race.name}: ${race.sentence}`)),
    `Usual remedy: ${finding.remedy}`,
    ...(finding.ignore === undefined ? [] : [`${IF_BOOKKEEPING} ${formatIgnore(finding)}`]),
  ];
}

export function describeTest({ test }: Race): string[] {
  const name = test && formatTest(test);
  return name ? [`Test: ${name}`] : [];
}

export function labelFollower({ fails }: Race): string {
  return fails ? 'Same cause:' : 'Same cause (warning):';
}

function describeTrials(report: RaceReport): string {
  const { requests, pairs, breaks } = report;
  const states = (['independent', 'unknown'] as const).flatMap((state) => {
    const count = pairs.filter((pair) => pair.state === state).length;
    return count === 0 ? [] : `${count} ${state}`;
  });
  const stateCounts = states.length === 0 ? '' : ` (${states.join(', ')})`;
  return [
    `${plural(pairs.length, 'pair')} of ${plural(requests.length, 'request')}${stateCounts}`,
    plural(countSchedules(report), 'interleaving'),
    plural(breaks, 'broken connection'),
    ...listFurtherFaults(report),
  ].join(', ');
}

/** `pay and cancel`, `pay twice`, `pay alone`. */
export function describePair(names: readonly string[]): string {
  if (names.length === 1) return `${names[0]} alone`;
  return names[0] === names[1] ? `${names[0]} twice` : formatList(names);
}
