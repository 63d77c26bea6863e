/** The one entry that a search for races leaves in its run's history, and the names of its findings. */
import { failureName } from '../failure-name.ts';
import type { History } from '../operation.ts';
import { RACES, type RaceFinding, type RaceReport, type RaceSettings } from './races.ts';

/** It has the settings that bear on the verdict, because a checker sees no plan. */
export type RaceEntry = RaceReport & Pick<RaceSettings, 'only' | 'part' | 'strict'>;

export function findRaceEntry(history: History): RaceEntry | undefined {
  const entry = history.findLast(({ process, f }) => process === 'nemesis' && f === RACES);
  return entry?.value as RaceEntry | undefined;
}

export function nameFinding({ kind, origin }: RaceFinding): string {
  return failureName(RACES, { title: kind, kind, origin });
}

/** The findings that fail the run, failures before warnings. */
export function listFailingFindings({ findings, strict }: RaceEntry): RaceFinding[] {
  const failures = findings.filter(({ severity }) => severity === 'failure');
  return strict === true ? [...new Set([...failures, ...findings])] : failures;
}
