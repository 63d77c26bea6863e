/**
 * What `splitbrain suite` needs for a search for races. It limits the search to the time that is left, notes the
 * findings in its journal, and may try them on the base commit, to tell whether a race existed before the change.
 */
import {
  findRaceEntry,
  groupRaces,
  type Race,
  type RaceEntry,
  type RaceSettings,
  readRaceSettings,
} from '../../history/external/races.ts';
import { formatName } from '../../findings/key.ts';
import { problemSentence } from '../../history/problem-kind.ts';
import { COMPLETE_RUN } from '../../run/checks/requirements.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { loadRun } from '../../store/load.ts';
import { type CheckResult, nameFailuresOfCheck } from '../../store/results.ts';
import { withoutSecrets } from '../../store/secrets.ts';
import type { RunLine } from '../../suite/journal.ts';

/** How many pairs of requests the journal notes for one finding. Each pair costs time on the base commit. */
const PAIRS_PER_FINDING_MAX = 5;

type JournalFindings = NonNullable<RunLine['findings']>;

/** Shortens the search's budget to the time that the suite has left, as a whole number of at least 1 ms. */
export function limitBudget(races: RaceSettings, leftMs = Infinity): RaceSettings {
  return { ...races, budgetMs: Math.max(1, Math.ceil(Math.min(races.budgetMs, leftMs))) };
}

export function limitTime(scenario: Scenario, leftMs: number): Scenario {
  return { ...scenario, races: limitBudget(readRaceSettings(scenario), leftMs) };
}

/** Whether the suite must make such runs one at a time. A project's own tests may use fixed ports and files. */
export function mustRunOneAtATime(scenario: Scenario): boolean {
  return readRaceSettings(scenario).tests !== undefined;
}

/**
 * Reads the directory of a failed search, and returns two fields for the journal: the `findings`, and the `doubt`,
 * which says why the search would not have passed even without them. `doubt` is undefined if the search was complete.
 */
export async function readFailure(directory: string): Promise<Pick<RunLine, 'findings' | 'doubt'>> {
  const { history, results } = withoutSecrets(await loadRun(directory));
  const report = findRaceEntry(history);
  const findings = collectFindings(results.checks, report === undefined ? [] : groupRaces(report).flat());
  const statedReason = report?.doubts.at(0)?.sentence ?? results.shown?.obstacles?.[COMPLETE_RUN];
  return { findings, doubt: statedReason ?? describeUntriedPairs(report) };
}

/** Includes the failures of all checks. A failure that is not a race, such as a failed start, has no pairs. */
function collectFindings(checks: readonly CheckResult[], races: readonly Race[]): JournalFindings {
  const findings: JournalFindings = {};
  for (const check of checks.filter(({ valid }) => valid === false))
    for (const [index, name] of nameFailuresOfCheck(check).entries()) {
      const problem = check.problems.at(index);
      const race = races.find(({ key }) => formatName(key) === name);
      const pairs = race?.pairs.slice(0, PAIRS_PER_FINDING_MAX) ?? [];
      findings[name] ??= {
        sentence: problem === undefined ? check.summary : problemSentence(problem),
        pairs: pairs.filter((pair) => pair.length > 0).map((pair) => [...pair]),
        ...(race?.cause && { cause: formatName(race.cause) }),
      };
    }
  return findings;
}

function describeUntriedPairs(report: RaceEntry | undefined): string | undefined {
  const hasUntriedPairs = report === undefined || report.pairs.some(({ state }) => state === 'unknown');
  return hasUntriedPairs ? 'The search did not try all pairs.' : undefined;
}

/**
 * Returns the scenario that tries one finding on the base commit: only the finding's pairs, without any shard.
 * For a failure without pairs, such as a failed start, the original search is repeated.
 */
export function narrowForBase(scenario: Scenario, pairs: readonly string[][]): Scenario {
  const { part: _part, mustChange: _mustChange, ...settings } = readRaceSettings(scenario);
  return pairs.length === 0 ? scenario : { ...scenario, races: { ...settings, only: pairs } };
}
