/**
 * The repro of a search for races. It has only names: of each finding, and of one pair of requests that shows it. A
 * repetition tries all schedules of those pairs, so it survives a change to the statements.
 */
import { UsageError, didYouMean } from '../../base/errors.ts';
import { findRaceEntry, listFailingFindings, nameFinding } from '../../history/external/race-entry.ts';
import { RACES } from '../../history/external/races.ts';
import { matchesFailure } from '../../history/failure-name.ts';
import type { History } from '../../history/operation.ts';
import type { Repro } from './repro.ts';

type Findings = NonNullable<Repro['findings']>;
type Search = Pick<Repro, 'scenario' | 'runtime'>;

/** A suite may have given the search only what was left of its time. */
const BUDGET_MS_MIN = 600_000;

/** Undefined unless the history has a search that has failed. */
export function listFindings(history: History): Findings | undefined {
  const entry = findRaceEntry(history);
  const failing = entry === undefined ? [] : listFailingFindings(entry);
  return failing.length === 0
    ? undefined
    : Object.fromEntries(failing.map((one) => [nameFinding(one), one.requests]));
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
  const named = Object.entries(findings).filter(([own]) => matchesFailure(full, own));
  if (named.length > 0) return Object.fromEntries(named);
  const names = Object.keys(findings);
  throw new UsageError(
    `--finding: there is no finding "${name}"${didYouMean(full, names)}; there are "${names.join('", "')}"`,
  );
}

export function narrowToFindings({ scenario, runtime }: Search, findings: Findings): Omit<Repro, 'versions'> {
  const { races, known: _known, ...rest } = scenario;
  const { part: _part, ...settings } = { ...races };
  const budgetMs = Math.max(BUDGET_MS_MIN, races?.budgetMs ?? 0);
  const pairs = [...new Map(Object.values(findings).map((pair) => [JSON.stringify(pair), pair])).values()];
  // A finding that belongs to no request needs the whole search.
  const only = pairs.every(({ length }) => length > 0) && { only: pairs };
  return {
    scenario: { ...rest, timeLimitMs: budgetMs, races: { ...settings, budgetMs, ...only } },
    failure: { kind: RACES, summary: Object.keys(findings).join('; ') },
    runtime,
    findings,
  };
}
