/** What a running suite needs of a search for races: its time limit, its findings, and their trial on the base. */
import {
  findRaceEntry,
  groupRaces,
  type RaceSettings,
  readRaceSettings,
} from '../../history/external/races.ts';
import { encodeRelated } from '../../history/findings/finding.ts';
import { formatName } from '../../history/findings/key.ts';
import { problemSentence } from '../../history/problem-kind.ts';
import { COMPLETE_RUN } from '../../run/checks/requirements.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { loadRun } from '../../store/load.ts';
import { namedFailures } from '../../store/results.ts';
import { withoutSecrets } from '../../store/secrets.ts';
import type { RunLine } from '../../suite/journal.ts';

/** The most pairs of one finding that are noted, and so repeated on the base commit. */
const PAIRS_MAX = 5;

export function limitBudget(races: RaceSettings, leftMs = Infinity): RaceSettings {
  return { ...races, budgetMs: Math.max(1, Math.ceil(Math.min(races.budgetMs, leftMs))) };
}

export function limitTime(scenario: Scenario, leftMs: number): Scenario {
  return { ...scenario, races: limitBudget(readRaceSettings(scenario), leftMs) };
}

/** A project's tests may have fixed ports and files. */
export function needsTurns(scenario: Scenario): boolean {
  return readRaceSettings(scenario).tests !== undefined;
}

export async function readFailure(directory: string): Promise<Pick<RunLine, 'findings' | 'doubt'>> {
  const { history, results } = withoutSecrets(await loadRun(directory));
  const report = findRaceEntry(history);
  const races = report === undefined ? [] : groupRaces(report).flat();
  const findings: NonNullable<RunLine['findings']> = {};
  for (const check of results.checks.filter(({ valid }) => valid === false))
    for (const [at, name] of namedFailures(check).entries()) {
      const problem = check.problems.at(at);
      const race = races.find(({ key }) => formatName(key) === name);
      const { pairs = [] } = race ?? {};
      findings[name] ??= {
        sentence: problem === undefined ? check.summary : problemSentence(problem),
        pairs: pairs.slice(0, PAIRS_MAX).flatMap((pair) => (pair.length === 0 ? [] : [[...pair]])),
        ...(race && encodeRelated(race)),
      };
    }
  const isOpen = report === undefined || report.pairs.some(({ state }) => state === 'unknown');
  const doubt = report?.doubts.at(0)?.sentence ?? results.shown?.obstacles?.[COMPLETE_RUN];
  return { findings, doubt: doubt ?? (isOpen ? 'The search did not try all pairs.' : undefined) };
}

/** Only the pairs of the finding are tried. A failure without pairs, such as a failed start, needs the whole part. */
export function narrowForBase(scenario: Scenario, only: readonly string[][]): Scenario {
  const { part: _part, mustChange: _mustChange, ...settings } = readRaceSettings(scenario);
  return only.length === 0 ? scenario : { ...scenario, races: { ...settings, only } };
}
