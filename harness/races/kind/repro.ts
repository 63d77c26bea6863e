/**
 * The repro of a search for races. It has only names: of each finding, of one pair of requests that shows it, and of
 * its table. A repetition tries all schedules of those pairs, so it survives a change to the statements. But requests
 * that no longer change the table, as after a failed login, cannot show that the race is gone.
 */
import assert from 'node:assert/strict';
import { UsageError } from '../../base/errors.ts';
import { defined } from '../../base/json.ts';
import { hidePasswords } from '../../base/passwords.ts';
import { formatList } from '../../base/words.ts';
import {
  RACES,
  type UnknownReason,
  type RaceReport,
  type RaceSettings,
  listFailingRaces,
  readRaceSettings,
} from '../../history/external/races.ts';
import type { KeptFinding } from '../../history/findings/finding.ts';
import { formatName } from '../../history/findings/key.ts';
import type { History } from '../../history/operation.ts';
import { type KeptRepro, type Repro, writeRepro } from '../../run/repro/repro.ts';
import { type Scenario, toScenario } from '../../run/repro/scenario.ts';
import { RUN_FILES } from '../../store/directory.ts';
import type { RunRecord } from '../../store/reporter.ts';
import type { SuiteTest } from '../../suite/config.ts';

type Findings = readonly KeptFinding[];
type Search = Pick<Repro, 'scenario' | 'runtime'>;

/** A suite may have given the search only what was left of its time. */
const BUDGET_MS_MIN = 600_000;
/** The kind of finding that older files have for an invariant. */
const OF_INVARIANT = 'violated invariant';

/** Writes nothing if the search has not failed. */
export function writeRaceRepro(directory: string, plan: RunRecord['plan'], history: History): void {
  const findings = listFailingRaces(history);
  if (findings === undefined) return;
  const scenario = toScenario(plan, RUN_FILES.plan);
  writeRepro(directory, narrowToFindings({ scenario, runtime: plan.runtime }, findings));
}

export function narrowToFindings({ scenario, runtime }: Search, findings: Findings): KeptRepro {
  const { races, known: _known, ...rest } = scenario;
  const { part: _part, mustChange: _mustChange, ...settings } = { ...races };
  const budgetMs = Math.max(BUDGET_MS_MIN, races?.budgetMs ?? 0);
  const pairs = [...new Map(findings.map(({ requests }) => [JSON.stringify(requests), requests])).values()];
  // A finding that belongs to no request needs the whole search.
  const only = pairs.every(({ length }) => length > 0) && { only: pairs };
  return {
    scenario: { ...rest, timeLimitMs: budgetMs, races: { ...settings, budgetMs, ...only } },
    failure: { kind: RACES, summary: findings.map(({ key }) => formatName(key)).join('; ') },
    runtime,
    findings,
  };
}

/** The scenario that passes only if it changes the data of these findings. */
export function requireChanges(scenario: Scenario, findings: Findings = []): Scenario {
  const mustChange = [...new Set(findings.flatMap((finding) => finding.tables ?? readData(finding)))];
  if (mustChange.length === 0) return scenario;
  return { ...scenario, races: { ...readRaceSettings(scenario), mustChange } };
}

/** An older file has the data only as the origin in its name. That can also be an invariant or a request. */
function readData({ key: { kind, origin = '' }, requests }: KeptFinding): string[] {
  const namesData = kind !== OF_INVARIANT && !['', ...requests].includes(origin);
  return namesData ? [origin] : [];
}

/** Why a repetition does not show whether its findings are fixed. */
export function findUnchanged(
  { mustChange = [] }: RaceSettings,
  { reached, ignored }: RaceReport,
): UnknownReason[] {
  const unchanged = mustChange.filter(
    (data) => reached?.some((table) => data === table || data.startsWith(`${table}.`)) === false,
  );
  if (unchanged.length === 0) return [];
  const names = formatList(unchanged.map((data) => `\`${data}\``));
  const orIgnored = ignored === undefined ? '' : ', or the target ignores that';
  const sentence =
    `The requests no longer change ${names}${orIgnored}, so the race was not tested. ` +
    "If it was renamed, rename it in the repro's file too";
  return [{ requests: [], sentence }];
}

export function assertKeepable(scenario: Scenario): void {
  const { record, tests, migrate } = readRaceSettings(scenario);
  if (record === true)
    throw new UsageError(
      "a suite cannot repeat the requests that a person has sent; write them into the target's requests, or into " +
        "a test for --record '<command>', and keep that run",
    );
  for (const [flag, command = ''] of Object.entries({ record, tests, migrate }))
    if (hidePasswords(command) !== command)
      throw new UsageError(
        `the command of --${flag} has a secret, which the regression would publish; ` +
          'put the secret into the environment, and keep a run of the command without it',
      );
}

export function suggestEntry({ scenario }: KeptRepro): Partial<SuiteTest> {
  const { record, tests, migrate, database, allow } = readRaceSettings(scenario);
  assert(record !== true, 'such a run cannot be kept');
  return {
    races: (record ?? tests) === undefined ? true : defined({ record, tests, migrate, database, allow }),
  };
}
