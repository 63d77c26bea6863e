/**
 * The repro of a search for races. It has only names: of each finding, of one pair of requests that shows it, and of
 * its table. A repetition tries all schedules of those pairs, so it survives a change to the statements. But requests
 * that no longer change the table, as after a failed login, cannot show that the race is gone.
 */
import { UsageError, didYouMean } from '../../base/errors.ts';
import { formatList } from '../../base/words.ts';
import {
  findRaceEntry,
  groupRaces,
  RACES,
  type RaceDoubt,
  type RaceReport,
  type RaceSettings,
} from '../../history/external/races.ts';
import { isNamed } from '../../history/findings/finding.ts';
import { formatName } from '../../history/findings/key.ts';
import type { History } from '../../history/operation.ts';
import type { KeptRace, Repro } from './repro.ts';
import type { Scenario } from './scenario.ts';

type Findings = readonly KeptRace[];
type Search = Pick<Repro, 'scenario' | 'runtime'>;

/** A suite may have given the search only what was left of its time. */
const BUDGET_MS_MIN = 600_000;
/** The kind of finding that older files have for an invariant. */
const OF_INVARIANT = 'violated invariant';

/** Undefined unless the history has a search that has failed. */
export function listFindings(history: History): Findings | undefined {
  const entry = findRaceEntry(history);
  if (entry === undefined) return undefined;
  const failing = groupRaces(entry).flatMap((group) =>
    group
      .filter(({ fails }) => fails)
      .map(({ key, formerKeys, requests, table = group[0].table }) => ({
        key,
        formerKeys,
        requests,
        // A table that only the race writes, such as one of refunds, stays untouched once the bug is fixed.
        tables: entry.reached?.filter((reached) => reached === table),
      })),
  );
  return failing.length === 0 ? undefined : failing;
}

/** All findings, or those that `--finding` names as a known failure would. Throws a UsageError if it names none. */
export function selectFindings(
  findings: Findings | undefined,
  name: string | undefined,
): Findings | undefined {
  if (name === undefined) return findings;
  if (findings === undefined)
    throw new UsageError('--finding: this run has no finding of splitbrain races; omit the option');
  const full = name.startsWith(`${RACES}: `) ? name : `${RACES}: ${name}`;
  const named = findings.filter((finding) => isNamed(finding, full));
  if (named.length > 0) return named;
  const names = findings.map(({ key }) => formatName(key));
  throw new UsageError(
    `--finding: there is no finding "${name}"${didYouMean(full, names)}; there are "${names.join('", "')}"`,
  );
}

export function narrowToFindings({ scenario, runtime }: Search, findings: Findings): Omit<Repro, 'versions'> {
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

/** The scenario that passes only if it changes the data of these findings. Other scenarios stay as they are. */
export function requireChanges(scenario: Scenario, findings: Findings = []): Scenario {
  const mustChange = [...new Set(findings.flatMap((finding) => finding.tables ?? readData(finding)))];
  if (scenario.races === undefined || mustChange.length === 0) return scenario;
  return { ...scenario, races: { ...scenario.races, mustChange } };
}

/** An older file has the data only as the origin in its name. That can also be an invariant or a request. */
function readData({ key: { kind, origin = '' }, requests }: KeptRace): string[] {
  return origin === '' || kind === OF_INVARIANT || requests.includes(origin) ? [] : [origin];
}

/** Why a repetition does not show whether its findings are fixed. */
export function findUnchanged(
  { mustChange = [] }: RaceSettings,
  { reached, ignored }: RaceReport,
): RaceDoubt[] {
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
