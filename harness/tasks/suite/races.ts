/**
 * A search for races as an entry of a suite. Each of its runs is a `splitbrain races --shard`, which tries one part of
 * the pairs. Such a run needs no seed, so the part takes the seed's place in journals and commands.
 */
import { relative } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { quoted } from '../../base/shell.ts';
import { findRaceEntry, groupRaces, type RaceSettings } from '../../history/external/races.ts';
import { encodeRelated } from '../../history/findings/finding.ts';
import { formatName } from '../../history/findings/key.ts';
import { problemSentence } from '../../history/problem-kind.ts';
import { OPTION_ROWS, type RunOptions, hasFlag, toArguments, toFlag } from '../../plan/options.ts';
import { DEFAULT_RACES_BUDGET, loadRaceSubject, planRaces } from '../../plan/races.ts';
import { duration } from '../../plan/values.ts';
import { COMPLETE_RUN } from '../../run/checks/requirements.ts';
import type { Scenario } from '../../run/repro/scenario.ts';
import { findTestbed } from '../../stock/testbed.ts';
import { loadRun } from '../../store/load.ts';
import { namedFailures } from '../../store/results.ts';
import { withoutSecrets } from '../../store/secrets.ts';
import type { RaceOptions, SuiteTest } from '../../suite/config.ts';
import type { Entry } from '../../suite/entries.ts';
import type { RunLine } from '../../suite/journal.ts';
import { parseShard } from '../../suite/shards.ts';
import { type PlannedEntry, describeTarget, resolveTarget, toJournalRequirements } from './entry.ts';

const FLAGS = OPTION_ROWS.filter(([, row]) => hasFlag(row, 'races')).map(([name]) => name);
const FIELDS: readonly string[] = ['target', 'races', 'name', 'profiles', 'expect', ...FLAGS];
/** A rough estimate for a whole search, until a suite has measured it. */
const SEARCH_MS = 60_000;
/** The most pairs of one finding that are noted, and so repeated on the base commit. */
const PAIRS_MAX = 5;

export async function isRaceEntry({ races, target, param }: Entry, home: string): Promise<boolean> {
  if (races !== undefined) return true;
  const { requests, workloads } = (await findTestbed(resolveTarget(home, target), param)).target;
  return requests !== undefined && workloads.length === 0;
}

/**
 * Throws a UsageError that names the option by its command line flag.
 *
 * @param test the entry as the user wrote it, without defaults
 */
export async function planRaceEntry(
  entry: Entry,
  test: SuiteTest,
  home: string,
  shards: number,
): Promise<PlannedEntry> {
  refuseOtherFields(test);
  const target = resolveTarget(home, entry.target);
  const options: RunOptions = Object.fromEntries(FLAGS.map((name) => [name, entry[name]]));
  const settings = toSettings(entry.races === true ? {} : { ...entry.races }, home);
  const subject = await loadRaceSubject(target, options, settings);
  const { testbed, runtime, requirements, command, createScenario } = planRaces(subject, options, settings);
  const kind = entry.expect === 'caught' ? 'caught' : 'test';
  // Two recordings may differ, and a pair could then be in no part. A variant needs only one finding, in any part.
  const parts = (settings.record ?? settings.tests) !== undefined || kind === 'caught' ? 1 : shards;
  return {
    about: {
      ...describeTarget(target, testbed, entry.variant),
      ...toJournalRequirements(requirements),
      name: entry.name,
      kind,
      runtime: runtime.name,
      isRaces: true,
      claims: [],
      command: `${command()} --shard`,
    },
    testbed,
    runs: parts,
    seedAt: (run) => `${run + 1}/${parts}`,
    runMs: SEARCH_MS / parts,
    createScenario: (part) => ({ ...createScenario(part), races: { ...settings, part: parseShard(part) } }),
    words(shard, leftMs) {
      const { strict, record, tests, migrate, database, budgetMs } = limitBudget(settings, leftMs);
      return [
        'races',
        target,
        ...toArguments({
          ...options,
          strict,
          record,
          tests,
          migrate,
          database,
          shard,
          budget: `${budgetMs}ms`,
        }),
      ];
    },
  };
}

function refuseOtherFields(test: SuiteTest): void {
  const given = Object.entries<unknown>({ ...test }).filter(([, value]) => value !== undefined);
  const other = given.find(([field]) => !FIELDS.includes(field))?.[0];
  if (other === undefined) return;
  const why = test.races === undefined ? 'a target without workloads is searched for races, which' : 'races';
  throw new UsageError(
    `${toFlag(other)}: ${why} does not use this option; remove it (its options are ${FIELDS.slice(1).join(', ')})`,
  );
}

function toSettings(
  { record, tests, migrate, database, strict, budget = DEFAULT_RACES_BUDGET }: RaceOptions,
  home: string,
): RaceSettings {
  // The way is relative, so that it also holds in a checkout of the base commit, and in a regression.
  const way = relative('', home);
  const move = (command: string | undefined): string | undefined =>
    command === undefined || way === '' ? command : `cd ${quoted(`./${way}`)} || exit; ${command}`;
  return {
    budgetMs: duration('--budget', budget),
    ...defined({ record: move(record), tests: move(tests), migrate, database, strict }),
  };
}

function limitBudget(races: RaceSettings, leftMs = Infinity): RaceSettings {
  return { ...races, budgetMs: Math.max(1, Math.ceil(Math.min(races.budgetMs, leftMs))) };
}

/** Ends a search for races with the suite's budget. Other scenarios stay as they are. */
export function withinBudget(scenario: Scenario, leftMs: number): Scenario {
  return scenario.races === undefined
    ? scenario
    : { ...scenario, races: limitBudget(scenario.races, leftMs) };
}

/** What a failed search has in its directory beyond its verdict. */
export async function readRaceFacts(directory: string): Promise<Pick<RunLine, 'findings' | 'doubt'>> {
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
