/**
 * Plans a search for races that is an entry of a suite, such as `{ target: './shop.ts', races: true }`.
 *
 * With shards, each of the entry's runs is a `splitbrain races --shard 2/4`. The suite tells an entry's runs apart by
 * their seeds. A search needs no seed, so the text of the shard, such as `2/4`, serves as the seed.
 */
import { relative } from 'node:path';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { quoted } from '../../base/shell.ts';
import { type RaceSettings, RACES } from '../../history/external/races.ts';
import { OPTION_ROWS, type RunOptions, hasFlag, toArguments, toFlag } from '../../plan/options.ts';
import { DEFAULT_RACES_BUDGET, type RaceOptions, type SuiteTest } from '../../suite/config.ts';
import { loadRaceSubject, planRaces, toRaceFlags } from './plan.ts';
import { duration } from '../../plan/values.ts';
import { findTestbed } from '../../stock/testbed.ts';
import type { Entry } from '../../suite/entries.ts';
import { parseShard } from '../../suite/shards.ts';
import {
  type EntryRequest,
  type PlannedEntry,
  describeTarget,
  resolveTarget,
} from '../../suite/plan-entry.ts';
import { limitBudget } from './suite.ts';

/** The general options of a run that `splitbrain races` also accepts, such as `variant`. */
const RUN_OPTION_NAMES = OPTION_ROWS.filter(([, row]) => hasFlag(row, 'races')).map(([name]) => name);
/** The fields that the entry of a search may have beside `target`. */
const OPTIONAL_FIELDS: readonly string[] = [
  'races',
  'name',
  'profiles',
  'expect',
  'caughtBy',
  ...RUN_OPTION_NAMES,
];
/** A rough estimate of how long a whole search takes. The suite uses it until it has measured the entry. */
const ESTIMATED_SEARCH_MS = 60_000;

/** Returns undefined if the entry is an ordinary test. Throws a UsageError that names a wrong option by its flag. */
export async function planRaceEntry({
  entry,
  test: entryAsWritten,
  home: configDirectory,
  shards,
}: EntryRequest): Promise<PlannedEntry | undefined> {
  if (!(await isRaceEntry(entry, configDirectory))) return undefined;
  assertNoUnusedFields(entryAsWritten);
  const target = resolveTarget(configDirectory, entry.target);
  const options: RunOptions = Object.fromEntries(RUN_OPTION_NAMES.map((name) => [name, entry[name]]));
  const settings = toSettings(entry.races === true ? {} : { ...entry.races }, configDirectory);
  const subject = await loadRaceSubject(target, options, settings);
  const { testbed, runtime, requirements, command, createScenario, fixed } = planRaces(
    subject,
    options,
    settings,
  );

  // An entry with `expect: 'caught'` has a deliberate bug, and passes if the search finds it. It is not split, because
  // most parts would find nothing. Nor is a recording: two recordings may differ, and a pair could then be in no part.
  const expectsFinding = entry.expect === 'caught';
  const isRecorded = settings.record !== undefined || settings.tests !== undefined;
  const partCount = isRecorded || expectsFinding ? 1 : shards;
  return {
    about: {
      ...describeTarget(target, testbed, entry.variant),
      requires: [...requirements],
      name: entry.name,
      kind: expectsFinding ? 'caught' : 'test',
      runtime: runtime.name,
      isRaces: true,
      claims: [],
      // The command that repeats a run. It lacks only the last word, which is the run's seed.
      command: `${command()} --shard`,
      environment: fixed.environment,
    },
    testbed,
    runs: partCount,
    seedAt: (runIndex) => `${runIndex + 1}/${partCount}`,
    runMs: ESTIMATED_SEARCH_MS / partCount,
    createScenario: (seed) => ({ ...createScenario(seed), races: { ...settings, part: parseShard(seed) } }),
    // The arguments with which the suite starts splitbrain for one run.
    words(seed, leftMs) {
      const budget = `${limitBudget(settings, leftMs).budgetMs}ms`;
      return [RACES, target, ...toArguments({ ...options, ...toRaceFlags(settings), shard: seed, budget })];
    },
  };
}

/** An entry is a search if it says so, or if its target has `requests` and no workload that a test could run. */
async function isRaceEntry({ races, target, param }: Entry, configDirectory: string): Promise<boolean> {
  if (races !== undefined) return true;
  const testbed = await findTestbed(resolveTarget(configDirectory, target), param);
  return testbed.target.requests !== undefined && testbed.target.workloads.length === 0;
}

/** Throws a UsageError for a field that only tests use, such as `nemesis`, so that it is not silently ignored. */
function assertNoUnusedFields(entry: SuiteTest): void {
  const unusedField = Object.entries<unknown>({ ...entry })
    .filter(([, value]) => value !== undefined)
    .map(([field]) => field)
    .find((field) => field !== 'target' && !OPTIONAL_FIELDS.includes(field));
  if (unusedField === undefined) return;
  const subject =
    entry.races === undefined ? 'a target without workloads is searched for races, which' : 'races';
  throw new UsageError(
    `${toFlag(unusedField)}: ${subject} does not use this option; remove it ` +
      `(its options are ${OPTIONAL_FIELDS.join(', ')})`,
  );
}

/** Converts the entry's `races` field. The commands of `record` and `tests` run in the configuration's directory. */
function toSettings(
  { record, tests, migrate, database, allow, strict, budget = DEFAULT_RACES_BUDGET }: RaceOptions,
  configDirectory: string,
): RaceSettings {
  // The path is relative, so that the command also works in a checkout of another commit, and in a stored regression.
  const relativePath = relative('', configDirectory);
  const inConfigDirectory = (command: string | undefined): string | undefined => {
    if (command === undefined || relativePath === '') return command;
    return `cd ${quoted(`./${relativePath}`)} || exit; ${command}`;
  };
  return {
    budgetMs: duration('--budget', budget),
    ...defined({
      record: inConfigDirectory(record),
      tests: inConfigDirectory(tests),
      migrate,
      database,
      strict,
    }),
    ...(allow !== undefined && { allow: [allow].flat() }),
  };
}
