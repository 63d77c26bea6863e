/**
 * The repro of a failed search, which `splitbrain replay` repeats and `splitbrain keep` stores as a regression.
 *
 * It has no statements, only the name, a pair and the table of each finding, so it survives changes to the
 * application's SQL. A replay could then pass because a login fails and the requests do nothing. So it passes only if
 * the requests still change the findings' tables (`mustChange`).
 */
import assert from 'node:assert/strict';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { formatList } from '../../base/words.ts';
import { hideText } from '../../base/secrets/hide.ts';
import {
  RACES,
  type UnknownReason,
  type RaceReport,
  type RaceSettings,
  listFailingRaces,
  readRaceSettings,
} from '../../history/external/races.ts';
import type { KeptFinding } from '../../findings/finding.ts';
import { formatName } from '../../findings/key.ts';
import type { History } from '../../history/operation.ts';
import { type ReproDraft, type Repro, writeRepro } from '../../repro/run/repro.ts';
import type { Scenario } from '../../repro/run/scenario.ts';
import { toScenario } from '../../repro/run/stored-plan.ts';
import { RUN_FILES } from '../../store/directory.ts';
import type { RunRecord } from '../../store/reporter.ts';
import type { SuiteTest } from '../../suite/config.ts';

/** A replay gets at least the default budget, 10 minutes. A suite may have given the original search only seconds. */
const REPLAY_BUDGET_MIN_MS = 600_000;

/** Writes `repro.json` into the run's directory if the search has failed. */
export function writeRaceRepro(directory: string, plan: RunRecord['plan'], history: History): void {
  const findings = listFailingRaces(history);
  if (findings === undefined) return;
  const scenario = toScenario(plan, RUN_FILES.plan);
  writeRepro(directory, narrowToFindings({ scenario, runtime: plan.runtime }, findings));
}

export function narrowToFindings(
  { scenario, runtime }: Pick<Repro, 'scenario' | 'runtime'>,
  findings: readonly KeptFinding[],
): ReproDraft {
  // The original run's known failures, its shard and its required changes do not apply to the repro.
  const { races, known: _known, ...commonFields } = scenario;
  const { part: _part, mustChange: _mustChange, ...settings } = { ...races };
  const budgetMs = Math.max(REPLAY_BUDGET_MIN_MS, races?.budgetMs ?? 0);
  const distinctPairs = [
    ...new Map(findings.map(({ requests }) => [JSON.stringify(requests), requests])).values(),
  ];
  // A finding that belongs to no request can be repeated only by the whole search.
  const needsWholeSearch = distinctPairs.some((requests) => requests.length === 0);
  const selection = needsWholeSearch ? {} : { only: distinctPairs };
  return {
    scenario: { ...commonFields, timeLimitMs: budgetMs, races: { ...settings, budgetMs, ...selection } },
    failure: { kind: RACES, summary: findings.map(({ key }) => formatName(key)).join('; ') },
    runtime,
    findings,
  };
}

/** Returns the scenario for a replay that can pass only if its requests change the data of these findings. */
export function requireChanges(scenario: Scenario, findings: readonly KeptFinding[] = []): Scenario {
  const mustChange = [...new Set(findings.flatMap(({ tables }) => tables))];
  if (mustChange.length === 0) return scenario;
  return { ...scenario, races: { ...readRaceSettings(scenario), mustChange } };
}

/** Returns why a replay cannot pass. The list is empty if the requests have changed all data in `mustChange`. */
export function listUntestedReasons(
  { mustChange = [] }: RaceSettings,
  { reached: changedTables, ignored }: RaceReport,
): UnknownReason[] {
  if (changedTables === undefined) return [];
  // An entry of `mustChange` is a table, or a column as `table.column`.
  const isChanged = (entry: string): boolean =>
    changedTables.some((table) => entry === table || entry.startsWith(`${table}.`));
  const unchanged = mustChange.filter((entry) => !isChanged(entry));
  if (unchanged.length === 0) return [];
  const names = formatList(unchanged.map((entry) => `\`${entry}\``));
  const orIgnored = ignored === undefined ? '' : ', or the target ignores that';
  const sentence =
    `The requests no longer change ${names}${orIgnored}, so the race was not tested. ` +
    "If it was renamed, rename it in the repro's file too";
  return [{ requests: [], sentence }];
}

/** Throws a UsageError if the search cannot become a regression: it needs a person, or its commands have a secret. */
export function assertKeepable(scenario: Scenario): void {
  const { record, tests, migrate } = readRaceSettings(scenario);
  if (record === true)
    throw new UsageError(
      "a suite cannot repeat the requests that a person has sent; write them into the target's requests, or into " +
        "a test for --record '<command>', and keep that run",
    );
  for (const [flag, command = ''] of Object.entries({ record, tests, migrate }))
    if (hideText(command) !== command)
      throw new UsageError(
        `the command of --${flag} has a secret, which the regression would publish; ` +
          'put the secret into the environment, and keep a run of the command without it',
      );
}

/** Returns the options of the smallest entry in a suite's configuration that runs a search like that of this repro. */
export function suggestEntry({ scenario }: ReproDraft): Partial<SuiteTest> {
  const { record, tests, migrate, database, allow } = readRaceSettings(scenario);
  assert(record !== true, 'such a run cannot be kept');
  const usesRequestsOfTarget = record === undefined && tests === undefined;
  return { races: usesRequestsOfTarget ? true : defined({ record, tests, migrate, database, allow }) };
}
