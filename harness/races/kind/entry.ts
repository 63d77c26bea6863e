/**
 * A search for races as an entry of a suite. Each of its runs is a `splitbrain races --shard`, which tries one part of
 * the pairs. Such a run needs no seed, so the part takes the seed's place in journals and commands.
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
  toJournalRequirements,
} from '../../suite/plan-entry.ts';
import { limitBudget } from './suite.ts';

const FLAGS = OPTION_ROWS.filter(([, row]) => hasFlag(row, 'races')).map(([name]) => name);
const FIELDS: readonly string[] = ['target', 'races', 'name', 'profiles', 'expect', ...FLAGS];
/** A rough estimate for a whole search, until a suite has measured it. */
const SEARCH_MS = 60_000;

async function isRaceEntry({ races, target, param }: Entry, home: string): Promise<boolean> {
  if (races !== undefined) return true;
  const { requests, workloads } = (await findTestbed(resolveTarget(home, target), param)).target;
  return requests !== undefined && workloads.length === 0;
}

/** Undefined if the entry is a test. Throws a UsageError that names the option by its command line flag. */
export async function planRaceEntry({
  entry,
  test,
  home,
  shards,
}: EntryRequest): Promise<PlannedEntry | undefined> {
  if (!(await isRaceEntry(entry, home))) return undefined;
  refuseOtherFields(test);
  const target = resolveTarget(home, entry.target);
  const options: RunOptions = Object.fromEntries(FLAGS.map((name) => [name, entry[name]]));
  const settings = toSettings(entry.races === true ? {} : { ...entry.races }, home);
  const subject = await loadRaceSubject(target, options, settings);
  const { testbed, runtime, requirements, command, createScenario } = planRaces(subject, options, settings);
  const kind = entry.expect === 'caught' ? 'caught' : 'test';
  // Two recordings may differ, and a pair could then be in no part. A variant needs only one finding, in any part.
  const isRecorded = (settings.record ?? settings.tests) !== undefined;
  const parts = isRecorded || kind === 'caught' ? 1 : shards;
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
      const budget = `${limitBudget(settings, leftMs).budgetMs}ms`;
      return [RACES, target, ...toArguments({ ...options, ...toRaceFlags(settings), shard, budget })];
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
  { record, tests, migrate, database, allow, strict, budget = DEFAULT_RACES_BUDGET }: RaceOptions,
  home: string,
): RaceSettings {
  // The way is relative, so that it also holds in a checkout of the base commit, and in a regression.
  const way = relative('', home);
  const move = (command: string | undefined): string | undefined =>
    command === undefined || way === '' ? command : `cd ${quoted(`./${way}`)} || exit; ${command}`;
  return {
    budgetMs: duration('--budget', budget),
    ...defined({ record: move(record), tests: move(tests), migrate, database, strict }),
    ...(allow !== undefined && { allow: [allow].flat() }),
  };
}
