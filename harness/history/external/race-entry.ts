/** The one entry that a search for races leaves in its run's history, and its findings with their keys. */
import { sum } from '../../base/collections.ts';
import { plural } from '../../base/words.ts';
import { type Finding, groupByCause } from '../findings/finding.ts';
import type { FindingKey } from '../findings/key.ts';
import type { History } from '../operation.ts';
import { type Anomaly, RACES, type RaceFinding, type RaceReport, type RaceSettings } from './races.ts';

/** It has the settings that bear on the verdict, because a checker sees no plan. */
export type RaceEntry = RaceReport & Pick<RaceSettings, 'only' | 'part' | 'strict'>;

export function findRaceEntry(history: History): RaceEntry | undefined {
  const entry = history.findLast(({ process, f }) => process === 'nemesis' && f === RACES);
  return entry?.value as RaceEntry | undefined;
}

export interface Race extends Finding, Omit<RaceFinding, 'cause' | 'formerNames'> {
  /** Whether it fails the run. A warning does in a strict search. */
  readonly fails: boolean;
}

/** The findings of each cause. Failures come before warnings, among the groups and within each. */
export function groupRaces({ findings, strict = false }: Pick<RaceEntry, 'findings' | 'strict'>): Race[][] {
  const races = findings.map(({ cause, formerNames, ...rest }): Race => ({
    ...rest,
    key: toKey(rest),
    formerKeys: formerNames?.map(toKey),
    cause: cause && toKey(cause),
    fails: strict || rest.severity === 'failure',
  }));
  const rank = ({ severity }: Race): number => Number(severity === 'warning');
  return groupByCause(races, rank).sort(([a], [b]) => rank(a) - rank(b));
}

function toKey({ kind, origin }: Pick<Anomaly, 'kind' | 'origin'>): FindingKey {
  return { check: RACES, kind, origin };
}

export function countSchedules({ pairs, jobSchedules = 0 }: RaceReport): number {
  return jobSchedules + sum(pairs.map(({ schedules }) => schedules));
}

/** The faults beside broken connections, in words: `2 lost replies`. */
export function listFurtherFaults({ lostReplies = 0, kills = 0 }: RaceReport): string[] {
  return [
    ...(lostReplies > 0 ? [plural(lostReplies, 'lost reply', 'lost replies')] : []),
    ...(kills > 0 ? [plural(kills, 'kill')] : []),
  ];
}
