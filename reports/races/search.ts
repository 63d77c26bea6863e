/** A search for races as all reports tell it, so that they agree on its order, its names and its counts. */
import { formatList, plural } from '../../harness/base/words.ts';
import type { Problem } from '../../harness/history/checker.ts';
import type { CodePlace } from '../../harness/history/code-place.ts';
import {
  findRaceEntry,
  listFailingFindings,
  nameFinding,
} from '../../harness/history/external/race-entry.ts';
import { RACES, type RaceFinding, type RaceReport } from '../../harness/history/external/races.ts';
import type { RunRecord } from '../../harness/store/reporter.ts';
import { groupProblems } from '../story.ts';

export interface ShownFinding extends RaceFinding {
  /** Its position in the reports, from 1. */
  readonly number: number;
  /** As `knownFailures` accepts it. */
  readonly name: string;
  /** Whether it fails the run. A warning does in a strict search. */
  readonly fails: boolean;
  /** The user's line behind the statement that was held or broken. */
  readonly place: CodePlace | undefined;
}

export interface ShownSearch extends RaceReport {
  /** Failures before warnings. */
  readonly findings: readonly ShownFinding[];
  /** `2 failures and 1 warning`. */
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
  const failing = listFailingFindings(report);
  const findings = report.findings
    .toSorted((a, b) => Number(a.severity === 'warning') - Number(b.severity === 'warning'))
    .map((finding, at) => ({
      ...finding,
      number: at + 1,
      name: nameFinding(finding),
      fails: failing.includes(finding),
      place: finding.statements.find(({ event, place }) => event && event !== 'waited' && place)?.place,
    }));
  const counts = Object.entries({ failure: failing.length, warning: findings.length - failing.length });
  const problems = groupProblems(results).flatMap((group) =>
    group.decides && group.foundBy !== RACES ? [group.problems[0]] : [],
  );
  const isExplained = results.valid === true || failing.length + report.doubts.length + problems.length > 0;
  // The check's notes repeat the report, for those who read only the results.
  const repeated = results.checks.find(({ checker }) => checker === RACES)?.notes ?? [];
  const notes = (results.notes ?? []).filter((note) => !repeated.includes(note));
  const nothing = results.valid === true ? 'no race found' : 'the search for races has not passed';
  return {
    ...report,
    findings,
    notes: [...report.notes, ...notes],
    found: formatList(counts.flatMap(([noun, count]) => (count === 0 ? [] : plural(count, noun)))) || nothing,
    tried: entry === undefined ? '' : describeTrials(report),
    problems,
    reason: isExplained ? '' : results.summary,
  };
}

function describeTrials({ requests, pairs, breaks }: RaceReport): string {
  const states = (['independent', 'unknown'] as const).flatMap((state) => {
    const count = pairs.filter((pair) => pair.state === state).length;
    return count === 0 ? [] : `${count} ${state}`;
  });
  const among = states.length === 0 ? '' : ` (${states.join(', ')})`;
  const schedules = pairs.reduce((sum, pair) => sum + pair.schedules, 0);
  return [
    `${plural(pairs.length, 'pair')} of ${plural(requests.length, 'request')}${among}`,
    plural(schedules, 'schedule'),
    plural(breaks, 'broken connection'),
  ].join(', ');
}

/** `pay and cancel`, `pay twice`, `pay alone`. */
export function describePair(names: readonly string[]): string {
  if (names.length === 1) return `${names[0]} alone`;
  return names[0] === names[1] ? `${names[0]} twice` : formatList(names);
}
